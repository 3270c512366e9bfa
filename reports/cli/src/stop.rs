//! Requests to stop: Ctrl-C, `kill`, a terminal that closes.

use crate::error::CliError;
use crate::output;
use locklab_scenarios::sim::{resume_runs, stop_all_runs};
use std::io::{self, IsTerminal};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, PoisonError};

/// The answer to the first request.
const STOPPING: &str = "stopping after the current work and printing partial results; press Ctrl-C again to exit \
     immediately";

/// The same where nothing that has begun is worth waiting for.
const STOPPED: &str =
    "stopping and printing partial results; press Ctrl-C again to exit immediately";

/// Sets `stop` when somebody asks for it: by Ctrl-C (SIGINT), `kill` (SIGTERM) or the end of the
/// terminal (SIGHUP). A second request ends the process at once.
pub(crate) fn on_ctrl_c(stop: &Arc<AtomicBool>) -> Result<(), CliError> {
    let stop = Arc::clone(stop);
    at_first_request(STOPPING, move || stop.store(true, Ordering::Relaxed))
}

/// Set once all runs are made or given up that were asked for.
static ARE_MADE: Mutex<bool> = Mutex::new(false);

/// The same, and runs that have begun end, too: one may take for hours.
pub(crate) fn stop_runs_on_ctrl_c(stop: &Arc<AtomicBool>) -> Result<(), CliError> {
    let stop = Arc::clone(stop);
    at_first_request(STOPPED, move || {
        stop.store(true, Ordering::Relaxed);
        if !*ARE_MADE.lock().unwrap_or_else(PoisonError::into_inner) {
            stop_all_runs();
        }
    })
}

/// All runs are made or given up. What is played from now on is played to be told, and a first request
/// to stop must not cut it short: half a run would pass for a whole one.
pub(crate) fn runs_are_made() {
    *ARE_MADE.lock().unwrap_or_else(PoisonError::into_inner) = true;
    resume_runs();
}

/// Ends the program when somebody asks for it, and leaves nothing behind that is half written: for
/// commands that have nothing to show before they are through.
pub(crate) fn end_on_ctrl_c() -> Result<(), CliError> {
    listen(|| output::end_in_the_middle()).map_err(unheard)
}

fn at_first_request(
    answer: &'static str,
    stop: impl Fn() + Send + 'static,
) -> Result<(), CliError> {
    let asked = AtomicBool::new(false);
    let heard = move || {
        if asked.swap(true, Ordering::Relaxed) {
            output::end_in_the_middle();
        }
        stop();
        if io::stderr().is_terminal() {
            // Not behind a line of progress.
            output::tell(" ");
        }
        output::tell(answer);
    };
    listen(heard).map_err(unheard)
}

fn unheard(error: impl std::fmt::Display) -> CliError {
    CliError::Asked(format!("cannot install the Ctrl-C handler: {error}"))
}

#[cfg(unix)]
fn listen(heard: impl Fn() + Send + 'static) -> io::Result<()> {
    use signal_hook::consts::{SIGHUP, SIGINT, SIGTERM};
    let hangup = (!outlives_its_terminal()).then_some(SIGHUP);
    let signals = [SIGINT, SIGTERM].into_iter().chain(hangup);
    let mut signals = signal_hook::iterator::Signals::new(signals)?;
    std::thread::spawn(move || {
        while signals.forever().next().is_some() {
            // `timeout` signals the process and then its group, which is one request.
            std::thread::sleep(std::time::Duration::from_millis(50));
            signals.pending().for_each(drop);
            heard();
        }
    });
    Ok(())
}

/// Returns true if whoever started the program, such as `nohup`, lets it ignore SIGHUP.
#[cfg(unix)]
fn outlives_its_terminal() -> bool {
    let status = std::fs::read_to_string("/proc/self/status").unwrap_or_default();
    let ignored = status.lines().find_map(|line| line.strip_prefix("SigIgn:"));
    let ignored = ignored.and_then(|signals| u64::from_str_radix(signals.trim(), 16).ok());
    ignored.is_some_and(|signals| signals & 1 == 1)
}

#[cfg(not(unix))]
fn listen(heard: impl Fn() + Send + 'static) -> Result<(), ctrlc::Error> {
    ctrlc::set_handler(heard)
}
