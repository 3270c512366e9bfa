//! Stored artifacts replay with their verdicts and traces, and stored corpora continue a search.

use crate::{
    FIRST, SECOND, all_entries, entries, fixture, json, locklab, read, releases_with, scratch,
};
use locklab_scenarios::scenario::KnownLocks;

/// The artifacts whose lock or simulator changed after they were saved, with the hashes of 0e66e371.
const CHANGED_HASHES: [(&str, &str, &str); 5] = [
    (FIRST, "ttl-gc-pause-mutual-exclusion", "2b708500069b7836"),
    (FIRST, "ttl-naive-unfenced-breaks-no-lost-update", "fe0624e6e46c0548"),
    (FIRST, "ttl-watchdog-late-grant-lease-kept", "677702abbd28f549"),
    (FIRST, "two-phase-wait-late-grant-lease-kept", "469d641fde9e7c65"),
    (SECOND, "etcd-session-ends-in-the-step-of-its-grant-linearizable", "2800541e2b74f9dc"),
];

#[test]
fn every_artifact_replays_with_its_verdict_and_its_trace_hash() {
    for artifact in all_entries("artifacts") {
        let finding = json(artifact.join("finding.json"));
        let outcome = locklab(&artifact, "replay . --quiet");
        let expected = i32::from(finding["verdict"] == "broken");
        assert_eq!(outcome.code, expected, "{}: {outcome:?}", artifact.display());

        let changed =
            CHANGED_HASHES.iter().find(|it| artifact == fixture(it.0, "artifacts").join(it.1));
        // `replay` prints a hash only if it differs from the recorded one.
        let printed = outcome.stdout.split_once("its hash is ").map(|(_, rest)| &rest[..16]);
        assert_eq!(printed, changed.map(|it| it.2), "{}", artifact.display());
    }
}

#[test]
fn replay_names_the_settings_that_it_ignores_or_raises() {
    let warnings =
        |name: &str| locklab(fixture(FIRST, "artifacts").join(name), "replay . -q").stderr;
    let ignored = warnings("ttl-watchdog-late-grant-lease-kept");
    for key in ["wait_for_replica", "snapshot_every", "reconfigure_every"] {
        assert!(ignored.contains(&format!("`{key}` has no effect on `ttl-watchdog`")), "{ignored}");
    }
    assert!(!ignored.contains("`lease`") && !ignored.contains("`acquire_timeout`"), "{ignored}");
    let raised = warnings("two-phase-wait-late-grant-lease-kept");
    assert!(
        raised.contains("scenario.toml:4: `servers` is 1, too few for `two-phase-wait`; using 2"),
        "{raised}"
    );
}

#[test]
fn shrinking_drops_the_ignored_settings_of_an_artifact() {
    let artifact = "artifacts/ttl-gc-pause-mutual-exclusion";
    let directory = scratch(FIRST, &[artifact]);
    let file = directory.path().join(artifact).join("scenario.toml");
    std::fs::write(&file, read(&file).replace("[lock]\n", "[lock]\nspread = true\n"))
        .expect("writable");
    let outcome = locklab(&directory, &format!("shrink {artifact} --runs 5")).accepted();
    assert!(outcome.stderr.contains("`spread` has no effect on `ttl`"), "{outcome:?}");
    let replayed = locklab(&directory, &format!("replay {artifact}-2 --quiet"));
    assert_eq!((replayed.code, replayed.stderr.as_str()), (1, ""));
}

#[test]
fn a_search_continues_from_a_released_corpus() {
    for release in releases_with("corpus") {
        let directory = scratch(release, &["corpus"]);
        let locks = ["ttl-watchdog", "two-phase"];
        let corpus =
            locklab_scenarios::search::Corpus::load(&directory.path().join("corpus"), &locks);
        let corpus = corpus.expect("a corpus");
        assert_eq!(corpus.plans().count(), entries(fixture(release, "corpus")).len());
        for plan in corpus.plans() {
            assert!(plan.scenario.lock.lease().is_some(), "the lease is kept");
            plan.scenario.clone().checked(&KnownLocks::builtin()).expect("it can be mutated");
        }
        let outcome =
            locklab(&directory, "search --protocol two-phase --runs 4 --corpus corpus -q")
                .accepted();
        let warns = outcome.stderr.contains("`lock_delay` has no effect on `two-phase`");
        assert_eq!(warns, release == FIRST, "{outcome:?}");
    }
}
