//! The name of a scenario in headings.

pub use locklab_scenarios::scenario::OVERRIDES_SUFFIX;

/// Returns a scenario's name for a heading: `calm`, or `calm (with overrides)`.
pub fn scenario_title(name: &str) -> String {
    match name.strip_suffix(OVERRIDES_SUFFIX) {
        Some(original) => format!("{original} (with overrides)"),
        None => name.to_owned(),
    }
}
