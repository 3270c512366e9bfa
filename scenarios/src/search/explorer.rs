//! Decides what each run of a lock is: a new scenario, or the continuation of an archived state.
//!
//! # Design
//!
//! A lock's runs come in *waves*. A run sees the [`Archive`] as it was at the start of its wave, so
//! the runs of a wave can execute in any order on any number of threads. The archive is emptied after
//! each *epoch*. That bounds its memory, keeps one family of runs from taking over, and lets a shard
//! rebuild it by repeating less than one epoch.

use super::attempt::{Attempt, Origin};
use super::draw::{continue_from, first_attempt, is_control};
use super::{Corpus, SearchedRun};
use crate::registry::{RegisteredLock, Registry};
use locklab_sim::explore::{Archive, Visits};
use locklab_sim::rng::SimRng;
use std::sync::Arc;

/// The number of a lock's runs that share an archive.
pub(super) const EPOCH: u64 = 1_024;

/// The length of the first wave of an epoch. Waves then double up to the length of the longest.
const FIRST_WAVE: u64 = 8;
const LONGEST_WAVE: u64 = 64;

/// The share of runs that continue an archived state, in percent.
const CONTINUED: u32 = 50;

/// The exploration of one lock.
#[derive(Debug, Default)]
pub(super) struct Explorer {
    archive: Arc<Archive>,
    /// The runs in the archive, followed by those of the current wave.
    origins: Vec<Origin>,
    /// The states of the current wave's runs, with the value of each run.
    pending: Vec<(Visits, u64)>,
}

/// Returns true if the run that follows this many runs of its lock is the first of a wave.
pub(super) fn starts_wave(number: u64) -> bool {
    let number = number % EPOCH;
    number.is_multiple_of(LONGEST_WAVE) || number >= FIRST_WAVE && number.is_power_of_two()
}

impl Explorer {
    /// Prepares the run that follows this many runs. If it starts a wave, they must all have been
    /// [recorded](Self::record).
    pub(super) fn prepare(&mut self, number: u64) {
        if number.is_multiple_of(EPOCH) {
            *self = Self::default();
        } else if starts_wave(number) {
            self.end_wave();
        }
    }

    /// Adds the recorded runs to the archive.
    pub(super) fn end_wave(&mut self) {
        for (visits, value) in self.pending.drain(..) {
            Arc::make_mut(&mut self.archive).add(&visits, value);
        }
    }

    /// Makes the run with this number; `None` if it was interrupted.
    pub(super) fn run(
        &self,
        registry: &Registry,
        entry: &RegisteredLock,
        number: u64,
        corpus: Option<&Corpus>,
    ) -> Option<SearchedRun> {
        let continues = SimRng::new(number, &("explore", entry.name())).percent(CONTINUED);
        let kept = corpus.and_then(|corpus| corpus.mutation(entry, number));
        let continued =
            || (continues && !is_control(number)).then(|| self.continued(entry, number))?;
        let mut attempt = kept.or_else(continued).unwrap_or_else(|| first_attempt(entry, number));
        attempt.scenario = registry.budget().given_to(attempt.scenario);
        attempt.run(entry, self.archive.clone())
    }

    /// Returns an attempt that continues an archived state.
    pub(super) fn continued(&self, entry: &RegisteredLock, number: u64) -> Option<Attempt> {
        let (run, opening) =
            self.archive.choose(&mut SimRng::new(number, &("return", entry.name())))?;
        continue_from(entry, &self.origins[run], opening, number)
    }

    /// Takes the states of a run, for the next wave. A run that violates a promise is skipped,
    /// because its continuations would repeat the finding.
    pub(super) fn record(&mut self, run: &mut SearchedRun) {
        let (visits, promised) = (std::mem::take(&mut run.visits), run.promised.len() as u64);
        if !visits.is_empty()
            && promised > 0
            && !run.violates_promise()
            && let Some(origin) = Origin::of(run)
        {
            self.origins.push(origin);
            self.pending.push((visits, promised * promised));
        }
    }
}
