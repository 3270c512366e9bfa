//! The `locklab` command line.
//!
//! Results go to standard output, and progress and notes to standard error. [`Exit`] defines the
//! exit codes.
//!
//! Each of these modules imports only those after it: `arguments`, `commands`, `runs`, `options`,
//! `input`, `stop`, `output`, `error` and `file_kinds`.

#![cfg_attr(not(unix), expect(dead_code, reason = "only the commands for Unix use some items"))]

mod arguments;
mod commands;
mod error;
mod file_kinds;
mod input;
mod options;
mod output;
mod runs;
mod stop;

pub use locklab_formats::exit::Exit;

use error::CliError;
use locklab_formats::terminal::Terminal;
use locklab_scenarios::program;
use locklab_scenarios::registry::Registry;
use std::process::ExitCode;

/// The `locklab` command: parses the arguments and runs the command.
pub fn main() -> ExitCode {
    main_with(Registry::shelf())
}

/// Runs Locklab's commands with these locks. Call it from the `main` of your own binary.
pub fn main_with(locks: Registry) -> ExitCode {
    program::knows(locks);
    let exit = run().unwrap_or_else(|error| {
        output::print_error(&error);
        Exit::BadInput
    });
    output::exit(exit).into()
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
