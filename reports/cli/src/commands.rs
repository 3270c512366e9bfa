//! The commands. Each has a module with its own arguments and a `run` function.

#[cfg(unix)]
mod about;
#[cfg(unix)]
mod adapter;
mod check;
mod choose;
mod compare;
mod examples;
mod explore;
mod gate;
#[cfg(unix)]
pub(crate) mod janitor;
mod judge;
mod lease;
mod list;
#[cfg(unix)]
mod live;
mod load;
mod merge;
mod mutants;
#[cfg(unix)]
mod real;
mod replay;
mod report;
mod run;
mod search;
mod shell;
mod shrink;
#[cfg(unix)]
mod test;
mod trial;

use crate::error::CliError;
use crate::options::replay::ReplayOptions;
use clap::Subcommand;
use locklab_formats::exit::Exit;
#[cfg(unix)]
use locklab_scenarios::program;
use locklab_text::terminal::Terminal;

#[derive(Subcommand, Debug)]
pub(crate) enum Command {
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
    Replay(ReplayOptions),
    /// Shrink a saved failure to a minimal example
    #[command(after_help = examples::SHRINK)]
    Shrink(shrink::Shrink),
    /// Choose a lease duration, from its pause limit and its takeover time
    #[command(after_help = examples::LEASE)]
    Lease(lease::Lease),
    /// Measure throughput and acquire latency, locally and across regions
    #[command(after_help = examples::LOAD)]
    Load(load::Load),
    /// Fail CI if results are worse than a saved baseline
    #[command(after_help = examples::GATE)]
    Gate(gate::Gate),
    /// Insert known bugs into locks, and check that the tests catch them
    #[command(after_help = examples::MUTANTS)]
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
    #[command(after_help = examples::LIVE)]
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
    /// Check a log of lock operations for two holders (CSV, JSON, Jepsen or Porcupine)
    #[command(after_help = examples::JUDGE)]
    Judge(judge::Judge),
    /// Run one node of a live run (internal)
    #[cfg(unix)]
    #[command(hide = true)]
    LiveNode,
    /// Remove the working directory of a live run after it exits (internal)
    #[cfg(unix)]
    #[command(hide = true)]
    LiveJanitor(janitor::Janitor),
    /// Record HTTP requests for the test of an application (internal)
    #[cfg(unix)]
    #[command(hide = true, name = locklab_real::application_test::ENDPOINT_COMMAND)]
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

impl Command {
    /// `definition` returns the whole command line, for the commands that document it.
    pub(crate) fn run(
        self,
        terminal: &Terminal,
        definition: fn() -> clap::Command,
    ) -> Result<Exit, CliError> {
        match self {
            Self::Compare(compare) => compare.jobs.limit(|| compare.run(terminal)),
            Self::Choose(choose) => choose.run(terminal),
            Self::Run(run) => run.jobs.limit(|| run.run(terminal)),
            Self::Report(report) => report.run(terminal),
            Self::Search(search) => search.jobs.limit(|| search.run(terminal)),
            Self::Replay(options) => replay::run(&options),
            Self::Shrink(shrink) => shrink.run(),
            Self::Lease(lease) => lease.run(terminal),
            Self::Load(load) => load.run(terminal),
            Self::Gate(gate) => gate.jobs.limit(|| gate.run(terminal)),
            Self::Mutants(mutants) => mutants.run(terminal),
            Self::Trial => trial::run(),
            Self::Merge(merge) => merge.run(terminal),
            Self::Check(check) => check.jobs.limit(|| check.run(terminal)),
            Self::Explore(explore) => explore.run(),
            #[cfg(unix)]
            Self::Live(live) => live.run(terminal),
            #[cfg(unix)]
            Self::Test(test) => test.jobs.limit(|| test.run(terminal)),
            #[cfg(unix)]
            Self::Real(real) => real.run(terminal),
            #[cfg(unix)]
            Self::Adapter(adapter) => adapter.run(terminal),
            Self::Judge(judge) => judge.run(terminal),
            #[cfg(unix)]
            Self::LiveNode => locklab_live::node_main(program::locks())
                .map(|()| Exit::Fine)
                .map_err(CliError::asked),
            #[cfg(unix)]
            Self::LiveJanitor(janitor) => janitor.run(),
            #[cfg(unix)]
            Self::RecordRequests { port, reply } => test::endpoint::serve(port, &reply),
            #[cfg(unix)]
            Self::About(about) => about.run(terminal),
            Self::List(list) => list.run(terminal),
            Self::Completions(completions) => completions.run(definition()),
            Self::Man(man) => man.run(definition()),
        }
    }
}

/// Returns the names of the subcommands that the help lists.
pub(crate) fn visible_commands(command: &clap::Command) -> impl Iterator<Item = &str> {
    command.get_subcommands().filter(|command| !command.is_hide_set()).map(clap::Command::get_name)
}
