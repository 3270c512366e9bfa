//! The evidence that each word of a cell needs.

use super::built_in;
use locklab::Registry;
use locklab_contract::contract;
use locklab_contract::contract::{Guarantee, Promise};
use locklab_contract::family::Description;
use locklab_formats::outcomes::{Answer, Searches};
use locklab_formats::report::Report;
use locklab_scenarios::any_lock::AnyLock;
use locklab_scenarios::any_lock::hosted::Host;
use locklab_scenarios::deployment::Deployment;
use locklab_scenarios::questions::Question::{self, *};
use locklab_scenarios::questions::{Case, Evidence, Goals, Setup, Stall, Subject, Task};
use locklab_scenarios::scenario::{Overrides, Scenario};
use locklab_sim::fault::{DiskLoss, Fault};
use locklab_sim::{Recording, RunOutcome, Schedule};
use std::time::Duration;

#[derive(Clone, Debug, Default)]
struct Disguise {
    promises: Option<Vec<Promise>>,
    host: Option<Host>,
}

/// A built-in lock under another name, with other promises or on another host.
#[derive(Debug)]
struct Renamed(Box<dyn AnyLock>, Disguise);

impl AnyLock for Renamed {
    fn name(&self) -> &str {
        "mine"
    }
    fn servers(&self) -> usize {
        self.0.servers()
    }
    fn promises(&self) -> Vec<contract::Promise> {
        self.1.promises.clone().unwrap_or_else(|| self.0.promises())
    }
    fn host(&self) -> Host {
        self.1.host.unwrap_or(Host::Simulator)
    }
    fn unsupported_fault(&self, fault: &Fault) -> Option<String> {
        let is_power_loss = fault.kind.harm().kills == Some(DiskLoss::UnsyncedLost);
        (is_power_loss && self.host() == Host::Madsim).then(|| "no power loss".to_owned())
    }
    fn semantics(&self) -> contract::Semantics {
        self.0.semantics()
    }
    fn run(&self, scenario: &Scenario, seed: u64, record: Recording<'_>) -> RunOutcome {
        self.0.run(scenario, seed, record)
    }
    fn record_schedule(
        &self,
        scenario: &Scenario,
        seed: u64,
        record: Recording<'_>,
    ) -> (RunOutcome, Schedule) {
        self.0.record_schedule(scenario, seed, record)
    }
    fn replay(
        &self,
        scenario: &Scenario,
        schedule: &Schedule,
        record: Recording<'_>,
    ) -> RunOutcome {
        self.0.replay(scenario, schedule, record)
    }
}

/// The TTL lock with one setting, as a user's lock.
fn own_lock(key: &str, value: &str, disguise: Disguise) -> Registry {
    let ttl = Registry::builtin().entry("ttl").expect("a built-in lock").clone();
    let description = Description { name: "mine", build: None, ..ttl.description().clone() };
    let settings = Scenario::default().set(key, value);
    Registry::empty()
        .with_setup(description, move |_| Renamed(ttl.build(&settings), disguise.clone()))
}

fn promising(promises: Vec<Promise>) -> Registry {
    own_lock("persist", "always", Disguise { promises: Some(promises), host: None })
}

fn search_in(setup: &Setup, lock: &Registry, row: Question, seeds: u64) -> Evidence {
    let subject = Subject::new(&lock.entries()[0], setup);
    subject.search(row, Task { seed: 1, effort: seeds, goals: Goals::All }, &|| true)
}

fn search(lock: &Registry, row: Question) -> Evidence {
    search_in(&Setup::default(), lock, row, 20)
}

/// The results without and with fencing that one search supports.
fn words(evidence: Evidence) -> [&'static str; 2] {
    let searches = Searches { evidence: vec![evidence.clone()], ..Searches::default() };
    let report = Report { searches: Some(searches), ..Report::default() };
    let answer = Answer::of(&report, &evidence.protocol, evidence.row);
    [answer.unfenced.words(), answer.fenced.words()]
}

fn stall_in_seconds(evidence: Evidence) -> u64 {
    let Stall::Millis(millis) = evidence.stall.expect("measured").result else { panic!("endless") };
    millis / 1000
}

#[test]
fn a_limit_depends_on_neither_the_name_nor_how_events_are_recorded() {
    for row in [HolderPartitioned, ServerLosesDisk] {
        let own = search(&own_lock("persist", "always", Disguise::default()), row);
        let built_in = search(&built_in(&["ttl"]), row);
        assert_eq!(
            (own.unfenced.limit, own.survival),
            (built_in.unfenced.limit, built_in.survival)
        );
    }
}

#[test]
fn a_mistake_changes_only_the_cell_of_its_fault() {
    let correct = Question::ALL.map(|row| (row, words(search(&built_in(&["ttl"]), row))));
    let changed = |key, value| {
        let setup = Setup::new(Scenario::default().set(key, value), &Deployment::default());
        let cells =
            Question::ALL.map(|row| (row, words(search_in(&setup, &built_in(&["ttl"]), row, 20))));
        Vec::from_iter(cells.into_iter().filter(|cell| !correct.contains(cell)))
    };
    // Without a disk, the lock promises nothing once its server has crashed.
    let volatile = [(ServerRestarts, ["lost update"; 2]), (ServerLost, ["none found"; 2])];
    assert_eq!(changed("persist", "never"), volatile);
    assert_eq!(changed("expiry", "monotonic"), [(ClockJumps, ["not affected"; 2])]);
    let slow = own_lock("lease", "20s", Disguise::default());
    assert_eq!(stall_in_seconds(search(&slow, HolderCrashes)), 20);
}

#[test]
fn safe_needs_a_promise_and_conclusive_runs() {
    let ttl = built_in(&["ttl"]);
    let evidence = search(&ttl, NoFault);
    assert_eq!(words(evidence.clone()), ["safe"; 2]);
    assert_eq!(words(Evidence { inconclusive_runs: 1, ..evidence }), ["none found"; 2]);
    assert_eq!(words(search(&promising(Vec::new()), NoFault)), ["none found"; 2]);
    // Mutual exclusion does not protect a write that is in flight.
    let exclusive = promising(vec![Promise::of(Guarantee::MutualExclusion, [])]);
    assert_eq!(words(search(&exclusive, NoFault))[0], "none found");
    let cut_off = Setup::new(Scenario::default().max_events(10), &Deployment::default());
    assert_eq!(words(search_in(&cut_off, &ttl, HolderCrashes, 20)), ["not tested"; 2]);
}

#[test]
fn runs_in_which_no_job_finishes_do_not_count() {
    let storage_is_down = Scenario::default().storage_sync_time(Some(Duration::from_secs(3600)));
    let setup = Setup::new(storage_is_down, &Deployment::default());
    let evidence = search_in(&setup, &built_in(&["ttl"]), ServerRestarts, 40);
    assert!(evidence.affected_runs > 50, "{evidence:?}");
    assert_eq!(evidence.fenced.as_ref().unwrap().exercised_runs, 0);
    assert_eq!(words(evidence)[1], "none found");
}

#[test]
fn a_search_reports_a_broken_promise_and_no_other_violation() {
    let boastful = promising(vec![Promise::of(Guarantee::MutualExclusion, [])]);
    let broken = search(&boastful, ClocksDrift).broken_promises;
    assert_eq!(Vec::from_iter(broken.iter().map(|it| it.guarantee)), [Guarantee::MutualExclusion]);
    assert_eq!(search(&built_in(&["ttl"]), ClocksDrift).broken_promises, []);
}

#[test]
fn what_a_host_cannot_inject_or_observe_is_not_a_result() {
    let hosted =
        |key, value| own_lock(key, value, Disguise { promises: None, host: Some(Host::Madsim) });
    let lock = hosted("expiry", "monotonic");
    assert_eq!(words(search(&lock, ClockJumps))[0], "not tested");
    assert_eq!(words(search(&lock, ServerRestarts))[0], "not tested");
    assert_eq!(words(search(&lock, HolderCrashes))[1], "safe");
    let costs =
        locklab_comparison::costs::Costs::of(&Subject::new(&lock.entries()[0], &Setup::default()));
    assert_eq!((costs.servers, costs.syncs_per_grant_permille), (1, None));
    // The part of the fault that can be injected still finds these.
    assert_eq!(words(search(&hosted("expiry", "wall"), ClockJumps))[0], "lost update");
    assert_eq!(words(search(&hosted("persist", "never"), ServerRestarts))[0], "lost update");
}

#[test]
fn the_search_finds_the_known_weaknesses_of_designs() {
    for (lock, row) in [
        ("redis-py", NoFault),
        ("ttl-replicated", ServerLost),
        ("redlock", ServerLosesDisk),
        ("zookeeper", ServerLosesDisk),
        ("ttl-watchdog-silent", ServersPartitioned),
    ] {
        assert_eq!(words(search(&built_in(&[lock]), row))[0], "lost update", "{lock}");
    }
    let stall = search(&built_in(&["ttl-naive"]), HolderCrashes).stall;
    assert_eq!(stall.map(|it| it.result), Some(Stall::Endless));
    assert_eq!(words(search(&built_in(&["ricart-agrawala"]), ServerLost))[0], "not tested");
}

#[test]
fn long_jobs_are_not_mistaken_for_a_stall() {
    let [lease, hold] = [30, 20].map(|seconds| Some(Duration::from_secs(seconds)));
    let setup =
        Setup::new(Scenario::default(), &Overrides { lease, hold, ..Overrides::default() }.into());
    let stall = |row| stall_in_seconds(search_in(&setup, &built_in(&["ttl"]), row, 20));
    assert_eq!([stall(NoFault), stall(HolderCrashes)], [0, 30]);
}

#[test]
fn a_damaged_name_is_not_a_case() {
    let name =
        "compare-holder-pauses-1-3000-40-1-1000-500-40-3500-0-pause-holder-15000-checked-1-0";
    assert_eq!(Case::named(name).map(|case| case.name()).as_deref(), Some(name));
    let huge = u64::MAX.to_string();
    for (part, damaged) in
        [("3000", &*huge), ("-1-1000", "-0-1000"), ("checked", "x"), ("-1-0", "-1")]
    {
        assert_eq!(Case::named(&name.replace(part, damaged)), None, "{part}");
    }
}

#[test]
fn a_lock_that_passes_on_at_once_can_overtake_the_write_of_a_killed_holder() {
    let evidence = search(&built_in(&["postgres"]), HolderCrashes);
    assert_eq!(words(evidence)[0], "lost update");
}

#[test]
fn a_row_is_not_blamed_for_the_harm_of_a_partition() {
    let drift = |lock| search(&built_in(&[lock]), ClocksDrift).unfenced.limit;
    // A partition alone gives this lock two holders, so it is no evidence against its clocks.
    assert!(
        drift("ttl-watchdog-silent").is_none_or(|it| it.companions.is_empty() && it.tolerated > 0)
    );
    assert_eq!(drift("raft").map(|it| it.companions.len()), Some(1));
}

#[test]
fn a_write_that_a_partition_holds_back_is_lost_with_every_reference_lock() {
    for lock in ["ttl", "two-phase", "raft"] {
        let cell = words(search(&built_in(&[lock]), HolderPartitioned));
        assert_eq!(cell, ["lost update", "safe"], "{lock}");
    }
}

#[test]
fn raft_lets_the_lease_of_a_partitioned_holder_run_out() {
    assert_eq!(words(search(&built_in(&["raft"]), ServersPartitioned)), ["none found", "safe"]);
}
