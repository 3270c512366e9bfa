//! The release check of the table: a much longer search finds nothing clearly worse.

use super::{built_in, default_cell};
use locklab_formats::report::Seeds;
use locklab_scenarios::questions::{Question, RunId, Setup, Stall, Subject};

const BUDGET: u64 = 50;

/// No starting point comes from a search with this seed. Change it when you add one that does.
const SEED: u64 = 120_001;

/// Returns true if a stall is both a quarter and a second longer than another.
pub(super) fn is_clearly_longer(found: Stall, known: Stall) -> bool {
    match known {
        Stall::Millis(known) => found >= Stall::Millis(known + (known / 4).max(1_000)),
        Stall::Endless => false,
    }
}

fn assert_nothing_worse(lock: &str) {
    let setup = Setup::default();
    let subject = Subject::new(&built_in(&[lock]).entries()[0], &setup);
    let mut worse = String::new();
    let mut add =
        |what: String, run: &RunId| worse += &format!("{what}\n{} {}\n", run.seed, run.scenario);
    for row in Question::ALL {
        let cell = default_cell(lock, row);
        let runs = BUDGET * Seeds::USUAL * subject.runs_per_seed(row);
        let found = subject.search(row, SEED, runs, &|| true);
        let fenced = found.fenced.and_then(|it| it.harm);
        for (harm, known) in [(found.unfenced.harm, cell.unfenced), (fenced, cell.fenced)] {
            if let Some(harm) = harm.filter(|it| Some(it.result) > known.harm()) {
                add(format!("{:?} instead of {}:", harm.result, known.words()), &harm.run);
            }
        }
        let known = cell.stall.map(|it| it.result);
        println!(
            "{lock} in {}: {} runs, {:?} against {known:?}",
            row.name(),
            found.runs,
            found.stall
        );
        if let Some(stall) =
            found.stall.filter(|it| known.is_none_or(|known| is_clearly_longer(it.result, known)))
        {
            add(format!("{:?} instead of {known:?}:", stall.result), &stall.run);
        }
        found
            .broken_promises
            .iter()
            .for_each(|it| add(format!("{} is promised:", it.guarantee), &it.run));
    }
    assert!(worse.is_empty(), "the table misses these runs of {lock}:\n{worse}");
}

macro_rules! long_searches {
    ($($test:ident: $lock:literal),*) => {$(
        #[test]
        #[ignore = "takes up to 20 minutes; `.ci/release` runs it"]
        fn $test() {
            assert_nothing_worse($lock);
        }
    )*};
}

long_searches!(ttl: "ttl", two_phase: "two-phase", raft: "raft", etcd: "etcd", redisson: "redisson", postgres: "postgres");
