//! Saved results of an earlier invocation, for resuming.
//!
//! A result is reused only if both the trial and the sources match its key.

use super::score::{SCHEMA, Score};
use super::trial::TrialTask;
use locklab_contract::stable_hash::StableHasher;
use std::fs::File;
use std::io::Read;
use std::path::Path;

/// No score is longer than this, in bytes.
const LONGEST: u64 = 64 * 1024 * 1024;

/// The key of a trial of a tree with this [hash](super::tree::source_hash): no other trial has it.
pub fn key(source: u64, planted: Option<&str>, task: &TrialTask) -> String {
    let task = serde_json::to_string(task).expect("a task has a form in JSON");
    format!("{:016x}", StableHasher::hash_of(&(source, planted, task)))
}

/// Returns true if results can be written to this file trial by trial, and gone on from: it is no
/// device and no pipe.
pub fn can_be_kept(path: &Path) -> bool {
    path.metadata().map_or(true, |there| there.is_file())
}

/// The score in a file; nothing if there is none.
pub fn read(path: &Path) -> Option<Score> {
    let mut text = Vec::new();
    let file = if can_be_kept(path) { File::open(path).ok()? } else { return None };
    file.take(LONGEST).read_to_end(&mut text).ok()?;
    let score: Score = serde_json::from_slice(&text).ok()?;
    (score.schema == SCHEMA).then_some(score)
}

impl Score {
    /// Takes over the row with this key, if an earlier score has it. The tree as it is is tried again
    /// where its trial was cut off: that may have been the machine's fault.
    pub fn take_over(&mut self, earlier: &Self, key: &str) -> bool {
        let row = earlier.mutants.iter().find(|row| row.key == key);
        let control = earlier.unplanted.iter().find(|one| one.key == key);
        let control = control.filter(|one| one.trial.cut_off.is_none());
        let known = row.is_some() || control.is_some();
        self.mutants.extend(row.cloned());
        self.unplanted.extend(control.cloned());
        self.missing -= usize::from(known);
        known
    }
}
