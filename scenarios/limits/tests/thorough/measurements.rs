//! Compares each profile, without any other evidence, with the measurements of its real library.

use locklab_limits::limits::{Conditions, Hazard, LimitSearch, measured};
use locklab_scenarios::registry::Registry;
use std::collections::BTreeSet;
use std::time::Duration;

fn is_near(simulated: Option<Duration>, measured_ms: u64) -> bool {
    simulated.is_some_and(|it| (it.as_millis() as u64).abs_diff(measured_ms) <= measured_ms / 10)
}

#[test]
fn profiles_find_the_measured_violations_and_limits() {
    let locks = Registry::builtin();
    let products = BTreeSet::from_iter(measured::built_in().iter().map(|it| &*it.product));
    let (mut violations, mut misses) = (0, Vec::new());
    for product in products {
        let all = Vec::from_iter(measured::all_of(product));
        let [lease, job] =
            [all[0].lease_ms, all[0].job_ms].map(|it| Some(Duration::from_millis(it)));
        let conditions = Conditions { lease, job, product_timeouts: true, ..Conditions::default() };
        let search = LimitSearch::new(locks.entry(product).unwrap(), &conditions, 1..3).unwrap();
        let faults = |name| all.iter().filter_map(move |it| it.faults.get(name));
        let pause = search.limit(Hazard::Pause).unwrap();
        for (name, hazard) in [
            ("pause", Hazard::Pause),
            ("partition", Hazard::Partition),
            ("restart", Hazard::Restart),
            ("failover", Hazard::Failover),
        ] {
            if faults(name).any(|fault| fault.witness.is_some()) {
                violations += 1;
                let is_found = match hazard {
                    Hazard::Pause => pause.witness.is_some(),
                    _ => search.violation(hazard).is_ok_and(|it| it.is_some()),
                };
                misses.extend((!is_found).then(|| format!("{product}: {name}")));
            }
        }
        if !is_near(pause.tolerated, faults("pause").map(|it| it.tolerated_ms).min().unwrap()) {
            misses.push(format!("{product}: pause limit"));
        }
        if !is_near(search.takeover(), all.iter().filter_map(|it| it.takeover_ms).max().unwrap()) {
            misses.push(format!("{product}: takeover"));
        }
    }
    // `docs/explanation/limits.md` states these results.
    assert_eq!(violations, 38);
    assert_eq!(misses, ["etcd-mutex: pause limit", "postgres: pause limit"]);
}
