//! Output handling.
//!
//! Results are expensive to compute, so a failure to write one output does not prevent the others.
//! The error is printed immediately and reflected in the final exit code ([`exit`]).

mod claims;
mod file;
mod folder;
mod format;
pub(crate) mod report_files;
mod text;
mod unfinished;

pub(crate) use claims::reads;
pub(crate) use file::{Output, is_pipe};
pub(crate) use folder::{folder_at, write_folder};
pub(crate) use format::Format;
pub(crate) use text::{baseline_changes, heading, story_line};
pub(crate) use unfinished::end_in_the_middle;

use crate::error::CliError;
use locklab_formats::exit::Exit;
use locklab_formats::terminal::{Terminal, is_watched};
use locklab_formats::visible::visible_page;
#[cfg(unix)]
use locklab_scenarios::real::secrets::mask;
use std::io::{self, ErrorKind, Write};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Mutex, PoisonError};

/// True as soon as nobody reads what is printed.
static UNREAD: AtomicBool = AtomicBool::new(false);

/// The errors of outputs that could not be written.
static LOST: Mutex<Vec<String>> = Mutex::new(Vec::new());

/// Prints results. What no renderer has made visible and a terminal would obey is shown here.
///
/// If nobody reads them any more (`| head`), the rest is left out, and the command ends with 141 if it has
/// nothing worse to say: that is how a shell reports a program that ended by SIGPIPE, as the usual
/// tools do. It does not end at once, as they do, because there may be files to write. An output
/// that was closed before the program began (`>&-`) cannot be told from `/dev/null`, which Rust's
/// runtime puts in its place.
pub(crate) fn print(text: &str) {
    let mut out = io::stdout();
    #[cfg(unix)]
    let text = &*mask(text);
    let text = visible_page(text, Terminal::of_stdout().colours);
    match out.write_all(text.as_bytes()).and_then(|()| out.flush()) {
        Ok(()) => {}
        Err(error) if error.kind() == ErrorKind::BrokenPipe => {
            UNREAD.store(true, Ordering::Relaxed)
        }
        Err(error) => lost(&CliError::File(format!("cannot write to standard output: {error}"))),
    }
}

/// Tells people something on standard error. That nobody hears it is no reason to end.
///
/// Only its first line begins at the edge, so that no text from a file can pass for a message of
/// its own.
pub(crate) fn tell(text: &str) {
    #[cfg(unix)]
    let text = &*mask(text);
    let text = visible_page(text, false);
    let mut told = String::new();
    for (place, line) in text.lines().enumerate() {
        let indent = if place == 0 || line.starts_with([' ', '\t']) { "" } else { "  " };
        told += &format!("{indent}{line}\n");
    }
    let _ = io::stderr().write_all(told.as_bytes());
}

/// Prints a note on standard error, unless `quiet`.
pub(crate) fn note(quiet: bool, text: &str) {
    if !quiet {
        tell(text);
    }
}

/// Prints the error that ends a command. It is wrapped only on a terminal, so that logs stay searchable.
pub(crate) fn print_error(error: &CliError) {
    let mut message = error.to_string();
    if is_watched() {
        let terminal = Terminal::of_stdout();
        message = Vec::from_iter(message.lines().map(|line| terminal.wrap(line, 2))).join("\n");
    }
    tell(&message);
}

/// Tells that something cannot be written, once, and keeps it in mind for the [`exit`].
pub(crate) fn lost(error: &CliError) {
    let error = error.to_string();
    let mut lost = LOST.lock().unwrap_or_else(PoisonError::into_inner);
    if !lost.contains(&error) {
        tell(&error);
        lost.push(error);
    }
}

/// Removes a directory that a later output has replaced, unless that may not have been written.
#[cfg(unix)]
pub(crate) fn remove_superseded(directory: &std::path::Path) {
    if LOST.lock().unwrap_or_else(PoisonError::into_inner).is_empty() {
        let _only_redundant = std::fs::remove_dir_all(directory);
    }
}

/// The exit of a command that would end with this one, after what became of its outputs.
pub(crate) fn exit(exit: Exit) -> Exit {
    let is_whole = LOST.lock().unwrap_or_else(PoisonError::into_inner).is_empty();
    match (is_whole, UNREAD.load(Ordering::Relaxed)) {
        (false, _) => Exit::BadInput,
        (true, true) => exit.max(Exit::Unread),
        (true, false) => exit,
    }
}
