//! Executes one run of an async lock.

use super::definition::Definition;
use super::environment::{Failure, MadsimEnvironment};
use locklab_contract::contract::Guarantee;
use locklab_contract::goal::Goal;
use locklab_contract::stable_hash::StableHasher;
use locklab_core::spec::Verdict;
use locklab_driver::RealError;
use locklab_driver::host::{self, RunMode, RunSpec};
use locklab_driver::seeded::{empty_outcome, mark_inconclusive};
use locklab_sim::outcome::ineffective_fault;
use locklab_sim::{Plan, RunOutcome};
use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::time::Duration;

/// The stack size of a run. Unoptimised futures are large.
const STACK_SIZE: usize = 16 << 20;

const SPAWNED_ON_TOKIO: &str = "a task was spawned on the real tokio, and madsim cannot run it. A \
    dependency such as openraft does that. Test the unmodified service with `locklab::kit::Cluster` \
    instead; see docs/how-to/service.md";

/// What to run.
pub struct Execution {
    /// The lock.
    pub definition: Definition,
    /// The workload and the faults.
    pub plan: Arc<Plan>,
    /// The lease that the clients are given.
    pub lease: Duration,
    /// The seed of all random decisions.
    pub seed: u64,
    /// True if a trace is recorded.
    pub traces: bool,
}

impl Execution {
    /// Runs on a new thread, because madsim can seed the order of hash maps only once per thread.
    pub fn run(self) -> RunOutcome {
        let thread = std::thread::Builder::new().stack_size(STACK_SIZE);
        let thread = thread.spawn(move || inside_tokio(self.seed, || self.run_here()));
        let result = thread.expect("a thread for the run can be started").join();
        result.unwrap_or_else(|panic| std::panic::resume_unwind(panic))
    }

    fn run_here(&self) -> RunOutcome {
        let Self { definition, ref plan, lease, seed, traces } = *self;
        let mut environment = MadsimEnvironment::start(definition, plan, lease, seed);
        let spec = RunSpec {
            name: definition.name,
            servers: definition.servers,
            promises: Box::new(|_| definition.promises(lease)),
            plan: Arc::clone(plan),
            seed,
            lease,
            options: serde_json::Map::new(),
            mode: RunMode::AsPlanned,
            traces,
            // The environment ends a run that is interrupted.
            stop: &AtomicBool::new(false),
        };
        let mut played = host::play(&spec, &mut environment);
        let never_started = || empty_outcome(definition.semantics(), plan, seed);
        let mut outcome = played.outcomes.pop().map_or_else(never_started, |(_, outcome)| outcome);
        outcome.hash = StableHasher::hash_of(&(outcome.hash, environment.fingerprint()));
        outcome.measures.messages = environment.network.messages();
        let failure = environment.failure().cloned().or(match played.interrupted {
            Ok(_) => None,
            Err(RealError::Adapter { how, .. }) => Some(Failure::Abandoned(how)),
            Err(_) => Some(Failure::Abandoned("the run was interrupted".to_owned())),
        });
        // The monitors cannot decide these two, because they do not see inside the nodes.
        let held = ineffective_fault(&outcome.hits).map_or(Verdict::Held, Verdict::not_exercised);
        if definition.declaration.renews {
            let verdict = environment.renewals.violation().unwrap_or_else(|| held.clone());
            outcome.verdicts.insert(Guarantee::LeaseKept, verdict);
        }
        outcome.verdicts.insert(Guarantee::Agreement, held);
        conclude(&mut outcome, failure);
        outcome
    }
}

/// Reports a crash of the code under test as a violation of `agreement`, and withdraws the verdicts
/// that the run cannot support.
fn conclude(outcome: &mut RunOutcome, failure: Option<Failure>) {
    match failure {
        Some(Failure::Crash(cause, reason)) => {
            mark_inconclusive(outcome, &format!("the run ended at {}: {reason}", outcome.end));
            let verdict = Verdict::Broken { at: outcome.end, reason, cause };
            outcome.verdicts.insert(Guarantee::Agreement, verdict);
        }
        Some(Failure::Abandoned(reason)) => {
            mark_inconclusive(outcome, &format!("the run ended at {}: {reason}", outcome.end));
        }
        None if !outcome.goals.contains(&Goal::Granted) => {
            mark_inconclusive(outcome, "no lock was granted in this run");
        }
        None => {}
    }
}

/// Runs inside a runtime of the real tokio, which polls none of its tasks.
///
/// The runtime seeds the generator from which `tokio::select!` picks its first branch. tokio
/// otherwise derives it from a counter that all threads share, which madsim cannot intercept.
#[allow(unexpected_cfgs)]
fn inside_tokio(seed: u64, run: impl FnOnce() -> RunOutcome) -> RunOutcome {
    let mut builder = tokio::runtime::Builder::new_current_thread();
    #[cfg(tokio_unstable)]
    builder.rng_seed(tokio::runtime::RngSeed::from_bytes(&seed.to_le_bytes()));
    #[cfg(not(tokio_unstable))]
    let _unusable = seed;
    let runtime = builder.build().expect("a runtime without drivers needs no resources");
    let mut outcome = runtime.handle().block_on(tokio::task::unconstrained(async { run() }));
    if runtime.metrics().num_alive_tasks() > 0 {
        // Part of the code never ran, so not even a violation can be trusted.
        let unknown = Verdict::Unknown { reason: SPAWNED_ON_TOKIO.to_owned() };
        outcome.verdicts.values_mut().for_each(|verdict| *verdict = unknown.clone());
    }
    outcome
}
