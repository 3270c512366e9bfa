//! Orders the enumerated cases, so that a short test has the most promising ones of every kind.

use super::boundaries::{self, Baseline};
use super::case::{Case, Start};
use super::history::History;
use super::profile::Profile;
use super::{ageing, failover, neighbours, pairs, repetitions, sequences, suite, together};
use locklab_driver::line_protocol::v2::Mode;
use std::time::Duration;

/// How many sequences without faults precede the first fault.
const FAULT_FREE_FIRST: usize = 8;

/// How many standard cases are repeated with new clients, if those of the snapshot are well used.
const FIRST_USE_CASES: usize = 3;

/// That case costs as much as dozens of others, so every other kind comes first.
const AGEING_POSITION: usize = 50;

pub(super) fn cases(
    profile: &Profile,
    lease: Duration,
    baselines: &[(Baseline, History)],
    at_deadlines: Vec<Case>,
) -> Vec<Case> {
    let (mut first, faulty) = sequences::cases(profile, lease);
    let in_holds = pairs::in_holds(profile, lease, baselines);
    let originals =
        interleave(vec![(1, first.clone()), (1, in_holds.clone()), (1, faulty.clone())]);
    let as_reader = interleave(vec![(2, suite::cases(profile, lease)), (1, originals.clone())]);
    let as_reader = as_reader.into_iter().filter(|_| profile.features.modes).map(|mut case| {
        let own = case.sessions.iter_mut().filter(|session| session.client == 0);
        own.for_each(|session| session.mode = Mode::Read);
        case
    });
    let shared = originals.iter().filter(|_| profile.features.shared_objects);
    let plain = first.split_off(FAULT_FREE_FIRST.min(first.len()));
    if profile.extra_uses > 0 {
        for case in suite::cases(profile, lease).into_iter().take(FIRST_USE_CASES) {
            first.extend([Start::Cold, Start::Warm].map(|start| Case { start, ..case.clone() }));
        }
    }
    first.extend(interleave(vec![
        (3, plain),
        (6, boundaries::cases(profile, baselines)),
        (3, in_holds),
        (3, pairs::in_quorums(profile, lease)),
        (3, faulty),
        (1, repetitions::cases(profile, lease, baselines)),
        (1, at_deadlines),
        (1, super::rejections::enumerated(baselines)),
        (1, together::cases(profile, lease)),
        (1, neighbours::cases(profile, lease, baselines)),
        (1, pairs::in_calls(profile, lease, baselines)),
        (2, failover::single_faults(profile, lease)),
        (3, as_reader.collect()),
        (1, shared.map(|case| Case { shared: true, ..case.clone() }).collect()),
    ]));
    let position = AGEING_POSITION.min(first.len());
    first.splice(position..position, ageing::case(profile, baselines));
    first
}

/// Takes the given number of cases from each list in turn.
fn interleave(lists: Vec<(usize, Vec<Case>)>) -> Vec<Case> {
    let rounds =
        |(share, list): (usize, Vec<Case>)| (0..).map(move |place| place / share).zip(list);
    let mut all = Vec::from_iter(lists.into_iter().flat_map(rounds));
    all.sort_by_key(|(round, _)| *round);
    all.into_iter().map(|(_, case)| case).collect()
}
