//! The hosts that run a scenario with operating system processes.
//!
//! [`lock_processes`] runs the nodes of a Locklab protocol (`locklab live`). [`real_libraries`] runs
//! third-party lock libraries against real servers (`locklab real`).

pub mod lock_processes;

/// Third-party lock libraries, in any language, on their real servers.
pub mod real_libraries {
    pub use crate::async_lock;
    pub use locklab_real_code::*;
}
