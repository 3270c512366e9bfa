//! Stored load baselines and the checkpoints of `mutants` open.

use crate::{SECOND, assert_keeps_values, fixture, json, locklab, read, releases_with};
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
fn mutation_scores_keep_their_values() {
    for release in releases_with("mutants.json") {
        let file = fixture(release, "mutants.json");
        let score = locklab_mutation_testing::kept::read(&file).expect("a score");
        assert_keeps_values(release, &json(file), &json!(score));
    }
}
