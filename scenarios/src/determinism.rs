//! Finds the first step in which two runs with the same seed differ.

use crate::any_lock::AnyLock;
use crate::promise::failures;
use crate::scenario::{Scenario, at, crash};
use locklab_contract::contract::Guarantee;
use locklab_core::spec::Verdict;
use locklab_sim::fault::Target;
use locklab_sim::outcome::{TraceEntry, TraceEvent};
use locklab_sim::{Recording, RunOutcome, runs_are_stopped};
use std::fmt;
use std::ops::ControlFlow;
use std::time::Duration;

/// The number of times that a run is repeated. Two runs can agree by chance.
const REPEATS: usize = 4;

/// The number of events of a run that are compared.
const MAX_EVENTS: usize = 100_000;

/// Makes one run, always with the same scenario and seed.
type Run<'a> = &'a dyn Fn(Recording<'_>) -> RunOutcome;

/// Evidence that a run does not repeat.
#[derive(Clone, Debug)]
pub struct Divergence {
    /// The first events that differ, if a traced run showed them.
    events: Option<(TraceEntry, TraceEntry)>,
}

impl Divergence {
    /// Checks that a lock's runs are deterministic. The test scenario restarts all servers, so that
    /// a cluster holds two elections.
    pub(crate) fn of_lock(build: impl Fn(&Scenario) -> Box<dyn AnyLock>) -> Option<Self> {
        let period = Duration::from_secs(5);
        let scenario = Scenario::new("repeated")
            .fault(at(period), crash(Target::Servers, period / 5))
            .heal_at(period * 2)
            .settle(period);
        let lock = build(&scenario);
        let run = |record: Recording<'_>| lock.run(&scenario, 1, record);
        let hash = run(Recording::Nothing).hash;
        (0..REPEATS).find_map(|_| Self::of_run(hash, &run))
    }

    /// Repeats a run, and returns the divergence if its hash differs from `hash`.
    fn of_run(hash: u64, run: Run<'_>) -> Option<Self> {
        if run(Recording::Nothing).hash == hash || runs_are_stopped() {
            return None;
        }
        let first = events(run);
        let difference =
            |_| first.iter().cloned().zip(events(run)).find(|(one, other)| one != other);
        Some(Self { events: (0..REPEATS).find_map(difference) })
    }
}

fn events(run: Run<'_>) -> Vec<TraceEntry> {
    let mut events = Vec::new();
    run(Recording::Streamed(&mut |event| {
        events.push(event);
        if events.len() < MAX_EVENTS { ControlFlow::Continue(()) } else { ControlFlow::Break(()) }
    }));
    events
}

/// If a run fails and is not reproducible, adds a note to the reason for each failure.
pub(crate) fn mark_unless_repeatable(
    outcome: &mut RunOutcome,
    promised: impl FnOnce() -> Vec<Guarantee>,
    run: Run<'_>,
) {
    if !outcome.verdicts.values().any(Verdict::is_broken) {
        return;
    }
    let failed = failures(outcome, &promised());
    let Some(divergence) = failed.first().and_then(|_| Divergence::of_run(outcome.hash, run))
    else {
        return;
    };
    for guarantee in failed {
        if let Some(Verdict::Broken { reason, .. }) = outcome.verdicts.get_mut(&guarantee) {
            *reason += &format!(" ({divergence})");
        }
    }
}

impl fmt::Display for Divergence {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("not reproducible: runs with the same seed differ, so a story or a replay can show another run. ")?;
        if let Some((one, other)) = &self.events {
            write!(
                f,
                "The first difference is that {} in one, and {} in the other. ",
                describe(one),
                describe(other)
            )?;
        }
        f.write_str(
            "Look for `thread_rng`, the order of a `HashMap`, the system clock, global state, threads, \
             or a `tokio::select!` with neither `biased;` nor `--cfg tokio_unstable`",
        )
    }
}

fn describe(TraceEntry { at, what }: &TraceEntry) -> String {
    match what {
        TraceEvent::Sent { from, to, message, .. } => {
            format!("{from} sends {message} to {to} at {at}")
        }
        TraceEvent::Delivered { from, to, message, .. } => {
            format!("{to} receives {message} from {from} at {at}")
        }
        TraceEvent::Fired { node, timer } => format!("{node}'s timer {timer} fires at {at}"),
        TraceEvent::Seen(seen) => format!("{} reports {:?} at {at}", seen.node, seen.event),
        TraceEvent::Lead { .. } => format!("the leader changes at {at}"),
        TraceEvent::FaultBegins { fault, .. } => format!("fault {} begins at {at}", fault + 1),
        TraceEvent::FaultEnds { fault } => format!("fault {} ends at {at}", fault + 1),
    }
}
