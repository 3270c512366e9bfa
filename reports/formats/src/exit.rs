//! The exit codes of the command.

use std::process::ExitCode;

/// The result of a command, in order of increasing severity.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Exit {
    /// 0: all results are as promised and expected.
    Fine,
    /// 3: the test was inconclusive: a verdict is unknown, or something that was asked for was not done.
    Undecided,
    /// 141: standard output was closed early, as by `head`.
    Unread,
    /// 1: a guarantee that should hold was violated, or an expected violation was not found.
    Broken,
    /// 2: invalid usage or input, or an output that cannot be written.
    BadInput,
    /// 130: interrupted by Ctrl-C, `kill` or a closed terminal.
    Stopped,
}

impl From<Exit> for ExitCode {
    fn from(exit: Exit) -> Self {
        Self::from(match exit {
            Exit::Fine => 0,
            Exit::Broken => 1,
            Exit::BadInput => 2,
            Exit::Undecided => 3,
            Exit::Stopped => 130,
            Exit::Unread => 141,
        })
    }
}
