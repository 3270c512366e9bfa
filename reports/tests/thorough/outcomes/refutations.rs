//! Scenario files that were written to refute a cell. Each is in the directory of its row, and lists
//! the locks that it harms or stalls.

use super::{built_in, default_cell};
use locklab_contract::contract::{Fencing, Guarantee, Trigger};
use locklab_scenarios::any_lock::AnyLock;
use locklab_scenarios::questions::{Harm, Question, Stall};
use locklab_scenarios::scenario::{KnownLocks, Scenario};
use locklab_sim::explore::Exploration;
use locklab_sim::fault::FaultDuration;
use locklab_sim::{Recording, RunOutcome};
use std::path::{Path, PathBuf};

/// The shortest additional wait that counts.
const STALL_MS: u64 = 1_000;

fn entries(directory: &Path) -> impl Iterator<Item = PathBuf> {
    directory.read_dir().expect("a directory").map(|entry| entry.expect("readable").path())
}

fn longest_wait_ms(run: &RunOutcome) -> u64 {
    let longest = run.measures.acquire_latencies.longest().max(run.measures.unserved.longest());
    longest.unwrap_or_default().as_millis() as u64
}

/// The longest time without a grant. A client that starves while others are served is no outage.
fn longest_gap_ms(lock: &dyn AnyLock, scenario: &Scenario, seed: u64) -> u64 {
    let run = lock.explore(
        scenario,
        seed,
        Exploration { records_events: true, ..Exploration::default() },
    );
    let grants = Vec::from_iter(run.events.iter().filter(|it| it.trigger == Trigger::Granted));
    grants
        .windows(2)
        .map(|it| it[1].at.since(it[0].at).as_millis() as u64)
        .max()
        .unwrap_or(u64::MAX)
}

/// Asserts that the cell is at least as bad as each run, and returns true if any run was bad.
fn assert_covered(scenario: &Scenario, name: &str, row: Question) -> bool {
    let cell = default_cell(name, row);
    // A scenario may need the partition that accompanies the row's fault for its harm.
    let cells = [&cell, &default_cell(name, Question::HolderPartitioned)];
    let is_single = scenario.faults.len() == 1;
    let lock = built_in(&[name]).entries()[0].build(scenario);
    let is_fenced = scenario.fencing == Fencing::ReadsAndWrites && lock.semantics().fenced;
    let mut is_bad = false;
    for seed in 1..=20 {
        let place = format!("{name} in {}, seed {seed}: {cell:?}", scenario.name);
        let outcome = lock.run(scenario, seed, Recording::Nothing);
        for (guarantee, _) in outcome.verdicts.iter().filter(|(_, verdict)| verdict.is_broken()) {
            let worst =
                cells.iter().take(if is_single { 1 } else { 2 }).map(|it| it.unfenced.harm()).max();
            assert!(Some(Harm::unfenced(*guarantee)) <= worst, "{place}");
            assert!(Harm::fenced(*guarantee, is_fenced) <= cell.fenced.harm(), "{place}");
            is_bad |= Harm::unfenced(*guarantee).is_some();
            let fenced =
                cell.fenced.limit().filter(|_| is_fenced && *guarantee == Guarantee::NoLostUpdate);
            assert!(fenced.is_none_or(|it| it.companions.len() < scenario.faults.len()), "{place}");
            let limit = cell.unfenced.limit().filter(|_| Harm::unfenced(*guarantee).is_some());
            assert!(limit.is_none_or(|it| it.companions.len() < scenario.faults.len()), "{place}");
            if let (Some(limit), FaultDuration::For(size)) =
                (limit, scenario.faults[0].kind.lasting())
                && is_single
            {
                assert!(u128::from(limit.tolerated) < size.as_millis(), "{place}");
            }
        }
        let control = lock.run(&scenario.without_faults(), seed, Recording::Nothing);
        let wait = longest_wait_ms(&outcome).saturating_sub(longest_wait_ms(&control));
        let stall = cell.stall.as_ref().expect("a measured stall").result;
        let gap = longest_gap_ms(&*lock, scenario, seed).saturating_sub(longest_gap_ms(
            &*lock,
            &scenario.without_faults(),
            seed,
        ));
        let least = gap.min(wait).saturating_sub((wait / 5).max(STALL_MS));
        assert!(!is_single || stall >= Stall::Millis(least), "{wait} ms for {place}");
        is_bad |= wait >= STALL_MS;
    }
    is_bad
}

#[test]
fn no_scenario_is_worse_than_the_cell_of_its_row() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/thorough/outcomes/refutations");
    for directory in entries(&root) {
        let row = Question::ALL.into_iter().find(|row| directory.ends_with(row.name()));
        for file in entries(&directory) {
            let scenario = Scenario::load(&file, &KnownLocks::builtin()).expect("a scenario");
            assert!(!scenario.protocols.is_empty(), "{} lists no lock", scenario.name);
            for lock in &scenario.protocols {
                let is_bad = assert_covered(&scenario, lock, row.expect("the name of a row"));
                assert!(is_bad, "{} no longer affects {lock}", scenario.name);
            }
        }
    }
}
