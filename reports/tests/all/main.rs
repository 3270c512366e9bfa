//! Tests of this crate from the outside, in one program: to link one for each file takes longer than
//! to compile it, and so the files share the cores. `cargo test --test all NAME` runs those of a file.

#[cfg(unix)]
mod action;
#[cfg(unix)]
mod children;
mod cli;
mod edits;
mod evidence;
mod gate;
mod hints;
mod inputs;
#[cfg(unix)]
mod kit_protocol;
mod lacked_settings;
mod merging;
mod mutants;
#[cfg(unix)]
mod outputs;
mod program;
mod report_wording;
#[cfg(unix)]
mod requirements;
mod search;
mod shared_options;
#[cfg(target_os = "linux")]
mod signals;
#[cfg(unix)]
mod templates;
