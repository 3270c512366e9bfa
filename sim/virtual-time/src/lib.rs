//! Runs unmodified Linux programs deterministically, in virtual time.
//!
//! A [`World`] holds nodes, each with its own clocks and processes. The processes are real, but
//! only one thread runs at a time, and the world answers every system call that involves time,
//! randomness, scheduling or communication. When all threads are waiting, time jumps to the next
//! deadline. The same seed and the same programs give the same run.
//!
//! ```no_run
//! use locklab_virtual_time::{Command, Config, Event, Packet, Time, World};
//! use std::time::Duration;
//!
//! let mut world = World::new(Config { seed: 1, ..Config::default() })?;
//! let node = world.add_node("client");
//! world.spawn(node, &Command::new("sh", ["-c", "sleep 3600; date"]))?;
//!
//! let mut network = |_: Packet| Some(Duration::from_millis(1));
//! while let Some(event) = world.run_until(Time(7_200_000_000_000), &mut network)? {
//!     if let Event::Stdout { bytes, .. } = event {
//!         print!("{}", String::from_utf8_lossy(&bytes));
//!     }
//! }
//! # Ok::<(), locklab_virtual_time::Error>(())
//! ```
//!
//! The engine needs Linux 5.11 or later on x86-64. The crate builds everywhere, and [`probe`]
//! explains what is missing. It is not a sandbox: run only programs that you trust.

mod config;
mod error;
mod event;
mod network;
mod trace;

#[cfg(supported)]
mod linux;
#[cfg(supported)]
use linux as platform;
#[cfg(any(test, not(supported)))]
mod unsupported;
#[cfg(not(supported))]
use unsupported as platform;

pub use config::Recipients;
pub use config::{Command, Config, GUEST_ROOT, JOURNALS};
pub use error::Error;
pub use event::{
    ConnectionId, Delivery, DiskActivity, Event, ExitStatus, NodeId, ProcessId, RequestId,
};
pub use locklab_contract::time::Time;
pub use locklab_sim::clock::Clocks;
pub use network::{Network, Packet, PacketKind};
pub use platform::{Snapshot, World, addresses_are_random, is_held_by_debugger, probe};
pub use trace::{Call, Difference, first_difference};

/// What the wall clocks show at the start of a world, since 1970.
pub const START_OF_WALL_CLOCK: std::time::Duration = std::time::Duration::from_secs(1_800_000_000);
