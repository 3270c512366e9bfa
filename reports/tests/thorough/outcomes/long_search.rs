//! The release check of the table: 50 times the budget lowers no amount by over 5%.

use super::built_in;
use crate::deployments::formulas::Drawn;
use locklab_scenarios::questions::{Evidence, Goals, Question, SafetyEvidence, Subject, Task};

const BUDGET: u64 = 50;
const DEPLOYMENTS: u64 = 10;

/// The amounts of a row. Each is the number of other faults that a harm needs, and a size.
fn amounts(evidence: &Evidence) -> [Option<(usize, u64)>; 3] {
    let harm =
        |it: &SafetyEvidence| it.limit.as_ref().map(|it| (it.companions.len(), it.tolerated));
    let survival = evidence.survival.as_ref().and_then(|it| Some((0, it.up_to?)));
    [harm(&evidence.unfenced), evidence.fenced.as_ref().and_then(harm), survival]
}

/// Prints the run of each amount that the long search lowers, and returns their number.
fn count_lower(lock: &str, drawn: Drawn) -> usize {
    let (entry, setup) = drawn.deploy(&built_in(&[lock]).entries()[0]);
    let subject = Subject::new(&entry, &setup);
    let mut lower = 0;
    for row in Question::ALL {
        let search = |seed| {
            subject.search(row, Task { seed, effort: Task::EFFORT, goals: Goals::All }, &|| true)
        };
        let usual = search(1);
        let long = (2..=BUDGET).map(search).fold(usual.clone(), Evidence::and);
        assert_eq!(long.broken_promises, [], "{drawn:?}");
        let fenced = long.fenced.as_ref().and_then(|it| it.harm.as_ref());
        let harms = [long.unfenced.harm.as_ref(), fenced].map(|it| Some(&it?.run));
        let runs = [harms[0], harms[1], long.survival.as_ref().map(|it| &it.run)];
        for ((usual, long), run) in amounts(&usual).into_iter().zip(amounts(&long)).zip(runs) {
            let least = usual.map_or((usize::MAX, 0), |(faults, size)| (faults, size - size / 20));
            if let Some((long, run)) = long.filter(|it| *it < least).zip(run) {
                let (name, options) = (drawn.name(lock), drawn.options());
                let replay = format!("run {} {name} --seed {} {options}", run.scenario, run.seed);
                eprintln!("{long:?}, not {usual:?}: {replay}");
                lower += 1;
            }
        }
    }
    lower
}

fn assert_nothing_lower(lock: &str) {
    let lower: usize = std::thread::scope(|scope| {
        let start = |seed| scope.spawn(move || count_lower(lock, Drawn::from_seed(seed)));
        let searches = Vec::from_iter((101..101 + DEPLOYMENTS).map(start));
        searches.into_iter().map(|it| it.join().expect("no promise is violated")).sum()
    });
    assert!(lower == 0, "{lower} amounts of {lock} are lower");
}

macro_rules! long_searches {
    ($($test:ident: $lock:literal),*) => {$(
        #[test]
        #[ignore = "takes up to an hour; `.ci/release` runs it"]
        fn $test() {
            assert_nothing_lower($lock);
        }
    )*};
}

long_searches!(ttl: "ttl", two_phase: "two-phase", raft: "raft");
