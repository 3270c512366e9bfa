//! Formats durations, lists and counts.

use std::fmt::Display;
use std::time::Duration;

/// Formats a duration with a unit and at most one decimal place, such as `15 s`, `9.8 s` or
/// `250 ms`.
pub fn span(duration: Duration) -> String {
    let nanos = duration.as_nanos();
    let (size, unit) = match nanos {
        0 => return "0 s".to_owned(),
        999_950_000.. => (1_000_000_000, "s"),
        999_950.. => (1_000_000, "ms"),
        _ => (1_000, "\u{b5}s"),
    };
    let tenths = (nanos * 10 + size / 2) / size;
    match (tenths / 10, tenths % 10) {
        // Values of 100 or more have no decimal place.
        (100.., _) => format!("{} {unit}", (nanos + size / 2) / size),
        (whole, 0) => format!("{whole} {unit}"),
        (whole, tenth) => format!("{whole}.{tenth} {unit}"),
    }
}

/// `a`, `a and b`, `a, b and c`.
pub(super) fn list<T: Display>(items: impl IntoIterator<Item = T>) -> String {
    let mut items: Vec<String> = items.into_iter().map(|item| item.to_string()).collect();
    match items.pop() {
        None => "no client".to_owned(),
        Some(last) if items.is_empty() => last,
        Some(last) => format!("{} and {last}", items.join(", ")),
    }
}

/// A count with its noun.
pub(super) fn count(number: usize, one: &str) -> String {
    match number {
        1 => format!("1 {one}"),
        _ => format!("{number} {one}s"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn durations_are_rounded_to_at_most_one_decimal_place() {
        let said = |micros| span(Duration::from_micros(micros));
        assert_eq!(said(0), "0 s");
        assert_eq!(said(80), "80 \u{b5}s");
        assert_eq!(said(1_500), "1.5 ms");
        assert_eq!(said(250_000), "250 ms");
        assert_eq!(said(999_960), "1 s");
        assert_eq!(said(9_840_000), "9.8 s");
        assert_eq!(said(15_000_000), "15 s");
        assert_eq!(said(123_456_000), "123 s");
    }

    #[test]
    fn lists_end_in_and() {
        assert_eq!(list(["a"]), "a");
        assert_eq!(list(["a", "b", "c"]), "a, b and c");
    }
}
