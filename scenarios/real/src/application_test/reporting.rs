//! Turns a run into a finding, and into the files from which it is replayed.

pub(super) mod artifact;
pub(super) mod scenario;
pub(super) mod story;
mod upgrade;
