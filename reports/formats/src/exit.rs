//! The exit codes of the command.

use std::process::ExitCode;

/// The end of the command, from the best to the worst.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Exit {
    /// 0: everything as promised and expected.
    Fine,
    /// 3: something is unknown or was never put to the test, and nothing is worse.
    Undecided,
    /// 141: nobody read the results to their end, as after `| head`.
    Unread,
    /// 1: a guarantee broke that should have held, or a break that should be found was not.
    Broken,
    /// 2: bad usage or input, or an output that cannot be written.
    BadInput,
    /// 130: stopped by Ctrl-C, `kill` or the end of the terminal.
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
