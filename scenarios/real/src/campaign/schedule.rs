//! Decides which case is run next.
//!
//! The standard cases come first, because a test is inconclusive without them. The other sources then
//! share the work, which is measured in the engine's steps so that the order is deterministic.
//!
//! If the standard cases rest on guesses, they must not use up the whole test. Enumerated cases are then
//! mixed in.

use std::collections::{BTreeMap, VecDeque};

/// The work of a run besides its steps: forking the programs and ending them.
pub(crate) const STEPS_PER_RUN: u64 = 500;

/// The work that is charged for a run that ended early, so that its kind is not repeated often.
pub(crate) const FAILED_RUN_STEPS: u64 = 100_000;

/// After this many standard cases, an enumerated one is mixed in after each group of this size.
const UNMIXED_CASES: u64 = 20;
const MIXED_GROUP: u64 = 4;

/// Where a case comes from.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum Source {
    Standard,
    /// It decides whether an earlier run showed a bug.
    Verification,
    Enumerated,
    /// An earlier run suggests it.
    FollowUp,
    Random,
}

impl Source {
    /// True if its cases do not depend on the seed.
    pub(super) fn is_systematic(self) -> bool {
        matches!(self, Self::Standard | Self::Enumerated)
    }

    /// Its share of the work, or `None` if it precedes those that share.
    fn share(self) -> Option<u64> {
        match self {
            Self::Standard | Self::Verification => None,
            Self::Enumerated => Some(12),
            Self::FollowUp => Some(1),
            Self::Random => Some(4),
        }
    }

    pub(crate) fn job<C, P: Default>(self, case: C) -> Job<C, P> {
        Job { source: self, case, purpose: P::default(), step: None, rank: 0 }
    }
}

pub(crate) struct Job<C, P> {
    pub(crate) source: Source,
    pub(crate) case: C,
    pub(crate) purpose: P,
    /// The step of the work that it must hit, if the report claims that.
    pub(crate) step: Option<String>,
    /// It precedes the jobs of its source that have a higher rank, even if those were added earlier.
    pub(crate) rank: u8,
}

pub(super) struct Schedule<C, P> {
    queues: BTreeMap<Source, VecDeque<Job<C, P>>>,
    /// The work that each source has had, divided by its share.
    work: BTreeMap<Source, u64>,
    /// The standard cases until an enumerated one is mixed in, if any is.
    until_mixed: Option<u64>,
}

impl<C, P> Schedule<C, P> {
    /// Keeps the jobs of one shard, from 1.
    pub(super) fn new(jobs: Vec<Job<C, P>>, shard: u64, shards: u64, mixes: bool) -> Self {
        let until_mixed = mixes.then_some(UNMIXED_CASES + MIXED_GROUP);
        let mut schedule = Self { queues: BTreeMap::new(), work: BTreeMap::new(), until_mixed };
        let dealt = jobs.into_iter().zip((1..=shards).cycle());
        dealt.filter(|(_, own)| *own == shard).for_each(|(job, _)| schedule.add(job));
        schedule
    }

    pub(super) fn add(&mut self, job: Job<C, P>) {
        let queue = self.queues.entry(job.source).or_default();
        queue.insert(queue.partition_point(|it| it.rank <= job.rank), job);
    }

    pub(super) fn jobs(&self) -> impl Iterator<Item = &Job<C, P>> {
        self.queues.values().flatten()
    }

    pub(super) fn remaining(&self, source: Source) -> u64 {
        self.queues.get(&source).map_or(0, |queue| queue.len() as u64)
    }

    pub(super) fn charge(&mut self, source: Source, steps: u64) {
        let work = source.share().map_or(0, |share| (steps + STEPS_PER_RUN) / share);
        *self.work.entry(source).or_default() += work;
    }

    /// The next job, or `None` if it is the turn of a random case.
    pub(super) fn next(&mut self) -> Option<Job<C, P>> {
        let sources = self.queues.keys().copied().filter(|source| self.remaining(*source) > 0);
        let work = |source: &Source| self.work.get(source).copied().unwrap_or(0);
        let mut source = sources.chain([Source::Random]).min_by_key(work)?;
        if source == Source::Standard && self.remaining(Source::Enumerated) > 0 {
            match &mut self.until_mixed {
                Some(count @ 0) => {
                    *count = MIXED_GROUP;
                    source = Source::Enumerated;
                }
                Some(count) => *count -= 1,
                None => {}
            }
        }
        self.queues.get_mut(&source)?.pop_front()
    }
}
