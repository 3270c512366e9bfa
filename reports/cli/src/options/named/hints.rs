//! Error messages for names that are neither locks nor scenarios, or are in the wrong place.

use crate::error::CliError;
use locklab_scenarios::{catalogue, program};
use locklab_sim::names::nearest;
use std::fmt::Display;
use std::path::Path;

/// Explains why `name` is not a lock. `error` is the registry's own message.
pub(super) fn not_a_lock(name: &str, error: impl Display) -> CliError {
    let program = program::name();
    if name.contains(',') && !name.contains(':') {
        let locks: Vec<&str> = name.split(',').map(str::trim).collect();
        return CliError::Asked(format!(
            "`{name}` is not one lock; separate locks with spaces: `{program} compare {}`",
            locks.join(" ").trim()
        ));
    }
    if catalogue::contains(name) || name.ends_with(".toml") {
        return CliError::Asked(format!(
            "`{name}` is a scenario, not a lock\n  \
             help: run it with `{program} compare --scenario {name}`, or see `{program} list locks`"
        ));
    }
    CliError::asked(error)
}

/// Explains why `name` is not a scenario.
pub(super) fn not_a_scenario(name: &str) -> CliError {
    let program = program::name();
    let file = format!("{name}.toml");
    let problem = if Path::new(&file).is_file() {
        format!("did you mean the file `{file}`?")
    } else if name.contains(',') {
        "to run several, repeat `--scenario` for each".to_owned()
    } else if program::locks().entry(name).is_ok() {
        format!("that is a lock; see `{program} list scenarios`")
    } else if let Some(near) = nearest(name, catalogue::names()) {
        format!("did you mean `{near}`?")
    } else {
        format!("pass the path of a .toml file, or a name from `{program} list scenarios`")
    };
    CliError::Asked(format!("unknown scenario `{name}`; {problem}"))
}
