//! Properties of the checker over generated histories.

use super::*;
use crate::library_test::case::Server::Leader;
use locklab_driver::declaration::LockClass;
use proptest::collection::vec;
use proptest::prelude::*;
use proptest::sample::select;
use proptest::test_runner::RngSeed;

fn profiles() -> impl Strategy<Value = Profile> {
    let connection = Profile { servers: 1, ..Profile::default() };
    (select(vec![fixed_lease(), renewed_lease(), connection]), any::<bool>()).prop_map(
        |(mut profile, notifies)| {
            profile.features.notifies = notifies;
            profile
        },
    )
}

fn faults(from: u64) -> impl Strategy<Value = Vec<Disturbance>> {
    let one = (from..from + 3000, prop_oneof![1..150_u32, 150..2500_u32], 0..5_usize).prop_map(
        |(at, ticks, kind)| {
            let kinds = [
                Action::Pause(ticks),
                Action::Cut(ticks),
                Action::Reset,
                Action::Flush(Leader),
                Action::JumpClock(-9000),
            ];
            fault(at, kinds[kind])
        },
    );
    vec(one, 0..4).prop_map(|mut all| {
        all.sort_by_key(|fault| fault.from);
        all
    })
}

/// Sessions of a lock that grants and refuses at random.
fn sessions(from: u64) -> impl Strategy<Value = Vec<Record>> {
    vec((from..from + 3000, 0..3000_u64, 10..3000_u64, any::<bool>()), 1..4).prop_map(|all| {
        let session = |(client, (asked, wait, hold, is_granted))| match is_granted {
            true => holder(client, asked, asked + wait / 8, asked + wait / 8 + hold),
            false => waiter(client, asked, asked + wait),
        };
        all.into_iter().enumerate().map(session).collect()
    })
}

/// Plays a holder against these faults, one millisecond at a time. It renews after `interval`, and
/// trusts its lease for `trust`. A rival takes the lock as soon as the server has lost it.
fn play(profile: &Profile, faults: &[Disturbance], interval: u64, trust: u64) -> History {
    let (class, end) = (profile.class(), 8000);
    let has_lease = class != LockClass::Connection;
    let (mut renewed, mut lost, mut told) = (0, None, None);
    let mut calls = vec![(0, CallKind::Acquire, GRANTED)];
    for now in 2..end {
        let is = |test: fn(Action) -> bool| {
            faults.iter().any(|it| test(it.action) && (it.from..=it.to).contains(&time(now)))
        };
        let has_ended =
            if has_lease { now >= renewed + 1000 } else { is(|it| it == Action::Reset) };
        lost = lost.or((has_ended || is(|it| matches!(it, Action::Flush(_)))).then_some(now));
        if is(|it| matches!(it, Action::Pause(_))) {
            continue;
        }
        let asks =
            class != LockClass::FixedLease && now >= renewed + interval && !is(Action::interrupts);
        if has_lease && now >= renewed + trust || asks && lost.is_some() {
            told = Some(now);
            break;
        }
        renewed = if asks { now } else { renewed };
        calls.extend((now % 50 == 0).then_some((now, CallKind::Check, Outcome::Held)));
    }
    calls.extend(told.map(|at| (at, CallKind::Check, Outcome::Lost)));
    calls.push((told.unwrap_or(end) + 1, CallKind::Release, DONE));
    let notified = told.filter(|_| profile.features.notifies).map(time);
    let rival = lost.map(|at| holder(1, at, at, at + 10));
    history([Record { notified, ..record(&calls) }].into_iter().chain(rival).collect(), faults)
}

proptest! {
    #![proptest_config(ProptestConfig {
        cases: 1000,
        rng_seed: RngSeed::Fixed(1),
        failure_persistence: None,
        ..ProptestConfig::default()
    })]

    #[test]
    fn a_harmless_earlier_fault_never_clears_a_bug(
        profile in profiles(),
        records in sessions(20_000),
        faults in faults(20_000),
        harmless in select(vec![
            Action::Reset,
            Action::JumpClock(2),
            Action::ClockRate(50, 500),
            Action::Pause(2000),
            Action::Flush(Leader),
            Action::RestartServer(Leader, 100),
            Action::JumpServerClock(Leader, 2),
        ]),
    ) {
        let more = [&[fault(100, harmless)], &faults[..]].concat();
        prop_assert_eq!(bug_of(records.clone(), &more, &profile), bug_of(records, &faults, &profile));
    }

    #[test]
    fn a_correct_lock_has_no_bug(
        profile in profiles(),
        faults in faults(2),
        (interval, trust) in (100..=800_u64, 960..=1000_u64),
    ) {
        let verdict = check(&play(&profile, &faults, interval, trust), &profile);
        prop_assert!(verdict.bug().is_none(), "{:?}", verdict.bug());
    }

    #[test]
    fn a_lease_that_is_trusted_for_too_long_is_a_bug_in_any_long_partition(
        profile in select(vec![fixed_lease(), renewed_lease()]),
        cut in 2..3000_u64,
        (interval, trust) in (100..=800_u64, 1060..2000_u64),
    ) {
        let history = play(&profile, &[fault(cut, Action::Cut(2000))], interval, trust);
        prop_assert_eq!(rule(&history, &profile).map(|rule| rule.0), Some(Rule::LossReported));
    }
}
