//! The error of a run of real code.

use std::io;

/// Why a real run failed.
#[derive(Debug, thiserror::Error)]
pub enum RealError {
    /// The run was interrupted.
    #[error("the run was interrupted")]
    Stopped,
    /// An operating system error.
    #[error("cannot {0}: {1}")]
    Io(&'static str, io::Error),
    /// A server does not work.
    #[error("server `{name}` {how}")]
    Server {
        /// The server.
        name: String,
        /// The problem, and the end of its output.
        how: String,
    },
    /// A scenario cannot run on real servers.
    #[error("scenario `{name}` {how}")]
    Scenario {
        /// The scenario.
        name: String,
        /// The reason.
        how: String,
    },
    /// An adapter failed or violated the line protocol.
    #[error("adapter `{name}`: {how}")]
    Adapter {
        /// The adapter.
        name: String,
        /// The problem, and the end of its output.
        how: String,
    },
}

impl RealError {
    /// Wraps the error of an action, such as "start a proxy".
    pub fn io(what: &'static str) -> impl Fn(io::Error) -> Self {
        move |error| Self::Io(what, error)
    }
}
