//! The terminal output that the command line and the Rust kit of Locklab share.
//!
//! It is separate from the other formats so that the kit builds without them. Use it through the
//! `locklab` crate, which re-exports the stable modules.

#[doc(hidden)]
pub mod accepted;
pub mod terminal;
#[doc(hidden)]
pub mod test_report;
pub mod visible;
