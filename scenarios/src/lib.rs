//! Scenarios, and the searches and tests that run a lock in them.
//!
//! A module imports only from the rows above its own, and from those before it in its row.
//!
//! | Layer | Modules |
//! | --- | --- |
//! | Files and finished runs | [`gap`], [`input`], [`shell`], [`recorded_run`], [`trace`], [`story`] |
//! | What to run | [`scenario`], [`deployment`] |
//! | A lock in a scenario | [`any_lock`], [`promise`], `applicability`, [`determinism`] |
//! | The available locks and scenarios | [`registry`], [`program`], [`catalogue`], `async_lock` |
//! | Finding failures | [`questions`], [`judge`], [`shrink`], [`search`], [`artifact`], [`replay_commands`] |
//! | What `cargo test` calls | [`single_run`], [`fault_tests`] |

pub mod any_lock;
mod applicability;
pub mod artifact;
#[cfg(feature = "async")]
mod async_lock;
pub mod catalogue;
pub mod deployment;
pub mod determinism;
pub mod fault_tests;
pub mod gap;
pub mod input;
pub mod judge;
pub mod program;
pub mod promise;
pub mod questions;
pub mod recorded_run;
pub mod registry;
pub mod replay_commands;
pub mod scenario;
pub mod search;
pub mod shell;
pub mod shrink;
pub mod single_run;
pub mod story;
pub mod trace;
