//! Requests to stop: Ctrl-C, `kill`, a terminal that closes.

use crate::error::CliError;
use crate::output;
use locklab_sim::{resume_runs, stop_all_runs};
use std::io::{self, IsTerminal};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, PoisonError};

/// The message after the first signal.
const STOPPING: &str = "stopping after the current work and printing partial results; press Ctrl-C again to exit \
     immediately";

/// The message if running work is abandoned.
const STOPPED: &str =
    "stopping and printing partial results; press Ctrl-C again to exit immediately";

/// Sets `stop` on SIGINT, SIGTERM or SIGHUP. A second signal ends the process immediately.
pub fn on_ctrl_c(stop: &Arc<AtomicBool>) -> Result<(), CliError> {
    let stop = Arc::clone(stop);
    at_first_request(STOPPING, move || stop.store(true, Ordering::Relaxed))
}

/// Set by [`runs_are_made`].
static ARE_MADE: Mutex<bool> = Mutex::new(false);

/// Like [`on_ctrl_c`], but also aborts the current runs, which may take hours.
pub fn stop_runs_on_ctrl_c(stop: &Arc<AtomicBool>) -> Result<(), CliError> {
    let stop = Arc::clone(stop);
    at_first_request(STOPPED, move || {
        stop.store(true, Ordering::Relaxed);
        if !*ARE_MADE.lock().unwrap_or_else(PoisonError::into_inner) {
            stop_all_runs();
        }
    })
}

/// Marks the end of the runs. Later ones only repeat a run for its story, so the first signal must
/// not abort them: a truncated run would look complete.
pub(crate) fn runs_are_made() {
    *ARE_MADE.lock().unwrap_or_else(PoisonError::into_inner) = true;
    resume_runs();
}

/// Exits on the first signal, and removes incomplete files. It is for commands without partial
/// results.
pub(crate) fn end_on_ctrl_c() -> Result<(), CliError> {
    listen(|| output::exit_interrupted()).map_err(unheard)
}

fn at_first_request(
    answer: &'static str,
    stop: impl Fn() + Send + 'static,
) -> Result<(), CliError> {
    let asked = AtomicBool::new(false);
    let heard = move || {
        if asked.swap(true, Ordering::Relaxed) {
            output::exit_interrupted();
        }
        output::INTERRUPTED.store(true, Ordering::Relaxed);
        stop();
        if io::stderr().is_terminal() {
            // End the progress line first.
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

/// Returns true if the parent process, such as `nohup`, has set SIGHUP to be ignored.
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
