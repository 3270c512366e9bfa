//! Swarm testing: each case is an ordinary one with a random subset of twists.
//!
//! A case starts as a standard case, a random one, or one whose run showed new behaviour. It always
//! gets the twist that has had the least work so far, so every kind of case is reached early, and an
//! expensive kind cannot crowd out the others.

mod cost;
mod random;
mod servers;
mod twists;

pub(super) use twists::Twist;

use super::case::{Case, LEASE, Phase, Start};
use super::history::{Entry, History, Outcome, error_shape};
use super::profile::Profile;
use super::runner::Run;
use crate::virtual_time::scripted::search_seed;
use cost::Cost;
use locklab_contract::stable_hash::StableHasher;
use locklab_sim::rng::SimRng;
use random::Generator;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

const MAX_CORPUS: usize = 500;
const MAX_BEHAVIOURS: usize = 100_000;

/// Larger cases are not mutated further, because they would only grow.
const MAX_CORPUS_SESSIONS: usize = 8;
const MAX_CORPUS_HOLD: u32 = 10 * LEASE;

/// The chance of each twist besides the main one.
const EXTRA_TWIST_PERCENT: u32 = 6;

/// How often a case is drawn again because it would cost too much. The cheapest one is then run.
const REDRAWS: usize = 4;
/// How many cases are drawn to find one that fits its entry point.
const ENTRY_POINT_DRAWS: usize = 20;

pub(super) struct Search {
    rng: SimRng,
    /// The number of cases that it has generated.
    cases: u64,
    standard: Vec<Case>,
    corpus: Vec<Case>,
    behaviours: BTreeSet<u64>,
    cost: Cost,
    /// The work that each applicable twist has had.
    work: BTreeMap<Twist, u64>,
}

impl Search {
    pub(super) fn new(seed: u64, shard: u64, standard: Vec<Case>, twists: Vec<Twist>) -> Self {
        Self {
            rng: SimRng::new(seed, &("library test", shard)),
            cases: 0,
            standard,
            corpus: Vec::new(),
            behaviours: BTreeSet::new(),
            cost: Cost::default(),
            work: twists.into_iter().map(|twist| (twist, 0)).collect(),
        }
    }

    /// Keeps a case for mutation if its run showed new behaviour.
    pub(super) fn observe(&mut self, Run { case, history, .. }: &Run, behaviours: BTreeSet<u64>) {
        self.cost.record(history);
        let known = self.behaviours.len();
        if known < MAX_BEHAVIOURS {
            self.behaviours.extend(behaviours);
        }
        let is_small = case.sessions.len() <= MAX_CORPUS_SESSIONS
            && case.sessions.iter().all(|session| session.hold <= MAX_CORPUS_HOLD);
        // Few other faults are possible before a client has started.
        let is_mutable = is_small && case.faults().all(|fault| fault.phase != Phase::Init);
        if self.behaviours.len() > known && is_mutable {
            if self.corpus.len() == MAX_CORPUS {
                self.corpus.swap_remove(self.rng.below(MAX_CORPUS as u64) as usize);
            }
            self.corpus.push(case.clone());
        }
    }

    pub(super) fn charge(&mut self, twist: Twist, work: u64) {
        *self.work.entry(twist).or_default() += work / twist.weight();
    }

    /// The twists that no finished run had as its main one.
    pub(super) fn unreached(&self) -> impl Iterator<Item = Twist> {
        self.work.iter().filter(|(_, work)| **work == 0).map(|(twist, _)| *twist)
    }

    pub(super) fn has_begun(&self) -> bool {
        self.cases > 0
    }

    pub(super) fn next_case(&mut self, profile: &Profile, lease: Duration) -> (Twist, Case) {
        let main =
            self.work.iter().min_by_key(|(_, work)| **work).map_or(Twist::Faults, |it| *it.0);
        let mut case = self.draw(main, profile, lease);
        for _ in 0..REDRAWS {
            if self.cost.excess(&case) > 0 {
                let other = self.draw(main, profile, lease);
                case = std::cmp::min_by_key(case, other, |it| self.cost.excess(it));
            }
        }
        case.sessions.sort_by_key(|session| session.start);
        let (seed, jitter) =
            (search_seed(self.rng.below(1 << 32), self.cases), self.rng.percent(50));
        self.cases += 1;
        let backoff = case.faults().any(|it| it.action.is_partition()) && self.rng.percent(40);
        (main, Case { seed, jitter, backoff, ..case })
    }

    /// Draws a case that uses only what its entry point declares.
    fn draw(&mut self, main: Twist, profile: &Profile, lease: Duration) -> Case {
        let mut cases =
            std::iter::repeat_with(|| self.draw_any(main, profile, lease)).take(ENTRY_POINT_DRAWS);
        cases
            .find(|it| profile.distinct.is_empty() || it.why_unfit(profile).is_none())
            .unwrap_or_else(|| Generator { rng: &mut self.rng, profile }.random_case(lease))
    }

    fn draw_any(&mut self, main: Twist, profile: &Profile, lease: Duration) -> Case {
        let mut generator = Generator { rng: &mut self.rng, profile };
        let pool = match generator.rng.below(10) {
            0..3 => &[][..],
            3..7 if main == Twist::Faults => &self.corpus,
            3..5 => &self.corpus,
            _ => &self.standard,
        };
        let mut case = match pool.len() as u64 {
            0 => generator.random_case(lease),
            count => pool[generator.rng.below(count) as usize].clone(),
        };
        if case.start == Start::Snapshot {
            case.lease_ms = lease.as_millis() as u64;
        }
        let extras = self.work.keys().filter(|_| generator.rng.percent(EXTRA_TWIST_PERCENT));
        let twists: BTreeSet<Twist> = extras.copied().chain([main]).collect();
        twists.into_iter().fold(case, |case, twist| generator.twist(twist, case, lease))
    }
}

/// Hashes of what a run did: each session's outcomes under its faults, each pair of consecutive
/// messages, and the kinds of error message.
pub(super) fn behaviours(history: &History) -> BTreeSet<u64> {
    let mut all = BTreeSet::new();
    for record in &history.records {
        let faults = history.disturbances.iter().filter(|it| it.affects(record.client));
        let faults: BTreeSet<&str> = faults.map(|it| it.action.kind()).collect();
        let outcomes = record.calls.iter().map(|call| match call.outcome {
            Outcome::Granted { .. } => format!("{:?}", call.kind),
            outcome => format!("{:?} {outcome:?}", call.kind),
        });
        let outcomes: BTreeSet<String> = outcomes.collect();
        all.insert(StableHasher::hash_of(&(
            faults,
            outcomes,
            record.notified.is_some(),
            record.mode,
        )));
        all.extend(
            record.messages.windows(2).map(|pair| StableHasher::hash_of(&(pair[0], pair[1]))),
        );
        all.extend(record.calls.iter().filter_map(|call| call.error.as_deref().map(error_shape)));
    }
    all.extend(history.log.iter().filter_map(|(_, entry)| match entry {
        Entry::Stderr(_, line) => Some(error_shape(line)),
        _ => None,
    }));
    all
}
