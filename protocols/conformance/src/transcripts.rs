//! The behaviour of single locks as golden text: see `transcripts/script.rs` for the format.
//!
//! `LOCKLAB_REWRITE=1 cargo test --lib transcripts` records the present behaviour; keep a
//! difference only if you can explain it.

mod harness;
mod script;
mod words;

use super::Conformance;
use locklab_contract::family::Family;
use std::path::Path;

/// Runs every transcript of a family.
pub fn check<F: Family<Protocol: Conformance>>(directory: &Path) {
    let Ok(files) = std::fs::read_dir(directory.join("transcripts")) else { return };
    for file in files {
        script::check::<F>(&file.expect("a readable folder").path());
    }
}
