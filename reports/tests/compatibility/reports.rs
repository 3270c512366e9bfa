//! Stored reports, model checks and search summaries keep their values, and render in every format.

use crate::{
    FIRST, SEVENTH, assert_keeps_values, fixture, json, locklab, read, releases_with, scratch,
};

#[test]
fn reports_keep_their_values_and_render() {
    for file in ["report.json", "comparison.json", "election.json"] {
        for release in releases_with(file) {
            let (directory, stored) = (scratch(release, &[file]), json(fixture(release, file)));
            let show =
                |options| locklab(&directory, &format!("report {file} {options}")).succeeded();
            let printed =
                show("--format json --json r.json --html r.html --junit r.xml --markdown r.md");
            let name = format!("{release}/{file}");
            assert_keeps_values(&name, &stored, &json(directory.path().join("r.json")));
            assert_keeps_values(&name, &stored, &printed.stdout.parse().expect("valid JSON"));

            let files = ["r.html", "r.xml", "r.md"].map(|it| read(directory.path().join(it)));
            let tables = ["--format table", "--format details"].map(|it| show(it).stdout);
            let expected = if file == "report.json" { "mutual-exclusion" } else { "ttl" };
            for text in files.iter().chain(&tables) {
                assert!(text.contains(expected), "{name}: {text}");
            }
        }
    }
}

#[test]
fn a_report_of_processes_keeps_its_values() {
    let printed =
        locklab(fixture(SEVENTH, ""), "report live.json --format json").succeeded().stdout;
    let stored = json(fixture(SEVENTH, "live.json"));
    assert_keeps_values("", &stored, &printed.parse().expect("valid JSON"));
}

#[test]
fn model_checks_keep_their_values_and_render() {
    for release in releases_with("check.json") {
        let directory = scratch(release, &["check.json"]);
        locklab(&directory, "compare ttl-naive --scenario calm --seeds 1 --json calm.json")
            .succeeded();
        let outputs = "--json r.json --html r.html --junit r.xml --markdown r.md";
        locklab(&directory, &format!("report calm.json --check check.json {outputs}")).succeeded();
        // The upgrade rewords the configurations of the first two releases.
        let stored = read(fixture(release, "check.json"));
        let stored = stored.replace("a storage that looks at no tokens", "no fencing");
        let stored: serde_json::Value = stored.parse().expect("valid JSON");
        let joined = json(directory.path().join("r.json"));
        assert_keeps_values(release, &stored["checks"], &joined["checks"]);
        assert!(read(directory.path().join("r.html")).contains("grant-exclusion"), "{release}");
    }
}

#[test]
fn search_summaries_keep_their_values() {
    for release in releases_with("search.json") {
        let directory = scratch(release, &["search.json"]);
        let outcome =
            locklab(&directory, "merge search.json -o all.json --html all.html").accepted();
        assert!(outcome.stdout.contains("6 runs"), "{outcome:?}");
        let mut stored = json(fixture(release, "search.json"));
        if release == FIRST {
            // `merge` computes this upper bound again, and the first release rounded it down.
            for lock in stored["protocols"].as_array_mut().expect("the locks") {
                let bound = &mut lock["failure_rate_at_most_per_million"];
                *bound = (bound.as_u64().expect("a number") + 1).into();
            }
        }
        assert_keeps_values(release, &stored, &json(directory.path().join("all.json")));
    }
}
