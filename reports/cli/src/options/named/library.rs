//! `--adapter` and `--server`: real lock libraries in virtual time, wherever a built-in lock can be
//! used.

mod artifact_options;
#[cfg(unix)]
mod open;
#[cfg(unix)]
mod used;

#[cfg(unix)]
pub(crate) use open::{Use, find_library, new_site, open_application, open_library};

use crate::error::CliError;
use crate::input::read_toml;
use crate::options::adapter::{self, AdapterOptions, OptionMap};
use crate::options::named;
use crate::output;
use crate::output::FindingDirectory;
use clap::Args;
use locklab_scenarios::any_lock::Programs;
use locklab_scenarios::artifact::Artifact;
use locklab_scenarios::program;
use locklab_scenarios::registry::{RegisteredLock, Registry};
use locklab_scenarios::replay_commands::ReplayCommands;
use locklab_scenarios::scenario::Scenario;
use locklab_scenarios::shrink::DEFAULT_RUNS;
use locklab_text::terminal::many;
use locklab_text::visible::visible;
use std::path::Path;

/// The default number of seeds in a comparison with a library. Each run takes seconds.
pub(crate) const DEFAULT_SEEDS: u64 = 5;

/// The default number of runs for shrinking a failure of a library.
pub(crate) const SHRINK_RUNS: u64 = 150;

/// The number of changed files that a replay lists.
const MAX_LISTED_FILES: usize = 5;

/// Selects real lock libraries.
#[derive(Args, Debug)]
pub(crate) struct LibraryOptions {
    /// Run an unmodified lock library and its server binaries locally, on a simulated clock and
    /// network. Takes the name of a shipped adapter (see `locklab real --list`) or a path
    #[arg(long, value_name = "NAME_OR_PATH")]
    adapter: Vec<String>,
    /// Server configuration for --adapter: a built-in name (see `locklab real --list`) or a path,
    /// optionally with @VERSION [default: the first that the adapter lists]
    #[arg(long, value_name = "CONFIG", requires = "adapter")]
    server: Option<String>,
    #[command(flatten)]
    options: AdapterOptions,
}

/// Returns true for `ADAPTER@RECIPE`, the name of a library in reports.
pub(crate) fn is_library(name: &str) -> bool {
    name.contains('@') && program::locks().entry(name).is_err()
}

/// Returns true if any of these locks is a library.
pub(crate) fn any_in(registry: &Registry) -> bool {
    registry.names().into_iter().any(is_library)
}

/// Returns true if there are libraries and no other locks.
pub(crate) fn only_in(registry: &Registry) -> bool {
    any_in(registry) && registry.names().into_iter().all(is_library)
}

/// The default number of runs for shrinking a failure of this lock.
pub(crate) fn shrink_runs(lock: &str) -> u64 {
    if is_library(lock) { SHRINK_RUNS } else { DEFAULT_RUNS }
}

/// Saves a failure, and returns true if that succeeded. That of a library includes the options that its adapter was given.
pub(crate) fn save_artifact(
    directory: &FindingDirectory,
    artifact: &Artifact,
    lock: &RegisteredLock,
    options: &OptionMap,
) -> bool {
    directory.write(|directory| {
        if is_library(lock.name()) {
            artifact_options::save(directory, options)?;
        }
        artifact.save(directory, lock)
    })
}

/// A scenario that is shipped for libraries, such as `connection-reset`.
#[cfg(unix)]
pub(super) fn scenario(name: &str) -> Option<Scenario> {
    locklab_real::scenario(name)
}

/// The scenario of a file with `[[session]]`; `None` for any other path.
pub(super) fn scripted_scenario(path: &Path) -> Result<Option<Scenario>, CliError> {
    // A pipe can be read only once.
    let text = path.is_file().then(|| read_toml(path).ok()).flatten();
    text.map_or(Ok(None), |text| open::scripted_scenario(path, &text))
}

impl LibraryOptions {
    pub(crate) fn is_given(&self) -> bool {
        !self.adapter.is_empty() || !self.options().is_empty()
    }

    /// The values of `--option`.
    pub(crate) fn options(&self) -> OptionMap {
        self.options.to_map()
    }

    /// Each `--option` as it is written on a command line, after a space.
    pub(crate) fn option_arguments(&self) -> String {
        adapter::arguments(&self.options())
    }

    /// The options of the artifact in this directory, overridden by `--option`.
    pub(crate) fn options_for_artifact(&self, directory: &Path) -> Result<OptionMap, CliError> {
        let mut options = artifact_options::load(directory)?;
        options.extend(self.options());
        Ok(options)
    }

    /// These options as they are written on a command line, each after a space.
    pub(crate) fn arguments(&self) -> String {
        let adapters = self.adapter.iter().map(|adapter| (" --adapter ", adapter));
        let options = adapters.chain(self.server.iter().map(|server| (" --server ", server)));
        let options = options.map(|(flag, value)| flag.to_owned() + &ReplayCommands::quote(value));
        options.chain([self.option_arguments()]).collect()
    }

    /// The named locks and the libraries of `--adapter`. Without either, all built-in locks.
    pub(crate) fn select(&self, names: &[String]) -> Result<Registry, CliError> {
        self.select_in(names, None)
    }

    /// As [`select`](Self::select), with only the notes that apply under a scenario's settings.
    pub(crate) fn select_in(
        &self,
        names: &[String],
        scenario: Option<&Scenario>,
    ) -> Result<Registry, CliError> {
        let (libraries, locks): (Vec<String>, Vec<String>) =
            names.iter().cloned().partition(|name| is_library(name));
        let only_libraries = locks.is_empty() && !(libraries.is_empty() && self.adapter.is_empty());
        let registry =
            if only_libraries { Registry::empty() } else { named::protocols_in(&locks, scenario)? };
        self.add_to(registry, &libraries)
    }

    /// The one lock of a command: the named one, or the library of `--adapter`. `--option`
    /// overrides `options`, which apply only to a library.
    pub(crate) fn select_one(
        &self,
        name: Option<&str>,
        mut options: OptionMap,
    ) -> Result<Registry, CliError> {
        options.extend(self.options());
        if self.adapter.len() > 1 {
            return Err(CliError::asked("`--adapter` is given twice; `compare` runs several"));
        }
        // The parser waives this requirement when a lock is named, which conflicts with `--adapter`.
        if self.server.is_some() && self.adapter.is_empty() {
            return Err(CliError::asked("`--server` requires `--adapter NAME_OR_PATH`"));
        }
        match name {
            Some(name) if !is_library(name) => self.add_to(named::only(name)?, &[]),
            _ => self.add_with(Registry::empty(), name.map(str::to_owned).as_slice(), &options),
        }
    }

    /// Adds the libraries of `--adapter`, and the shipped ones among `names`.
    pub(crate) fn add_to(
        &self,
        registry: Registry,
        names: &[String],
    ) -> Result<Registry, CliError> {
        self.add_with(registry, names, &self.options())
    }

    fn add_with(
        &self,
        mut registry: Registry,
        names: &[String],
        options: &OptionMap,
    ) -> Result<Registry, CliError> {
        for adapter in &self.adapter {
            registry = open::by_arguments(registry, adapter, self.server.as_deref(), options)?;
        }
        for name in names.iter().filter(|name| is_library(name)) {
            if name.split_once(':').is_some_and(|(_, settings)| settings.contains('=')) {
                return Err(CliError::Asked(format!(
                    "`{name}`: a real library takes no settings in its name; pass `--lease` or `--option`"
                )));
            }
            if registry.entry(name).is_err() {
                registry = open::by_name(registry, name, options)?;
            }
        }
        if !options.is_empty() && !any_in(&registry) {
            return Err(CliError::asked(
                "`--option` configures an adapter, but none is selected\n  help: add `--adapter \
                 NAME_OR_PATH`; a built-in lock takes its settings from `[lock]` in a scenario file",
            ));
        }
        Ok(registry)
    }

    /// The locks of this program, and the library of the artifact in this directory if it has one.
    /// Warns if the library's programs are not the recorded ones.
    pub(crate) fn for_artifact(&self, directory: &Path) -> Result<Registry, CliError> {
        let registry = program::locks().clone();
        let Some(recorded) = Programs::load(directory).map_err(CliError::asked)? else {
            return match self.is_given() {
                false => Ok(registry),
                true => Err(CliError::asked(
                    "`--adapter` needs the artifact of a library, and so does `--option`",
                )),
            };
        };
        let options = self.options_for_artifact(directory)?;
        let registry = match self.adapter.as_slice() {
            [] => open::recorded(registry, &recorded, directory, &options)?,
            _ => self.add_with(registry, &[], &options)?,
        };
        let libraries = registry.entries().iter().filter(|entry| is_library(entry.name()));
        for current in libraries.filter_map(|entry| entry.build(&Scenario::default()).programs()) {
            warn_of_changes(&recorded, &current);
        }
        Ok(registry)
    }
}

#[cfg(unix)]
impl LibraryOptions {
    /// Starts the library of `--adapter` for a case, with its options unless `--option` overrides them.
    pub(crate) fn open(
        &self,
        artifact: &locklab_real::library_test::TestArtifact,
    ) -> Result<locklab_real::VirtualLibrary, CliError> {
        let mut options = artifact.options.clone();
        let cases = Use::Cases(Some(artifact.test_lease()));
        options.extend(self.options());
        match self.adapter.as_slice() {
            [adapter] => open_library(adapter, self.server.as_deref(), options, cases),
            _ => Err(CliError::asked("select the library with exactly one `--adapter`")),
        }
    }

    /// Starts the library of `--adapter`, or else that of the artifact in this directory. Warns if
    /// its programs are not the recorded ones.
    pub(crate) fn open_recorded(
        &self,
        directory: &Path,
        artifact: &locklab_real::library_test::TestArtifact,
    ) -> Result<locklab_real::VirtualLibrary, CliError> {
        let mut options = artifact.options.clone();
        let cases = Use::Cases(Some(artifact.test_lease()));
        options.extend(self.options());
        let recorded = Programs::load(directory).map_err(CliError::asked)?;
        let library = match (self.adapter.as_slice(), &recorded) {
            ([adapter], _) => {
                let listed = recorded.as_ref().and_then(|it| open::listed_server(adapter, it));
                open_library(adapter, self.server.as_deref().or(listed.as_deref()), options, cases)?
            }
            ([], Some(recorded)) => {
                let (adapter, server) = open::locate(recorded, directory)?;
                open_library(&adapter, Some(&server), options, cases)?
            }
            _ => return Err(CliError::asked("select the library with exactly one `--adapter`")),
        };
        recorded.iter().for_each(|recorded| warn_of_changes(recorded, library.programs()));
        Ok(library)
    }
}

pub(crate) fn warn_of_changes(recorded: &Programs, current: &Programs) {
    let changed = recorded.differences(current);
    if changed.is_empty() {
        return;
    }
    let listed = changed.iter().take(MAX_LISTED_FILES);
    let listed: String = listed.map(|path| format!("\n  {}", visible(path))).collect();
    output::tell(&format!(
        "warning: the programs differ from the recorded ones in {} (recorded: {}, now: {}), so the \
         run may differ too{listed}",
        many(changed.len(), "file"),
        visible(&recorded.library),
        visible(&current.library),
    ));
}

/// Adapters need Unix processes.
#[cfg(not(unix))]
mod open {
    use super::{CliError, OptionMap, Path, Programs, Registry, Scenario};

    pub(super) fn scripted_scenario(_: &Path, _: &str) -> Result<Option<Scenario>, CliError> {
        Ok(None)
    }

    pub(super) fn by_arguments(
        _: Registry,
        _: &str,
        _: Option<&str>,
        _: &OptionMap,
    ) -> Result<Registry, CliError> {
        Err(CliError::asked("adapters run in virtual time only on Linux x86-64; use WSL 2 or a VM"))
    }

    pub(super) fn by_name(
        registry: Registry,
        name: &str,
        options: &OptionMap,
    ) -> Result<Registry, CliError> {
        by_arguments(registry, name, None, options)
    }

    pub(super) fn recorded(
        registry: Registry,
        programs: &Programs,
        _directory: &std::path::Path,
        options: &OptionMap,
    ) -> Result<Registry, CliError> {
        by_arguments(registry, &programs.adapter, None, options)
    }
}
