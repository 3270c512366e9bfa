//! The terminal output that the command line and the Rust kit of Locklab share.
//!
//! It is separate from the other formats so that the kit builds without them.

pub mod accepted;
pub mod terminal;
pub mod test_report;
pub mod visible;
