//! Executes one run.
//!
//! Each run uses a fresh OS thread, so thread-local state such as hash map ordering cannot leak
//! from an earlier run. With `--cfg madsim` it also gets its own runtime (see `runtime`).

use crate::explore::{Exploration, Explored};
use crate::outcome::{RunOutcome, TraceEntry};
use crate::plan::Plan;
use crate::runtime;
use crate::schedule::Schedule;
use crate::survey::Survey;
use crate::trace::{Routine, Trace};
use crate::world::World;
use locklab_contract::contract::{Erased, Protocol};
use locklab_contract::system::SystemBuilder;
use locklab_contract::time::Time;
use std::ops::{ControlFlow, Range};
use std::sync::Arc;
use std::thread::JoinHandle;

/// What a run records in addition to its outcome.
pub enum Recording<'a> {
    /// Nothing. This is the fastest option and uses constant memory.
    Nothing,
    /// The full trace, at about half a kilobyte per event.
    Everything,
    /// Streams each event to this listener, in order, using constant memory. The listener can stop
    /// the recording.
    Streamed(TraceListener<'a>),
    /// Like `Streamed`, but the run may omit the routine events that are not asked for.
    Thinned(Routine, TraceListener<'a>),
    /// Like `Thinned`, for a run that is known to end within its limits and is repeated only for its
    /// events. It may skip the monitors, and then has no verdicts.
    Unchecked(Routine, TraceListener<'a>),
}

/// Receives the events of a run.
pub type TraceListener<'a> = &'a mut dyn FnMut(TraceEntry) -> ControlFlow<()>;

impl Recording<'_> {
    /// Moves the trace of a finished run to the listener, if there is one.
    pub fn stream_trace_of(self, outcome: &mut RunOutcome) {
        if let Self::Streamed(listener)
        | Self::Thinned(_, listener)
        | Self::Unchecked(_, listener) = self
        {
            let _complete = std::mem::take(&mut outcome.trace).into_iter().try_for_each(listener);
        }
    }
}

/// Simulates one run. The same protocol, plan and seed always give the same outcome.
///
/// A node's panic ends the run, and is reported as a violation of `agreement`. After a loss of synced
/// data, it counts as a crash instead.
pub fn run<P: Protocol>(protocol: &P, plan: &Plan, seed: u64, record: Recording<'_>) -> RunOutcome {
    Simulator::new(protocol.clone()).run(plan, seed, record)
}

/// Like [`run`], but also records the run's random decisions.
pub fn record_schedule<P: Protocol>(
    protocol: &P,
    plan: &Plan,
    seed: u64,
    record: Recording<'_>,
) -> (RunOutcome, Schedule) {
    Simulator::new(protocol.clone()).record_schedule(plan, seed, record)
}

/// Replays a schedule without a seed, using defaults for any missing decisions. The outcome's seed
/// is 0.
pub fn replay<P: Protocol>(
    protocol: &P,
    plan: &Plan,
    schedule: &Schedule,
    record: Recording<'_>,
) -> RunOutcome {
    Simulator::new(protocol.clone()).replay(plan, schedule, record)
}

/// A simulator for one lock, with the lock's type erased.
#[derive(Clone)]
pub struct Simulator(Arc<dyn SystemBuilder>);

impl Simulator {
    /// Creates a simulator for a lock, compiling its nodes in the caller's crate.
    pub fn new<P: Protocol>(protocol: P) -> Self {
        Self(Arc::new(protocol))
    }

    /// Takes a lock that another crate has compiled, such as a built-in one.
    pub fn of_builder(lock: Arc<dyn SystemBuilder>) -> Self {
        Self(lock)
    }

    /// Takes a type-erased lock. Its runs equal those of the concrete type, but are slower.
    pub fn of_erased(lock: &Erased) -> Self {
        Self::new(lock.clone())
    }

    /// Like [`of_erased`](Self::of_erased), but recovers the concrete type if it is `P`.
    pub fn of_erased_as<P: Protocol>(lock: &Erased) -> Self {
        lock.typed::<P>().cloned().map_or_else(|| Self::of_erased(lock), Self::new)
    }

    /// See [`run`].
    pub fn run(&self, plan: &Plan, seed: u64, record: Recording<'_>) -> RunOutcome {
        self.execute(plan, seed, record, DecisionSource::Drawn).0
    }

    /// See [`record_schedule`].
    pub fn record_schedule(
        &self,
        plan: &Plan,
        seed: u64,
        record: Recording<'_>,
    ) -> (RunOutcome, Schedule) {
        self.execute(plan, seed, record, DecisionSource::Recorded)
    }

    /// See [`replay`].
    pub fn replay(&self, plan: &Plan, schedule: &Schedule, record: Recording<'_>) -> RunOutcome {
        self.execute(plan, 0, record, DecisionSource::Scheduled(schedule.clone())).0
    }

    /// Returns the kinds of steps that [`run`](Self::run) takes in this period.
    pub fn survey(&self, plan: &Plan, seed: u64, period: Range<Time>) -> Survey {
        let (lock, plan) = (self.0.clone(), Arc::new(plan.clone()));
        let survey =
            move |mut follower| World::new(&*lock, plan, seed, None).survey(period, &mut follower);
        ended(std::thread::spawn(move || runtime::enter(survey)))
    }

    /// Like [`run`](Self::run), and [explores](crate::explore) the run.
    pub fn explore(&self, plan: &Plan, seed: u64, exploration: Exploration) -> Explored {
        let (lock, plan) = (self.0.clone(), Arc::new(plan.clone()));
        let explore =
            move |follower| World::new(&*lock, plan, seed, None).explore(exploration, follower);
        ended(std::thread::spawn(move || runtime::enter(explore)))
    }

    /// Executes a run, and forwards its trace.
    fn execute(
        &self,
        plan: &Plan,
        seed: u64,
        record: Recording<'_>,
        rngs: DecisionSource,
    ) -> (RunOutcome, Schedule) {
        let is_checked = !matches!(record, Recording::Unchecked(..));
        match record {
            Recording::Nothing => ended(self.spawn(plan, seed, None, is_checked, rngs)),
            Recording::Everything => {
                ended(self.spawn(plan, seed, Some(Trace::kept()), is_checked, rngs))
            }
            Recording::Streamed(listener) => {
                self.execute(plan, seed, Recording::Thinned(Routine::All, listener), rngs)
            }
            Recording::Thinned(routine, listener) | Recording::Unchecked(routine, listener) => {
                let (trace, batches) = Trace::streamed(routine);
                let run = self.spawn(plan, seed, Some(trace), is_checked, rngs);
                // The loop owns the receiver, so the run notices when the loop ends.
                for event in batches.into_iter().flatten() {
                    if listener(event).is_break() {
                        break;
                    }
                }
                let (mut outcome, schedule) = ended(run);
                outcome.verdicts.retain(|_, _| is_checked);
                (outcome, schedule)
            }
        }
    }

    /// Starts a run on a new thread.
    fn spawn(
        &self,
        plan: &Plan,
        seed: u64,
        trace: Option<Trace>,
        is_checked: bool,
        rngs: DecisionSource,
    ) -> JoinHandle<(RunOutcome, Schedule)> {
        let (lock, plan) = (self.0.clone(), Arc::new(plan.clone()));
        let run = move |follower| {
            let world = World::new(&*lock, plan, seed, trace);
            let world = if is_checked { world } else { world.unchecked() };
            match rngs {
                DecisionSource::Drawn => world,
                DecisionSource::Recorded => world.recording(),
                DecisionSource::Scheduled(schedule) => world.by_schedule(schedule),
            }
            .run(follower)
        };
        std::thread::spawn(move || runtime::enter(run))
    }
}

/// The source of a run's random decisions.
enum DecisionSource {
    Drawn,
    Recorded,
    Scheduled(Schedule),
}

fn ended<T>(run: JoinHandle<T>) -> T {
    run.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::fault::{
        Duplicate, Fault, FaultDuration, FaultSpec, Loss, Reorder, StrikeTime, Targets,
    };
    use locklab_protocols::locks::ttl::{Policy, Ttl};
    use std::time::Duration;

    /// Returns faults that draw a random number for each message.
    fn randomized_plan() -> Plan {
        let lasting = FaultDuration::For(Duration::from_secs(20));
        let (all, percent) = (Targets::default, 30);
        let by = Duration::from_millis(300);
        let kinds = [
            FaultSpec::Loss(Loss { from: all(), to: all(), percent, lasting }),
            FaultSpec::Duplicate(Duplicate { from: all(), to: all(), percent, lasting }),
            FaultSpec::Reorder(Reorder { from: all(), to: all(), percent, by, lasting }),
        ];
        let fault = |kind| Fault { when: StrikeTime::At(Duration::from_secs(1)), kind };
        Plan { faults: kinds.map(fault).to_vec(), ..Plan::default() }
    }

    /// A replay uses no generator. It is therefore unaffected by changes to sampling, or to the
    /// fault names that seed the streams. Another seed stands in for such a change here.
    #[test]
    fn a_replayed_schedule_does_not_depend_on_the_seed() {
        let (lock, plan) = (Ttl::with(Policy::Watchdog), randomized_plan());
        let (written, schedule) = record_schedule(&lock, &plan, 7, Recording::Nothing);
        let with_seed = |seed| {
            let rngs = DecisionSource::Scheduled(schedule.clone());
            Simulator::new(lock).execute(&plan, seed, Recording::Nothing, rngs).0.hash
        };
        assert_eq!(with_seed(0), written.hash);
        assert_eq!(with_seed(12_345), written.hash);
        assert_ne!(run(&lock, &plan, 12_345, Recording::Nothing).hash, written.hash);
    }
}
