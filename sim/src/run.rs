//! Plays one run.
//!
//! Each run has a fresh OS thread, so that nothing is left of the run before it: not the order of a
//! standard hash map, not a thread-local counter. With `--cfg madsim` it has a runtime of its own as
//! well (see `runtime`).

use crate::outcome::{RunOutcome, TraceEntry};
use crate::plan::Plan;
use crate::runtime::{self, Follower};
use crate::schedule::Schedule;
use crate::trace::Trace;
use crate::world::World;
use locklab_protocols::contract::Protocol;
use std::ops::ControlFlow;
use std::sync::Arc;
use std::thread::JoinHandle;

/// The things that a run writes down beside its outcome.
pub enum Recording<'a> {
    /// Nothing: fast, and memory does not grow with the length of the run.
    Nothing,
    /// A trace of everything that happens. It takes about half a kilobyte for each event.
    Everything,
    /// Everything that happens is told to this listener, in order, while the run goes on, and is
    /// not kept: memory does not grow either. As soon as it has heard enough, nothing more is
    /// recorded.
    Told(&'a mut dyn FnMut(TraceEntry) -> ControlFlow<()>),
}

/// Plays the run of this protocol, plan and seed. The same three give the same outcome, for ever.
///
/// # Panics
///
/// If a node panics: that is a bug in the protocol, and the message says where.
pub fn run<P: Protocol>(protocol: &P, plan: &Plan, seed: u64, record: Recording<'_>) -> RunOutcome {
    played(seed, record, |trace| begun(protocol, plan, seed, trace, |world| world)).0
}

/// As [`run`], and also writes down what chance decided.
///
/// # Panics
///
/// As [`run`].
pub fn write_down<P: Protocol>(
    protocol: &P,
    plan: &Plan,
    seed: u64,
    record: Recording<'_>,
) -> (RunOutcome, Schedule) {
    played(seed, record, |trace| begun(protocol, plan, seed, trace, World::written_down))
}

/// Plays a run without a seed: the schedule decides, and where it says nothing, what is plain.
/// The seed of the outcome is 0.
///
/// # Panics
///
/// As [`run`].
pub fn play<P: Protocol>(
    protocol: &P,
    plan: &Plan,
    schedule: &Schedule,
    record: Recording<'_>,
) -> RunOutcome {
    let schedule = schedule.clone();
    let by_schedule = |world: World<P>| world.by_schedule(schedule);
    played(0, record, |trace| begun(protocol, plan, 0, trace, by_schedule)).0
}

/// A run that is about to be played.
type Begun = Box<dyn FnOnce(Follower) -> (RunOutcome, Schedule) + Send>;

/// Makes a run that can be played. Which protocol plays is not seen any more, so that threads and
/// runtimes are not built for each.
fn begun<P: Protocol>(
    protocol: &P,
    plan: &Plan,
    seed: u64,
    trace: Option<Trace>,
    prepare: impl FnOnce(World<P>) -> World<P> + Send + 'static,
) -> Begun {
    let (protocol, plan) = (protocol.clone(), Arc::new(plan.clone()));
    Box::new(move |follower| {
        let world = World::new(protocol, plan, seed, trace);
        prepare(world).play(follower)
    })
}

/// Plays a run that begins with this trace, and hands on what is told of it.
fn played(
    seed: u64,
    record: Recording<'_>,
    begin: impl FnOnce(Option<Trace>) -> Begun,
) -> (RunOutcome, Schedule) {
    match record {
        Recording::Nothing => ended(on_a_thread_of_its_own(seed, begin(None))),
        Recording::Everything => ended(on_a_thread_of_its_own(seed, begin(Some(Trace::kept())))),
        Recording::Told(listener) => {
            let (trace, heard) = Trace::heard();
            let run = on_a_thread_of_its_own(seed, begin(Some(trace)));
            // The loop takes the channel with it, by which the run knows that nobody listens.
            for event in heard.into_iter().flatten() {
                if listener(event).is_break() {
                    break;
                }
            }
            ended(run)
        }
    }
}

fn on_a_thread_of_its_own(seed: u64, begun: Begun) -> JoinHandle<(RunOutcome, Schedule)> {
    std::thread::spawn(move || runtime::enter(seed, begun))
}

fn ended(run: JoinHandle<(RunOutcome, Schedule)>) -> (RunOutcome, Schedule) {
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

    /// Faults that draw chance for each message.
    fn by_chance() -> Plan {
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

    /// A run that is played from a schedule asks no generator, so a change of how chance is drawn,
    /// of what it is drawn for, or of the vocabulary of faults, which is part of what the streams
    /// of chance are named by, does not change it: here, another seed.
    #[test]
    fn a_schedule_is_played_without_any_chance() {
        let (lock, plan) = (Ttl::with(Policy::Watchdog), by_chance());
        let (written, schedule) = write_down(&lock, &plan, 7, Recording::Nothing);
        let with_seed = |seed| {
            let schedule = schedule.clone();
            let play = |world: World<Ttl>| world.by_schedule(schedule);
            played(seed, Recording::Nothing, |trace| begun(&lock, &plan, seed, trace, play)).0.hash
        };
        assert_eq!(with_seed(0), written.hash);
        assert_eq!(with_seed(12_345), written.hash);
        assert_ne!(run(&lock, &plan, 12_345, Recording::Nothing).hash, written.hash);
    }
}
