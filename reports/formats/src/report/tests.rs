//! The record says what came out, and nothing that is not so gets past its reader.

use super::*;
use crate::checked_schema::CheckedSchema;
use crate::exit::Exit;
use crate::gate::{Baseline, Tolerances, changes};
use crate::merge::merge;
use crate::tables::comparison as comparison_page;
use crate::{html, junit, markdown};
use locklab_comparison::suite::{Comparison, Suite, SuiteProgress};
use locklab_scenarios::catalogue;
use locklab_scenarios::judge::{Expectations, Totals, judge};
use locklab_scenarios::registry::Registry;
use locklab_scenarios::replay_commands::ReplayCommands;
use locklab_scenarios::scenario::Scenario;
use locklab_sim::Recording;
use locklab_text::terminal::Terminal;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

fn registry() -> Registry {
    Registry::builtin().only(&["ttl-naive", "ttl"]).expect("they are there")
}

fn scenarios() -> Vec<Scenario> {
    let names = ["calm", "gc-pause-past-lease", "storage-crash"];
    names.iter().map(|name| catalogue::find(name).expect("it is in the catalogue")).collect()
}

/// A comparison of some locks in some scenarios with these seeds, and its report.
pub(super) fn compared(first: u64, count: u64) -> (Comparison, Report) {
    compared_in(&scenarios(), first, count)
}

/// The same in these scenarios.
fn compared_in(scenarios: &[Scenario], first: u64, count: u64) -> (Comparison, Report) {
    let (registry, calls) = (registry(), ReplayCommands::default());
    let suite = Suite::new(&registry, scenarios, first..first + count);
    let comparison = suite.run(&|_| {}, &AtomicBool::new(false));
    let seeds = Seeds::all(first, count);
    let (registry, calls) = (&registry, &calls);
    let report = Report::of(&comparison, &ReportContext { registry, scenarios, seeds, calls });
    (comparison, report)
}

fn why(text: &str) -> String {
    Report::from_json(text).expect_err("it is no report").to_string()
}

#[test]
fn a_report_is_read_back_and_is_the_comparison() {
    let (comparison, report) = compared(1, 8);
    assert_eq!(Report::from_json(&report.to_json()).as_ref(), Ok(&report));
    assert_eq!(report.cells.len(), comparison.cells.len());
    for (cell, known) in report.cells.iter().zip(&comparison.cells) {
        assert_eq!(*cell, ReportCell::of(known, &ReplayCommands::default()));
    }
    assert!(
        report.measures.iter().eq(&comparison
            .measures
            .iter()
            .map(ReportMeasures::from)
            .collect::<Vec<_>>())
    );
}

#[test]
fn harm_is_told_in_the_words_of_the_work() {
    let names = ["payment-by-a-late-holder", "scheduled-job-behind-a-lock"];
    let scenarios = names.map(|name| catalogue::find(name).expect("it is in the catalogue"));
    let (_, report) = compared_in(&scenarios, 1, 4);
    assert_eq!(Report::from_json(&report.to_json()).as_ref(), Ok(&report));
    let page = comparison_page(&report, &Terminal::plain(100));
    let page = page.split_whitespace().collect::<Vec<&str>>().join(" ");
    for part in [
        "ttl in payment-by-a-late-holder: charged twice in 4 of 4 runs; lost a payment record in \
         none of 4 runs",
        "ttl in scheduled-job-behind-a-lock: ran a job twice in 4 of 4 runs",
    ] {
        assert!(page.contains(part), "`{part}` is not in {page}");
    }
}

#[test]
fn what_was_stopped_is_marked_and_read_back() {
    let (registry, scenarios, calls) = (registry(), scenarios(), ReplayCommands::default());
    let (stop, made) = (AtomicBool::new(false), AtomicU64::new(0));
    let stop_soon = |_: SuiteProgress<'_>| {
        if made.fetch_add(1, Ordering::Relaxed) == 9 {
            stop.store(true, Ordering::Relaxed);
        }
    };
    let alone = rayon::ThreadPoolBuilder::new().num_threads(1).build().expect("a thread");
    let suite = Suite::new(&registry, &scenarios, 1..9);
    let comparison = alone.install(|| suite.run(&stop_soon, &stop));
    let seeds = Seeds::all(1, 8);
    let ran = ReportContext { registry: &registry, scenarios: &scenarios, seeds, calls: &calls };
    let report = Report::of(&comparison, &ran);
    assert_eq!(report.partial, Some(ReportPartial { runs: 10, of_runs: 48, of_pairs: 6 }));
    assert_eq!(report.measures.len(), 2, "one pair is complete, one has some runs");
    assert_eq!(Report::from_json(&report.to_json()).as_ref(), Ok(&report));
    assert!(report.sampled().all(|cell| !cell.is_complaint()), "missing runs are no complaint");
    let page = comparison_page(&report, &Terminal::plain(100));
    for part in [
        "PARTIAL: interrupted after 10 of 48 runs. Of 6 pairs of lock and scenario, 1 are",
        "10 runs: 2 locks, 1 scenario, some of the seeds 1 to 8.",
        "no unexpected results so far.",
        "held in 8 runs could still have a violation rate of up to 31.2 %",
    ] {
        assert!(page.contains(part), "`{part}` is not in {page}");
    }
    assert!(markdown::markdown(&report, &[]).contains("**Incomplete:** only 10 of 48 runs"));
    assert!(html::report(&report).contains("Incomplete: only 10 of 48 runs"));
    assert!(junit::junit(&report, &[]).contains("errors=\"1\""));
    let part =
        Report { shard: Some(ReportShard { number: 1, of: 1, whole: seeds }), ..report.clone() };
    let refused =
        merge(vec![("a.json".to_owned(), part)]).expect_err("it is no whole part").to_string();
    assert_eq!(
        refused,
        "`a.json` is incomplete: it was interrupted after 10 of 48 runs; run that shard again"
    );
    let baseline = Baseline::of(&report, Tolerances::default());
    let refused = changes(&baseline, &report).expect_err("it is not whole").to_string();
    assert!(
        refused.starts_with("the report is incomplete: the comparison was interrupted"),
        "{refused}"
    );
    let mut forged = report;
    forged.partial = None;
    assert!(why(&forged.to_json()).contains("its count of completed runs is wrong"));
}

#[test]
fn who_meets_nobody_is_named_with_the_reason() {
    let scenario = |name: &str| catalogue::find(name).expect("it is in the catalogue");
    let (registry, calls) = (registry(), ReplayCommands::default());
    let scenarios = [scenario("calm"), scenario("redlock-clock-jump")];
    let suite = Suite::new(&registry, &scenarios, 1..2);
    let comparison = suite.run(&|_| {}, &AtomicBool::new(false));
    let seeds = Seeds::all(1, 1);
    let ran = ReportContext { registry: &registry, scenarios: &scenarios, seeds, calls: &calls };
    let report = Report::of(&comparison, &ran);
    let [not_run] = report.not_run.as_slice() else { panic!("{:?}", report.not_run) };
    assert_eq!(
        (&*not_run.scenario, &*not_run.why),
        ("redlock-clock-jump", "it requires a lock with a configurable number of servers")
    );
    assert_eq!(not_run.protocols, ["ttl-naive", "ttl"]);
    assert_eq!(report.unmet(), ["redlock-clock-jump"]);
    assert_eq!(Exit::of(&report), Exit::Undecided);
    let page = comparison_page(&report, &Terminal::plain(100));
    let line = "Scenario redlock-clock-jump was skipped for ttl-naive, ttl: it requires a lock with a configurable number of servers.";
    assert!(page.replace("\n    ", " ").contains(line), "{page}");
}

#[test]
fn parts_that_were_run_apart_are_the_whole() {
    let (_, whole) = compared(1, 8);
    let (_, one) = compared(1, 3);
    let (_, two) = compared(4, 5);
    let totals = |report: &Report, row: usize| {
        let row = &report.measures[row];
        let same =
            |cell: &&ReportCell| (&cell.protocol, &cell.scenario) == (&row.protocol, &row.scenario);
        row.totals(report.cells.iter().filter(same)).expect("it is in order")
    };
    let scenarios = scenarios();
    let registry = registry();
    for row in 0..whole.measures.len() {
        let merged = totals(&two, row).merge(totals(&one, row));
        assert_eq!(merged, totals(&whole, row));
        let (protocol, scenario) = (&whole.measures[row].protocol, &whole.measures[row].scenario);
        let scenario = scenarios.iter().find(|known| known.name == *scenario).expect("it is there");
        let lock = registry.build(protocol, scenario).expect("it is there");
        let judged = judge(&Expectations::of(lock.as_ref(), scenario), &merged);
        let judged: Vec<ReportCell> =
            judged.iter().map(|cell| ReportCell::of(cell, &ReplayCommands::default())).collect();
        let cells = whole.cells.iter();
        let cells = cells.filter(|c| c.protocol == *protocol && c.scenario == scenario.name);
        assert_eq!(judged.iter().collect::<Vec<_>>(), cells.collect::<Vec<_>>());
    }
}

#[test]
fn equal_inputs_give_equal_bytes_one_line_a_record() {
    let (_, report) = compared(1, 2);
    let text = report.to_json();
    assert_eq!(text, compared(1, 2).1.to_json());
    let lines = text.lines().filter(|line| line.starts_with("{\"protocol\""));
    assert_eq!(lines.count(), report.cells.len() + report.measures.len());
    assert!(!text.contains('.') || serde_json::from_str::<serde_json::Value>(&text).is_ok());
}

#[test]
fn every_number_is_whole() {
    fn check(value: &serde_json::Value) {
        match value {
            serde_json::Value::Number(number) => assert!(number.is_u64(), "{number}"),
            serde_json::Value::Array(all) => all.iter().for_each(check),
            serde_json::Value::Object(all) => all.values().for_each(check),
            _ => {}
        }
    }
    check(&serde_json::to_value(compared(1, 8).1).expect("it has a form in JSON"));
}

#[test]
fn the_schema_that_is_checked_in_is_that_of_the_types_and_of_reports() {
    let schema = CheckedSchema::of("schema/report-2.json", &schema());
    let fits = |value: &serde_json::Value| schema.fits(value);
    let report = serde_json::to_value(compared(1, 2).1).expect("it has a form in JSON");
    assert!(fits(&report), "a report is as its schema says");
    let mut joined = compared(1, 2).1;
    joined
        .join(crate::checks::sample::report([crate::checks::sample::check("ttl")]))
        .expect("it fits");
    let joined = serde_json::to_value(joined).expect("it has a form in JSON");
    assert!(fits(&joined), "one that a check has joined too");
    let wrong = |change: fn(&mut serde_json::Value)| {
        let mut other = report.clone();
        change(&mut other);
        assert!(other != report && !fits(&other));
    };
    wrong(|report| report["seed"] = 1.into());
    wrong(|report| report["cells"][0]["verdict"] = "fine".into());
    wrong(|report| report["cells"][0]["runs"] = (-1).into());
    wrong(|report| report["measures"][0]["grants"] = 1.5.into());
    wrong(|report| {
        report["cells"][0].as_object_mut().expect("an object").remove("guarantee");
    });
}

#[test]
fn what_is_no_report_is_said_to_be_none() {
    let text = compared(1, 1).1.to_json();
    assert!(why(&text[..text.len() / 2]).starts_with("the file is truncated: "));
    assert!(why("").starts_with("the file is truncated: "));
    assert!(why("hello").starts_with("unrecognized format: "));
    assert!(why("[]").starts_with("unrecognized format: "));
    assert_eq!(why("{}"), "missing schema; expected `locklab/report/2`");
    assert_eq!(
        why(r#"{"schema": "locklab/report/1"}"#),
        "its schema is `locklab/report/1`, from an older Locklab; run the comparison again with \
         this version"
    );
    assert_eq!(
        why(r#"{"schema": "locklab/report/9"}"#),
        "its schema is `locklab/report/9`; this version reads `locklab/report/2`"
    );
    let more = text.replacen("\"cells\"", "\"seed\": 1, \"cells\"", 1);
    assert!(why(&more).contains("unknown field `seed`"));
}

#[test]
fn what_contradicts_itself_is_refused() {
    let report = compared(1, 8).1;
    let changed = |change: fn(&mut Report)| {
        let mut other = report.clone();
        change(&mut other);
        why(&other.to_json())
    };
    let broken = |report: &mut Report| -> usize {
        report.cells.iter().position(|cell| cell.broken_runs > 0).expect("something broke")
    };
    assert!(broken(&mut report.clone()) > 0);
    let said = changed(|report| {
        let broken = report.cells.iter().position(|cell| cell.broken_runs > 0).expect("a break");
        report.cells[broken].verdict = ReportVerdict::Held;
    });
    assert!(said.contains("does not match its violation count"), "{said}");
    let said = changed(|report| report.cells[0].held_runs += 1);
    assert!(said.contains("has 8 runs but 9 verdicts"), "{said}");
    let said = changed(|report| report.measures.extend_from_within(..1));
    assert!(said.ends_with(" has duplicate metrics"), "{said}");
    let said = changed(|report| report.cells.extend_from_within(..1));
    assert!(said.ends_with(" has duplicate verdicts"), "{said}");
    let said = changed(|report| drop(report.measures.remove(0)));
    assert!(said.ends_with(" has verdicts but no metrics"), "{said}");
    let said = changed(|report| report.measures[0].grants += 1);
    assert!(said.contains("its totals do not match its runs"), "{said}");
    let said = changed(|report| {
        report.measures[0].by_run.grants.pop();
    });
    assert!(said.contains("per-run columns differ in length"), "{said}");
    let said = changed(|report| report.measures[0].by_run.seed[1] = 1);
    assert!(said.contains("per-run columns differ in length"), "{said}");
    let said = changed(|report| "luck".clone_into(&mut report.cells[0].guarantee));
    assert_eq!(said, "unknown guarantee `luck`");
    let said = changed(|report| report.measures[0].by_run.grants[0] = u64::MAX);
    assert!(said.contains("its totals do not match"), "{said}");
}

#[test]
fn a_run_that_was_recorded_is_the_run_that_was_not() {
    let scenario = &scenarios()[1];
    let lock = registry().build("ttl", scenario).expect("it is there");
    let told = Totals::of(lock.run(scenario, 3, Recording::Everything));
    assert_eq!(told, Totals::of(lock.run(scenario, 3, Recording::Nothing)));
}

#[test]
fn shards_are_matched_by_name_only_if_their_hashes_have_different_versions() {
    let merged = |hashes: [&str; 3]| {
        let shard = |(number, hash): (u64, &str)| {
            let shard = Some(ReportShard { number, of: 3, whole: Seeds::all(1, 3) });
            let mut report = Report { shard, ..compared(number, 1).1 };
            report.scenarios[0].hash = ScenarioHash(hash.to_owned());
            (number.to_string(), report)
        };
        merge((1..).zip(hashes).map(shard).collect()).map(|it| it.cells).map_err(String::from)
    };
    assert_eq!(merged(["a", "2:b", "a"]), Ok(compared(1, 3).1.cells));
    let differs = "`3` does not match `2`: its scenario calm differs from the one in `2`";
    for hashes in [["a", "2:b", "2:c"], ["2:a", "b", "c"]] {
        assert_eq!(merged(hashes), Err(differs.to_owned()));
    }
}
