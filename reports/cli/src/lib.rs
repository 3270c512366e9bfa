//! The `locklab` command line.
//!
//! Results go to standard output, and progress and notes to standard error. [`Exit`] defines the
//! exit codes. Each command has its own module.

#![cfg_attr(not(unix), expect(dead_code, reason = "only the commands for Unix use some items"))]

#[cfg(unix)]
mod about;
#[cfg(unix)]
mod adapter;
mod adapter_options;
mod argument_hints;
mod check;
mod choose;
mod compare;
mod deployment;
mod envelope;
mod error;
mod examples;
mod explore;
mod file_kinds;
mod gate;
mod help;
mod input;
#[cfg(unix)]
mod interactive;
mod jobs;
mod join;
mod judge;
mod lease;
mod list;
#[cfg(unix)]
mod live;
mod load;
mod merge;
mod mutants;
mod named;
mod output;
mod output_files;
mod own_numbers;
mod play;
mod questions;
#[cfg(unix)]
mod real;
mod replay;
mod report;
mod require;
mod run;
mod run_budget;
mod saved_test;
mod search;
mod shell;
mod shrink;
mod stop;
#[cfg(unix)]
mod test;
mod trial;
#[cfg(unix)]
mod validate;

pub use locklab_formats::exit::Exit;

use clap::{CommandFactory, FromArgMatches, Parser, Subcommand};
use error::CliError;
use input::{is_pipe, parse_report, read_file, read_text};
use locklab_formats::terminal::{Terminal, TextStyle};
use locklab_formats::visible::visible;
use locklab_scenarios::program;
use locklab_scenarios::registry::Registry;
use std::ffi::OsString;
use std::process::ExitCode;
use stop::on_ctrl_c;

/// Test distributed locks under injected faults and report which guarantees are violated
#[derive(Parser, Debug)]
#[command(name = "locklab", version, max_term_width = 100, after_help = EXIT_CODES)]
struct Arguments {
    #[command(subcommand)]
    command: Option<Command>,
}

const EXIT_CODES: &str = "Exit codes:
  0    All results are as expected
  1    A promised or required guarantee was violated, or an expected violation was not found
  2    Invalid usage or input, or an output cannot be written
  3    No failure, but the test was inconclusive: a verdict is unknown, or a scenario exercised no
       guarantee or missed its goal
  130  Interrupted by Ctrl-C, SIGTERM or SIGHUP
  141  No failure, but the output pipe was closed early";

#[derive(Subcommand, Debug)]
enum Command {
    /// Compare the guarantees and costs of locks under the same faults
    #[command(after_help = examples::COMPARE)]
    Compare(compare::Compare),
    /// Recommend a lock for your requirements
    #[command(after_help = examples::CHOOSE)]
    Choose(choose::Choose),
    /// Run one fault scenario with one lock, and print what happened
    #[command(after_help = examples::RUN)]
    Run(run::Run),
    /// Show a saved report or convert it to another format
    #[command(after_help = examples::REPORT)]
    Report(report::Report),
    /// Run random fault scenarios for a long time, to find where a lock breaks a promise
    #[command(after_help = examples::SEARCH)]
    Search(search::Search),
    /// Replay a failure saved by `search`, `test` or `check`
    #[command(after_help = examples::REPLAY)]
    Replay(replay::Replay),
    /// Shrink a saved failure to a minimal example
    #[command(after_help = examples::SHRINK, hide = true)]
    Shrink(shrink::Shrink),
    /// Measure how much of each fault a lock tolerates, compared with what it promises
    #[command(after_help = examples::ENVELOPE, hide = true)]
    Envelope(envelope::Envelope),
    /// Choose a lease duration, from its pause limit and its takeover time
    #[command(after_help = examples::LEASE)]
    Lease(lease::Lease),
    /// Measure throughput and acquire latency, locally and across regions
    #[command(after_help = examples::LOAD)]
    Load(load::Load),
    /// Fail CI if results are worse than a saved baseline
    #[command(after_help = examples::GATE)]
    Gate(gate::Gate),
    /// Run mutation tests: insert known bugs into the built-in locks, and check that the tests
    /// catch them
    #[command(after_help = examples::MUTANTS, hide = true)]
    Mutants(mutants::Mutants),
    /// Run one mutation trial (internal)
    #[command(hide = true)]
    Trial,
    /// Merge the shards of a comparison or search
    #[command(after_help = examples::MERGE)]
    Merge(merge::Merge),
    /// Model-check every interleaving of a small system, within bounds
    #[command(after_help = examples::CHECK)]
    Check(check::Check),
    /// Explore the states of a small system in a browser
    #[command(after_help = examples::EXPLORE)]
    Explore(explore::Explore),
    /// Run a built-in lock as local processes, with real sockets, files and signals
    #[cfg(unix)]
    #[command(after_help = examples::LIVE, hide = true)]
    Live(Box<live::Live>),
    /// Find bugs in your application or lock library, on its real servers; start here
    #[cfg(unix)]
    #[command(after_help = examples::TEST)]
    Test(Box<test::Test>),
    /// Run a lock library in fault scenarios in wall-clock time, on any Unix system
    #[cfg(unix)]
    #[command(after_help = examples::REAL)]
    Real(Box<real::Real>),
    /// Create an adapter: the small program that connects your library to Locklab
    #[cfg(unix)]
    #[command(after_help = examples::ADAPTER)]
    Adapter(adapter::AdapterCommand),
    /// Compare product profiles with the real libraries and servers
    #[cfg(unix)]
    #[command(after_help = examples::VALIDATE, hide = true)]
    Validate(validate::Validate),
    /// Check a log of lock operations for two holders (CSV, JSON, Jepsen or Porcupine)
    #[command(after_help = examples::JUDGE)]
    Judge(judge::Judge),
    /// Run one server of a built-in lock locally, for experiments
    #[cfg(unix)]
    #[command(after_help = examples::SERVE, hide = true)]
    Serve(interactive::Serve),
    /// Connect interactively to servers started with `serve`
    #[cfg(unix)]
    #[command(after_help = examples::CLIENT, hide = true)]
    Client(interactive::Client),
    /// Run one node of a live run (internal)
    #[cfg(unix)]
    #[command(hide = true)]
    LiveNode,
    /// Remove the working directory of a live run after it exits (internal)
    #[cfg(unix)]
    #[command(hide = true)]
    LiveJanitor {
        /// Directory to remove
        folder: std::path::PathBuf,
    },
    /// Record HTTP requests for the test of an application (internal)
    #[cfg(unix)]
    #[command(hide = true, name = locklab_scenarios::real::application_test::ENDPOINT_COMMAND)]
    RecordRequests {
        /// Port on the loopback address
        port: u16,
        /// Body of every reply, as a JSON string
        reply: String,
    },
    /// Describe a product or a lock: its guarantees, its limits and when to use it
    #[cfg(unix)]
    #[command(after_help = examples::ABOUT)]
    About(about::About),
    /// List locks, products, scenarios, guarantees, faults, goals or settings
    #[command(after_help = examples::LIST)]
    List(list::List),
    /// Print a shell completion script
    #[command(after_help = examples::COMPLETIONS)]
    Completions(shell::Completions),
    /// Print a man page
    #[command(after_help = examples::MAN)]
    Man(shell::ManPage),
}

/// Returns the command-line definition, under the name of the running program.
fn command() -> clap::Command {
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

fn parsed(words: impl IntoIterator<Item = OsString>) -> Result<Arguments, clap::Error> {
    let mut words: Vec<OsString> = words.into_iter().collect();
    // The built-in `help` command takes `--help` for the name of a command.
    if matches!(&words[..], [_, first, flag] if first == "help" && (flag == "--help" || flag == "-h"))
    {
        words.truncate(2);
    }
    Arguments::from_arg_matches(&command().try_get_matches_from(words)?)
}

/// The `locklab` command: parses the arguments and runs the command.
pub fn main() -> ExitCode {
    main_with(Registry::shelf())
}

/// Runs Locklab's commands with these locks. Call it from the `main` of your own binary.
pub fn main_with(locks: Registry) -> ExitCode {
    program::knows(locks);
    let done = match parsed(std::env::args_os()) {
        Ok(arguments) => done(arguments),
        Err(answer) => Ok(answered(answer)),
    };
    let exit = done.unwrap_or_else(|error| {
        let (message, terminal) = (error.to_string(), Terminal::of_stdout());
        let broken: Vec<String> = message.lines().map(|line| terminal.wrap(line, 2)).collect();
        // In a log a message stays one line.
        output::tell(&if locklab_formats::terminal::is_watched() {
            broken.join("\n")
        } else {
            message
        });
        Exit::BadInput
    });
    output::exit(exit).into()
}

/// Prints the requested help, or the error in the arguments.
fn answered(answer: clap::Error) -> Exit {
    // Arguments are untrusted, so control characters in them are escaped.
    let arguments = std::env::args_os();
    let words: Vec<String> =
        arguments.map(|word| visible(&word.to_string_lossy()).into_owned()).collect();
    let answer = parsed(words.iter().map(OsString::from)).err().unwrap_or(answer);
    if answer.use_stderr() {
        match argument_hints::hint(&command(), &words, &answer) {
            Some(message) => output::tell(&format!("error: {message}")),
            // The exit code reports the error even if stderr is closed.
            None => drop(answer.print()),
        }
        return Exit::BadInput;
    }
    let help = answer.render();
    let colours = Terminal::of_stdout().colours;
    output::print(&if colours { help.ansi().to_string() } else { help.to_string() });
    Exit::Fine
}

/// Runs the command that the arguments select.
fn done(arguments: Arguments) -> Result<Exit, CliError> {
    program::locks().check_build().map_err(CliError::asked)?;
    let terminal = Terminal::of_stdout();
    match arguments.command {
        None => {
            output::print(&help::first_steps());
            Ok(Exit::Fine)
        }
        Some(Command::Compare(compare)) => compare.jobs.limit(|| compare.run(&terminal)),
        Some(Command::Choose(choose)) => choose.run(&terminal),
        Some(Command::Run(run)) => run.jobs.limit(|| run.run(&terminal)),
        Some(Command::Report(report)) => report.run(&terminal),
        Some(Command::Search(search)) => search.jobs.limit(|| search.run(&terminal)),
        Some(Command::Replay(replay)) => replay.run(),
        Some(Command::Shrink(shrink)) => shrink.run(),
        Some(Command::Envelope(envelope)) => envelope.jobs.limit(|| envelope.run(&terminal)),
        Some(Command::Lease(lease)) => lease.run(&terminal),
        Some(Command::Load(load)) => load.run(&terminal),
        Some(Command::Gate(gate)) => gate.jobs.limit(|| gate.run(&terminal)),
        Some(Command::Mutants(mutants)) => mutants.run(&terminal),
        Some(Command::Trial) => trial::run(),
        Some(Command::Merge(merge)) => merge.run(&terminal),
        Some(Command::Check(check)) => check.jobs.limit(|| check.run(&terminal)),
        Some(Command::Explore(explore)) => explore.run(),
        #[cfg(unix)]
        Some(Command::Live(live)) => live.run(&terminal),
        #[cfg(unix)]
        Some(Command::Test(test)) => test.jobs.limit(|| test.run(&terminal)),
        #[cfg(unix)]
        Some(Command::Real(real)) => real.run(&terminal),
        #[cfg(unix)]
        Some(Command::Adapter(adapter)) => adapter.run(&terminal),
        #[cfg(unix)]
        Some(Command::Validate(validate)) => validate.run(&terminal),
        Some(Command::Judge(judge)) => judge.run(&terminal),
        #[cfg(unix)]
        Some(Command::Serve(serve)) => serve.run(),
        #[cfg(unix)]
        Some(Command::Client(client)) => client.run(),
        #[cfg(unix)]
        Some(Command::LiveNode) => locklab_scenarios::live::node_main(program::locks())
            .map(|()| Exit::Fine)
            .map_err(CliError::asked),
        #[cfg(unix)]
        Some(Command::LiveJanitor { folder }) => locklab_scenarios::live::janitor(&folder)
            .map(|()| Exit::Fine)
            .map_err(|error| CliError::File(format!("cannot remove the directory: {error}"))),
        #[cfg(unix)]
        Some(Command::RecordRequests { port, reply }) => test::endpoint::serve(port, &reply),
        #[cfg(unix)]
        Some(Command::About(about)) => about.run(&terminal),
        Some(Command::List(list)) => list.run(&terminal),
        Some(Command::Completions(completions)) => completions.run(),
        Some(Command::Man(man)) => man.run(),
    }
}

/// Prints a note on standard error, unless `quiet`.
fn note(quiet: bool, text: &str) {
    if !quiet {
        output::tell(text);
    }
}

fn heading(terminal: &Terminal, text: &str) -> String {
    format!("{}\n\n", terminal.paint(TextStyle::Bold, text))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_command_has_examples_and_each_of_them_is_understood() {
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
                // What is said of it stands on the next line, or far to the right.
                let command = example.trim().split("   ").next().unwrap_or_default();
                let words = command.split_whitespace();
                let read = Arguments::try_parse_from(words);
                assert!(read.is_ok(), "{example}: {}", read.unwrap_err());
            }
        }
    }
}
