//! The behaviour of single locks as golden text: see `transcripts/script.rs` for the format.
//!
//! `LOCKLAB_REWRITE=1 cargo test -p locklab-protocols --lib transcripts` records the present behaviour; keep a
//! difference only if you can explain it.

mod harness;
mod script;
mod words;

use super::{Conformance, Inspection, in_folder};
use crate::family::Family;

struct Transcripts;

impl Inspection for Transcripts {
    fn inspect<F: Family<Protocol: Conformance>>(&mut self, folder: &'static str) {
        let Ok(files) = std::fs::read_dir(in_folder(folder, "transcripts")) else { return };
        for file in files {
            script::check::<F>(&file.expect("a readable folder").path());
        }
    }
}

#[test]
fn locks_do_what_the_transcripts_say() {
    crate::locks::inspect(&mut Transcripts);
}
