//! Why a test panics.

use locklab_text::visible::{visible_page, visible_path};
use std::error::Error;
use std::io;
use std::path::PathBuf;

#[derive(Debug, thiserror::Error)]
pub(super) enum Failure {
    #[error(
        "cannot tell which test is running\n  help: call `Test::run` on the thread of a `#[test]` \
         function, in a target with the default harness"
    )]
    UnknownTest,
    #[error("cannot find the test's program: {0}")]
    Program(io::Error),
    #[error("the lock was not tested: {}", visible_page(&.0.to_string(), false))]
    Untested(Box<dyn Error>),
    #[error("cannot read `{}`: {error}", visible_path(directory))]
    Regressions { directory: PathBuf, error: io::Error },
    #[error(
        "cannot replay the saved failure `{}`: {error}\n  help: if it no longer applies to this \
         lock, delete its directory",
        visible_path(directory)
    )]
    Replay { directory: PathBuf, error: Box<dyn Error> },
    /// The test has run, and has found a bug or is inconclusive.
    #[error("{report}")]
    NotPassed { report: String },
}

impl Failure {
    pub(super) fn untested(error: impl Into<Box<dyn Error>>) -> Self {
        Self::Untested(error.into())
    }
}
