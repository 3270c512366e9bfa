//! Durations and lists in the sentences that describe limits.

use std::time::Duration;

/// Converts a time to whole milliseconds.
pub fn millis(time: Duration) -> u64 {
    u64::try_from(time.as_millis()).unwrap_or(u64::MAX)
}

/// Formats milliseconds. It rounds down, so that a limit is never overstated.
pub fn duration(millis: u64) -> String {
    let (tenths, seconds, minutes) = (millis / 100 % 10, millis / 1000, millis / 60_000);
    match seconds {
        0 => format!("{millis} ms"),
        1..100 if tenths > 0 => format!("{seconds}.{tenths} s"),
        1..600 => format!("{seconds} s"),
        600..3600 => format!("{minutes} min"),
        3600..172_800 if minutes % 60 < 6 => format!("{} h", minutes / 60),
        3600..172_800 => format!("{}.{} h", minutes / 60, minutes % 60 / 6),
        _ => format!("{} days", seconds / 86_400),
    }
}

/// Formats a time that the user chose, such as a lease, without rounding it.
pub fn exact_duration(millis: u64) -> String {
    match millis {
        ..1_000 => format!("{millis} ms"),
        _ if millis.is_multiple_of(3_600_000) => format!("{} h", millis / 3_600_000),
        600_000.. if millis.is_multiple_of(60_000) => format!("{} min", millis / 60_000),
        _ => format!("{} s", millis as f64 / 1e3),
    }
}

/// Joins items as in "a, b and c".
pub fn list<T: AsRef<str>>(items: impl IntoIterator<Item = T>) -> String {
    let mut items: Vec<String> = items.into_iter().map(|item| item.as_ref().to_owned()).collect();
    match items.pop() {
        Some(last) if !items.is_empty() => format!("{} and {last}", items.join(", ")),
        last => last.unwrap_or_default(),
    }
}

/// Returns a text with its first letter in upper case.
pub fn capitalized(text: &str) -> String {
    let mut letters = text.chars();
    letters.next().into_iter().flat_map(char::to_uppercase).chain(letters).collect()
}

#[cfg(test)]
mod tests {
    use super::duration;

    #[test]
    fn durations_are_rounded_down() {
        let formatted = [999, 19_999, 20_050, 339_900, 1_200_000, 7_875_000].map(duration);
        assert_eq!(formatted, ["999 ms", "19.9 s", "20 s", "339 s", "20 min", "2.1 h"]);
    }
}
