//! The API on platforms without the engine. No world can be created, so no method can be called.
#![allow(missing_docs, reason = "the items are documented in the Linux implementation")]
#![cfg_attr(supported, allow(dead_code, unreachable_pub, reason = "compiled only for its test"))]

use crate::{
    Call, Clocks, Command, Config, DiskActivity, Error, Event, Network, NodeId, ProcessId,
    RequestId, Time,
};
use std::convert::Infallible;
use std::env::consts::{ARCH, OS};
use std::net::SocketAddrV4;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::AtomicBool;

fn unavailable() -> Error {
    let reason = if (OS, ARCH) == ("linux", "x86_64") {
        "this program was cross-compiled without it; rebuild with CC set to a C cross compiler"
            .to_owned()
    } else {
        format!(
            "it needs Linux on x86-64, and this is {OS} on {ARCH}; use an x86-64 Linux machine \
             or virtual machine"
        )
    };
    Error::Unavailable { reason }
}

pub fn probe() -> Result<(), Error> {
    Err(unavailable())
}

pub fn addresses_are_random() -> bool {
    false
}

pub fn is_held_by_debugger(_: u32) -> bool {
    false
}

macro_rules! unreachable_methods {
    ($(fn $name:ident($this:ty $(, $argument:ty)*) $(-> $result:ty)?;)*) => {
        $(pub fn $name(self: $this $(, _: $argument)*) $(-> $result)? {
            match self.0 {}
        })*
    };
}

#[derive(Debug)]
pub struct World(Infallible);

impl World {
    pub fn new(_: Config) -> Result<Self, Error> {
        Err(unavailable())
    }

    unreachable_methods! {
        fn now(&Self) -> Time;
        fn host_path(&Self, impl AsRef<Path>) -> PathBuf;
        fn node_path(&Self, NodeId, impl AsRef<Path>) -> PathBuf;
        fn allow_writes(&mut Self, &Path) -> Result<(), Error>;
        fn sync_disk(&mut Self, NodeId);
        fn stall_disk(&mut Self, NodeId, bool);
        fn stalled_calls(&Self, NodeId) -> u64;
        fn disk_activity(&Self, NodeId) -> DiskActivity;
        fn wipe_disk(&mut Self, NodeId) -> Result<(), Error>;
        fn missing_features(&Self, ProcessId) -> &[String];
        fn spawn_with_files(&mut Self, NodeId, NodeId, &Command) -> Result<ProcessId, Error>;
        fn add_node(&mut Self, &str) -> NodeId;
        fn spawn(&mut Self, NodeId, &Command) -> Result<ProcessId, Error>;
        fn spawn_cached(&mut Self, NodeId, &Command) -> Result<ProcessId, Error>;
        fn write_stdin(&mut Self, ProcessId, &[u8]);
        fn close_stdin(&mut Self, ProcessId);
        fn signal(&mut Self, ProcessId, i32);
        fn stop(&mut Self, ProcessId, i32, crate::Recipients);
        fn survives(&Self, ProcessId, i32, crate::Recipients) -> bool;
        fn resolve(&Self, NodeId, &Path) -> PathBuf;
        fn replace_path(&mut Self, NodeId, &Path) -> Result<PathBuf, Error>;
        fn ignore_permissions(&mut Self, NodeId);
        fn set_label(&mut Self, NodeId, &str);
        fn is_running(&Self, ProcessId) -> bool;
        fn move_names(&mut Self, NodeId, NodeId) -> Result<(), Error>;
        fn add_file(&mut Self, NodeId, &Path, &[u8]) -> Result<(), Error>;
        fn kill(&mut Self, ProcessId);
        fn run_until(&mut Self, Time, &mut dyn Network) -> Result<Option<Event>, Error>;
        fn interrupt_on(&mut Self, Arc<AtomicBool>);
        fn limit_steps_per_second(&mut Self, u64);
        fn limit_node_steps_per_second(&mut Self, NodeId, u64);
        fn throttle(&mut Self, NodeId, bool);
        fn pause(&mut Self, NodeId);
        fn resume(&mut Self, NodeId);
        fn crash(&mut Self, NodeId);
        fn power_off(&mut Self, NodeId);
        fn change_clocks(&mut Self, NodeId, impl FnOnce(&mut Clocks, Time));
        fn advance_clocks(&mut Self, std::time::Duration);
        fn reset_connections(&mut Self, NodeId, NodeId) -> usize;
        fn abandoned_connections(&Self, NodeId, NodeId) -> Vec<(crate::ConnectionId, Time)>;
        fn replace_delivery(&mut Self, &crate::Delivery, &[u8]);
        fn send_as_server(&mut Self, crate::ConnectionId, &[u8], bool);
        fn retransmit_now(&mut Self);
        fn forward_port(&mut Self, u16, u16);
        fn retransmit_between(&mut Self, impl Fn(NodeId, NodeId) -> bool);
        fn add_name(&mut Self, NodeId, &str) -> bool;
        fn forward(&mut Self, Option<NodeId>, SocketAddrV4, (NodeId, u16));
        fn request_to(&mut Self, NodeId, SocketAddrV4, &[u8]) -> RequestId;
        fn request(&mut Self, NodeId, u16, &[u8]) -> RequestId;
        fn close_request(&mut Self, RequestId);
        fn trace_hash(&Self) -> u64;
        fn calls(&Self) -> &[Call];
        fn files_read(&Self) -> Vec<PathBuf>;
        fn real_process(&Self, NodeId) -> Option<u32>;
        fn clock_reads(&Self, NodeId) -> u64;
        fn wall_clock_reads(&Self, NodeId) -> u64;
        fn watch_wall_clock(&mut Self, NodeId, u64);
        fn steps(&Self) -> u64;
        fn snapshot(Self) -> Result<Snapshot, Error>;
    }
}

#[derive(Debug)]
pub struct Snapshot(Infallible);

impl Snapshot {
    unreachable_methods! {
        fn fork(&mut Self, Config) -> Result<World, Error>;
        fn fork_without(&mut Self, Config, &[NodeId]) -> Result<World, Error>;
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn every_public_function_of_the_engine_is_here() {
        let engine = concat!(
            include_str!("linux/world.rs"),
            include_str!("linux/connections.rs"),
            include_str!("linux/storage.rs"),
            include_str!("linux/termination.rs"),
            include_str!("linux/start_cache.rs"),
            include_str!("linux/wall_clock.rs"),
            include_str!("linux/snapshot.rs")
        );
        let functions = engine.split("pub fn ").skip(1).filter_map(|rest| rest.split_once('('));
        let names: Vec<_> = functions.map(|(name, _)| name).collect();
        assert!(names.contains(&"run_until"));
        for name in names {
            assert!(include_str!("unsupported.rs").contains(&format!("fn {name}(")), "{name}");
        }
    }
}
