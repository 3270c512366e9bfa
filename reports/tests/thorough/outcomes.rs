//! The table with which `compare` begins.

use crate::program::{locklab, locklab_in, stdout};
use locklab::family::Description;
use locklab::report::{Report, ReportContext, Seeds};
use locklab::scenarios::any_lock::AnyLock;
use locklab::scenarios::questions::Question;
use locklab::scenarios::scenario::Scenario;
use locklab::scenarios::suite::compare;
use locklab::sim::{Recording, RunOutcome, Schedule};
use locklab::{Registry, ReplayCommands, catalogue, contract};
use locklab_formats::outcomes::{Answer, Safety, Service};
use std::sync::atomic::AtomicBool;

/// A built-in lock under another name.
#[derive(Debug)]
struct Renamed(Box<dyn AnyLock>);

impl AnyLock for Renamed {
    fn name(&self) -> &str {
        "mine"
    }
    fn servers(&self) -> usize {
        self.0.servers()
    }
    fn promises(&self) -> Vec<contract::Promise> {
        self.0.promises()
    }
    fn semantics(&self) -> contract::Semantics {
        self.0.semantics()
    }
    fn run(&self, scenario: &Scenario, seed: u64, record: Recording<'_>) -> RunOutcome {
        self.0.run(scenario, seed, record)
    }
    fn write_down(
        &self,
        scenario: &Scenario,
        seed: u64,
        record: Recording<'_>,
    ) -> (RunOutcome, Schedule) {
        self.0.write_down(scenario, seed, record)
    }
    fn play(&self, scenario: &Scenario, schedule: &Schedule, record: Recording<'_>) -> RunOutcome {
        self.0.play(scenario, schedule, record)
    }
}

/// The TTL lock with one setting, as a user's lock.
fn own_lock(key: &str, value: &str) -> Registry {
    let ttl = Registry::shelf().entry("ttl").expect("a built-in lock").clone();
    let description = Description { name: "mine", ..ttl.description().clone() };
    let settings = Scenario::default().set(key, value);
    Registry::empty().with_setup(description, move |_| Renamed(ttl.build(&settings)))
}

fn built_in(locks: &[&str]) -> Registry {
    Registry::shelf().only(locks).expect("built-in locks")
}

/// The answers for the first lock.
fn answers<const N: usize>(
    registry: &Registry,
    questions: [Question; N],
    seeds: u64,
) -> [Answer; N] {
    let scenarios =
        &Vec::from_iter(questions.iter().flat_map(|it| it.cases(None)).map(|case| case.scenario));
    let found = compare(registry, scenarios, 1..seeds + 1, &|_| {}, &AtomicBool::new(false));
    let (seeds, calls) = (Seeds::all(1, seeds), &ReplayCommands::default());
    let report = Report::of(&found, &ReportContext { registry, scenarios, seeds, calls });
    questions.map(|question| Answer::of(&report, registry.names()[0], question))
}

fn answer(registry: &Registry, question: Question, seeds: u64) -> Answer {
    let [answer] = answers(registry, [question], seeds);
    answer
}

fn column(registry: &Registry) -> [Answer; 9] {
    answers(registry, Question::ALL, 20)
}

#[test]
fn a_column_depends_on_neither_the_other_locks_nor_the_name() {
    assert_eq!(column(&built_in(&["ttl", "ttl-naive"])), column(&own_lock("persist", "always")));
}

#[test]
fn a_mistake_changes_only_the_cell_of_its_fault() {
    let safety = |key, value| column(&own_lock(key, value)).map(|it| (it.unfenced.0, it.fenced.0));
    let correct = safety("persist", "always");
    let changed = |key, value| {
        let cells = Question::ALL.into_iter().zip(safety(key, value)).zip(correct);
        Vec::from_iter(cells.filter(|((_, now), before)| now != before).map(|(cell, _)| cell))
    };
    let both = |safety| (safety, safety);
    assert_eq!(changed("persist", "never"), [(Question::ServerRestarts, both(Safety::LostUpdate))]);
    assert_eq!(changed("expiry", "monotonic"), [(Question::ClockJumps, both(Safety::NotAffected))]);
    let slow = answer(&own_lock("lease", "20s"), Question::HolderCrashes, 20);
    assert_eq!(slow.service.0.words(), "stalls for 20 s");
}

#[test]
fn safe_needs_sixty_runs() {
    let with = |seeds| answer(&built_in(&["ttl"]), Question::HolderCrashes, seeds).unfenced.0;
    assert_eq!([with(19), with(20)], [Safety::NoViolation, Safety::Safe]);
}

#[test]
fn the_sampled_runs_find_the_known_weaknesses_of_designs() {
    for (lock, question) in [
        ("ttl-replicated", Question::ServerLost),
        ("redlock", Question::ServerLosesDisk),
        ("two-phase", Question::ServerLosesDisk),
        ("ttl-watchdog-silent", Question::ServersPartitioned),
    ] {
        assert_eq!(
            answer(&built_in(&[lock]), question, 20).unfenced.0,
            Safety::LostUpdate,
            "{lock}"
        );
    }
    assert_eq!(
        answer(&built_in(&["ttl-naive"]), Question::HolderCrashes, 20).service.0,
        Service::Stops
    );
}

#[test]
fn a_known_violation_of_the_product_overrules_the_sampled_runs() {
    let sampled = answer(&built_in(&["postgres"]), Question::HolderPartitioned, 20);
    assert_eq!(sampled.unfenced.0, Safety::Safe);
    let page = stdout(&locklab(&["run", "holder-partitioned", "postgres"]));
    assert!(page.starts_with("The sampled runs of postgres had no violation, but"), "{page}");
}

#[test]
fn a_row_name_shows_the_run_behind_its_cell() {
    for (row, is_lost) in [("holder-pauses", true), ("holder-pauses-fenced", false)] {
        let page = stdout(&locklab(&["run", row, "ttl"]));
        assert!(page.starts_with("ttl in compare-holder-pauses-"), "{page}");
        assert_eq!(page.contains("no-lost-update violated"), is_lost, "{page}");
    }
}

#[test]
fn every_format_begins_with_the_table_and_unexpected_results_follow_it() {
    let directory = tempfile::tempdir().expect("a temporary directory");
    let run = |line: &str| locklab_in(directory.path(), &Vec::from_iter(line.split(' ')));
    let output =
        run("compare ticket --seeds 1 --require mutual-exclusion --json r.json --html r.html");
    let page = stdout(&output);
    assert_eq!(output.status.code(), Some(1));
    assert!(page.starts_with("Worst outcome") && page.contains("UNEXPECTED RESULTS"), "{page}");
    assert_eq!(stdout(&run("report r.json")), page);
    assert!(stdout(&run("report r.json --format details")).contains("Violations by scenario"));
    let markdown = stdout(&run("report r.json --format markdown"));
    assert!(
        markdown.lines().take(8).any(|line| line.starts_with("| **holder-pauses**")),
        "{markdown}"
    );
    let html = std::fs::read_to_string(directory.path().join("r.html")).expect("a page");
    assert!(html.contains("<main id=\"content\"><section id=\"outcomes\">"));
    assert!(html.contains("href=\"#run/ticket/compare-holder-crashes-1/1\""));
}

#[test]
fn a_scenario_excludes_a_compared_lock_only_for_a_missing_capability() {
    let locks = built_in(&["ttl", "two-phase", "raft"]);
    for scenario in catalogue::guests::catalogue_for(&locks) {
        let (running, excluded): (Vec<_>, Vec<_>) =
            locks.entries().iter().partition(|lock| scenario.is_for(&*lock.build(&scenario)));
        for lock in excluded.into_iter().filter(|_| !running.is_empty()) {
            let missing = catalogue::guests::missing_capability(&scenario, lock);
            assert!(missing.is_some(), "{} in {}", lock.name(), scenario.name);
        }
    }
    let line = "compare ttl two-phase raft --scenario scheduled-job-behind-a-lock --seeds 1 --format markdown";
    let page = stdout(&locklab(&Vec::from_iter(line.split(' '))));
    assert_eq!(page.matches("Did not always avoid duplicate work").count(), 3, "{page}");
}
