//! The `locklab-dev` program.

use std::process::ExitCode;

#[cfg(unix)]
fn main() -> ExitCode {
    use clap::Parser;
    locklab_scenarios::program::knows(locklab_scenarios::registry::Registry::builtin());
    locklab_cli::exit_code(locklab_dev::commands::Command::parse().run())
}

#[cfg(not(unix))]
fn main() -> ExitCode {
    eprintln!("error: `locklab-dev` needs Unix; on Windows, use WSL 2");
    ExitCode::from(2)
}
