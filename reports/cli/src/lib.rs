//! The `locklab` command line.
//!
//! Results go to standard output, and progress and notes to standard error. [`Exit`] defines the
//! exit codes.
//!
//! Each of these modules imports only those after it: `arguments`, `commands`, `runs`, `options`,
//! `input`, `stop`, `output`, `ignored`, `error` and `file_kinds`.

#![cfg_attr(not(unix), expect(dead_code, reason = "only the commands for Unix use some items"))]

mod arguments;
mod commands;
pub mod error;
mod file_kinds;
mod history;
mod ignored;
pub mod input;
pub mod options;
pub mod output;
mod runs;
pub mod stop;

#[cfg(unix)]
pub use commands::janitor::Janitor;

use error::CliError;
use locklab_formats::exit::Exit;
use locklab_scenarios::program;
use locklab_scenarios::registry::Registry;
use locklab_text::terminal::Terminal;
use std::process::ExitCode;

/// Runs Locklab's commands with these locks. Call it from the `main` of your own binary.
pub fn main_with(locks: Registry) -> ExitCode {
    program::knows(locks);
    exit_code(run())
}

/// Prints a command's error, if it has one, and returns the exit code of the process.
pub fn exit_code(result: Result<Exit, CliError>) -> ExitCode {
    let exit = result.unwrap_or_else(|error| {
        output::print_error(&error);
        Exit::BadInput
    });
    output::exit(exit.unless(&ignored::gaps())).into()
}

fn run() -> Result<Exit, CliError> {
    let parsed = match arguments::parse(std::env::args_os()) {
        Ok(parsed) => parsed,
        Err(error) => return Ok(arguments::print_help_or_error(error)),
    };
    program::locks().check_build().map_err(CliError::asked)?;
    let Some(command) = parsed.command else {
        output::print(&arguments::first_steps());
        return Ok(Exit::Fine);
    };
    command.run(&Terminal::of_stdout(), arguments::definition)
}
