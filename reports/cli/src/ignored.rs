//! The settings in the user's files that a command did not apply.
//!
//! They are noted where a file is read, so that no command can pass without them. This can be
//! global, because a process runs one command.

use locklab_scenarios::gap::Gap;
use std::sync::{Mutex, PoisonError};

static GAPS: Mutex<Vec<Gap>> = Mutex::new(Vec::new());

pub(crate) fn record(gaps: impl IntoIterator<Item = Gap>) {
    let mut known = GAPS.lock().unwrap_or_else(PoisonError::into_inner);
    for gap in gaps {
        if !known.contains(&gap) {
            known.push(gap);
        }
    }
}

pub(crate) fn gaps() -> Vec<Gap> {
    GAPS.lock().unwrap_or_else(PoisonError::into_inner).clone()
}
