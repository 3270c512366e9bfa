//! Recognises load baselines that release 0.1.0 recorded for a built-in scenario.
//!
//! A baseline identifies its scenario by a hash that covers `about` and `source`. These texts do
//! not affect a run, so a scenario still matches if only they differ from the released ones.

use locklab_formats::ReplayCommands;
use locklab_formats::report::ReportScenario;
use locklab_scenarios::scenario::Scenario;
use std::collections::BTreeMap;

/// The released `about` and `source` of each scenario in which they have changed, by its name.
const DESCRIPTIONS: &str = include_str!("descriptions-0.1.0.json");

/// Returns the hash that the scenario has with its released description, if that differs.
pub(super) fn hash(scenario: &Scenario) -> Option<String> {
    let mut descriptions: BTreeMap<String, (String, String)> =
        serde_json::from_str(DESCRIPTIONS).expect("the embedded file is valid");
    let (about, source) = descriptions.remove(&scenario.name)?;
    let released = Scenario { about, source, ..scenario.clone() };
    Some(ReportScenario::of(&released, &ReplayCommands::default()).hash)
}
