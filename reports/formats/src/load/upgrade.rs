//! Upgrades the load reports that earlier releases wrote.
//!
//! Their hash has no version. It covers the scenario's prose, and keys that have since been renamed.
//! It has no `transport`.

use super::LoadReport;
use crate::report::ScenarioHash;
use locklab_contract::stable_hash::StableHasher;
use locklab_scenarios::catalogue;
use locklab_scenarios::scenario::Scenario;
use std::cmp::Reverse;
use std::ops::Range;
use toml::de::DeTable;

/// Each key that was spelled differently, and its old spelling.
const RENAMED: [(&str, &str); 4] = [
    ("max_events", "most_events"),
    ("max_memory", "most_memory"),
    ("min", "least"),
    ("max", "most"),
];

/// Gives a baseline that was just read the current hash of `scenario`, if its old hash stands for
/// that scenario. Returns a warning if only the name supports this.
///
/// The name is enough only for a catalogue scenario of 0.1.0, whose prose has since been reworded.
/// With any other, a different hash means different settings, which could hide a regression.
pub fn adopt_hash(baseline: &mut LoadReport, scenario: &Scenario) -> Option<String> {
    let (current, name) = (ScenarioHash::of(scenario), &scenario.name);
    if baseline.hash.is_comparable(&current) || baseline.scenario != *name {
        return None;
    }
    if baseline.hash == unversioned_hash(scenario) {
        baseline.hash = current;
        return None;
    }
    let toggled = Scenario { group_commit: !scenario.group_commit, ..scenario.clone() };
    let is_built_in = catalogue::get(name).is_some_and(|built_in| built_in == *scenario);
    let is_reworded = is_built_in && baseline.version == "0.1.0";
    (is_reworded && baseline.hash != unversioned_hash(&toggled)).then(|| {
        baseline.hash = current;
        format!(
            "warning: the baseline is from an earlier release, so its scenario `{name}` is matched \
             only by name\n  help: use the options that it was recorded with, and record a new \
             baseline with `--json`"
        )
    })
}

fn unversioned_hash(scenario: &Scenario) -> ScenarioHash {
    let transport = serde_json::json!(scenario.network.transport);
    let transport = format!("[network]\ntransport = {transport}\n");
    // A table that has only tables in it has no header.
    let mut text = scenario
        .to_toml()
        .replace(&format!("{transport}\n"), "")
        .replace(&transport, "[network]\n");
    let document = text.clone();
    let document = DeTable::parse(&document).expect("it was just written");
    let mut keys = Vec::new();
    renamed_keys(document.get_ref(), &mut keys);
    keys.sort_by_key(|(place, _)| Reverse(place.start));
    keys.into_iter().for_each(|(place, old)| text.replace_range(place, old));
    ScenarioHash(format!("{:016x}", StableHasher::hash_of(&text)))
}

/// Finds the place and the old spelling of each renamed key. The keys of a topology are regions.
fn renamed_keys(table: &DeTable<'_>, found: &mut Vec<(Range<usize>, &'static str)>) {
    for (key, value) in table.iter().filter(|(key, _)| key.get_ref() != "topology") {
        let renamed = RENAMED.iter().find(|(new, _)| key.get_ref() == new);
        found.extend(renamed.map(|(_, old)| (key.span(), *old)));
        let values = value.get_ref().as_array().into_iter().flatten().chain([value]);
        values.filter_map(|it| it.get_ref().as_table()).for_each(|it| renamed_keys(it, found));
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use locklab_limits::load::default_scenario;

    /// Returns whether a baseline with this old hash is comparable, and whether there is a warning.
    fn adopts(hash: &str, scenario: &Scenario) -> (bool, bool) {
        adopts_from("0.1.0", hash, scenario)
    }

    fn adopts_from(version: &str, hash: &str, scenario: &Scenario) -> (bool, bool) {
        let file = serde_json::json!({
            "schema": crate::load::SCHEMA, "version": version, "scenario": scenario.name,
            "hash": hash, "first_seed": 1, "seeds": 1, "curves": [],
        });
        let mut baseline = LoadReport::from_json(&file.to_string()).expect("a load report");
        let warning = adopt_hash(&mut baseline, scenario);
        (baseline.hash == ScenarioHash::of(scenario), warning.is_some())
    }

    /// Release 0.2.0 wrote these two hashes, without and with `--group-commit`.
    #[test]
    fn an_old_hash_of_the_default_scenario_still_tells_its_options() {
        let hashes = ["c6f175b8f312cf71", "15a34b29dedadec1"];
        for group_commit in [false, true] {
            let scenario = Scenario { group_commit, ..default_scenario() };
            let found = hashes.map(|hash| adopts_from("0.2.0", hash, &scenario));
            assert_eq!(found, [(!group_commit, false), (group_commit, false)]);
        }
    }

    #[test]
    fn the_old_hash_keeps_a_line_of_prose_that_looks_like_a_key() {
        let with =
            |line: &str| unversioned_hash(&default_scenario().about(format!("a\n{line} = 3")));
        assert_ne!(with("min"), with("least"));
    }

    #[test]
    fn only_an_unchanged_scenario_of_the_catalogue_is_matched_by_name() {
        let calm = catalogue::find("calm").expect("it is built in");
        let reworded = unversioned_hash(&calm.clone().about("Old words.")).0;
        assert_eq!(adopts(&reworded, &calm), (true, true));
        assert_eq!(adopts_from("0.2.0", &reworded, &calm), (false, false));
        assert_eq!(adopts(&reworded, &calm.clone().clients(9)), (false, false));
        let batched = Scenario { group_commit: true, ..calm.clone() };
        assert_eq!(adopts(&unversioned_hash(&batched).0, &calm), (false, false));
        assert_eq!(adopts(&ScenarioHash::of(&batched).0, &calm), (false, false));
    }
}
