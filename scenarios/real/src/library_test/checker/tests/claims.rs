//! Each blind period, beside a twin whose claim outlasts it.

use super::*;
use crate::library_test::case::Server;

const FLUSH: Action = Action::Flush(Server::Leader);

/// A check says `held` at this time, although a rival was granted the lock at 1200.
fn held_at(at: u64, faults: &[Disturbance]) -> History {
    let check = (at, CallKind::Check, Outcome::Held);
    let calls = [(0, CallKind::Acquire, GRANTED), check, (at + 5, CallKind::Release, DONE)];
    history(vec![record(&calls), holder(1, 1199, 1199, 1300)], faults)
}

fn is_false(history: &History, profile: &Profile) -> bool {
    rule(history, profile).inspect(|rule| assert_eq!(rule.0, Rule::LossReported)).is_some()
}

#[test]
fn a_partition_excuses_no_claim_and_the_overlap_is_reported() {
    let verdict = |at| check(&held_at(at, &[fault(100, Action::Cut(4000))]), &renewed_lease());
    assert!(verdict(1200).bug().is_none());
    let [brief, long] = [1250, 4000].map(|at| verdict(at).bug().unwrap().clone());
    assert!(brief.summary.contains("50.000ms after"), "{}", brief.summary);
    assert_eq!((brief.cause, brief.traits), (Some(Rule::NoticesIsolation), vec!["brief overlap"]));
    assert_eq!((long.cause, long.traits), (Some(Rule::NoticesIsolation), vec![]));
}

#[test]
fn a_blind_period_has_an_end() {
    let connection = Profile { servers: 1, ..Profile::default() };
    for (fault, profile, end) in [
        (pause(100, 2000), renewed_lease(), 2120),
        (fault(500, FLUSH), renewed_lease(), 1670),
        (fault(500, Action::RestartServer(Server::Leader, 300)), renewed_lease(), 1650),
        (fault(500, Action::JumpServerClock(Server::Leader, 5000)), renewed_lease(), 1650),
        (fault(0, Action::ClockRate(50, 2000)), fixed_lease(), 3150),
        (fault(0, Action::ClockRate(99, 2000)), fixed_lease(), 1211),
        (
            fault(0, Action::ClockRate(99, 2000)),
            Profile { has_quorum: true, ..fixed_lease() },
            1201,
        ),
        (
            fault(500, Action::Reset),
            Profile { ends_with_connection: true, ..renewed_lease() },
            1650,
        ),
        (fault(500, Action::Cut(2000)), connection, 3650),
    ] {
        let verdicts = [end - 1, end].map(|at| is_false(&held_at(at, &[fault]), &profile));
        assert_eq!(verdicts, [false, true], "{:?}", fault.action);
    }
}

#[test]
fn the_next_renewal_ends_the_excuse_of_a_removal() {
    let with = |text| History {
        log: vec![request(330, text), request(660, text)],
        ..held_at(1300, &[fault(500, FLUSH)])
    };
    assert_eq!(["PING", "RENEW L1"].map(|it| is_false(&with(it), &renewed_lease())), [false, true]);
}

#[test]
fn a_promised_event_must_precede_the_next_grant() {
    let mut profile = renewed_lease();
    profile.features.notifies = true;
    let is_late = |notified, doubted: Option<u64>| {
        let (notified, doubted) = (Some(time(notified)), doubted.map(time));
        let first = Record { notified, doubted, ..holder(0, 0, 0, 6000) };
        let records = vec![first, holder(1, 50, 1200, 1300)];
        is_false(&history(records, &[fault(100, Action::Cut(2600))]), &profile)
    };
    assert_eq!(
        [is_late(1190, None), is_late(1210, None), is_late(3000, Some(800))],
        [false, true, false]
    );
}

#[test]
fn a_validity_must_account_for_a_pause_before_the_reply() {
    let is_too_long = |valid, hit_message| {
        let mut first = holder(0, 0, 500, 3000);
        first.calls[0].outcome =
            Outcome::Granted { token: None, valid: Some(Duration::from_millis(valid)) };
        let pause = Disturbance { hit_message, ..pause(1, 499) };
        is_false(&history(vec![first, holder(1, 50, 1010, 1100)], &[pause]), &fixed_lease())
    };
    assert_eq!(
        [is_too_long(490, true), is_too_long(990, true), is_too_long(990, false)],
        [false, true, false]
    );
}

#[test]
fn a_stale_grant_must_not_have_the_highest_token() {
    let with_tokens = |tokens: [u64; 2]| {
        let mut records = vec![holder(0, 0, 1200, 1210), holder(1, 50, 1010, 1500)];
        for (record, token) in records.iter_mut().zip(tokens) {
            record.calls[0].outcome = Outcome::Granted { token: Some(token), valid: None };
        }
        bug_of(records, &[pause(1, 1199)], &fixed_lease())
    };
    assert_eq!([[1, 2], [2, 1]].map(with_tokens), [None, Some(Rule::TokenOrder)]);
}

#[test]
fn a_late_grant_is_a_second_holder_if_the_releases_show_that_the_servers_made_it_last() {
    let with_releases = |outcomes: [ReleaseOutcome; 2]| {
        let mut records = vec![holder(0, 0, 1200, 1210), holder(1, 50, 1010, 1500)];
        for ((record, token), outcome) in records.iter_mut().zip([2, 1]).zip(outcomes) {
            record.calls[0].outcome = Outcome::Granted { token: Some(token), valid: None };
            record.calls[1].outcome = Outcome::Released(outcome);
        }
        bug_of(records, &[pause(1, 1199)], &fixed_lease())
    };
    let (done, failed) = (ReleaseOutcome::Done, ReleaseOutcome::Failed);
    assert_eq!(with_releases([done, failed]), Some(Rule::MutualExclusion));
    assert_eq!(with_releases([failed, done]), Some(Rule::TokenOrder));
}

#[test]
fn a_holder_whose_renewal_was_answered_is_not_blamed_for_missing_its_isolation() {
    let faults = [pause(2, 990), fault(980, Action::StallDisk(Server::Leader, 100))];
    let bug = |answered| {
        let (_, Entry::Message(renewal)) = request(995, "RENEW L1") else { unreachable!() };
        let reply = Message { is_request: false, text: "OK".to_owned(), ..renewal };
        let log = vec![request(995, "RENEW L1"), (time(answered), Entry::Message(reply))];
        let failover = Duration::from_millis(500);
        let history = History { log, failover, has_own_servers: true, ..held_at(1250, &faults) };
        let mut profile = renewed_lease();
        profile.keeps_locks.failover = true;
        check(&history, &profile).bug().unwrap().clone()
    };
    let [served, isolated] = [1081, 1300].map(bug);
    assert!(served.summary.ends_with("answered its `RENEW L1` with `OK`"), "{}", served.summary);
    assert_eq!([served.cause, isolated.cause], [None, Some(Rule::NoticesIsolation)]);
}
