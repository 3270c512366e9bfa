//! `--jobs`: how many runs are made at once.

use crate::error::CliError;
use clap::{Args, value_parser};

/// The usual stack size of a main thread, whose work moves to a thread of the pool.
const STACK_BYTES: usize = 8 << 20;

#[derive(Args, Debug)]
pub(crate) struct Jobs {
    /// Number of threads [default: one per core]
    #[arg(long, value_name = "N", value_parser = value_parser!(u16).range(1..=1024))]
    jobs: Option<u16>,
}

impl Jobs {
    /// Runs a command, whose parallel work then uses this many threads.
    pub(crate) fn limit<T: Send>(
        &self,
        command: impl FnOnce() -> Result<T, CliError> + Send,
    ) -> Result<T, CliError> {
        let Some(jobs) = self.jobs else { return command() };
        let pool = rayon::ThreadPoolBuilder::new().num_threads(jobs.into()).stack_size(STACK_BYTES);
        let pool = pool
            .build()
            .map_err(|error| CliError::Asked(format!("cannot start the threads: {error}")))?;
        pool.install(command)
    }
}
