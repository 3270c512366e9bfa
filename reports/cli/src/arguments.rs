//! Parses the command line, and explains mistakes in it.

mod help;
mod hints;

pub(crate) use help::first_steps;

use crate::commands::Command;
use crate::output;
use clap::{CommandFactory, FromArgMatches, Parser};
use locklab_formats::exit::Exit;
use locklab_scenarios::program;
use locklab_text::terminal::Terminal;
use locklab_text::visible::visible;
use std::ffi::OsString;

/// Test distributed locks under injected faults and report which guarantees are violated
#[derive(Parser, Debug)]
#[command(name = "locklab", version, max_term_width = 100, after_help = EXIT_CODES)]
pub(crate) struct Arguments {
    #[command(subcommand)]
    pub(crate) command: Option<Command>,
}

const EXIT_CODES: &str = "Exit codes:
  0    All results are as expected
  1    A promised or required guarantee was violated, or an expected violation was not found
  2    Invalid usage or input, or an output cannot be written
  3    No failure, but the test was inconclusive: a verdict is unknown, or something that was
       asked for was not done
  130  Interrupted by Ctrl-C, SIGTERM or SIGHUP
  141  No failure, but the output pipe was closed early";

/// Returns the command-line definition, under the name of the running program.
pub(crate) fn definition() -> clap::Command {
    let name = program::name();
    let command = help::grouped(Arguments::command());
    if name == "locklab" {
        return command;
    }
    let examples = |text: &str| text.replace("  locklab ", &format!("  {name} "));
    command.name(name).mut_subcommands(|command| match command.get_after_help() {
        None => command,
        Some(help) => {
            let help = examples(&help.to_string());
            command.after_help(help)
        }
    })
}

pub(crate) fn parse(words: impl IntoIterator<Item = OsString>) -> Result<Arguments, clap::Error> {
    let mut words: Vec<OsString> = words.into_iter().collect();
    // The built-in `help` command takes `--help` for the name of a command.
    if matches!(&words[..], [_, first, flag] if first == "help" && (flag == "--help" || flag == "-h"))
    {
        words.truncate(2);
    }
    Arguments::from_arg_matches(&definition().try_get_matches_from(words)?)
}

/// Prints the requested help, or the error in the arguments.
pub(crate) fn print_help_or_error(error: clap::Error) -> Exit {
    // Arguments are untrusted, so control characters in them are escaped.
    let arguments = std::env::args_os();
    let words: Vec<String> =
        arguments.map(|word| visible(&word.to_string_lossy()).into_owned()).collect();
    let error = parse(words.iter().map(OsString::from)).err().unwrap_or(error);
    if error.use_stderr() {
        match hints::hint(&definition(), &words, &error) {
            Some(message) => output::tell(&format!("error: {message}")),
            // The exit code reports the error even if stderr is closed.
            None => drop(error.print()),
        }
        return Exit::BadInput;
    }
    let help = error.render();
    let colours = Terminal::of_stdout().colours;
    output::print(&if colours { help.ansi().to_string() } else { help.to_string() });
    Exit::Fine
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_command_has_examples_that_parse() {
        let all = Arguments::command();
        let is_internal = |command: &&clap::Command| {
            command.get_about().is_some_and(|about| about.to_string().ends_with("(internal)"))
        };
        for command in all.get_subcommands().filter(|command| !is_internal(command)) {
            let help = command.get_after_help().map(ToString::to_string).unwrap_or_default();
            let examples: Vec<&str> =
                help.lines().filter(|line| line.starts_with("  locklab ")).collect();
            assert!(!examples.is_empty(), "{} has no examples", command.get_name());
            for example in examples {
                // A description may follow the command, after three spaces.
                let command = example.trim().split("   ").next().unwrap_or_default();
                let words = command.split_whitespace();
                let read = Arguments::try_parse_from(words);
                assert!(read.is_ok(), "{example}: {}", read.unwrap_err());
            }
        }
    }
}
