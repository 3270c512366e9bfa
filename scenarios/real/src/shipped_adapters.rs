//! The adapters that come with Locklab, to try and to copy.

mod project;

pub use project::new_project;

use super::ConfigError;
use super::adapter::Adapter;
use locklab_adapters::ADAPTERS;
use std::path::Path;

/// The adapters that come with Locklab.
pub fn adapters() -> Vec<Adapter> {
    ADAPTERS.iter().map(|(_, files)| Adapter::shipped(files)).collect()
}

/// The adapter of this name, or at this path.
///
/// # Errors
///
/// If there is none, or its file is invalid.
pub fn adapter(name: &str) -> Result<Adapter, ConfigError> {
    let known = ADAPTERS.iter().find(|(known, _)| *known == name);
    if let Some((_, files)) = known {
        return Ok(Adapter::shipped(files));
    }
    let path = Path::new(name);
    if path.exists() || name.contains(std::path::MAIN_SEPARATOR) || name.ends_with(".toml") {
        return Ok(Adapter::load(path, &["redis"])?);
    }
    Err(ConfigError::UnknownAdapter(name.to_owned()))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::shipped::recipes;
    use locklab_scenarios::registry::Registry;

    #[test]
    fn every_adapter_can_be_read_and_names_what_there_is() {
        let recipes: Vec<String> = recipes().into_iter().map(|recipe| recipe.name).collect();
        for (adapter, (name, _)) in adapters().iter().zip(&*ADAPTERS) {
            assert_eq!(adapter.about.name, *name);
            for server in &adapter.about.servers {
                assert!(recipes.contains(server), "{name}: there is no recipe `{server}`");
            }
            if let Some(simulated) = &adapter.about.simulated_as {
                assert!(Registry::builtin().entry(simulated).is_ok(), "{name}: `{simulated}`");
            }
        }
    }
}
