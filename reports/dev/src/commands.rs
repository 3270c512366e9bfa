//! The commands. Each has a module with its own arguments and a `run` function.

mod against_model;
mod interactive;
mod library_runs;
mod validate;

use clap::Parser;
use locklab_cli::Janitor;
use locklab_cli::error::CliError;
use locklab_formats::exit::Exit;
use locklab_text::terminal::Terminal;

/// Check Locklab itself
#[derive(Parser, Debug)]
#[command(name = "locklab-dev", version, max_term_width = 100)]
pub enum Command {
    /// Compare product profiles with the real libraries and servers
    #[command(after_help = VALIDATE)]
    Validate(validate::Validate),
    /// Send the same random operations to a real server and to its model, and compare the responses
    #[command(after_help = AGAINST_MODEL)]
    AgainstModel(against_model::AgainstModel),
    /// Run a library in virtual time, and print each run's seed, number of faults, trace hash,
    /// milliseconds and resident KiB
    #[command(after_help = LIBRARY_RUNS)]
    LibraryRuns(library_runs::LibraryRuns),
    /// Run one server of a built-in lock locally, for experiments
    #[command(after_help = SERVE)]
    Serve(interactive::Serve),
    /// Connect interactively to servers started with `serve`
    #[command(after_help = CLIENT)]
    Client(interactive::Client),
    /// Remove the working directory of a run after it exits (internal)
    #[command(hide = true)]
    LiveJanitor(Janitor),
}

impl Command {
    /// Runs the command.
    ///
    /// # Errors
    ///
    /// If its arguments, files or servers cannot be used.
    pub fn run(self) -> Result<Exit, CliError> {
        match self {
            Self::Validate(validate) => validate.run(&Terminal::of_stdout()),
            Self::AgainstModel(against_model) => against_model.run(),
            Self::LibraryRuns(runs) => runs.run().map(|()| Exit::Fine).map_err(CliError::asked),
            Self::Serve(serve) => serve.run(),
            Self::Client(client) => client.run(),
            Self::LiveJanitor(janitor) => janitor.run(),
        }
    }
}

const VALIDATE: &str = "Examples:
  locklab-dev validate redis-py --scenarios 5 --seeds 1
      Compare one profile with its library, in the fixed scenarios and five random ones
  locklab-dev validate --shard 3/8
      Run shard 3 of 8; repeat the command to resume after an interruption
  locklab-dev validate redisson --recorded --set renew_percent=50
      Check a changed profile against the runs that were recorded earlier";

const AGAINST_MODEL: &str = "Examples:
  locklab-dev against-model redis --runs 500
      Replay on a real Redis the commands that simulated servers received";

const LIBRARY_RUNS: &str = "Examples:
  locklab-dev library-runs redis-py@redis 50
      Run 50 random scenarios
  locklab-dev library-runs redis-py@redis 50 my.toml
      Run one scenario file with 50 seeds";

const SERVE: &str = "Examples:
  locklab-dev serve ttl --data s1
      Start a server; run `locklab-dev client ttl` in other terminals
  locklab-dev serve raft --servers 3 --server 2 --data s2
      Start the second of three servers";

const CLIENT: &str = "Examples:
  locklab-dev client ttl
      Start a client, then type `acquire 1`, `release 1` or `quit`
  locklab-dev client raft --servers 3 --client 2
      Start a second client of a three-server cluster";

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_examples_parse() {
        let lines =
            [VALIDATE, AGAINST_MODEL, LIBRARY_RUNS, SERVE, CLIENT].into_iter().flat_map(str::lines);
        for example in lines.filter(|line| line.starts_with("  locklab-dev ")) {
            let parsed = Command::try_parse_from(example.split_whitespace());
            assert!(parsed.is_ok(), "{example}: {}", parsed.unwrap_err());
        }
    }
}
