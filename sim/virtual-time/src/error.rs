//! Why a world cannot start or continue.

use std::io;
use std::time::Duration;

/// Why a world cannot start or continue. After an error from `run_until`, drop the world.
///
/// `guest` names a program and its node, as in "`redis-server` on redis-1".
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum Error {
    /// This machine cannot run guests.
    #[error("virtual time is not available: {reason}")]
    Unavailable {
        /// What is missing, and how to get it.
        reason: String,
    },
    /// A program cannot be started.
    #[error("cannot start `{program}` on {node}: {reason}")]
    Spawn {
        /// The program.
        program: String,
        /// The name of the node.
        node: String,
        /// The cause.
        reason: String,
    },
    /// A guest made a system call that is not on the allowlist.
    #[error("{guest} called {call}, which is not supported in virtual time")]
    UnsupportedCall {
        /// The guest.
        guest: String,
        /// The call.
        call: String,
    },
    /// A guest kept running without a system call.
    #[error(
        "{guest} ran for {timeout:?} without a system call; other threads cannot run until it \
         makes one, so a busy-wait loop needs a sleep or a yield"
    )]
    Spin {
        /// The guest.
        guest: String,
        /// [`Config::spin_timeout`](crate::Config::spin_timeout).
        timeout: Duration,
    },
    /// A guest is blocked in the real kernel.
    #[error("{guest} is blocked outside virtual time, for example on a named pipe or a device")]
    Blocked {
        /// The guest.
        guest: String,
    },
    /// A guest wrote too much output.
    #[error("{guest} wrote more than {limit} bytes to stdout and stderr; reduce its logging")]
    Flood {
        /// The guest.
        guest: String,
        /// [`Config::output_limit`](crate::Config::output_limit).
        limit: u64,
    },
    /// A guest left invalid data in the memory that it shares with the host.
    #[error("{guest} corrupted the memory that it shares with the simulator: {problem}")]
    Protocol {
        /// The guest.
        guest: String,
        /// What is invalid.
        problem: &'static str,
    },
    /// A world cannot be frozen or forked. Start each run from scratch instead.
    #[error("cannot fork the world: {reason}")]
    Fork {
        /// The cause.
        reason: String,
    },
    /// [`locklab_sim::stop_all_runs`] was called.
    #[error("the run was interrupted")]
    Interrupted,
    /// The world was used after it had returned another error.
    #[error("the run cannot continue after an earlier error")]
    AlreadyFailed,
    /// An operation of the host failed.
    #[error("cannot {action}: {source}")]
    Io {
        /// The operation.
        action: String,
        /// The cause.
        source: io::Error,
    },
}

#[cfg(supported)]
impl Error {
    pub(crate) fn io<E: Into<io::Error>>(action: impl Into<String>) -> impl FnOnce(E) -> Self {
        |source| Self::Io { action: action.into(), source: source.into() }
    }
}
