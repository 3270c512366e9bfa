//! Random cases, and mutations of the cases that showed new behaviour.

use super::case::{Action, BRIEF, Case, Fault, Nested, Phase, Session, Ticks, Trigger};
use super::history::{Entry, History, Outcome};
use super::profile::Profile;
use super::suite::{self, PROBE};
use crate::line_protocol::v2::Mode;
use locklab_host::declaration::LockClass;
use locklab_protocols::stable_hash::StableHasher;
use locklab_sim::chance::Chance;
use std::collections::BTreeSet;
use std::time::Duration;

const MAX_SESSIONS: usize = 6;
const MAX_FAULTS: usize = 3;
const MAX_CORPUS: usize = 500;
const MAX_BEHAVIOURS: usize = 100_000;

/// The share of cases that are mutations, once there is a corpus.
const MUTATION_PERCENT: u32 = 70;

pub(super) struct Search {
    rng: Chance,
    corpus: Vec<Case>,
    behaviours: BTreeSet<u64>,
}

impl Search {
    pub(super) fn new(seed: u64, shard: u64) -> Self {
        let rng = Chance::new(seed, &("library test", shard));
        Self { rng, corpus: Vec::new(), behaviours: BTreeSet::new() }
    }

    /// Keeps a case for mutation if its run showed new behaviour.
    pub(super) fn observe(&mut self, case: &Case, behaviours: BTreeSet<u64>) {
        let known = self.behaviours.len();
        if known < MAX_BEHAVIOURS {
            self.behaviours.extend(behaviours);
        }
        if self.behaviours.len() > known {
            if self.corpus.len() == MAX_CORPUS {
                self.corpus.swap_remove(self.rng.below(MAX_CORPUS as u64) as usize);
            }
            self.corpus.push(case.clone());
        }
    }

    pub(super) fn next_case(&mut self, profile: &Profile, lease: Duration) -> Case {
        let mut case = match !self.corpus.is_empty() && self.rng.percent(MUTATION_PERCENT) {
            true => self.corpus[self.rng.below(self.corpus.len() as u64) as usize].clone(),
            false => self.random_case(profile, lease),
        };
        for _ in 0..self.rng.between(1, 2) {
            self.mutate(profile, &mut case);
        }
        case.sessions.sort_by_key(|session| session.start);
        let (seed, jitter) = (self.rng.below(1 << 32), self.rng.percent(50));
        Case { lease_ms: lease.as_millis() as u64, seed, jitter, ..case }
    }

    fn pick<T: Copy>(&mut self, choices: &[T]) -> T {
        choices[self.rng.below(choices.len() as u64) as usize]
    }

    fn ticks(&mut self, min: Ticks, max: Ticks) -> Ticks {
        self.rng.between(min.into(), max.into()) as Ticks
    }

    fn random_case(&mut self, profile: &Profile, lease: Duration) -> Case {
        let mut case = Case::new(lease, Vec::new());
        for _ in 0..self.rng.between(2, 4) as usize + profile.permits() - 1 {
            let session = self.random_session(profile, &case.sessions);
            case.sessions.push(session);
        }
        case.shared = profile.features.shared_objects && self.rng.percent(40);
        match profile.features.concurrent && self.rng.percent(25) {
            true => suite::in_one_process(case),
            false => case,
        }
    }

    /// Races are likeliest when a session starts, or gives up, just as another one ends.
    fn random_session(&mut self, profile: &Profile, others: &[Session]) -> Session {
        let features = profile.features;
        let ends = others.iter().flat_map(|it| [it.start, it.start + it.hold]);
        let anchor = self.pick(&ends.chain([0]).collect::<Vec<_>>()).min(5000);
        let offset = self.pick(&[0, 0, 2, 30, 200, 1000]);
        let start = (anchor + self.ticks(0, offset)).saturating_sub(self.ticks(0, offset));
        let until_release =
            others.first().map_or(PROBE, |it| (it.start + it.hold).saturating_sub(start));
        let wait =
            self.pick(&[None, None, None, Some(PROBE), Some(300), Some(until_release.max(BRIEF))]);
        let longest = self.pick(&[20, 100, 100, 700, 700, suite::long_hold(profile) + 900]);
        let nested = [
            profile.description.reentrant.then_some(Nested::SameLock),
            profile.holds_two_locks.then_some(Nested::OtherLock),
        ];
        let extends =
            features.extends && (profile.class() == LockClass::FixedLease || self.rng.percent(30));
        Session {
            client: self.rng.below(profile.contenders() as u64) as usize,
            holder: u32::from(features.concurrent && self.rng.percent(30)),
            mode: if features.modes && self.rng.percent(50) { Mode::Read } else { Mode::Write },
            start,
            wait,
            hold: self.ticks(longest / 2, longest),
            check_every: self.pick(&[None, None, Some(300)]),
            extend_every: self.pick(&[None, Some(50), Some(400), Some(1200)]).filter(|_| extends),
            skips_last_check: self.rng.percent(25),
            nested: self.pick(&nested).filter(|_| self.rng.percent(25)),
            faults: Vec::new(),
        }
    }

    fn random_fault(&mut self, profile: &Profile, session: &Session) -> Fault {
        let longest = self.pick(&[BRIEF, 150, 700, 1400, 3000]);
        let duration = self.ticks(longest / 2, longest);
        let server = self.rng.below(profile.servers as u64) as usize;
        let action = match self.rng.below(40) {
            0..4 => Action::Crash,
            4..12 if profile.features.cancels => Action::Cancel,
            4..16 => Action::Reset,
            16..18 if profile.class() == LockClass::RenewedLease => Action::Release,
            16..18 => Action::Reset,
            18..26 => Action::Delay(duration),
            26..32 => Action::Pause(duration),
            32..37 => Action::Cut(duration),
            37..39 => Action::PauseServer(server, duration),
            _ => Action::RestartServer(server, duration),
        };
        let phase = match action {
            Action::Cancel => self.pick(&[Phase::Acquire, Phase::Release]),
            Action::Release => Phase::Hold,
            _ => self.pick(&[Phase::Acquire, Phase::Acquire, Phase::Hold, Phase::Release]),
        };
        let messages = self.pick(&[1, 2, 4, 8]) * profile.servers as u64;
        let nth = self.rng.between(1, messages) as u32;
        let trigger = match (self.rng.below(5), phase) {
            (0, Phase::Acquire) => Trigger::After(self.ticks(0, session.wait.unwrap_or(300))),
            (0, Phase::Hold) => Trigger::After(self.ticks(0, session.hold)),
            (0, Phase::Release) => Trigger::After(0),
            (1 | 2, _) => Trigger::Request(nth),
            _ => Trigger::Reply(nth),
        };
        Fault { phase, trigger, action }
    }

    fn mutate(&mut self, profile: &Profile, case: &mut Case) {
        let index = self.rng.below(case.sessions.len() as u64) as usize;
        match self.rng.below(10) {
            0..5 if case.faults().count() < MAX_FAULTS => {
                let fault = self.random_fault(profile, &case.sessions[index]);
                case.sessions[index].faults.push(fault);
            }
            0..5 => case.sessions[index].faults.clear(),
            5 | 6 if case.sessions.len() < MAX_SESSIONS => {
                let session = self.random_session(profile, &case.sessions);
                case.sessions.push(session);
            }
            5..8 => {
                let faults = std::mem::take(&mut case.sessions[index].faults);
                case.sessions[index] =
                    Session { faults, ..self.random_session(profile, &case.sessions) };
            }
            // Only the schedule changes.
            _ => {}
        }
    }
}

/// Hashes of what a run did: each session's outcomes under its faults, each pair of consecutive
/// messages, and the kinds of error message.
pub(super) fn behaviours(history: &History) -> BTreeSet<u64> {
    let words = |text: &str| {
        let words = text.split(' ').filter(|word| word.chars().all(char::is_alphabetic));
        StableHasher::hash_of(&words.take(6).collect::<Vec<_>>())
    };
    let mut all = BTreeSet::new();
    for record in &history.records {
        let faults =
            history.disturbances.iter().filter(|it| it.client.is_none_or(|it| it == record.client));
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
        all.extend(record.calls.iter().filter_map(|call| call.error.as_deref().map(words)));
    }
    all.extend(history.log.iter().filter_map(|(_, entry)| match entry {
        Entry::Stderr(_, line) => Some(words(line)),
        _ => None,
    }));
    all
}
