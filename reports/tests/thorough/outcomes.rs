//! The table with which `compare` begins.

mod evidence;
mod long_search;
mod refutations;

use crate::comparison::{Comparison, readme_comparison};
use crate::program::{locklab, locklab_in, stderr, stdout};
use locklab::Registry;
use locklab_formats::outcomes::{Answer, Example, Safety};
use locklab_formats::report::{CellAssessment, Report};
use locklab_scenarios::catalogue;
use locklab_scenarios::questions::{Case, Harm, Objective, Question};
use std::process::Output;
use std::sync::LazyLock;

static REFERENCE: LazyLock<Report> = LazyLock::new(|| {
    let Comparison { output, report } = readme_comparison();
    assert_eq!(output.status.code(), Some(0), "{}", stderr(output));
    Report::from_json(&std::fs::read_to_string(report).expect("written")).expect("a report")
});
static PRODUCTS: LazyLock<Report> = LazyLock::new(|| compare("etcd redisson postgres"));

fn run(line: &str) -> Output {
    locklab(&Vec::from_iter(line.split(' ')))
}

fn compare(arguments: &str) -> Report {
    let output = run(&format!("compare {arguments} --format json"));
    assert_eq!(output.status.code(), Some(0), "{}", stderr(&output));
    Report::from_json(&stdout(&output)).expect("a report")
}

pub(crate) fn cell(results: &Report, lock: &str, row: Question) -> Answer {
    Answer::of(results, lock, row)
}

/// A cell of the default comparison.
fn default_cell(lock: &str, row: Question) -> Answer {
    let is_reference = ["ttl", "two-phase", "raft"].contains(&lock);
    cell(if is_reference { &REFERENCE } else { &PRODUCTS }, lock, row)
}

const LOCKS: [&str; 6] = ["ttl", "two-phase", "raft", "etcd", "redisson", "postgres"];

fn built_in(locks: &[&str]) -> Registry {
    Registry::builtin().only(locks).expect("built-in locks")
}

#[test]
fn the_model_checker_and_the_fenced_results_agree() {
    use locklab_contract::contract::Guarantee;
    use locklab_models::{CheckOutcome, Limits, model_checks};
    let limits = Limits { threads: 1, breadth: 2_000_000, states: 1 };
    for lock in ["ttl", "two-phase", "raft"] {
        let checks = model_checks(&built_in(&[lock]).descriptions(), Default::default());
        let checks = checks.iter().filter(|it| it.protocol() == lock);
        let (lost, kept): (Vec<_>, Vec<_>) = checks.partition(|it| it.system().loses_disks);
        let [lost] = lost[..] else { panic!("{lock} needs one model with a lost disk") };
        let report = lost.check(limits, &mut |_| true);
        let repeats =
            matches!(report.outcomes[..], [(Guarantee::TokenOrder, CheckOutcome::Broken { .. })]);
        // `check` fails unless each model has the result that it expects.
        let mut defaults = kept.iter().filter(|it| it.variant().is_none());
        let repeats_anyway = defaults.any(|it| it.breaks().contains(&Guarantee::TokenOrder));
        for row in Question::ALL {
            let expected = repeats_anyway || repeats && row == Question::ServerLosesDisk;
            assert_eq!(
                default_cell(lock, row).fenced.harm().is_some(),
                expected,
                "{lock} in {row:?}"
            );
        }
    }
}

#[test]
fn a_column_depends_on_neither_its_neighbours_nor_the_threads() {
    let other = compare("postgres ttl --jobs 1");
    for (lock, usual) in [("ttl", &*REFERENCE), ("postgres", &*PRODUCTS)] {
        for row in Question::ALL {
            assert_eq!(cell(&other, lock, row), cell(usual, lock, row), "{lock} in {row:?}");
        }
        let costs = |it: &Report| it.searches.as_ref().unwrap().costs[lock].clone();
        assert_eq!(costs(&other), costs(usual));
    }
}

#[test]
fn every_harm_has_a_command_that_replays_it() {
    let mut replayed = 0;
    for (lock, row) in LOCKS.into_iter().flat_map(|lock| Question::ALL.map(|row| (lock, row))) {
        let answer = default_cell(lock, row);
        for safety in [answer.unfenced, answer.fenced] {
            let Safety::Unsafe(harm, Example::Run(id), _) = safety else { continue };
            let page = stdout(&run(&format!("run {} {lock} --seed {}", id.scenario, id.seed)));
            let sign =
                if harm == Harm::LostUpdate { "no-lost-update violated" } else { "violated" };
            assert!(page.contains(sign), "{lock} in {row:?}: {page}");
            replayed += 1;
        }
    }
    assert!(replayed >= 20, "{replayed}");
}

#[test]
fn replicated_locks_are_compared_at_three_copies() {
    let costs = &REFERENCE.searches.as_ref().unwrap().costs;
    let of = |lock: &str| {
        (costs[lock].servers, (costs[lock].messages_per_grant_permille.unwrap() + 500) / 1000)
    };
    assert_eq!([of("ttl"), of("two-phase"), of("raft")], [(1, 4), (4, 20), (3, 14)]);
    assert_eq!(costs["two-phase"].idle_messages_per_minute, Some(0));
    // Each of two followers gets and answers 20 heartbeats per second.
    assert!((4_800..5_000).contains(&costs["raft"].idle_messages_per_minute.unwrap()));
}

#[test]
fn a_known_violation_of_the_product_overrules_the_search() {
    let safety = cell(&compare("etcd-mutex"), "etcd-mutex", Question::HolderPauses).unfenced;
    assert!(matches!(safety, Safety::Unsafe(_, Example::Known(_), _)), "{safety:?}");
    let page = stdout(&run("run holder-pauses etcd-mutex"));
    assert!(page.starts_with("The simulation of etcd-mutex does not show this result"), "{page}");
}

#[test]
fn a_row_name_shows_the_run_behind_its_cell() {
    use Objective::*;
    let answer = default_cell("ttl", Question::HolderPartitioned);
    for (suffix, objective) in
        [("", Unfenced), ("-fenced", Fenced), ("-abort", Abort), ("-stall", Stall)]
    {
        let Some(Example::Run(id)) = answer.example(objective) else {
            panic!("no run for `{suffix}`")
        };
        let page = stdout(&run(&format!("run holder-partitioned{suffix} ttl")));
        assert_eq!(page, stdout(&run(&format!("run {} ttl --seed {}", id.scenario, id.seed))));
        assert!(
            objective == Stall || page.contains("no-lost-update violated") == suffix.is_empty()
        );
    }
}

#[test]
fn the_table_fits_a_screen_and_states_its_lessons() {
    let page = stdout(&readme_comparison().output);
    assert!(page.lines().count() <= 45, "{page}");
    assert!(page.lines().all(|line| line.chars().count() <= 100), "{page}");
    let text = Vec::from_iter(page.split_whitespace()).join(" ");
    let lessons = "All need fencing, a storage that rejects stale tokens. Only raft keeps granting after a lost server. two-phase costs most per grant. \
        If a server loses its disk, fencing fails for ttl, for two-phase during 2 partitions and for raft during a partition.";
    assert!(text.contains(lessons), "{page}");
    assert_eq!(
        default_cell("ttl", Question::NoFault).text(Objective::Abort),
        "jobs of up to 7.9 s"
    );
}

#[test]
fn a_violation_in_any_search_is_unexpected_also_after_a_merge() {
    let directory = tempfile::tempdir().expect("a temporary directory");
    let run = |line: &str| locklab_in(directory.path(), &Vec::from_iter(line.split(' ')));
    let read = |file| std::fs::read_to_string(directory.path().join(file)).expect("written");
    let compare = "compare ttl --seeds 22 --require mutual-exclusion,token-order --json";
    run(&format!("{compare} whole.json"));
    let report: Report = serde_json::from_str(&read("whole.json")).expect("a report");
    let failed = report.cells.iter().filter(|cell| cell.standing == CellAssessment::Regression);
    assert!(failed.clone().any(|cell| Case::named(&cell.scenario).is_some()));
    let update = run("gate --baseline baseline.json --report whole.json --update");
    assert!(update.status.success() && !read("baseline.json").contains("-until-"));

    // The third shard has no search of its own.
    (1..=3).for_each(|shard| drop(run(&format!("{compare} {shard}.json --shard {shard}/3"))));
    let merge = "merge 3.json 1.json 2.json -o merged.json";
    assert_eq!(run(merge).status.code(), Some(1));
    assert!(read("merged.json") == read("whole.json"));
    let without_searches =
        Report { searches: None, ..Report::from_json(&read("3.json")).expect("a report") }
            .to_json();
    std::fs::write(directory.path().join("3.json"), without_searches).expect("writable");
    assert!(stderr(&run(merge)).contains("`3.json` lacks the searches"));
}

#[test]
fn a_saved_report_has_the_run_behind_each_link_also_with_overrides() {
    let directory = tempfile::tempdir().expect("a temporary directory");
    let run = |line: &str| locklab_in(directory.path(), &Vec::from_iter(line.split(' ')));
    let read = |file| std::fs::read_to_string(directory.path().join(file)).expect("written");
    run("compare ttl --seeds 2 --lease 30s --pause 40s --json r.json");
    run("report r.json --html r.html");
    let witnesses = Report::from_json(&read("r.json")).unwrap().searches.unwrap().witnesses;
    let html = read("r.html");
    let (table, rest) = html.split_once("</table>").expect("a table");
    let links = Vec::from_iter(table.split("href=\"#run/ttl/").skip(1));
    assert!(links.len() >= 18, "{}", links.len());
    for link in links {
        let mut runs = witnesses.iter().map(|witness| &witness.run);
        let told = runs.find(|it| link.starts_with(&format!("{}/{}\"", it.scenario, it.seed)));
        let told = told.unwrap_or_else(|| panic!("no run for {link}"));
        assert!(rest.contains(&format!("[\"{}\",", told.scenario)), "{link}");
        let page = stdout(&run(told.replay.split_once(" -- ").expect("a command").1));
        let is_lost = told.breaks.iter().any(|it| it.guarantee == "no-lost-update");
        assert!(page.starts_with("ttl in"), "{}", told.replay);
        assert_eq!(page.contains("no-lost-update violated"), is_lost, "{}", told.replay);
    }
}

#[test]
fn a_report_without_searches_calls_nothing_safe() {
    let report = Report { searches: None, ..REFERENCE.clone() };
    let words = |row| Answer::of(&report, "ttl", row).unfenced.words();
    assert_eq!(words(Question::HolderCrashes), "none found");
    assert_eq!(words(Question::HolderPauses), "lost update");
}

#[test]
fn every_format_begins_with_the_table_and_unexpected_results_follow_it() {
    let directory = tempfile::tempdir().expect("a temporary directory");
    let run = |line: &str| locklab_in(directory.path(), &Vec::from_iter(line.split(' ')));
    let output =
        run("compare ticket --seeds 1 --require mutual-exclusion --json r.json --html r.html");
    let page = stdout(&output);
    assert_eq!(output.status.code(), Some(1));
    assert!(
        page.lines().nth(1).is_some_and(|it| it.starts_with("Without fencing"))
            && page.contains("UNEXPECTED RESULTS"),
        "{page}"
    );
    assert_eq!(stdout(&run("report r.json")), page);
    assert!(stdout(&run("report r.json --format details")).contains("Violations by scenario"));
    let markdown = stdout(&run("report r.json --format markdown"));
    assert!(
        markdown.lines().take(8).any(|line| line.starts_with("| **Without fencing")),
        "{markdown}"
    );
    let html = std::fs::read_to_string(directory.path().join("r.html")).expect("a page");
    assert!(html.contains("<main id=\"content\"><section id=\"outcomes\">"));
}

#[test]
fn a_scenario_excludes_a_compared_lock_only_for_a_missing_capability() {
    let locks = built_in(&["ttl", "two-phase", "raft"]);
    let scenarios = catalogue::guests::catalogue_for(&locks).into_iter();
    // An `order-` scenario is derived from the settings of one lock.
    for scenario in scenarios.filter(|it| !it.name.starts_with("order-")) {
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

#[test]
fn no_default_search_is_shortened() {
    for searches in [&*REFERENCE, &*PRODUCTS].map(|it| it.searches.as_ref().unwrap()) {
        assert_eq!(searches.evidence.iter().find(|evidence| evidence.shortened), None);
        assert!(searches.columns.values().all(|it| it.tolerated_pause.words() != "not tested"));
    }
}

#[test]
fn the_gate_excuses_only_the_pairs_that_a_comparison_no_longer_runs() {
    let directory = tempfile::tempdir().expect("a temporary directory");
    let run = |line: &str| locklab_in(directory.path(), &Vec::from_iter(line.split(' ')));
    let compare = "compare ttl --seeds 1 --scenario compare-cost --json";
    run(&format!("{compare} new.json"));
    let status_without = |scenario: &str| {
        run(&format!("{compare} old.json --scenario {scenario}"));
        assert!(run("gate --baseline b.json --report old.json --update").status.success());
        run("gate --baseline b.json --report new.json").status.code()
    };
    assert_eq!(
        [status_without("operator-flush"), status_without("holder-crash")],
        [Some(0), Some(1)]
    );
}

/// Each of these names is both a product and its algorithm.
#[test]
fn the_table_of_check_has_one_row_for_each_named_product() {
    let output = locklab(&["check", "mysql", "shedlock"]);
    let text = stdout(&output);
    assert!(output.status.success(), "{text}");
    let rows = text.lines().skip(1).take_while(|line| !line.is_empty());
    let mut locks = Vec::from_iter(rows.filter_map(|row| row.split(' ').next()));
    locks.sort_unstable();
    assert_eq!(locks, ["mysql", "shedlock"], "{text}");
}
