//! The errors of finding and reading adapters and server configurations.

use locklab_adapters::ADAPTERS;
use locklab_scenarios::scenario::ScenarioError;
use locklab_servers::RECIPES;
use locklab_sim::names::unknown;
use std::io;
use std::path::PathBuf;

/// Why an adapter or a server configuration cannot be found, read or copied.
#[derive(Debug, thiserror::Error)]
pub enum ConfigError {
    /// No shipped adapter has this name.
    #[error("{}", unknown("adapter", .0, ADAPTERS.iter().map(|(name, _)| *name)))]
    UnknownAdapter(String),
    /// No shipped server configuration has this name.
    #[error("{}", unknown("server configuration", .0, RECIPES.iter().map(|(name, _)| *name)))]
    UnknownRecipe(String),
    /// Its file is unreadable or invalid.
    #[error(transparent)]
    File(#[from] ScenarioError),
    /// A version was requested of servers that name no package.
    #[error("to install version {version}, set `package` in `{recipe}`")]
    NoPackage {
        /// The name or the path of the configuration.
        recipe: String,
        /// The requested version.
        version: String,
    },
    /// The directory for a copy exists.
    #[error("`{}` already exists; choose a new directory", .0.display())]
    DirectoryExists(PathBuf),
    /// A copy cannot be written to this directory.
    #[error("cannot write `{}`: {why}", directory.display())]
    Unwritable {
        /// The directory.
        directory: PathBuf,
        /// The cause.
        why: io::Error,
    },
}

/// A value in a TOML file that has the right type, but fails validation.
#[derive(Debug)]
pub(crate) struct InvalidValue {
    /// The offending text, which locates the error in the file.
    text: String,
    pub(crate) reason: String,
}

impl InvalidValue {
    pub(crate) fn new(text: impl Into<String>, reason: impl ToString) -> Self {
        Self { text: text.into(), reason: reason.to_string() }
    }

    /// Locates it in the file with this name and contents.
    pub(crate) fn in_file(self, name: &str, contents: &str, help: &str) -> ScenarioError {
        ScenarioError::of_words((name, contents), &self.text, self.reason, help)
    }
}
