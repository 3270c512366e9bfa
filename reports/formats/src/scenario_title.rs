//! The name of a scenario in headings.

use locklab_scenarios::questions::Case;
use locklab_scenarios::scenario::OVERRIDES_SUFFIX;

/// Returns a scenario's name for a heading: `calm`, or `calm (with overrides)`.
pub(crate) fn scenario_title(name: &str) -> String {
    if let Some(original) = name.strip_suffix(OVERRIDES_SUFFIX) {
        return format!("{} (with overrides)", scenario_title(original));
    }
    Case::named(name)
        .map_or_else(|| name.to_owned(), |it| format!("a case of {}", it.question().name()))
}
