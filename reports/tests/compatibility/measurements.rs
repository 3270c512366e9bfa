//! Stored load baselines and the checkpoints of `envelope` and `mutants` open.

use crate::{
    FIRST, SECOND, assert_keeps_values, fixture, json, locklab, read, releases_with, scratch,
};
use locklab_formats::envelope::EnvelopeState;
use locklab_formats::load::LoadReport;
use serde_json::json;

#[test]
fn load_baselines_keep_their_values_and_are_compared() {
    for release in releases_with("load.json") {
        let file = fixture(release, "load.json");
        let report = LoadReport::from_json(&read(&file)).expect("a load report");
        assert_keeps_values(release, &json(file), &json!(report));
        let command = "load ttl --scenario calm --rate 2 --seeds 1 --baseline load.json";
        locklab(fixture(release, ""), command).succeeded();
    }
}

#[test]
fn a_load_baseline_survives_a_reworded_description_but_not_another_option() {
    let command = "load etcd --scenario leader-far-from-clients --rate 2 --seeds 1 \
                   --baseline load-reworded.json";
    let same = locklab(fixture(SECOND, ""), command);
    assert_eq!(same.code, 0, "{same:?}");
    let other = locklab(fixture(SECOND, ""), &format!("{command} --group-commit"));
    assert_eq!(other.code, 2, "{other:?}");
}

#[test]
fn envelope_states_keep_their_probes() {
    for release in releases_with("envelope-state.json") {
        let text = read(fixture(release, "envelope-state.json"));
        let probes = EnvelopeState::from_json(&text, 1, 1).expect("a state").probes;
        assert!(
            probes.keys().any(|(lock, _, amount)| lock == "ttl" && *amount == 2002),
            "{release}"
        );
    }
}

/// The first release simulated pauses differently.
#[test]
fn the_probes_of_another_build_are_not_reused() {
    let directory = scratch(FIRST, &["envelope-state.json"]);
    let command = "envelope ttl --over pause --seeds 1 --guarantee mutual-exclusion --quiet";
    let resumed = locklab(&directory, &format!("{command} --state envelope-state.json")).accepted();
    assert!(resumed.stderr.contains("computing them again"), "{resumed:?}");
    assert_eq!(resumed.stdout, locklab(&directory, command).stdout);
}

#[test]
fn mutation_scores_keep_their_values() {
    for release in releases_with("mutants.json") {
        let file = fixture(release, "mutants.json");
        let score = locklab_mutation_testing::kept::read(&file).expect("a score");
        assert_keeps_values(release, &json(file), &json!(score));
    }
}
