//! Matches a baseline with a report that has other names for the same built-in scenarios.

use super::Baseline;
use crate::report::Report;
use locklab_scenarios::catalogue::current_name;
use std::borrow::Cow;

/// Renames each built-in scenario of the baseline that the report has only under another name.
pub(super) fn with_names_of<'a>(
    report: &Report,
    mut baseline: Cow<'a, Baseline>,
) -> Cow<'a, Baseline> {
    for reported in report.scenarios.iter().map(|scenario| &scenario.name) {
        let is_reported = |name: &str| report.scenarios.iter().any(|it| it.name == name);
        let is_known = baseline.scenarios.iter().any(|known| known.name == *reported);
        let position = baseline.scenarios.iter().position(|known| {
            !is_known
                && known.path.is_none()
                && current_name(&known.name) == current_name(reported)
                && !is_reported(&known.name)
        });
        let Some(position) = position else { continue };
        let baseline = baseline.to_mut();
        let alias = std::mem::replace(&mut baseline.scenarios[position].name, reported.clone());
        for pair in baseline.pairs.iter_mut().filter(|pair| pair.scenario == alias) {
            pair.scenario.clone_from(reported);
        }
    }
    baseline
}
