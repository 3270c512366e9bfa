//! The released reports, findings and recorded runs of real libraries still open, merge and replay.

#![cfg(unix)]

use crate::json_keys::assert_keeps_keys;
use crate::{THIRD, entries, fixture, json, locklab, read, scratch};
use locklab::scenarios::artifact::Programs;
use locklab::scenarios::real::library_test::TestArtifact;
use std::path::PathBuf;

/// The findings of `locklab test`, each with its guarantee.
fn findings() -> Vec<(PathBuf, String)> {
    let mut directories = entries(fixture(THIRD, "findings"));
    directories.retain(|directory| directory.join("case.json").exists());
    assert_eq!(directories.len(), 8);
    let with_guarantee = |directory: PathBuf| {
        let case = json(directory.join("case.json"));
        (directory, case["guarantee"].as_str().expect("a name").to_owned())
    };
    directories.into_iter().map(with_guarantee).collect()
}

#[test]
fn the_shards_of_a_test_merge() {
    let directory = scratch(THIRD, &["test-1.json", "test-2.json"]);
    let outcome = locklab(&directory, "merge test-1.json test-2.json -o all.json --html all.html");
    assert_eq!(outcome.code, 1, "{outcome:?}");
    assert!(outcome.stdout.contains("24 runs"), "{outcome:?}");
    assert!(read(directory.path().join("all.html")).contains("mutual-exclusion"));
    let merged = directory.path().join("all.json");
    assert_eq!(json(&merged)["findings"][0]["guarantee"], "mutual-exclusion");
    assert_keeps_keys("test-1.json", &read(merged));
}

#[test]
fn findings_open() {
    for (directory, guarantee) in findings() {
        let artifact = TestArtifact::load(&directory).expect("a valid case").expect("a case");
        assert_eq!(artifact.guarantee.to_string(), guarantee);
        let programs = Programs::load(&directory).expect("valid programs").expect("programs");
        assert_eq!(programs.library, "toy-lock v1");
    }
}

#[test]
fn recorded_validation_runs_are_all_used() {
    let directory = scratch(THIRD, &["validation"]);
    let command = "validate redis-py --recorded --dir validation --pairs validation/pairs.toml";
    let outcome = locklab(&directory, command).accepted();
    let results = directory.path().join("validation/results.json");
    assert!(outcome.stdout.contains("redis-py"), "{outcome:?}");
    assert_eq!(json(&results)[0]["library_runs"], 21, "{outcome:?}");
    assert_keeps_keys("validation/results.json", &read(results));
}

/// These tests run the toy lock in virtual time.
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
mod with_python {
    use super::*;
    use crate::{Outcome, copy};
    use std::path::Path;

    /// Runs a command where the toy lock's relative paths resolve, with a copy of a finding.
    fn with_toy_lock(finding: &Path, arguments: &str) -> (Outcome, tempfile::TempDir) {
        let directory = tempfile::tempdir().expect("a temporary directory");
        copy(&fixture(THIRD, "adapters/toy-lock"), &directory.path().join("toy-lock"));
        copy(finding, &directory.path().join("finding"));
        (locklab(&directory, arguments), directory)
    }

    #[test]
    #[ignore = "needs Python; .ci/steps/compatibility.sh runs it"]
    fn findings_of_test_replay_until_the_bug_is_fixed() {
        let replay = "replay finding --adapter toy-lock --quiet";
        for (finding, guarantee) in findings() {
            let (outcome, directory) = with_toy_lock(&finding, replay);
            let verdict = format!("{guarantee} is still violated");
            assert!(outcome.stdout.contains(&verdict), "{}: {outcome:?}", finding.display());
            assert_eq!(outcome.code, 1);

            let adapter = directory.path().join("toy-lock/adapter.py");
            let fixed = read(&adapter).replace(r#".get("bug")"#, r#".get("none")"#);
            std::fs::write(adapter, fixed).expect("writable");
            let outcome = locklab(&directory, replay);
            assert!([0, 3].contains(&outcome.code), "{}: {outcome:?}", finding.display());
        }
    }

    #[test]
    #[ignore = "needs Python; .ci/steps/compatibility.sh runs it"]
    fn a_finding_of_search_replays() {
        let finding = fixture(THIRD, "findings/search-mutual-exclusion");
        let (outcome, _) =
            with_toy_lock(&finding, "replay finding --adapter toy-lock/unsafe.toml -q");
        assert!(outcome.stdout.contains("mutual-exclusion is still violated"), "{outcome:?}");
    }

    #[test]
    #[ignore = "needs Python; .ci/steps/compatibility.sh runs it"]
    fn a_version_2_adapter_is_tested_and_the_report_keeps_its_keys() {
        let directory = scratch(THIRD, &["adapters/toy-lock"]);
        let directory = directory.path().join("adapters");
        let test = "test toy-lock --time 10m --jobs 1 --quiet --json test.json";
        for options in ["--runs 40", "--runs 10 --option permits=2"] {
            let outcome = locklab(&directory, &format!("{test} {options}"));
            assert!([0, 3].contains(&outcome.code), "{outcome:?}");
            assert!(outcome.stdout.contains("held in"), "{outcome:?}");
        }
        let outcome = locklab(&directory, &format!("{test} --runs 60 --option bug=writers-share"));
        assert_eq!(outcome.code, 1, "{outcome:?}");
        assert_keeps_keys("test-1.json", &read(directory.join("test.json")));
    }
}
