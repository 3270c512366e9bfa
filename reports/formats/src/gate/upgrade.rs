//! Upgrades the baselines that earlier releases wrote.
//!
//! [`content`] runs on reading. Two further steps need more than the file: [`resolve_paths`] needs
//! its directory, and [`align`] the report that it is compared with.

use super::{Baseline, BaselinePair, GatedMeasure, SCHEMA};
use crate::checks::upgrade::current_wording;
use crate::report::Report;
use locklab_contract::contract::Guarantee::{self, *};
use locklab_scenarios::program;
use locklab_scenarios::questions::COST;
use locklab_scenarios::scenario::upgrade::current_name;
use locklab_text::visible::visible_path;
use std::path::Path;

const VERSION_1: &str = "locklab/baseline/1";

/// The guarantees that were checked when version 1 was written.
const GUARANTEES_OF_VERSION_1: [Guarantee; 10] = [
    GrantExclusion,
    MutualExclusion,
    TokenOrder,
    FencedWrites,
    NoLostUpdate,
    LeaseKept,
    Progress,
    DeadlockFree,
    Agreement,
    Linearizable,
];

/// The scenarios of libraries that a comparison once gave to the simulated locks beside them.
const RETIRED_SCENARIOS: [&str; 3] = ["connection-reset", "pause-and-reset", "operator-flush"];

/// Returns true for an earlier schema that [`content`] upgrades.
pub(super) fn accepts(schema: &str) -> bool {
    schema == VERSION_1
}

/// Brings a baseline that was just parsed to the current form.
pub(super) fn content(baseline: &mut Baseline) {
    let seeds = baseline.seeds;
    if baseline.schema == VERSION_1 {
        SCHEMA.clone_into(&mut baseline.schema);
        baseline.guarantees = GUARANTEES_OF_VERSION_1.into();
        // It has the grants of all runs, not thousandths of a grant per run.
        for pair in &mut baseline.pairs {
            if let Some(grants) = pair.measures.get_mut(&GatedMeasure::Grants) {
                grants.value = grants.value.saturating_mul(1000) / seeds.count.max(1);
            }
        }
    }
    // Version 2 did not list its guarantees at first.
    if baseline.guarantees.is_empty() {
        baseline.guarantees.extend(GUARANTEES_OF_VERSION_1);
        baseline.guarantees.extend([OwnerServed, NoDoubleRun]);
    }
    // A pair did not state its runs, but its cells count them.
    for pair in baseline.pairs.iter_mut().filter(|pair| pair.runs == 0) {
        let counted = pair.cells.values().map(|cell| cell.counted_runs(seeds));
        pair.runs = counted.fold(seeds.at_least.unwrap_or(seeds.count), u64::max).min(seeds.count);
    }
    for model in &mut baseline.models {
        model.about = current_wording(&model.about);
    }
}

/// Makes the paths of a baseline in `directory` relative to the working directory. Returns a
/// warning for each one that may have been stored as it was typed, as earlier releases did.
pub fn resolve_paths(baseline: &mut Baseline, directory: &Path) -> Vec<String> {
    let mut warnings = Vec::new();
    for stored in baseline.scenarios.iter_mut().filter_map(|scenario| scenario.path.as_mut()) {
        let (beside, here) = (directory.join(&stored), Path::new(stored));
        let (beside_name, here_name) = (visible_path(&beside), visible_path(here));
        if here.is_file() && !beside.exists() {
            warnings.push(format!(
                "warning: `{beside_name}` does not exist; using `{here_name}` from the working directory\n\
                 help: `gate --update` stores the path relative to the baseline"
            ));
            continue;
        }
        if here.is_file()
            && beside.is_file()
            && std::fs::read(here).ok() != std::fs::read(&beside).ok()
        {
            warnings.push(format!(
                "warning: using `{beside_name}`, not `{here_name}`: paths in a baseline are relative to the baseline"
            ));
        }
        *stored = beside.to_string_lossy().into_owned();
    }
    warnings
}

/// Returns the baseline with the report's names for renamed scenarios, and without the pairs that
/// a default comparison no longer has.
pub(super) fn align(mut baseline: Baseline, report: &Report) -> Baseline {
    for reported in report.scenarios.iter().map(|scenario| &scenario.name) {
        let is_reported = |name: &str| report.scenarios.iter().any(|it| it.name == name);
        let is_known = baseline.scenarios.iter().any(|known| known.name == *reported);
        let renamed = baseline.scenarios.iter_mut().find(|known| {
            !is_known
                && known.path.is_none()
                && current_name(&known.name) == current_name(reported)
                && !is_reported(&known.name)
        });
        let Some(renamed) = renamed else { continue };
        let alias = std::mem::replace(&mut renamed.name, reported.clone());
        let pairs = baseline.pairs.iter_mut().map(|pair| &mut pair.scenario);
        let syncs = baseline.syncs.iter_mut().map(|pair| &mut pair.scenario);
        pairs.chain(syncs).filter(|name| **name == alias).for_each(|it| it.clone_from(reported));
    }
    baseline.pairs.retain(|pair| !is_retired(pair, report));
    baseline
}

fn is_retired(pair: &BaselinePair, report: &Report) -> bool {
    let (lock, scenario) = pair.key();
    let has = |name| report.measures.iter().any(|row| row.protocol == lock && row.scenario == name);
    let is_simulated = || !lock.contains('@') || program::locks().entry(lock).is_ok();
    RETIRED_SCENARIOS.contains(&scenario) && is_simulated() && has(COST) && !has(scenario)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn version_1_is_upgraded_once() {
        let file = serde_json::json!({
            "schema": VERSION_1, "version": "0.1.0", "tolerances": crate::gate::Tolerances::default(),
            "seeds": { "first": 1, "count": 4 }, "protocols": ["ttl"],
            "scenarios": [{ "name": "calm", "hash": "0123456789abcdef" }],
            "pairs": [{
                "protocol": "ttl", "scenario": "calm", "cells": {},
                "measures": { "grants": { "value": 10 } },
            }],
            "models": [{
                "protocol": "ttl", "about": "1 server, on connections", "bounds": "", "states": 1,
                "cells": { "token-order": "held" },
            }],
        });
        let baseline = Baseline::from_json(&file.to_string()).expect("a baseline");
        let pair = &baseline.pairs[0];
        assert_eq!((pair.runs, pair.measures[&GatedMeasure::Grants].value), (4, 2_500));
        assert_eq!(baseline.models[0].about, "1 server, ordered links");
        assert_eq!(baseline.guarantees, GUARANTEES_OF_VERSION_1.into());
        assert_eq!(Baseline::from_json(&baseline.to_json()), Ok(baseline));
    }

    #[test]
    fn version_2_without_a_list_checked_twelve_guarantees() {
        let file = serde_json::json!({
            "schema": SCHEMA, "version": "0.2.0", "tolerances": crate::gate::Tolerances::default(),
            "seeds": { "first": 1, "count": 4 }, "protocols": ["ttl"],
            "scenarios": [{ "name": "calm", "hash": "0123456789abcdef" }],
            "pairs": [{ "protocol": "ttl", "scenario": "calm", "cells": {}, "measures": {} }],
        });
        let baseline = Baseline::from_json(&file.to_string()).expect("a baseline");
        assert_eq!(Vec::from_iter(baseline.guarantees), Guarantee::ALL[..12]);
    }
}
