//! How the promises depend on the settings.

use super::*;

fn all_progress_assumes(settings: RaftSettings, is_it: impl Fn(&Assumption) -> bool) -> bool {
    let promises = settings.progress(3);
    !promises.is_empty() && promises.iter().all(|promise| promise.assumes.iter().any(&is_it))
}

#[test]
fn a_log_with_small_batches_tolerates_less_loss() {
    for (append_limit, percent) in [(1, 5), (4, 20), (64, 20)] {
        let settings = RaftSettings { append_limit, ..RaftSettings::default() };
        let limit = Assumption::UsualLossAtMostPercent(percent);
        assert!(all_progress_assumes(settings, |one| *one == limit), "{append_limit}");
    }
}

#[test]
fn a_client_that_sleeps_through_its_session_between_two_pings_promises_no_progress() {
    for (lease, read_timeout_percent, is_promised) in
        [(1, 16, false), (1, 67, true), (10, 16, true)]
    {
        let settings = RaftSettings {
            lease: Duration::from_secs(lease),
            read_timeout_percent,
            handshakes: true,
            reconnect_delay: Duration::from_secs(1),
            ..RaftSettings::default()
        };
        let promises = settings.promises(3);
        let found = promises.iter().any(|promise| promise.guarantee == Guarantee::Progress);
        assert_eq!(found, is_promised, "{lease} s, {read_timeout_percent} %");
    }
}

#[test]
fn frequent_checkpoints_in_small_batches_need_fast_links() {
    let checkpoint_every = Some(Duration::from_millis(500));
    for (append_limit, millis) in [(4, 50), (64, 100)] {
        let settings = RaftSettings { append_limit, checkpoint_every, ..RaftSettings::default() };
        let limit = Assumption::UsualDelayAtMost(Duration::from_millis(millis));
        assert!(all_progress_assumes(settings, |one| *one == limit), "{append_limit}");
    }
}

#[test]
fn waiters_lose_their_place_if_leader_changes_end_their_sessions() {
    let every = Some(Duration::from_secs(3));
    for (lease, transfer_every, keeps_place) in
        [(1, None, true), (10, every, true), (1, every, false)]
    {
        let lease = Duration::from_secs(lease);
        let settings = RaftSettings { lease, transfer_every, ..RaftSettings::default() };
        let is_it = |one: &_| matches!(one, Assumption::TimeFor(pace) if pace.line == keeps_place);
        assert!(all_progress_assumes(settings, is_it), "{lease:?}, {transfer_every:?}");
    }
}
