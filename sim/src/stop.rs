//! Interrupts the runs of this process.
//!
//! A run may simulate a century, so Ctrl-C cannot wait for it to finish. The stop request applies
//! to the whole process. Results of an interrupted run are not reproducible and must be discarded.

use std::sync::atomic::{AtomicBool, Ordering};

static STOPPED: AtomicBool = AtomicBool::new(false);

/// Ends all runs of this process, each at its next event, also those that have not begun yet.
pub fn stop_all_runs() {
    STOPPED.store(true, Ordering::Relaxed);
}

/// Lets runs begin again: what was found before is played once more to be told.
pub fn resume_runs() {
    STOPPED.store(false, Ordering::Relaxed);
}

/// Returns true once [`stop_all_runs`] was called, until [`resume_runs`] is.
pub fn runs_are_stopped() -> bool {
    STOPPED.load(Ordering::Relaxed)
}
