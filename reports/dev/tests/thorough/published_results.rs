//! Checks that the published validation results follow from the recorded runs.
//!
//! Comparing every run takes minutes, so only the runs that can show an optimistic difference, or
//! are listed as differing, are compared again. A hash ties the results to the other runs.

use locklab_dev::validation::{Record, compare, runs_hash};
use locklab_limits::validation::{Evidence, Pair, status};
use std::collections::BTreeSet;
use std::fs;
use std::path::Path;

const UPDATE: &str =
    "to update the results, run `locklab-dev validate --recorded --dir scenarios/validation`";

fn records() -> Vec<Record> {
    let directory = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../scenarios/validation");
    let files = fs::read_dir(directory).unwrap().map(|file| file.unwrap().path());
    let files = files.filter(|path| path.extension().is_some_and(|it| it == "jsonl"));
    let text: String = files.map(|path| fs::read_to_string(path).unwrap()).collect();
    text.lines().map(|line| serde_json::from_str(line).unwrap()).collect()
}

fn published(pair: &Pair) -> &'static Evidence {
    status(&pair.product).evidence().unwrap_or_else(|| panic!("{}: {UPDATE}", pair.product))
}

#[test]
fn results_belong_to_the_recorded_runs() {
    let records = records();
    for pair in Pair::built_in() {
        let hash = runs_hash(&pair, &records);
        assert_eq!(hash, published(&pair).runs_hash, "{}: {UPDATE}", pair.product);
    }
}

#[test]
#[ignore = "repeats the runs of every real product; `.ci/release products` runs it"]
fn profiles_still_have_the_published_differences() {
    let records = records();
    for pair in Pair::built_in() {
        let (published, product) = (published(&pair), &pair.product);
        let differing: BTreeSet<&str> =
            published.differences.iter().map(|it| &*it.scenario).collect();
        let is_selected = |record: &&Record| {
            !record.scenario.starts_with("random-")
                || !record.observed.broken.is_empty()
                || differing.contains(&*record.scenario)
        };
        let selected: Vec<Record> = records.iter().filter(is_selected).cloned().collect();
        let found = compare(&pair, &selected).unwrap().expect("it has recorded runs");
        // These three describe all runs.
        let Evidence { library_runs, runs_hash, random, .. } = published.clone();
        let found = Evidence { library_runs, runs_hash, random, ..found };
        assert_eq!(found, *published, "{product}: {UPDATE}");
    }
}
