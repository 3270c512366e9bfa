//! Standard output, standard error, and the files that commands write.
//!
//! Results are expensive to compute, so a failure to write one output does not prevent the others.
//! The error is printed immediately and reflected in the final exit code ([`exit`]).

mod claims;
mod file;
mod finding;
mod folder;
mod format;
pub(crate) mod progress;
pub(crate) mod report_files;
mod text;
mod unfinished;

pub(crate) use claims::reads;
pub use file::Output;
pub(crate) use file::is_pipe;
pub(crate) use finding::FindingDirectory;
pub(crate) use folder::{folder_at, write_folder};
pub(crate) use format::Format;
pub(crate) use text::{baseline_changes, heading, story_line};
pub(crate) use unfinished::exit_interrupted;

use crate::error::CliError;
use locklab_formats::exit::Exit;
#[cfg(unix)]
use locklab_real::secrets::mask_report as mask;
use locklab_text::terminal::{Terminal, is_watched};
use locklab_text::visible::visible_page;
use std::io::{self, ErrorKind, Write};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Mutex, PoisonError};

/// True once the reader has closed an output pipe.
static UNREAD: AtomicBool = AtomicBool::new(false);

/// True once the user has asked the command to stop, so that its results are partial.
pub(crate) static INTERRUPTED: AtomicBool = AtomicBool::new(false);

/// The errors of outputs that could not be written.
static LOST: Mutex<Vec<String>> = Mutex::new(Vec::new());

/// Prints results, with secrets masked and control characters escaped.
///
/// If the pipe is closed, as by `| head`, the command continues because it may have files to write.
/// Unless it fails, it then exits with 141, as after SIGPIPE.
pub fn print(text: &str) {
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

/// Prints a message on standard error, and ignores a failure to do so.
///
/// Further lines are indented, so that text from a file cannot pass for a separate message.
pub fn tell(text: &str) {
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
pub fn note(quiet: bool, text: &str) {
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

/// Reports a failed write once, and records it for [`exit`].
pub(crate) fn lost(error: &CliError) {
    let error = error.to_string();
    let mut lost = LOST.lock().unwrap_or_else(PoisonError::into_inner);
    if !lost.contains(&error) {
        tell(&error);
        lost.push(error);
    }
}

/// Removes a directory that a later output has replaced, unless that may not have been written, or
/// the user has changed this one.
#[cfg(unix)]
pub(crate) fn remove_superseded(directory: &std::path::Path) {
    if LOST.lock().unwrap_or_else(PoisonError::into_inner).is_empty()
        && finding::is_unchanged(directory)
    {
        let _only_redundant = std::fs::remove_dir_all(directory);
    }
}

/// Adjusts a command's exit code for failed writes and closed pipes.
pub(crate) fn exit(exit: Exit) -> Exit {
    let is_whole = LOST.lock().unwrap_or_else(PoisonError::into_inner).is_empty();
    match (is_whole, UNREAD.load(Ordering::Relaxed)) {
        (false, _) => Exit::BadInput,
        (true, true) => exit.max(Exit::Unread),
        (true, false) => exit,
    }
}
