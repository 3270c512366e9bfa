//! `locklab adapter`: tools for writing an adapter.

mod requirements;

use super::adapter_options::{AdapterOptions, lease};
use super::error::CliError;
use super::output;
use super::stop::end_on_ctrl_c;
use clap::{Args, Subcommand, ValueEnum};
use locklab_formats::exit::Exit;
use locklab_formats::terminal::{Terminal, TextStyle, many};
use locklab_scenarios::program;
use locklab_scenarios::real::conformance::{AdapterCheck, CheckResult, check};
use locklab_scenarios::real::{self as host, Adapter, Site, line_protocol};
use std::path::PathBuf;
use std::time::Duration;

/// Tools for writing a lock library adapter.
#[derive(Args, Debug)]
pub(super) struct AdapterCommand {
    #[command(subcommand)]
    command: AdapterAction,
}

#[derive(Subcommand, Debug)]
enum AdapterAction {
    /// Check that an adapter implements the adapter protocol (JSON lines on stdin and stdout),
    /// using real servers
    Check(CheckAdapter),
    /// Copy a shipped adapter into a new directory as a starting point
    New(NewAdapter),
    /// Print the commands that install servers and client libraries on this system
    Requirements(requirements::Requirements),
    /// Print a built-in server configuration as a starting point
    Servers {
        /// Name of the configuration
        #[arg(value_name = "CONFIG")]
        recipe: String,
    },
    /// Print the JSON Schema of the adapter protocol (JSON lines on stdin and stdout)
    Schema,
}

/// Checks an adapter.
#[derive(Args, Debug)]
struct CheckAdapter {
    /// Path to an adapter directory, or the name of a shipped adapter
    #[arg(required_unless_present = "command")]
    adapter: Option<String>,
    /// Server configuration: a built-in name (see `locklab real --list`) or a path
    #[arg(long, value_name = "CONFIG")]
    server: Option<String>,
    /// Lease duration
    #[arg(long, value_name = "TIME", value_parser = lease)]
    lease: Option<Duration>,
    #[command(flatten)]
    options: AdapterOptions,
    /// Command to run as the adapter, instead of an adapter directory
    #[arg(last = true, value_name = "COMMAND", conflicts_with = "adapter")]
    command: Vec<String>,
}

/// Copies an adapter.
#[derive(Args, Debug)]
struct NewAdapter {
    /// Directory to create
    #[arg(value_name = "DIR")]
    folder: PathBuf,
    /// Adapter to copy
    #[arg(long, value_name = "ADAPTER", default_value = "redis-py")]
    from: String,
    /// Start from the Redis lock adapter for this language
    #[arg(long, value_enum, conflicts_with = "from")]
    language: Option<Language>,
}

#[derive(Clone, Copy, ValueEnum, Debug)]
enum Language {
    Python,
    #[value(alias = "javascript")]
    Node,
    Java,
    Go,
    Rust,
}

impl Language {
    fn template(self) -> &'static str {
        match self {
            Self::Python => "redis-py",
            Self::Node => "ioredis",
            Self::Java => "redisson",
            Self::Go => "redsync",
            Self::Rust => "rslock",
        }
    }
}

impl AdapterCommand {
    pub(super) fn run(&self, terminal: &Terminal) -> Result<Exit, CliError> {
        match &self.command {
            AdapterAction::Check(check) => check.run(terminal),
            AdapterAction::New(new) => new.run(),
            AdapterAction::Requirements(requirements) => requirements.run(),
            AdapterAction::Servers { recipe } => {
                output::print(host::recipe_text(recipe).map_err(CliError::asked)?);
                Ok(Exit::Fine)
            }
            AdapterAction::Schema => {
                let schema = serde_json::to_string_pretty(&line_protocol::v2::schema());
                output::print(&(schema.expect("a schema is JSON") + "\n"));
                Ok(Exit::Fine)
            }
        }
    }
}

impl CheckAdapter {
    fn run(&self, terminal: &Terminal) -> Result<Exit, CliError> {
        end_on_ctrl_c()?;
        let server = self.server.as_deref().unwrap_or("redis");
        let mut adapter = match &self.adapter {
            Some(name) => host::adapter(name).map_err(CliError::asked)?,
            None => {
                let folder = std::env::current_dir();
                let folder = folder.map_err(|error| {
                    CliError::asked(format!("cannot create a directory: {error}"))
                })?;
                let name = "adapter".to_owned();
                Adapter::of_command(name, self.command.clone(), folder, &[server])
            }
        };
        if let Some(lease) = self.lease {
            adapter.about.lease = lease;
        }
        adapter.about.options.extend(self.options.to_map());
        let server = self.server.as_ref().or(adapter.about.servers.first()).cloned();
        let recipe = host::recipe(&server.unwrap_or_else(|| "redis".to_owned()));
        let recipe = recipe.map_err(CliError::asked)?;
        if let Some(warning) = adapter.server_warning(&recipe) {
            output::tell(&format!("warning: {warning}"));
        }
        let program = std::env::current_exe().map_err(|error| {
            CliError::Asked(format!("cannot locate the current executable: {error}"))
        })?;
        let site = Site::new(&program).map_err(CliError::asked)?;
        if let Some(why) = site.why_not(&adapter).or_else(|| recipe.why_not()) {
            return Err(CliError::Asked(why));
        }
        let mut told = |check: &AdapterCheck| output::print(&line(check, terminal));
        let checks = check(&site, &adapter, &recipe, &mut told).map_err(CliError::asked)?;
        let failed = checks.iter().filter(|check| check.is_failed()).count();
        let said = match failed {
            0 => format!(
                "{0}: the adapter conforms to the protocol. To test the lock itself, run `{1} \
                 test {0}`\n",
                adapter.about.name,
                program::call()
            ),
            _ => format!("{}: {} failed\n", adapter.about.name, many(failed, "check")),
        };
        output::print(&format!("\n{said}"));
        Ok(if failed == 0 { Exit::Fine } else { Exit::Broken })
    }
}

/// One line for a check, followed by the reason if it failed.
fn line(check: &AdapterCheck, terminal: &Terminal) -> String {
    let what = check.what;
    match &check.result {
        CheckResult::Passed => format!("{}  {what}\n", terminal.paint(TextStyle::Good, "ok    ")),
        CheckResult::Skipped(why) => {
            format!("{}  {what}: {why}\n", terminal.paint(TextStyle::Dim, "skip  "))
        }
        CheckResult::Failed(why) => {
            format!("{}  {what}\n          {why}\n", terminal.paint(TextStyle::Bad, "FAILED"))
        }
    }
}

impl NewAdapter {
    fn run(&self) -> Result<Exit, CliError> {
        let from = self.language.map_or(&*self.from, |language| language.template());
        host::copy_adapter(from, &self.folder).map_err(CliError::asked)?;
        let (folder, call) = (self.folder.display(), program::call());
        output::print(&format!(
            "Copied `{from}` to {folder}. Replace the lock with your own, describe it in \
             adapter.toml, then run\n  {call} adapter check {folder}\n  {call} test {folder}\n"
        ));
        Ok(Exit::Fine)
    }
}
