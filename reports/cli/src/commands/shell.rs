//! `locklab completions` and `locklab man`: generate shell completions and man pages.

use super::visible_commands;
use crate::error::CliError;
use crate::output;
use clap::Args;
use clap::builder::PossibleValuesParser;
use clap_complete::Shell;
use locklab_formats::exit::Exit;
use locklab_scenarios::{catalogue, program};
use locklab_sim::names::unknown;

/// Prints a shell completion script.
#[derive(Args, Debug)]
pub(crate) struct Completions {
    /// Shell to generate completions for
    shell: Shell,
}

/// Prints a man page.
#[derive(Args, Debug)]
pub(crate) struct ManPage {
    /// Command to document [default: `locklab` itself]
    command: Option<String>,
}

/// Adds the names of locks and scenarios as possible values. A shell completes paths if no name
/// matches.
fn with_names(command: clap::Command) -> clap::Command {
    let locks = program::locks().descriptions().into_iter();
    let locks = locks.flat_map(|lock| [vec![lock.name], lock.also_called].concat());
    let mut locks: Vec<&'static str> = locks.chain(locklab_protocols::profiles::names()).collect();
    locks.sort_unstable();
    locks.dedup();
    // The parser needs static names.
    let scenarios = catalogue::all().into_iter().map(|scenario| &*scenario.name.leak());
    let scenarios: Vec<&'static str> = scenarios.collect();
    command.mut_subcommands(|command| {
        command.mut_args(|argument| {
            let called = argument.get_value_names().and_then(<[_]>::first);
            match called.map(|name| name.to_string()).as_deref() {
                Some("LOCK" | "NAMES") => argument.value_parser(PossibleValuesParser::new(&locks)),
                Some("SCENARIO") => argument.value_parser(PossibleValuesParser::new(&scenarios)),
                _ => argument,
            }
        })
    })
}

impl Completions {
    pub(super) fn run(&self, definition: clap::Command) -> Result<Exit, CliError> {
        let mut text = Vec::new();
        clap_complete::generate(
            self.shell,
            &mut with_names(definition),
            program::name(),
            &mut text,
        );
        output::print(&String::from_utf8_lossy(&text));
        Ok(Exit::Fine)
    }
}

impl ManPage {
    pub(super) fn run(&self, definition: clap::Command) -> Result<Exit, CliError> {
        let mut all = definition.disable_help_subcommand(true);
        all.build();
        let command = match &self.command {
            None => all,
            Some(name) => {
                let found = all.find_subcommand(name).cloned();
                let found = found.ok_or_else(|| {
                    CliError::Asked(unknown("command", name, visible_commands(&all)))
                })?;
                let title: &'static str = format!("{}-{name}", program::name()).leak();
                found.name(title)
            }
        };
        let mut text = Vec::new();
        let page = clap_mangen::Man::new(command);
        page.render(&mut text)
            .map_err(|error| CliError::Asked(format!("cannot generate the man page: {error}")))?;
        output::print(&String::from_utf8_lossy(&text));
        Ok(Exit::Fine)
    }
}
