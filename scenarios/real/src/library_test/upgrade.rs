//! Replays the `case.json` of earlier releases. The file has no version, and all their keys are current.

use super::case::Case;
use super::profile::Profile;

/// The case as an earlier release would have run it, if that differs. Those releases took the
/// snapshot after one use of the lock, also on a JVM, which now needs more.
pub(super) fn with_earlier_start(case: &Case, profile: &Profile) -> Option<Case> {
    (profile.extra_uses > 0).then(|| case.clone().without_snapshot())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::library_test::case::Start;
    use std::time::Duration;

    #[test]
    fn only_a_client_with_a_longer_warm_up_started_differently() {
        let case = Case::new(Duration::from_secs(2), Vec::new());
        let start = |extra_uses| {
            let profile = Profile { extra_uses, ..Profile::default() };
            with_earlier_start(&case, &profile).map(|it| it.start)
        };
        assert_eq!([0, 5].map(start), [None, Some(Start::Warm)]);
    }
}
