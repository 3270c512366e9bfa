//! The shipped server recipes, and the scenarios that apply only to real servers.

use super::recipe::Recipe;
use super::{ConfigError, server_version};
use locklab_adapters::SCENARIOS;
use locklab_scenarios::scenario::{KnownLocks, Scenario};
use locklab_servers::RECIPES;
use std::path::Path;

/// The text of a recipe that comes with Locklab.
///
/// # Errors
///
/// If there is none of this name.
pub fn recipe_text(name: &str) -> Result<&'static str, ConfigError> {
    let known = RECIPES.iter().find(|(known, _)| *known == server_version::split(name).0);

    known.map(|(_, text)| *text).ok_or_else(|| ConfigError::UnknownRecipe(name.to_owned()))
}

/// The recipes that come with Locklab.
pub fn recipes() -> Vec<Recipe> {
    let read = |&(name, text): &(&str, &str)| Recipe {
        called: name.to_owned(),
        ..toml::from_str(text).expect("what comes with the program is tested")
    };
    RECIPES.iter().map(read).map(server_version::with_search_paths).collect()
}

/// The recipe of this name, or at this path. `NAME@VERSION` selects a version of its servers.
///
/// # Errors
///
/// If there is none, or its file is invalid.
pub fn recipe(name: &str) -> Result<Recipe, ConfigError> {
    if let (base, Some(version)) = server_version::split(name)
        && !Path::new(name).exists()
    {
        return server_version::select(recipe(base)?, version);
    }
    if let Some(known) = recipes().into_iter().find(|recipe| recipe.name == name) {
        return Ok(known);
    }
    let path = Path::new(name);
    if let Some(known) = super::server_name(name).filter(|_| !path.is_file()) {
        return recipe(&known);
    }
    if path.exists() || name.contains(std::path::MAIN_SEPARATOR) || name.ends_with(".toml") {
        return Ok(Recipe::load(path)?);
    }
    Err(ConfigError::UnknownRecipe(name.to_owned()))
}

/// The scenarios that only real servers know: connections that break, operators, leaders that are gone.
pub fn scenarios() -> Vec<Scenario> {
    SCENARIOS.iter().map(read_scenario).collect()
}

/// The scenario of this name, if it is one of these.
pub fn scenario(name: &str) -> Option<Scenario> {
    SCENARIOS.iter().find(|it| it.0 == name).map(read_scenario)
}

fn read_scenario((name, text): &(&str, &str)) -> Scenario {
    let read = Scenario::from_toml_for(name, text, &KnownLocks::builtin());
    read.expect("what comes with the program is tested")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn everything_that_comes_with_the_program_can_be_read_and_fits_together() {
        let recipes: Vec<String> = recipes().into_iter().map(|recipe| recipe.name).collect();
        assert_eq!(recipes, RECIPES.iter().map(|(name, _)| *name).collect::<Vec<_>>());
        let scenarios = scenarios();
        for recipe in super::recipes() {
            recipe.check().expect("it can be used");
        }
        let names: Vec<&str> = scenarios.iter().map(|scenario| scenario.name.as_str()).collect();
        assert_eq!(names, SCENARIOS.iter().map(|(name, _)| *name).collect::<Vec<_>>());
    }
}
