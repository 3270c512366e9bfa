//! Rejects the commands of one write to Redis.
//!
//! Redis runs all commands of a read without a break. So if it is busy or full for one of them, it is
//! for the others too.

use super::{MARKER, find};
use crate::virtual_time::wire::frame::Effect;
use crate::virtual_time::wire::request::{Request, ServerError};
use std::ops::Range;

pub(super) const OUT_OF_MEMORY: &str = "OOM command not allowed when used memory > 'maxmemory'.";
pub(super) const BUSY: &str =
    "BUSY Redis is busy running a script. You can only call SCRIPT KILL or SHUTDOWN NOSAVE.";

/// The commands with the flag `allow_busy`.
const RUN_WHEN_BUSY: [&str; 10] = [
    "AUTH", "DISCARD", "HELLO", "MULTI", "QUIT", "REPLCONF", "RESET", "SHUTDOWN", "UNWATCH",
    "WATCH",
];

/// How the reply to a rejected `EXEC` begins, and how it goes on for its substitute.
const ABORTED: &str = "-EXECABORT Transaction discarded because of: ";
const WRONG_ARITY: &str = "wrong number of arguments";

/// The replies that are still to be changed.
#[derive(Clone, Debug)]
pub(in super::super) struct Errors {
    error: &'static str,
    count: usize,
    /// The start of a line, which the client gets once it is complete.
    unfinished: Vec<u8>,
}

/// The write that the server gets instead. A command that began in an earlier write has no place.
pub(super) fn reject(
    write: &[u8],
    commands: Vec<(Option<Range<usize>>, Request)>,
) -> Option<(Vec<u8>, Errors)> {
    let commands = Vec::from_iter(commands.into_iter().filter_map(|(at, it)| Some((at?, it))));
    let requests = || commands.iter().map(|(_, it)| it);
    let first = requests().filter(|it| it.possible_error.is_some()).min_by_key(|it| it.effect)?;
    // Only a script or a module knows whether it needs memory.
    let is_opaque = |it: &Request| {
        it.verb == "EVAL" || it.effect == Effect::Change && it.possible_error.is_none()
    };
    let needs_memory = |it: &Request| it.possible_error == Some(ServerError::OutOfMemory);
    let is_full = needs_memory(first) && !requests().any(is_opaque);
    if !is_full && requests().any(|it| it.verb.ends_with("SUBSCRIBE")) {
        return None;
    }
    let is_refused =
        |it: &Request| if is_full { needs_memory(it) } else { !RUN_WHEN_BUSY.contains(&&*it.verb) };
    let (mut bytes, mut copied, mut count) = (Vec::new(), 0, 0);
    for (place, request) in commands.iter().filter(|(_, it)| is_refused(it)) {
        // With an argument, `EXEC` fails and ends its transaction, as it does on a busy server.
        let start = if request.verb == "EXEC" { "*2\r\n$4\r\nEXEC" } else { "*1" };
        bytes.extend(&write[copied..place.start]);
        bytes.extend(format!("{start}\r\n${}\r\n{MARKER}\r\n", MARKER.len()).bytes());
        (copied, count) = (place.end, count + 1);
    }
    bytes.extend(&write[copied..]);
    let error = if is_full { OUT_OF_MEMORY } else { BUSY };
    Some((bytes, Errors { error, count, unfinished: Vec::new() }))
}

impl Errors {
    pub(super) fn is_done(&self) -> bool {
        self.count == 0
    }

    /// What the client gets in place of the server's next write.
    pub(super) fn rewrite(&mut self, write: &[u8]) -> Vec<u8> {
        let (all, mut bytes) =
            ([&std::mem::take(&mut self.unfinished), write].concat(), Vec::new());
        for line in all.split_inclusive(|it| *it == b'\n') {
            let start = match line {
                _ if self.is_done() => None,
                [b'-', .., b'\n'] if find(line, MARKER).is_some() => Some("-"),
                [b'-', .., b'\n'] => {
                    find(line, ABORTED).and(find(line, WRONG_ARITY)).and(Some(ABORTED))
                }
                [.., b'\n'] => None,
                _ => {
                    self.unfinished = line.to_vec();
                    break;
                }
            };
            match start {
                Some(start) => {
                    bytes.extend(format!("{start}{}\r\n", self.error).bytes());
                    self.count -= 1;
                }
                None => bytes.extend(line),
            }
        }
        bytes
    }
}
