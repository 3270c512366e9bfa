//! The engine.
//!
//! The modules form three layers:
//!
//! - The real machine: `os`, `channel`, `children`, `cpu`, `spin`, `directory`, `image`, `overlay`
//!   and `disk`.
//! - An emulated kernel, which is plain data and can be cloned: `kernel`, `process`, `signal`,
//!   `timer`, `machine`, `procfs`, `file`, `address`, `tcp` and `udp`.
//! - What connects them: `scheduler` runs one thread at a time, `syscall` answers its requests,
//!   `shortcut` answers some in advance, and `world`, `snapshot` and `start_cache` are the public
//!   interface.

#![allow(non_upper_case_globals, reason = "libc names system calls `SYS_read` and so on")]

mod abi;
mod address;
mod channel;
mod children;
mod connections;
mod cpu;
mod directory;
mod disk;
mod file;
mod file_locks;
mod frozen;
mod image;
mod isolated;
mod kernel;
mod launch;
mod limits;
mod machine;
mod mapped;
mod os;
mod overlay;
mod probe;
mod process;
mod procfs;
mod recorder;
mod routes;
mod scheduler;
mod shortcut;
mod signal;
mod snapshot;
mod socket_options;
mod spin;
mod start_cache;
mod storage;
mod syscall;
mod tcp;
mod termination;
mod timer;
mod udp;
mod wall_clock;
mod world;

pub use children::is_held_by_debugger;
pub use probe::{addresses_are_random, probe};
pub use snapshot::Snapshot;
pub use world::World;
