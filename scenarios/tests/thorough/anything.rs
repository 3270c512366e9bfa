//! Plans that are drawn without regard to any promise: what a lock promises in them holds all the
//! same.
//!
//! `ANYTHING_RUNS=2000 cargo thorough anything` makes so many runs of each
//! lock, and `ANYTHING_FIRST` says with which number they begin.

use locklab_core::spec::Verdict;
use locklab_protocols::profiles::{DEPLOYED_ON, TIMEOUTS};
use locklab_scenarios::promise::promised;
use locklab_scenarios::registry::{RegisteredLock, Registry};
use locklab_scenarios::scenario::Scenario;
use locklab_scenarios::search::draw_anything;
use locklab_sim::Recording;
use rayon::prelude::*;
use std::collections::BTreeSet;

/// The number of runs of each lock, if nothing else is asked for. Some histories of plans without
/// measure take the check of them many seconds until its budget is spent, so they are few.
const RUNS: u64 = 10;

fn asked(variable: &str) -> Option<u64> {
    std::env::var(variable).ok().map(|text| text.parse().expect("a number"))
}

/// The promises that broke in one run, in words.
fn broken(entry: &RegisteredLock, number: u64) -> Vec<String> {
    let scenario = draw_anything(entry, number);
    let lock = entry.build(&scenario);
    let promised = promised(lock.as_ref(), &scenario);
    if promised.is_empty() {
        return Vec::new();
    }
    let verdicts = lock.run(&scenario, number, Recording::Nothing).verdicts;
    let broke = promised.iter().filter_map(|guarantee| match verdicts.get(guarantee) {
        Some(Verdict::Broken { at, reason, .. }) => {
            Some(format!("{} {number}: {guarantee} broke at {at}: {reason}", entry.name()))
        }
        _ => None,
    });
    broke.collect()
}

#[test]
fn whatever_is_drawn_no_promise_breaks() {
    let (first, runs) = (
        asked("ANYTHING_FIRST").unwrap_or(1),
        asked("ANYTHING_RUNS").unwrap_or(crate::share_of(RUNS)),
    );
    let builtin = Registry::builtin();
    let all =
        builtin.entries().iter().flat_map(|entry| (first..first + runs).map(move |n| (entry, n)));
    let all: Vec<_> = all.collect();
    let broken: Vec<String> =
        all.into_par_iter().flat_map_iter(|(entry, number)| broken(entry, number)).collect();
    assert!(broken.is_empty(), "{} promises broke:\n{}", broken.len(), broken.join("\n"));
}

/// Shows what a plan has under one key.
type Shown = fn(&Scenario) -> String;

/// Each key of the format has some other value than the usual one in some plan.
#[test]
fn everything_is_drawn() {
    let builtin = Registry::builtin();
    for entry in builtin.entries() {
        let plans: Vec<Scenario> = (0..120).map(|number| draw_anything(entry, number)).collect();
        let different = |of: Shown| plans.iter().map(of).collect::<BTreeSet<String>>().len() > 2;
        let keys: [(&str, Shown); 16] = [
            ("clients", |plan| plan.clients.to_string()),
            ("fencing", |plan| format!("{:?}", plan.fencing)),
            ("sync_time", |plan| format!("{:?}", plan.sync_time)),
            ("storage_sync_time", |plan| format!("{:?}", plan.storage_sync_time)),
            ("service_time", |plan| format!("{:?}", plan.service_time)),
            ("arrivals", |plan| format!("{:?}", plan.workload.arrivals)),
            ("heal_at", |plan| format!("{:?}", plan.heal_at)),
            ("settle", |plan| format!("{:?}", plan.settle)),
            ("progress_within", |plan| format!("{:?}", plan.progress_within)),
            ("retry", |plan| format!("{:?}", plan.workload.retry)),
            ("storage_timeout", |plan| format!("{:?}", plan.workload.storage_timeout)),
            ("sections", |plan| format!("{:?}", plan.workload.sections)),
            ("loss_percent", |plan| plan.network.loss_percent.to_string()),
            ("topology", |plan| format!("{:?}", plan.network.topology)),
            ("link", |plan| format!("{:?}", plan.network.links)),
            ("fault", |plan| plan.faults.len().to_string()),
        ];
        for (key, of) in keys {
            assert!(different(of), "{}: `{key}` is always the same", entry.name());
        }
        assert!(plans.iter().any(|plan| plan.group_commit), "{}: no group commit", entry.name());
        let description = entry.description();
        for setting in &description.settings {
            let set = |plan: &Scenario| plan.lock.of(description).contains_key(&setting.key);
            let by_servers = description.chooses_servers && description.servers_key == setting.key;
            let is_preset = [TIMEOUTS, DEPLOYED_ON].contains(&setting.key.as_str());
            // A setting that is valid only together with another one is drawn rarely.
            let drawn = || (0..1_000).any(|number| set(&draw_anything(entry, number)));
            let is_covered = by_servers || is_preset || plans.iter().any(set) || drawn();
            assert!(is_covered, "{}: {}", entry.name(), setting.key);
        }
    }
}
