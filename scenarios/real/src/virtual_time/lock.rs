//! A library as an [`AnyLock`]: runs, their verdicts, and the check that failures are reproducible.

use super::environment::VirtualEnvironment;
use super::leader::LEADS_TIMEOUT;
use super::library::VirtualLibrary;
use super::scripted::ScriptedEnvironment as _;
use crate::library_test::Script;
use crate::unsupported::unsupported_in_virtual_time;
use locklab_contract::application::Arrivals;
use locklab_contract::contract::{Assumption, Guarantee, Promise, Semantics};
use locklab_contract::goal::Goal;
use locklab_contract::id::NodeId;
use locklab_contract::stable_hash::StableHasher;
use locklab_core::spec::Verdict;
use locklab_driver::RealError;
use locklab_driver::host::{self, RunSpec};
use locklab_driver::seeded::{empty_outcome, mark_inconclusive, schedule_of, seed_of};
use locklab_scenarios::any_lock::hosted::unsupported_setting;
use locklab_scenarios::any_lock::{AnyLock, Programs, hosted};
use locklab_scenarios::scenario::Scenario;
use locklab_sim::fault::{Crash, DiskLoss, Fault, FaultAction, FaultSpec};
use locklab_sim::{Recording, RunOutcome, Schedule, runs_are_stopped};
use locklab_virtual_time::{Call, Config, first_difference};
use std::collections::BTreeSet;
use std::sync::{Arc, PoisonError};
use std::time::Duration;

/// The shortest lease that adapters are given.
const MIN_LEASE: Duration = Duration::from_millis(100);

/// The key under which a schedule records TCP's backoff. One without it retransmits at once.
const BACKOFF_KEY: (NodeId, u32) = (NodeId::Storage, 3);

/// A library with the lease of one scenario.
#[derive(Debug)]
pub(super) struct LibraryLock {
    library: Arc<VirtualLibrary>,
    lease: Duration,
    /// The crash faults of the scenario.
    crashes: Vec<Crash>,
    is_scripted: bool,
}

/// One execution of a scenario.
struct Execution {
    outcome: RunOutcome,
    /// The error that ended it early.
    error: Option<RealError>,
    /// Its system calls, if they were logged.
    calls: Vec<Call>,
}

impl Execution {
    fn of(
        spec: &RunSpec<'_>,
        semantics: Semantics,
        environment: Result<VirtualEnvironment, RealError>,
    ) -> Self {
        let never_started = || empty_outcome(semantics, &spec.plan, spec.seed);
        let mut environment = match environment {
            Ok(environment) => environment,
            Err(error) => {
                return Self { outcome: never_started(), error: Some(error), calls: Vec::new() };
            }
        };
        let mut played = host::play(spec, &mut environment);
        let mut outcome = played.outcomes.pop().map_or_else(never_started, |(_, outcome)| outcome);
        outcome.hash = StableHasher::hash_of(&(outcome.hash, environment.world.trace_hash()));
        outcome.measures.messages = environment.network.messages;
        let calls = environment.world.calls().to_vec();
        Self { outcome, error: played.interrupted.err(), calls }
    }
}

impl LibraryLock {
    pub(super) fn new(library: Arc<VirtualLibrary>, scenario: &Scenario) -> Self {
        let crashes = scenario.faults.iter().filter_map(|fault| match &fault.kind {
            FaultSpec::Crash(crash) => Some(crash.clone()),
            _ => None,
        });
        let lease = scenario.lock.lease_or_default();
        Self { library, lease, crashes: crashes.collect(), is_scripted: scenario.script.is_some() }
    }

    /// What a promise must also assume on TCP and on these servers.
    fn implied_assumptions(&self, Promise { guarantee, assumes }: &Promise) -> Vec<Assumption> {
        let mut implied = Vec::new();
        // TCP turns packet loss into unbounded delay, so a bound on delay also excludes loss.
        if assumes.iter().any(|it| matches!(it, Assumption::DelayAtMost(_))) {
            implied.push(Assumption::NoLoss);
        }
        // A primary that does not answer is replaced as if it had crashed.
        let bounds_pauses = |it: &Assumption| matches!(it, Assumption::ServerPauseAtMost(most) if *most <= LEADS_TIMEOUT);
        if self.library.layout.recipe.fail_over.is_some()
            && assumes.contains(&Assumption::ServersStayUp)
            && !assumes.iter().any(bounds_pauses)
        {
            implied.push(Assumption::ServerPauseAtMost(LEADS_TIMEOUT));
        }
        // A flush deletes locks, even from servers that would keep them across a crash.
        if assumes.contains(&Assumption::NoLockDeleted)
            && self.crashes.iter().any(|it| it.flush)
            && self.library.declaration.durable
        {
            implied.push(Assumption::ServersStayUp);
        }
        let has_power_loss = self.crashes.iter().any(|it| it.disk == DiskLoss::UnsyncedLost);
        // Nothing ends the connection of a client without power, or a lock that depends on it.
        if *guarantee == Guarantee::Progress && has_power_loss && !self.library.declaration.leases {
            implied.push(Assumption::ClientsStayUp);
        }
        implied
    }

    fn execute(&self, scenario: &Scenario, config: Config, has_backoff: bool) -> Execution {
        let (layout, plan) = (Arc::clone(&self.library.layout), Arc::new(scenario.plan()));
        let (lease, semantics) = (self.lease, self.semantics());
        let (seed, traces) = (config.seed, config.report_traffic);
        let config = Config { report_traffic: traces || layout.recipe.elects_silently(), ..config };
        self.library.workers.run(Arc::clone(&plan), config, move |environment| {
            let spec =
                RunSpec { traces, ..layout.adapter.run_spec(&layout.recipe, plan, lease, seed) };
            let environment = environment.and_then(|mut environment| {
                environment.has_backoff = has_backoff;
                environment.await_leader()?;
                Ok(environment)
            });
            Execution::of(&spec, semantics, environment)
        })
    }

    /// The decisions of the run with this seed. Odd seeds have backoff, if packets can be dropped.
    fn schedule(&self, scenario: &Scenario, seed: u64) -> Schedule {
        let affects_links = |fault: &Fault| matches!(fault.kind.does(), FaultAction::ToLinks(..));
        let mut schedule = schedule_of(seed);
        if seed % 2 == 1 && scenario.faults.iter().any(affects_links) {
            schedule.draws.insert(BACKOFF_KEY, 1);
        }
        schedule
    }

    /// Repeats a failing run. If the repetition differs, returns where.
    fn divergence(
        &self,
        scenario: &Scenario,
        first: &RunOutcome,
        has_backoff: bool,
    ) -> Option<String> {
        let confirmed = || self.library.confirmed.lock().unwrap_or_else(PoisonError::into_inner);
        if !self.library.repeats_failures || confirmed().contains(&first.hash) {
            return None;
        }
        let repeat = |log_calls| {
            let config = Config { seed: first.seed, log_calls, ..Config::default() };
            self.execute(scenario, config, has_backoff)
        };
        if repeat(false).outcome.hash == first.hash {
            confirmed().insert(first.hash);
            return None;
        }
        // Logging is expensive, so the calls are compared in two further runs.
        let difference = first_difference(&repeat(true).calls, &repeat(true).calls);
        Some(match difference {
            Some(difference) => format!("the run is not deterministic: {difference}"),
            None => {
                "the run is not deterministic, though two further runs made the same calls".into()
            }
        })
    }
}

impl AnyLock for LibraryLock {
    fn name(&self) -> &str {
        self.library.lock.name
    }

    fn servers(&self) -> usize {
        self.library.lock.servers
    }

    fn promises(&self) -> Vec<Promise> {
        if self.is_scripted {
            return Vec::new();
        }
        let layout = &self.library.layout;
        let declaration = self.library.declaration;
        let mut promises =
            layout.adapter.promises_with_defaults(&layout.recipe, self.lease, declaration);
        for promise in &mut promises {
            for implied in self.implied_assumptions(promise) {
                promise.assumes.extend((!promise.assumes.contains(&implied)).then_some(implied));
            }
        }
        promises
    }

    fn semantics(&self) -> Semantics {
        self.library.lock.semantics
    }

    fn run(&self, scenario: &Scenario, seed: u64, record: Recording<'_>) -> RunOutcome {
        self.replay(scenario, &self.schedule(scenario, seed), record)
    }

    fn replay(
        &self,
        scenario: &Scenario,
        schedule: &Schedule,
        record: Recording<'_>,
    ) -> RunOutcome {
        let seed = seed_of(schedule);
        let has_backoff = schedule.draws.get(&BACKOFF_KEY).is_some_and(|&drawn| drawn != 0);
        if let Some(reason) = scenario.why_not_for(self) {
            let mut outcome = empty_outcome(self.semantics(), &scenario.plan(), seed);
            mark_inconclusive(&mut outcome, &format!("the scenario was not run: {reason}"));
            return outcome;
        }
        let report_traffic = !matches!(record, Recording::Nothing);
        let warn = |problem: &str| {
            self.library.warn_once(&format!("in {}, seed {seed}", scenario.name), problem);
        };
        if let Some(script) = Script::of(scenario, &self.library) {
            let mut outcome = empty_outcome(self.semantics(), &scenario.plan(), seed);
            if let Err(error) = script.run(&mut outcome, report_traffic) {
                let message = error.to_string();
                mark_inconclusive(&mut outcome, message.lines().next().unwrap_or_default());
                if !runs_are_stopped() {
                    warn(&message);
                }
            }
            record.stream_trace_of(&mut outcome);
            return outcome;
        }
        let config = Config { seed, report_traffic, ..Config::default() };
        let Execution { mut outcome, error, .. } = self.execute(scenario, config, has_backoff);
        if let Some(error) = error {
            let message = error.to_string();
            let summary = message.lines().next().unwrap_or_default();
            let reason = match error {
                RealError::Stopped => format!("{summary} at {}", outcome.end),
                _ => format!("at {}, {summary}, and the run ended there", outcome.end),
            };
            mark_inconclusive(&mut outcome, &reason);
            if !runs_are_stopped() {
                warn(&message);
            }
        } else if !outcome.goals.contains(&Goal::Granted) {
            mark_inconclusive(&mut outcome, "no lock was granted in this run");
        }
        let failed = outcome.verdicts.values().any(Verdict::is_broken) && !runs_are_stopped();
        let divergence = failed.then(|| self.divergence(scenario, &outcome, has_backoff)).flatten();
        if let Some(divergence) = divergence.filter(|_| !runs_are_stopped()) {
            warn(&divergence);
            mark_irreproducible(&mut outcome);
        }
        record.stream_trace_of(&mut outcome);
        outcome
    }

    fn record_schedule(
        &self,
        scenario: &Scenario,
        seed: u64,
        record: Recording<'_>,
    ) -> (RunOutcome, Schedule) {
        (self.run(scenario, seed, record), self.schedule(scenario, seed))
    }

    fn excused(&self, scenario: &Scenario, seed: u64) -> BTreeSet<Guarantee> {
        let script = Script::of(scenario, &self.library);
        script.and_then(|it| it.excused(seed).ok()).unwrap_or_default()
    }

    fn host(&self) -> hosted::Host {
        hosted::Host::VirtualTime
    }

    fn unsupported_fault(&self, fault: &Fault) -> Option<String> {
        unsupported_in_virtual_time(fault, &self.library.layout.recipe)
    }

    fn unsupported_setting(&self, scenario: &Scenario) -> Option<String> {
        if let Some(script) = Script::of(scenario, &self.library) {
            return script.why_unfit();
        }
        let skews_clocks = |fault: &Fault| {
            let harm = fault.kind.harm();
            !harm.clocks_jump_by.is_zero() || harm.rate_error_percent > 0
        };
        let has_jobs = matches!(scenario.workload.arrivals, Arrivals::Scheduled(_));
        let reason = if self.lease < MIN_LEASE {
            format!("has a lease shorter than {MIN_LEASE:?}")
        } else if scenario.workload.reads > 0 {
            "has readers, but adapters take only exclusive locks".to_owned()
        } else if has_jobs && scenario.faults.iter().any(skews_clocks) {
            "skews the clocks of scheduled jobs, but an adapter's application uses true time".into()
        } else {
            unsupported_setting(scenario)?
        };
        Some(format!("it {reason}"))
    }

    fn simulated_as(&self) -> Option<&str> {
        let of_adapter = self.library.adapter().about.simulated_as.as_deref()?;
        Some(self.library.recipe().simulated_as.as_deref().unwrap_or(of_adapter))
    }

    fn programs(&self) -> Option<Programs> {
        Some(self.library.programs().clone())
    }
}

/// The violations did happen, so they stay, but their seed may not reproduce them.
fn mark_irreproducible(outcome: &mut RunOutcome) {
    for verdict in outcome.verdicts.values_mut() {
        if let Verdict::Broken { reason, .. } = verdict {
            reason.push_str(" (not reproducible: a second run with this seed differed)");
        }
    }
}
