//! The test suite that every built-in lock runs, including the check that its behaviour is unchanged.
//!
//! A lock implements [`Conformance`], in which every method has a default, and invokes [`suite!`].
//! The scripts in its `transcripts/` are written by hand. `LOCKLAB_REWRITE=1 cargo test` records
//! their output and the files in `golden/`; keep a difference only if you can explain it.
//!
//! | Part | Checks |
//! | --- | --- |
//! | [`transcripts`] | scripted single steps |
//! | [`promises`] | the promises under several settings |
//! | [`restarts`] | the sync after a crash between a write and its sync |
//! | [`worlds`] | hashes of small runs with many faults |

pub mod programs;
pub mod promises;
pub mod restarts;
pub mod transcripts;
pub mod worlds;

use locklab_contract::contract::{DiskChange, Portable, Protocol};
use locklab_contract::family::{Configurable, Family};
use locklab_contract::id::LockId;
use std::fmt::Display;
use std::path::Path;

/// What the suite needs beyond the public interface: the text of a protocol's nodes in transcripts,
/// and the settings to test in addition to the defaults.
pub trait Conformance: Portable<Message: Display> + Configurable {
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

/// Defines the conformance tests of a family, given its type and the name of its directory.
#[macro_export]
macro_rules! suite {
    ($family:ty, $name:literal) => {
        $crate::suite!($family, $name: transcripts_match transcripts, promises_match promises, small_worlds_match worlds, a_restarted_node_syncs_first restarts);
    };
    ($family:ty, $name:literal: $($test:ident $part:ident),*) => {
        $(
            #[test]
            fn $test() {
                let directory = ::std::path::Path::new(env!("CARGO_MANIFEST_DIR")).join($name);
                $crate::$part::check::<$family>(&directory);
            }
        )*
    };
}

/// Returns the lock of the family with this name.
fn named<F: Family>(name: &str) -> Option<F::Protocol> {
    let locks = F::locks().into_iter().map(|lock| lock.usual);
    locks.into_iter().find(|lock| lock.name() == name)
}

/// Compares the present text of a family with `golden/KIND.txt` in its directory, line by line, or
/// rewrites that file. A line that begins with `#` is the heading of those after it.
fn compare_with_golden(directory: &Path, kind: &str, now: &str) {
    let path = directory.join(format!("golden/{kind}.txt"));
    if std::env::var_os("LOCKLAB_REWRITE").is_some() {
        std::fs::create_dir_all(directory.join("golden")).expect("it can be made");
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
pub fn or_nothing(parts: Vec<String>) -> String {
    if parts.is_empty() { "nothing".to_owned() } else { parts.join("; ") }
}
