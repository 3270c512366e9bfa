//! Compares each profile, without any other evidence, with the measurements of its real library.

use locklab_limits::limits::measured;
use locklab_scenarios::questions::{Goals, Question, Setup, Stall, Subject, Task};
use locklab_scenarios::registry::Registry;
use locklab_scenarios::scenario::{Overrides, Scenario};
use std::collections::BTreeSet;
use std::time::Duration;

fn is_near(simulated_ms: Option<u64>, measured_ms: u64) -> bool {
    simulated_ms.is_some_and(|it| it.abs_diff(measured_ms) <= measured_ms / 10)
}

#[test]
fn profiles_find_the_measured_violations_and_limits() {
    let locks = Registry::builtin();
    let products = BTreeSet::from_iter(measured::built_in().iter().map(|it| &*it.product));
    let (mut violations, mut misses) = (0, Vec::new());
    for product in products {
        let all = Vec::from_iter(measured::all_of(product));
        let [lease, hold] =
            [all[0].lease_ms, all[0].job_ms].map(|it| Some(Duration::from_millis(it)));
        let numbers = Overrides { lease, hold, ..Overrides::default() };
        let entry = locks.entry(product).unwrap().deployed(&numbers.into());
        let setup = Setup::of(&entry, Scenario::default()).with_own_timeouts();
        let subject = Subject::new(&entry, &setup);
        let search = |row, goals| {
            let seed =
                |seed| subject.search(row, Task { seed, effort: Task::EFFORT, goals }, &|| true);
            seed(1).and(seed(2))
        };
        let faults = |name| all.iter().filter_map(move |it| it.faults.get(name));
        for (name, row) in [
            ("pause", Question::HolderPauses),
            ("partition", Question::HolderPartitioned),
            ("restart", Question::ServerRestarts),
            ("failover", Question::ServerLost),
        ] {
            let is_measured = faults(name).any(|fault| fault.witness.is_some());
            let limit = (is_measured || name == "pause")
                .then(|| search(row, Goals::Safety).unfenced.limit)
                .flatten();
            violations += usize::from(is_measured);
            misses.extend((is_measured && limit.is_none()).then(|| format!("{product}: {name}")));
            let least = faults(name).map(|it| it.tolerated_ms).min();
            if name == "pause" && !is_near(limit.map(|it| it.tolerated), least.unwrap()) {
                misses.push(format!("{product}: pause limit"));
            }
        }
        let takeover = match search(Question::HolderCrashes, Goals::Waits).stall.unwrap().result {
            Stall::Millis(wait) => Some(wait),
            _ => None,
        };
        if !is_near(takeover, all.iter().filter_map(|it| it.takeover_ms).max().unwrap()) {
            misses.push(format!("{product}: takeover"));
        }
    }
    // `docs/explanation/limits.md` states these results.
    assert_eq!(violations, 41);
    assert_eq!(misses, ["etcd-mutex: pause limit", "postgres: pause limit"]);
}
