//! The gate, as a pipeline sees it.

mod ci_output;
mod paths;
mod test_reports;
mod unversioned_hashes;

use crate::program::{locklab_in, stderr, stdout};
use locklab_formats::gate::Baseline;
use locklab_formats::report::ReportVerdict;
use std::path::Path;

/// A pause of so many seconds; the lease is ten.
fn scenario(folder: &Path, pause: &str) {
    let text = format!(
        "name = \"mine\"\nclients = 3\n\n[[fault]]\nwhen = {{ event = \"checked\" }}\n\
         pause = {{ target = \"subject\", for = \"{pause}\" }}\n"
    );
    std::fs::write(folder.join("mine.toml"), text).expect("written");
}

const GATE: [&str; 3] = ["gate", "--baseline", "baseline.json"];

/// A baseline of a lock in a scenario with such a pause.
fn baseline(folder: &Path, pause: &str) {
    scenario(folder, pause);
    let compare = ["compare", "--protocol", "ttl", "--scenario", "mine.toml", "--scenario", "calm"];
    let report = ["--seeds", "12", "--json", "report.json"];
    let compared = locklab_in(folder, &[&compare[..], &report].concat());
    assert_eq!(compared.status.code(), Some(0), "{}", stderr(&compared));
    let made = locklab_in(folder, &[&GATE[..], &["--report", "report.json", "--update"]].concat());
    assert_eq!(made.status.code(), Some(0), "{}", stderr(&made));
}

#[test]
fn unchanged_it_is_green_twenty_times_in_a_row() {
    let folder = tempfile::tempdir().expect("a folder");
    baseline(folder.path(), "15s");
    for _ in 0..20 {
        let output = locklab_in(folder.path(), &GATE);
        assert_eq!(output.status.code(), Some(0), "{}", stdout(&output));
        assert_eq!(
            stdout(&output),
            "1 broken verdict where no promise applies.\n2 lock-scenario pairs, 0 regressions, 0 other changes: the gate is green.\n"
        );
    }
}

#[test]
fn a_guarantee_that_breaks_makes_it_red_with_a_command_that_shows_it() {
    let folder = tempfile::tempdir().expect("a folder");
    baseline(folder.path(), "2s");
    scenario(folder.path(), "15s");
    let output = locklab_in(folder.path(), &GATE);
    assert_eq!(output.status.code(), Some(1));
    let said = stdout(&output);
    for part in [
        "ttl in mine\n  BREAKS      mutual-exclusion  held 12/12 -> broken ",
        "cargo run --release -- run mine.toml --protocol ttl --seed ",
        "scenario mine\n  text ",
        "the gate is RED.",
        "To accept these changes: cargo run --release -- gate --baseline baseline.json --update",
    ] {
        assert!(said.contains(part), "{part} is not in {said}");
    }
    // After an update, the gate is green.
    let updated = locklab_in(folder.path(), &[&GATE[..], &["--update"]].concat());
    assert_eq!(updated.status.code(), Some(0));
    assert!(stdout(&updated).contains("held 12/12 -> broken "));
    assert!(stdout(&updated).ends_with("baseline updated.\n"));
    assert_eq!(locklab_in(folder.path(), &GATE).status.code(), Some(0));
}

#[test]
fn a_break_that_is_not_found_makes_it_red() {
    let folder = tempfile::tempdir().expect("a folder");
    baseline(folder.path(), "15s");
    scenario(folder.path(), "2s");
    let output = locklab_in(folder.path(), &GATE);
    assert_eq!(output.status.code(), Some(1));
    assert!(stdout(&output).contains("NOT FOUND   mutual-exclusion"), "{output:?}");
}

#[test]
fn a_scenario_that_is_gone_makes_it_red() {
    let folder = tempfile::tempdir().expect("a folder");
    baseline(folder.path(), "15s");
    std::fs::remove_file(folder.path().join("mine.toml")).expect("it was there");
    let output = locklab_in(folder.path(), &GATE);
    assert_eq!(output.status.code(), Some(1));
    let said = stdout(&output);
    assert!(said.contains("scenario mine\n  NOT TESTED"), "{said}");
    assert!(stderr(&output).contains("mine.toml"), "{output:?}");
}

#[test]
fn bad_input_gets_one_clear_message() {
    let folder = tempfile::tempdir().expect("a folder");
    baseline(folder.path(), "15s");
    let path = folder.path().join("baseline.json");
    let known = std::fs::read_to_string(&path).expect("it is there");
    let refused = |arguments: &[&str], message: &str| {
        let output = locklab_in(folder.path(), arguments);
        assert_eq!(output.status.code(), Some(2), "{output:?}");
        let said = stderr(&output);
        assert!(said.starts_with("error: ") && said.contains(message), "{said}");
    };
    refused(&["gate", "--baseline", "none.json"], "none.json");
    let other = ["compare", "--protocol", "ttl", "--scenario", "calm", "--seeds", "3"];
    locklab_in(folder.path(), &[&other[..], &["--json", "three.json"]].concat());
    let with = |report| [&GATE[..], &["--report", report]].concat();
    refused(&with("three.json"), "uses seeds 1 to 3, but the baseline uses seeds 1 to 12");
    locklab_in(folder.path(), &[&other[..], &["--shard", "1/2", "--json", "part.json"]].concat());
    refused(&with("part.json"), "the report is only shard 1/2");
    refused(&with("mine.toml"), "`mine.toml` is not a report: ");
    let simulated = std::fs::read_to_string(folder.path().join("three.json")).expect("written");
    let live = simulated.replace("\"source\":\"simulation\"", "\"source\":\"live\"");
    assert_ne!(live, simulated);
    std::fs::write(folder.path().join("live.json"), live).expect("written");
    refused(
        &with("live.json"),
        "the report comes from real processes, but the baseline from the simulator",
    );
    std::fs::write(&path, &known[..known.len() / 2]).expect("written");
    refused(&GATE, "`baseline.json` is not a baseline: the file is truncated: ");
    std::fs::write(&path, [0xff, 0xfe, 0]).expect("written");
    refused(&GATE, "`baseline.json`: line 1, column 1 is not UTF-16LE text");
}

#[test]
fn a_baseline_of_an_unknown_version_is_replaced_from_a_report() {
    let folder = tempfile::tempdir().expect("a folder");
    baseline(folder.path(), "15s");
    let path = folder.path().join("baseline.json");
    let known = std::fs::read_to_string(&path).expect("it is there");
    let old = known.replace("locklab/baseline/2", "locklab/baseline/9");
    assert_ne!(old, known);
    std::fs::write(&path, &old).expect("written");
    let output = locklab_in(folder.path(), &[&GATE[..], &["--update"]].concat());
    assert_eq!(output.status.code(), Some(2), "{output:?}");
    assert!(
        stderr(&output).contains("gate --baseline FILE --report REPORT --update"),
        "{output:?}"
    );
    assert_eq!(std::fs::read_to_string(&path).expect("it is there"), old);
    let with_report = ["--report", "report.json", "--update"];
    let output = locklab_in(folder.path(), &[&GATE[..], &with_report].concat());
    assert_eq!(output.status.code(), Some(0), "{output:?}");
    assert_eq!(std::fs::read_to_string(&path).expect("it is there"), known);
}

/// Seeds 1 to 3 miss the violations that this scenario expects, so witness seeds confirm them.
#[test]
fn witness_seeds_do_not_fail_the_gate() {
    let directory = tempfile::tempdir().expect("a temporary directory");
    let run = |command: &str| {
        let output = locklab_in(directory.path(), &Vec::from_iter(command.split(' ')));
        assert_eq!(output.status.code(), Some(0), "{output:?}");
        stdout(&output)
    };
    run("compare --protocol redlock --scenario clock-rate-minority --seeds 3 --json r.json");
    run("gate --baseline b.json --report r.json --update");
    assert!(run("gate --baseline b.json").contains("0 regressions, 0 other changes"));

    // The baseline as a release without witness seeds wrote it.
    let file = directory.path().join("b.json");
    let mut baseline = Baseline::from_json(&std::fs::read_to_string(&file).expect("readable"))
        .expect("a baseline");
    for cell in baseline.pairs[0].cells.values_mut().filter(|cell| cell.seed > Some(3)) {
        (cell.verdict, cell.broken, cell.seed) = (ReportVerdict::Held, 0, None);
    }
    std::fs::write(&file, baseline.to_json()).expect("writable");
    assert!(run("gate --baseline b.json").contains("0 regressions, 0 other changes"));
}

#[test]
fn more_syncs_per_grant_are_a_regression() {
    let folder = tempfile::tempdir().expect("a folder");
    let run = |persist: &str, line: &str| {
        let text = format!("name = 'mine'\nlock.persist = '{persist}'");
        std::fs::write(folder.path().join("mine.toml"), text).expect("written");
        stdout(&locklab_in(folder.path(), &Vec::from_iter(line.split(' '))))
    };
    run("every-second", "compare ttl --scenario mine.toml --json r.json");
    run("every-second", "gate --baseline b.json --report r.json --update");
    assert!(
        run("every-second", "gate --baseline b.json")
            .contains("0 other changes: the gate is green")
    );
    let page = run("always", "gate --baseline b.json");
    assert!(page.contains("WORSE       syncs") && page.contains(" 1 regression,"), "{page}");
}
