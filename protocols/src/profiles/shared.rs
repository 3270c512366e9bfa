//! Differences that the simulator causes for whole groups of products.

use serde::Deserialize;
use std::sync::LazyLock;

/// A difference between the simulation and every product that some algorithms imitate.
#[derive(Clone, PartialEq, Eq, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct SharedDifference {
    /// A short heading.
    pub topic: String,
    /// The built-in locks that it applies to; all of them if empty.
    #[serde(default)]
    pub algorithms: Vec<String>,
    /// What differs, which verdict can be wrong, and in which direction.
    pub text: String,
}

impl SharedDifference {
    pub(super) fn applies_to(&self, algorithm: &str) -> bool {
        self.algorithms.is_empty() || self.algorithms.iter().any(|name| name == algorithm)
    }
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct File {
    difference: Vec<SharedDifference>,
}

pub(super) static DIFFERENCES: LazyLock<Vec<SharedDifference>> = LazyLock::new(|| {
    let file: Result<File, _> = toml::from_str(include_str!("shared.toml"));
    file.unwrap_or_else(|error| panic!("invalid shared.toml: {error}")).difference
});
