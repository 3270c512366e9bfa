//! The format of a transcript.
//!
//! A file consists of prose and scenes. Lines that begin with `#` are prose. A scene is one or more
//! commands, a line `----`, and the output of the commands, up to an empty line:
//!
//! ```text
//! # The first client asks.
//! acquire c1
//! ----
//! 1: c1 -> s1: SET L1 c1#1 NX PX 10s and INCR
//! ```
//!
//! The first command is `lock NAME [SETTING=VALUE]...`: it builds the servers of a lock of the
//! family and two clients, and starts them. The settings are those of scenario files, with the same
//! names (`locklab list settings`), and also `servers=5` and `clients=3`. The other commands are
//!
//! | command | effect |
//! | --- | --- |
//! | `acquire c1`, `release c1 L2` | an application asks its client; L1 if no lock is named |
//! | `read c1` | as `acquire`, in the mode of a reader |
//! | `deliver 1 2` | these messages arrive, in this order |
//! | `deliver c1-s1` | all messages that are in flight from `c1` to `s1` arrive |
//! | `settle` | messages arrive, oldest first, until none is in flight |
//! | `drop 1`, `drop c1-s1` | these messages are lost |
//! | `duplicate 1` | another copy of the message is sent |
//! | `fire c1 Validity` | the armed timer of that name fires |
//! | `crash s1` | the process dies, and its timers with it; its machine closes its connections |
//! | `power-off s1` | the same with its machine, which closes nothing |
//! | `restart s1 [kept\|unsynced-lost\|wiped]` | it restarts with what is left of its disk |
//! | `disk s1 term=4 1 1 2` | it restarts with this term and entries of these terms (raft) |
//! | `query c1 s1` | the server is asked, out of turn, for the holder of the lock (raft) |
//! | `clock s1 5s` | its wall clock shows this from now on |
//! | `state s1` | prints the state of the node and its armed timers |
//! | `owners`, `owners L2` | prints the owners of the lock, by the account of the live servers |
//!
//! The output consists of messages as they leave, each with its number; timers as they are armed;
//! writes and syncs; readings of a clock; and the events of clients and servers. `quietly COMMAND`
//! prints nothing.

use super::harness::Harness;
use crate::{Conformance, named};
use locklab_contract::family::{Family, build};
use serde_json::{Map, Value};
use std::fmt::Write;
use std::path::Path;

/// Plays a transcript, and compares its output or rewrites the file.
pub(crate) fn check<F: Family<Protocol: Conformance>>(path: &Path) {
    let golden = std::fs::read_to_string(path).expect("a readable transcript");
    let actual = run::<F>(&golden).unwrap_or_else(|error| panic!("{}: {error}", path.display()));
    if std::env::var_os("LOCKLAB_REWRITE").is_some() {
        std::fs::write(path, actual).expect("a writable transcript");
    } else {
        assert_eq!(actual, golden, "{} differs", path.display());
    }
}

/// Returns the transcript with the present output of its commands.
fn run<F: Family<Protocol: Conformance>>(golden: &str) -> Result<String, String> {
    let mut harness = None;
    let mut out = String::new();
    let mut printed = String::new();
    let mut lines = golden.lines();
    while let Some(line) = lines.next() {
        let _ = writeln!(out, "{line}");
        if line.starts_with('#') || line.is_empty() {
            continue;
        }
        if line == "----" {
            out.push_str(&std::mem::take(&mut printed));
            if lines.by_ref().any(str::is_empty) {
                out.push('\n');
            }
            continue;
        }
        let words: Vec<&str> = line.split_whitespace().collect();
        let result = match (words.as_slice(), &mut harness) {
            (["lock", name, settings @ ..], _) => {
                harness = Some(built::<F>(name, settings)?);
                Ok(())
            }
            (["quietly", words @ ..], Some(harness)) => harness.run(words, &mut String::new()),
            (words, Some(harness)) => harness.run(words, &mut printed),
            (_, None) => Err("the first command must be `lock`".to_owned()),
        };
        result.map_err(|error| format!("`{line}`: {error}"))?;
    }
    Ok(out)
}

/// Builds the harness for a `lock` command.
fn built<F: Family<Protocol: Conformance>>(
    name: &str,
    words: &[&str],
) -> Result<Harness<F::Protocol>, String> {
    let usual = named::<F>(name).ok_or_else(|| format!("no lock {name} in this folder"))?;
    let mut values = Map::new();
    let (mut servers, mut clients) = (None, 2);
    for word in words {
        let (key, text) = word.split_once('=').ok_or_else(|| format!("no setting {word}"))?;
        let number = || text.parse().map_err(|_| format!("no number {text}"));
        match key {
            "servers" => servers = Some(number()?),
            "clients" => clients = number()?,
            _ => {
                let value = serde_json::from_str(text).unwrap_or_else(|_| Value::from(text));
                values.insert(key.to_owned(), value);
            }
        }
    }
    let protocol = build::<F>(&usual, &values, servers);
    let protocol = protocol.map_err(|invalid| invalid.to_string())?;
    Ok(Harness::new(protocol, clients))
}
