//! A stored seed selects the same run as before, with every built-in lock.

use crate::{here, read};
use locklab::Registry;
use locklab_contract::contract::Guarantee;
use locklab_core::spec::Verdict;
use locklab_scenarios::scenario::{KnownLocks, Scenario};
use locklab_sim::Recording;

/// The order of the verdicts in a row.
const GUARANTEES: [Guarantee; 11] = [
    Guarantee::GrantExclusion,
    Guarantee::MutualExclusion,
    Guarantee::TokenOrder,
    Guarantee::FencedWrites,
    Guarantee::OwnerServed,
    Guarantee::NoLostUpdate,
    Guarantee::LeaseKept,
    Guarantee::Progress,
    Guarantee::DeadlockFree,
    Guarantee::Agreement,
    Guarantee::Linearizable,
];

/// Runs seed 1, and returns its row of `traces/expected.txt`.
fn row(locks: &Registry, lock: &str, name: &str) -> String {
    let file = here(&format!("traces/{name}.toml"));
    let scenario = Scenario::load(&file, &KnownLocks::builtin()).expect("a valid file");
    let built = locks.build(lock, &scenario).expect("a built-in lock");
    let outcome = built.run(&scenario, 1, Recording::Nothing);
    let verdicts = GUARANTEES.map(|guarantee| match outcome.verdicts[&guarantee] {
        Verdict::Held => 'h',
        Verdict::Broken { .. } => 'V',
        Verdict::Unknown { .. } => '?',
        Verdict::NotExercised { .. } => '-',
    });
    format!("{lock:<21} {name:<8} {:016x} {}", outcome.hash, String::from_iter(verdicts))
}

#[test]
fn seeded_runs_keep_their_trace_hashes_and_verdicts() {
    let (locks, table) = (Registry::builtin(), read(here("traces/expected.txt")));
    let changes = table.lines().filter_map(|expected| {
        let words = Vec::from_iter(expected.split_whitespace());
        let actual = row(&locks, words[0], words[1]);
        (actual != expected).then(|| format!("-{expected}\n+{actual}\n"))
    });
    let changes = String::from_iter(changes);
    assert!(changes.is_empty(), "these runs have changed:\n{changes}");
}
