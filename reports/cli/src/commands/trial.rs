//! `locklab trial`: runs one mutation trial, with JSON input and output. `locklab mutants` invokes
//! it in mutated builds.

use crate::error::CliError;
use crate::output;
use locklab_formats::exit::Exit;
use locklab_mutation_testing::trial::TrialTask;

/// Reads a task from standard input. After each phase, it prints the results so far as one line.
pub(super) fn run() -> Result<Exit, CliError> {
    let task = serde_json::from_reader(std::io::stdin().lock());
    let task: TrialTask =
        task.map_err(|error| CliError::Asked(format!("invalid trial input: {error}")))?;
    #[cfg(unix)]
    bound(&task);
    // A lock that panics is a result like any other.
    std::panic::set_hook(Box::new(|_| {}));
    let told = task.run(|trial| {
        let text = serde_json::to_string(trial).expect("a trial can be serialized");
        output::print(&format!("{text}\n"));
    });
    told.map_err(CliError::asked)?;
    Ok(Exit::Fine)
}

/// Limits the memory and CPU time of this process, disables core dumps, and ends it with its
/// parent.
#[cfg(unix)]
fn bound(task: &TrialTask) {
    use nix::sys::resource::{Resource, setrlimit};
    let bytes = task.mebibytes.saturating_mul(1024 * 1024);
    let seconds = task.seconds.saturating_mul(2);
    let bounds = [
        (Resource::RLIMIT_DATA, bytes),
        (Resource::RLIMIT_CPU, seconds),
        (Resource::RLIMIT_CORE, 0),
    ];
    for (resource, most) in bounds {
        // If the system lacks this limit, the parent's timeout still applies.
        let _unbounded = setrlimit(resource, most, most);
    }
    #[cfg(target_os = "linux")]
    let _unbounded = nix::sys::prctl::set_pdeathsig(nix::sys::signal::Signal::SIGKILL);
}
