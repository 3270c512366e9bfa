//! Phrases that the descriptions of several faults share.

use crate::target::{Target, Targets};
use std::time::Duration;

/// Formats a duration exactly, in the style of stories: `250 ms`, `2.5 s`, `3 min`.
pub(super) fn duration(duration: Duration) -> String {
    let seconds = duration.as_secs();
    if seconds >= 120 && seconds.is_multiple_of(60) && duration.subsec_nanos() == 0 {
        return format!("{} min", seconds / 60);
    }
    let (digits, unit) = if seconds > 0 || duration.is_zero() { (9, "s") } else { (6, "ms") };
    let (nanos, size) = (duration.as_nanos(), 10_u128.pow(digits));
    let number = format!("{}.{:02$}", nanos / size, nanos % size, digits as usize);
    format!("{} {unit}", number.trim_end_matches('0').trim_end_matches('.'))
}

/// Names the two ends of some links. A node has no link to itself, so an end that includes the
/// other end becomes "all other servers" or "all other nodes".
pub(super) fn link_ends(from: &Targets, to: &Targets) -> (String, String) {
    let name = |end: &Targets, other: &Targets| match end.0.as_slice() {
        [Target::All] if end != other => "all other nodes".to_owned(),
        [Target::Servers] if other.0.iter().all(is_some_servers) => "all other servers".to_owned(),
        _ => end.prose(),
    };
    (name(from, to), name(to, from))
}

/// Names the messages on some links: `all messages`, or `messages from c1 to the storage`.
pub(super) fn messages(from: &Targets, to: &Targets) -> String {
    match (from.0.as_slice(), to.0.as_slice()) {
        ([Target::All], [Target::All]) => "all messages".to_owned(),
        ([Target::Servers], [Target::Servers]) => "messages between servers".to_owned(),
        (_, [Target::All]) => format!("messages from {}", from.prose()),
        ([Target::All], _) => format!("messages to {}", to.prose()),
        _ => {
            let (from, to) = link_ends(from, to);
            format!("messages from {from} to {to}")
        }
    }
}

/// Returns true if the target selects only servers, but not all of them.
fn is_some_servers(target: &Target) -> bool {
    matches!(target, Target::Server(_) | Target::Leader)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn durations_are_exact() {
        let micros = |micros| duration(Duration::from_micros(micros));
        assert_eq!(micros(0), "0 s");
        assert_eq!(micros(50), "0.05 ms");
        assert_eq!(micros(250_000), "250 ms");
        assert_eq!(micros(1_034_000), "1.034 s");
        assert_eq!(micros(60_000_000), "60 s");
        assert_eq!(micros(180_000_000), "3 min");
    }

    #[test]
    fn a_node_has_no_link_to_itself() {
        let name = |from: Target, to: Target| messages(&from.into(), &to.into());
        assert_eq!(name(Target::All, Target::All), "all messages");
        assert_eq!(
            name(Target::Servers, Target::Leader),
            "messages from all other servers to the leader"
        );
        assert_eq!(
            name(Target::Holder, Target::Servers),
            "messages from the holder to all servers"
        );
    }
}
