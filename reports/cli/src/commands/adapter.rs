//! `locklab adapter`: tools for writing an adapter.

mod requirements;

use crate::error::CliError;
use crate::options::adapter::{AdapterOptions, arguments, lease};
use crate::output;
use crate::stop::end_on_ctrl_c;
use clap::{Args, Subcommand, ValueEnum};
use locklab_driver::line_protocol;
use locklab_formats::exit::Exit;
use locklab_real as host;
use locklab_real::conformance::{AdapterCheck, CheckResult, check, check_in_wall_clock_time};
use locklab_real::{Adapter, Recipe, Site};
use locklab_scenarios::program;
use locklab_scenarios::replay_commands::ReplayCommands;
use locklab_text::terminal::{Terminal, TextStyle, many};
use std::path::PathBuf;
use std::time::Duration;

/// Tools for writing a lock library adapter.
#[derive(Args, Debug)]
pub(crate) struct AdapterCommand {
    #[command(subcommand)]
    command: AdapterAction,
}

#[derive(Subcommand, Debug)]
enum AdapterAction {
    /// Check that an adapter implements the adapter protocol (JSON lines on stdin and stdout),
    /// using real servers
    Check(CheckAdapter),
    /// Create a project with an adapter and a test, from a shipped adapter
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
    /// Run in wall-clock time [default where virtual time is unavailable]
    #[arg(long)]
    wall_clock: bool,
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
    /// Adapter to copy [default: redis-py, or one that fits --language and --server]
    #[arg(long, value_name = "ADAPTER")]
    from: Option<String>,
    /// Server configuration: a built-in name (see `locklab real --list`) or a path
    #[arg(long, value_name = "CONFIG")]
    server: Option<String>,
    /// Language of the adapter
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

    /// The shipped adapter in this language that fits a server best.
    fn template_for(self, server: &Recipe) -> Option<Adapter> {
        let usual = host::adapter(self.template()).ok()?;
        let program = usual.about.command[0].clone();
        let mut all = [usual].into_iter().chain(host::adapters());
        all.find(|it| it.about.command[0] == program && it.server_warning(server).is_none())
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
    /// How to test the same adapter.
    fn next_step(&self) -> String {
        let Some(adapter) = &self.adapter else {
            return "put its command in an adapter.toml".to_owned();
        };
        let server =
            self.server.iter().map(|it| format!(" --server {}", ReplayCommands::quote(it)));
        let rest: String = server.chain([arguments(&self.options.to_map())]).collect();
        format!("run `{} test {}{rest}`", program::call(), ReplayCommands::quote(adapter))
    }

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
        let check = if self.wall_clock { check_in_wall_clock_time } else { check };
        let checks = check(&site, &adapter, &recipe, &mut told).map_err(CliError::asked)?;
        let failed = checks.iter().filter(|check| check.is_failed()).count();
        let said = match failed {
            0 => format!(
                "{}: the adapter conforms to the protocol. To test the lock itself, {}\n",
                adapter.about.name,
                self.next_step()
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
        let language = self.language.unwrap_or(Language::Python);
        let server =
            self.server.as_deref().map(host::recipe).transpose().map_err(CliError::asked)?;
        let fitting = server.as_ref().and_then(|server| language.template_for(server));
        let from = self.from.clone().or(fitting.map(|adapter| adapter.about.name));
        let from = from.as_deref().unwrap_or(language.template());
        let test = host::new_project(from, self.server.as_deref(), &self.folder);
        let test = test.map_err(CliError::asked)?;
        let original = host::adapter(from).map_err(CliError::asked)?;
        if let Some(server) = server.filter(|server| original.server_warning(server).is_some()) {
            output::tell(&format!(
                "warning: the copied code is for {}; it cannot run until you rewrite it for {}",
                original.about.servers[0], server.name
            ));
        }
        let folder = ReplayCommands::quote(&self.folder.display().to_string());
        output::print(&format!(
            "Copied `{from}` to {folder}. Replace the lock and its version with your own, then \
             run\n  {} test {folder}\nIn that directory, `{test}` also replays the saved findings.\n",
            program::call()
        ));
        Ok(Exit::Fine)
    }
}
