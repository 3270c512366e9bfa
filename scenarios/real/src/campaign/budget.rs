//! The time and the runs that a test may use.
//!
//! With a limit on the runs, no decision depends on the time until that is over.

use crate::supervision::clocks::Epoch;
use locklab_sim::runs_are_stopped;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::atomic::{AtomicBool, AtomicU64};
use std::sync::mpsc::{RecvTimeoutError, channel};
use std::time::Duration;

/// The limit of a test that was given no time.
const LONGEST_DEFAULT: Duration = Duration::from_secs(600);

/// Work that has begun may exceed the limit by one part in this many.
const OVERTIME_PARTS: u32 = 20;

/// Shrinking may use one part in this many of the budget.
const SHRINKING_PARTS: u64 = 3;

/// The runs that shrinking one violation may always take, and never exceeds.
const SHRINK_RUNS: std::ops::Range<u64> = 8..50;

/// The settings of a test.
#[derive(Clone, Debug)]
pub struct TestOptions {
    /// The wall-clock time after which no further case is started. Soon after it, all runs of the
    /// library are interrupted.
    pub time: Duration,
    /// The number of cases after which no further one is started.
    pub max_runs: Option<u64>,
    /// The lease, instead of the adapter's default.
    pub lease: Option<Duration>,
    /// The number of threads.
    pub jobs: usize,
    /// The seed of the search.
    pub seed: u64,
    /// The shard, from 1, and the number of shards.
    pub shard: (u64, u64),
    /// Whether to stop at the first finding.
    pub stops_at_first: bool,
}

impl Default for TestOptions {
    fn default() -> Self {
        let time = Duration::from_secs(60);
        Self {
            time,
            max_runs: None,
            lease: None,
            jobs: 1,
            seed: 1,
            shard: (1, 1),
            stops_at_first: false,
        }
    }
}

/// The settings of a test, with those that [`TestOptions`] cannot express.
#[derive(Clone, Debug)]
pub struct Settings {
    pub(crate) options: TestOptions,
    /// Until this time, the standard cases continue after `options.time`.
    limit: Duration,
}

impl Settings {
    /// A test that keeps to `options.time`.
    pub fn timed(options: TestOptions) -> Self {
        Self { limit: options.time, options }
    }

    /// A test that goes on for up to ten minutes, to finish its runs or else its standard cases.
    pub fn untimed(options: TestOptions) -> Self {
        let time = if options.max_runs.is_some() { LONGEST_DEFAULT } else { options.time };
        Self { limit: LONGEST_DEFAULT, options: TestOptions { time, ..options } }
    }
}

pub(crate) struct Budget<'a> {
    pub(crate) options: &'a TestOptions,
    limit: Duration,
    started: Epoch,
    /// The time that starting the programs took before that.
    startup: Duration,
    /// Interrupts the runs.
    stop: &'a AtomicBool,
    /// What shrinking has used: runs if those are limited, and otherwise milliseconds.
    shrinking: AtomicU64,
}

/// Calls `work`, and sets `stop` from `limit` until it returns.
pub(super) fn within<T>(limit: Duration, stop: &AtomicBool, work: impl FnOnce() -> T) -> T {
    let result = std::thread::scope(|scope| {
        let (_working, ended) = channel::<()>();
        scope.spawn(move || {
            stop.fetch_or(ended.recv_timeout(limit) == Err(RecvTimeoutError::Timeout), Relaxed)
        });
        work()
    });
    stop.store(false, Relaxed);
    result
}

impl<'a> Budget<'a> {
    /// Calls `test`, and interrupts its runs with `stop` once the budget is spent.
    pub(crate) fn enforce<T>(
        &Settings { ref options, limit }: &'a Settings,
        stop: &'a AtomicBool,
        startup: Duration,
        test: impl FnOnce(&Self) -> T,
    ) -> T {
        let (started, shrinking) = (Epoch::now(), AtomicU64::new(0));
        let end = limit.saturating_add(limit / OVERTIME_PARTS).saturating_sub(startup);
        within(end, stop, || test(&Self { options, limit, started, startup, stop, shrinking }))
    }

    pub(crate) fn elapsed(&self) -> Duration {
        self.startup + self.started.elapsed()
    }

    /// True if the user or the deadline has interrupted the runs.
    pub(crate) fn is_interrupted(&self) -> bool {
        runs_are_stopped() || self.stop.load(Relaxed)
    }

    /// Whether another case may start, after this many.
    pub(super) fn allows(&self, runs: u64, is_standard: bool) -> bool {
        self.elapsed() < if is_standard { self.limit } else { self.options.time }
            && self.options.max_runs.is_none_or(|most| runs < most)
            && !self.is_interrupted()
    }

    /// Says before each run whether shrinking one violation may continue. That may use half of what
    /// is left for shrinking, so that later ones get some too.
    pub(super) fn for_shrinking(&self) -> impl FnMut() -> bool {
        let (options, began) = (self.options, self.elapsed());
        let millis = u64::try_from(options.time.max(began).as_millis()).unwrap_or(u64::MAX);
        let share = match options.max_runs {
            Some(runs) => (runs / SHRINKING_PARTS).max(2 * SHRINK_RUNS.end),
            None => millis.saturating_mul(options.jobs as u64) / SHRINKING_PARTS,
        };
        let allowance = share.saturating_sub(self.shrinking.load(Relaxed)) / 2;
        let (mut runs, mut used) = (0, 0);
        move || {
            let millis = (self.elapsed() - began).as_millis() as u64;
            let total = if options.max_runs.is_some() { runs } else { millis };
            self.shrinking.fetch_add(total - std::mem::replace(&mut used, total), Relaxed);
            let has_room = runs < SHRINK_RUNS.start || runs < SHRINK_RUNS.end && used < allowance;
            runs += u64::from(has_room);
            has_room && !self.is_interrupted()
        }
    }
}
