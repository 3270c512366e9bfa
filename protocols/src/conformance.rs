//! The conformance suite: tests that every lock must pass, including that its behaviour is
//! unchanged.
//!
//! The suite runs over the one list of families ([`locks`](crate::locks)) and names no lock itself.
//! The folder of a lock holds all that the suite needs to know of it beyond its public interface:
//! its [`Conformance`], in which every method has a default, and its recorded behaviour as text.
//! The scripts in `transcripts/` are written by hand; `golden/` is written for a new lock by
//! `LOCKLAB_REWRITE=1 cargo test -p locklab-protocols --lib conformance`. For an old one, keep a difference only
//! if you can explain it.
//!
//! | part | tests |
//! | --- | --- |
//! | [`transcripts`] | single steps, by hand |
//! | [`promises`] | the promises, with some settings |
//! | [`worlds`] | the service to applications in small worlds, in which much goes wrong |

mod promises;
mod transcripts;
mod worlds;

use crate::contract::{DiskChange, Portable, Protocol};
use crate::family::{Configurable, Family};
use crate::id::LockId;
use std::fmt::Display;
use std::path::PathBuf;

/// A protocol with what the suite needs beyond the public interface: the text of its nodes in
/// transcripts, and the settings with which it is tried besides the usual ones.
pub(crate) trait Conformance: Portable<Message: Display> + Configurable {
    /// Returns the state of a server, in a line.
    fn show_server(server: &Self::Server) -> String {
        format!("{server:?}")
    }

    /// Returns the state of a client, in a line.
    fn show_client(client: &Self::Client) -> String {
        format!("{client:?}")
    }

    /// Returns the message that asks a server for the holder of a lock, if the protocol has one.
    fn query(_: LockId) -> Option<Self::Message> {
        None
    }

    /// Returns the writes that bring the disk of a server to the state that these words describe.
    ///
    /// # Errors
    ///
    /// If the words describe no disk of this lock.
    fn disk(_: &[&str]) -> Result<Vec<DiskChange<Self::Server>>, String> {
        Err("this lock has no such disk".to_owned())
    }

    /// Returns the lock with each of the settings that its promises depend on, and the settings as
    /// text.
    fn variants(&self) -> Vec<(String, Self)> {
        vec![(String::new(), self.clone())]
    }

    /// Returns the lock for small worlds, with settings that let much happen in some seconds.
    fn in_a_small_world(&self) -> Self {
        self.clone()
    }
}

/// A part of the suite, which runs once for every family.
pub(crate) trait Inspection {
    /// Runs the part for one family; `folder` is the name of its folder.
    fn inspect<F: Family<Protocol: Conformance>>(&mut self, folder: &'static str);
}

/// Returns the lock of the family with this name.
fn named<F: Family>(name: &str) -> Option<F::Protocol> {
    let locks = F::locks().into_iter().map(|lock| lock.usual);
    locks.into_iter().find(|lock| lock.name() == name)
}

/// Returns the path of a file or folder in the folder of a family.
fn in_folder(folder: &str, path: &str) -> PathBuf {
    [env!("CARGO_MANIFEST_DIR"), env!("LOCKLAB_LOCKS"), folder, path].iter().collect()
}

/// Compares the present text of a family with `golden/KIND.txt` in its folder, line by line, or
/// rewrites that file. A line that begins with `#` is the heading of those after it.
fn hold_against_golden(folder: &str, kind: &str, now: &str) {
    let path = in_folder(folder, &format!("golden/{kind}.txt"));
    if std::env::var_os("LOCKLAB_REWRITE").is_some() {
        std::fs::create_dir_all(in_folder(folder, "golden")).expect("it can be made");
        std::fs::write(&path, now).expect("it can be written");
    }
    let before = std::fs::read_to_string(&path);
    let before = before.unwrap_or_else(|error| panic!("{}: {error}", path.display()));
    let mut heading = "";
    for (now, before) in now.lines().zip(before.lines()) {
        assert_eq!(now, before, "{}: {heading}", path.display());
        heading = if now.starts_with('#') { now } else { heading };
    }
    assert_eq!(now.lines().count(), before.lines().count(), "{}", path.display());
}

/// Joins the parts of a node's state to one line.
pub(crate) fn or_nothing(parts: Vec<String>) -> String {
    if parts.is_empty() { "nothing".to_owned() } else { parts.join("; ") }
}
