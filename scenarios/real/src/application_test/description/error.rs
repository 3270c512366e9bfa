//! Why an application cannot be opened.

use super::config::APP_FILE;
use super::context::InvalidVariable;
use super::limits::KINDS;
use locklab_driver::RealError;
use locklab_scenarios::scenario::ScenarioError;
use locklab_sim::names::unknown;
use std::io;
use std::path::PathBuf;

/// Why an application cannot be opened.
#[derive(Debug, thiserror::Error)]
pub enum ApplicationError {
    /// `app.toml`, or a file that it names, is unreadable or invalid.
    #[error(transparent)]
    File(#[from] ScenarioError),
    /// A finding needs the values of these variables. The list is not empty.
    #[error(
        "the finding needs secrets that were not saved with it: {all}\n  help: pass `--env {first}=VALUE` \
         to `replay`, or set LOCKLAB_SECRET_{first}",
        all = .0.join(", "),
        first = .0[0]
    )]
    MissingSecrets(Vec<String>),
    /// `--faults` names an unknown kind.
    #[error("`--faults`: {}", unknown("fault", .0, KINDS.map(|(kind, _)| kind)))]
    UnknownFault(String),
    /// `--env` sets an invalid variable.
    #[error("`--env`: {0}")]
    Variable(InvalidVariable),
    /// The source of a mounted secret is unreadable.
    #[error("cannot read {path:?} for {target:?}: {why}; create it, or correct `mounts`")]
    Secret {
        /// The file in the project.
        path: PathBuf,
        /// Where it is mounted.
        target: PathBuf,
        /// The cause.
        why: io::Error,
    },
    /// The `build` command failed.
    #[error("the `build` command `{}` failed: {outcome}{}", command.join(" "), build_help(withheld, *has_build_env))]
    Build {
        /// The command.
        command: Vec<String>,
        /// How it ended, and the end of its output.
        outcome: String,
        /// The variables of this process that it did not get.
        withheld: Vec<String>,
        /// True if `build_env` selects its variables.
        has_build_env: bool,
    },
    /// The `directory` of a command does not exist.
    #[error("{} is not a directory; correct `directory` in {APP_FILE}", .0.display())]
    NoDirectory(PathBuf),
    /// The application's own directory cannot be resolved.
    #[error(transparent)]
    Directory(io::Error),
    /// The servers are not installed, or do not start.
    #[error(transparent)]
    Servers(#[from] RealError),
}

fn build_help(withheld: &[String], has_build_env: bool) -> String {
    match withheld.join(", ") {
        names if names.is_empty() => names,
        _ if has_build_env => {
            "\nhelp: if it needs a variable of your shell, add that to `build_env`".into()
        }
        names => format!("\nhelp: it gets your shell's {names} only if `build_env` lists that"),
    }
}
