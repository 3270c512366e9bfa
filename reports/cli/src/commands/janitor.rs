//! `live-janitor`: every program that starts servers runs itself again as this command.

use crate::error::CliError;
use clap::Args;
use locklab_formats::exit::Exit;
use locklab_real::supervision::folder::janitor;
use std::path::PathBuf;

/// Removes the working directory of a run after the process that owns it exits.
#[derive(Args, Debug)]
pub struct Janitor {
    /// Directory to remove
    directory: PathBuf,
}

impl Janitor {
    /// Waits for the owner to exit, and removes the directory.
    pub fn run(&self) -> Result<Exit, CliError> {
        janitor(&self.directory)
            .map(|()| Exit::Fine)
            .map_err(|error| CliError::File(format!("cannot remove the directory: {error}")))
    }
}
