//! Finds a library by its arguments, its name or an artifact, and adds it to a registry.
//!
//! Adapters and recipes contain commands. Files such as baselines and artifacts are untrusted, so
//! they can select only shipped ones, or paths that the user has [used](super::used) before.

use super::used;
use crate::error::CliError;
use crate::options::adapter::{self, OptionMap};
use crate::output::{self, note};
use locklab_real as real;
use locklab_real::application_test::{Application, Overrides};
use locklab_real::{Site, VirtualLibrary};
use locklab_scenarios::any_lock::Programs;
use locklab_scenarios::program;
use locklab_scenarios::registry::Registry;
use locklab_scenarios::replay_commands::ReplayCommands;
use locklab_scenarios::scenario::Scenario;
use locklab_text::visible::visible;
use std::path::Path;
use std::time::Duration;

/// Adds the library that `--adapter` and `--server` select.
pub(super) fn by_arguments(
    registry: Registry,
    adapter_argument: &str,
    server_argument: Option<&str>,
    options: &OptionMap,
) -> Result<Registry, CliError> {
    let library = open_library(adapter_argument, server_argument, options.clone(), Use::Scenarios)?;
    if registry.entry(library.name()).is_ok() {
        return Err(CliError::asked(format!(
            "two adapters are named `{}`: give each its own `name` in adapter.toml",
            visible(library.name().split('@').next().unwrap_or_default())
        )));
    }
    Ok(library.add_to(registry))
}

/// The scenario of a file with this text, if that is scripted.
pub(super) fn scripted_scenario(path: &Path, text: &str) -> Result<Option<Scenario>, CliError> {
    let scenario = real::library_test::scripted_scenario(path, text).transpose();
    scenario.map_err(|why| CliError::unfit("a scripted scenario", path, &why))
}

/// Reads an adapter and its server configuration.
pub(crate) fn find_library(
    adapter_argument: &str,
    server_argument: Option<&str>,
    mut options: OptionMap,
) -> Result<(real::Adapter, real::Recipe), CliError> {
    real::secrets::restore_options(&mut options).map_err(CliError::asked)?;
    let mut adapter = real::adapter(adapter_argument).map_err(CliError::asked)?;
    if !options.is_empty() {
        adapter.about.about += &format!(" ({})", adapter::arguments(&options).trim_start());
    }
    adapter.about.options.extend(options);
    let server = server_argument.or(adapter.about.servers.first().map(String::as_str));
    let recipe = real::recipe(server.unwrap_or_default()).map_err(CliError::asked)?;
    if let Some(warning) = adapter.server_warning(&recipe) {
        output::tell(&format!("warning: {warning}"));
    }
    Ok((adapter, recipe))
}

pub(crate) fn new_site() -> Result<Site, CliError> {
    let executable = std::env::current_exe()
        .map_err(|error| CliError::asked(format!("cannot find this program: {error}")))?;
    Site::new(&executable).map_err(CliError::asked)
}

/// What a library is started for.
#[derive(Clone, Copy)]
pub(crate) enum Use {
    Scenarios,
    /// The cases of `locklab test`, with this lease or else the default one.
    Cases(Option<Duration>),
}

/// Starts a library. `options` override those of its adapter.
pub(crate) fn open_library(
    adapter_argument: &str,
    server_argument: Option<&str>,
    options: OptionMap,
    used_for: Use,
) -> Result<VirtualLibrary, CliError> {
    let option_arguments = adapter::arguments(&options);
    let (adapter, recipe) = find_library(adapter_argument, server_argument, options)?;
    let name = VirtualLibrary::name_of(&adapter, &recipe);
    if name.contains(['/', '\0']) {
        return Err(CliError::asked(format!(
            "`{}` is used in file names: remove `/` from the `name` of the adapter or server configuration",
            visible(&name)
        )));
    }
    let arguments = arguments(adapter_argument, server_argument) + &option_arguments;
    VirtualLibrary::check_platform().map_err(|why| {
        let real = format!("{} real{}", program::call(), arguments.trim_start_matches("--adapter"));
        CliError::asked(format!("{why}\n  help: `{real}` runs the adapter in wall-clock time"))
    })?;
    let site = new_site()?;
    let warn = |problem: &str| output::tell(&format!("warning: {problem}"));
    let library = match used_for {
        Use::Scenarios => VirtualLibrary::open(site, adapter, recipe, warn),
        Use::Cases(lease) => real::library_test::open(site, adapter, recipe, lease, warn),
    };
    let library = library.map_err(CliError::asked)?;
    let (adapter, server) = library.sources();
    if !is_shipped(&adapter, &server) {
        used::record(&adapter, &server);
    }
    // `--protocol NAME` selects a shipped library, also in a report that is merged elsewhere.
    if !is_shipped(&adapter, &server) || !option_arguments.is_empty() {
        program::set_lock_arguments(&name, arguments);
    }
    Ok(library)
}

/// Adds the shipped library with the name `ADAPTER@RECIPE`.
pub(super) fn by_name(
    registry: Registry,
    name: &str,
    options: &OptionMap,
) -> Result<Registry, CliError> {
    match name.split_once('@') {
        Some((adapter, server)) if is_shipped(adapter, server) => {
            by_arguments(registry, adapter, Some(server), options)
        }
        _ => Err(CliError::asked(format!(
            "`{}` is not a shipped adapter on a built-in server configuration\n  help: select your own \
             with `--adapter PATH` and `--server RECIPE`; `{} real --list` lists the shipped ones",
            visible(name),
            program::call()
        ))),
    }
}

/// Adds the library of an artifact.
pub(super) fn recorded(
    registry: Registry,
    programs: &Programs,
    directory: &Path,
    options: &OptionMap,
) -> Result<Registry, CliError> {
    let (adapter, server) = locate(programs, directory)?;
    by_arguments(registry, &adapter, Some(&server), options)
}

/// Returns the adapter and the server of the artifact in this directory, if they are trusted.
pub(super) fn locate(programs: &Programs, directory: &Path) -> Result<(String, String), CliError> {
    let find = |recorded: &str| {
        real::project::locate(recorded, directory).ok_or_else(|| {
            CliError::asked(format!(
                "the artifact names `{}`, which is not in this project\n  help: run this in the \
                 project's directory, or add `--adapter PATH`",
                visible(recorded)
            ))
        })
    };
    let adapter = find(&programs.adapter)?;
    let server = find(&programs.server)?;
    check_trusted(&adapter, &server)?;
    if !is_shipped(&adapter, &server) {
        output::tell(&format!("running the adapter `{}`", visible(&adapter)));
    }
    Ok((adapter, server))
}

/// The server of an artifact, if this adapter lists it.
pub(super) fn listed_server(adapter: &str, programs: &Programs) -> Option<String> {
    let recorded = programs.server.trim_start_matches("./");
    let servers = real::adapter(adapter).ok()?.about.servers;
    servers.into_iter().find(|listed| Path::new(listed).ends_with(recorded))
}

fn check_trusted(adapter: &str, server: &str) -> Result<(), CliError> {
    if is_shipped(adapter, server) || used::contains(adapter, server) {
        return Ok(());
    }
    Err(CliError::asked(format!(
        "the artifact names an adapter or server configuration that you have not run on this machine\n  help: if \
         you trust it, add `{}`",
        arguments(adapter, Some(server))
    )))
}

fn is_shipped(adapter: &str, server: &str) -> bool {
    real::adapters().iter().any(|it| it.about.name == adapter) && real::recipe_text(server).is_ok()
}

fn arguments(adapter: &str, server: Option<&str>) -> String {
    let server = server.map(|server| format!(" --server {}", ReplayCommands::quote(server)));
    format!("--adapter {}{}", ReplayCommands::quote(adapter), server.unwrap_or_default())
}

/// Reads an application, and records that the user trusts it.
pub(crate) fn open_application(
    directory: &Path,
    overrides: Overrides,
    quiet: bool,
) -> Result<Application, CliError> {
    let application = Application::open(new_site()?, directory, overrides, &|it| note(quiet, it))
        .map_err(CliError::asked)?;
    let (directory, servers) = application.sources();
    used::record(&directory, &servers);
    Ok(application)
}

impl super::LibraryOptions {
    /// The application in the directory of `--adapter`, or else that of an artifact.
    pub(crate) fn recorded_application(
        &self,
        recorded: Option<&Programs>,
        overrides: Overrides,
        quiet: bool,
    ) -> Result<Application, CliError> {
        let directory = match (self.adapter.as_slice(), recorded) {
            _ if self.server.is_some() || !self.options().is_empty() => {
                return Err(CliError::asked("`--server` and `--option` are for a lock library"));
            }
            ([directory], _) => directory,
            ([], Some(it)) if used::contains(&it.adapter, &it.server) => &it.adapter,
            _ => {
                return Err(CliError::asked(
                    "the artifact is of an application that you have not tested on this machine\n  \
                     help: name its directory with `--adapter DIR`",
                ));
            }
        };
        open_application(Path::new(directory), overrides, quiet)
    }
}
