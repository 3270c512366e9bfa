//! The recorded result of a run.

use super::Case;
use locklab_contract::contract::{Event, Guarantee, LockEvent, Observation};
use locklab_core::spec::Verdict;
use locklab_scenarios::any_lock::AnyLock;
use locklab_scenarios::scenario::Scenario;
use locklab_sim::Recording;
use locklab_sim::outcome::{TraceEntry, TraceEvent};
use serde::{Deserialize, Serialize};
use std::ops::ControlFlow;

/// The guarantees that are compared: those that an application can observe.
pub(super) const COMPARED: [Guarantee; 5] = [
    Guarantee::MutualExclusion,
    Guarantee::NoLostUpdate,
    Guarantee::Progress,
    Guarantee::TokenOrder,
    Guarantee::FencedWrites,
];

/// One run of a real library.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Record {
    /// The name of the case.
    pub scenario: String,
    /// The seed.
    pub seed: u64,
    /// The [`Case::key`]. A record whose key is out of date is not compared.
    pub key: String,
    /// The library and its version.
    pub library: String,
    /// The server and its version.
    pub server: String,
    /// The result.
    pub observed: Observed,
}

/// The result of one run of a library or a profile.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Observed {
    /// The guarantees that were violated.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub broken: Vec<Guarantee>,
    /// The guarantees that were exercised and held.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub held: Vec<Guarantee>,
    /// Why the run says nothing about the guarantees that it did not violate.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub inconclusive: Option<String>,
    /// In a case that measures a limit, the time from the fault to the next grant.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub next_grant_ms: Option<u64>,
}

impl Observed {
    /// Runs a lock once in the scenario of a case.
    pub(crate) fn run(lock: &dyn AnyLock, case: &Case, scenario: &Scenario, seed: u64) -> Self {
        let mut observed = Self::default();
        let (mut fault_start, mut fault_ended) = (None, false);
        let mut listen = |TraceEntry { at, what }| {
            match what {
                TraceEvent::FaultBegins { .. } => fault_start = Some(at),
                // A grant after the end of a pause is not a takeover.
                TraceEvent::FaultEnds { .. } => fault_ended = true,
                TraceEvent::Seen(Observation {
                    event: Event::Lock(LockEvent::Granted { .. }),
                    ..
                }) if !fault_ended && observed.next_grant_ms.is_none() => {
                    observed.next_grant_ms = fault_start.map(|it| at.since(it).as_millis() as u64);
                }
                _ => {}
            }
            ControlFlow::Continue(())
        };
        let record = case.limit.map_or(Recording::Nothing, |_| Recording::Streamed(&mut listen));
        let outcome = lock.run(scenario, seed, record);
        for guarantee in COMPARED {
            match outcome.verdicts.get(&guarantee) {
                Some(Verdict::Broken { .. }) => observed.broken.push(guarantee),
                Some(Verdict::Held) => observed.held.push(guarantee),
                Some(Verdict::Unknown { reason }) => observed.inconclusive = Some(reason.clone()),
                Some(Verdict::NotExercised { .. }) | None => {}
            }
        }
        observed
    }
}
