//! What tells one node from another: its host name, ids, uptime and wall clock.

use super::process::{INIT, Pid};
use super::timer::SECOND;
use crate::{NodeId, Time};
use locklab_sim::rng::SimRng;
use std::collections::BTreeSet;

/// The time that a machine has been up when its world starts, in seconds.
const UPTIME: (u64, u64) = (1_000, 30 * 24 * 3600);

/// The time from turning a machine on until it starts a program, in seconds.
const BOOT_TIME: (u64, u64) = (20, 60);

/// How far a wall clock is ahead of true time at most, in nanoseconds. NTP leaves such an error.
const WALL_ERROR: u64 = 2_000_000;

/// The size of a process id in Linux. The bits above it hold the node in a [`Pid`].
const PID_BITS: u32 = 22;

/// The upper half of the process ids is divided into ranges of this size, one for each cached start.
const PID_RANGE: u32 = 256;
const PID_RANGES: u32 = (1 << (PID_BITS - 1)) / PID_RANGE;

/// The longest host name that Linux allows.
const MAX_HOST_NAME: usize = 64;

#[derive(Clone, Debug)]
pub(super) struct Machine {
    pub(super) host_name: String,
    /// What errors call it.
    pub(super) label: String,
    pub(super) machine_id: u128,
    pub(super) boot_id: u128,
    /// What its monotonic clock shows in addition to the simulator's, in nanoseconds.
    pub(super) monotonic_offset: i64,
    pub(super) wall_offset: i64,
    pub(super) last_pid: u32,
    /// Where the ranges of ids for cached starts begin at time 0, and those that are taken.
    first_range: u32,
    used_ranges: BTreeSet<u32>,
    rng: SimRng,
}

impl Machine {
    /// With an even seed, all machines count their process ids from the same number, as containers
    /// from one image do.
    pub(super) fn new(seed: u64, name: &str) -> Self {
        let mut rng = SimRng::new(seed, &("machine", name));
        let pid_source = ("process ids", if seed.is_multiple_of(2) { "" } else { name });
        let last_pid = SimRng::new(seed, &pid_source).between(1_000, 20_000) as u32;
        let allowed = |it: char| if it.is_ascii_alphanumeric() { it } else { '-' };
        Self {
            host_name: name.chars().map(allowed).take(MAX_HOST_NAME).collect(),
            label: name.to_owned(),
            machine_id: random_id(&mut rng),
            boot_id: random_id(&mut rng),
            monotonic_offset: rng.between(UPTIME.0 * SECOND, UPTIME.1 * SECOND) as i64,
            wall_offset: rng.below(WALL_ERROR) as i64,
            last_pid,
            first_range: last_pid,
            used_ranges: BTreeSet::new(),
            rng,
        }
    }

    /// Starts the monotonic clock again. `reading` is the simulator's.
    pub(super) fn reboot(&mut self, reading: u64) {
        let uptime = self.rng.between(BOOT_TIME.0 * SECOND, BOOT_TIME.1 * SECOND);
        self.monotonic_offset = uptime.wrapping_sub(reading) as i64;
        self.boot_id = random_id(&mut self.rng);
    }

    /// A new process or thread id. A node never reuses one.
    pub(super) fn next_pid(&mut self, node: NodeId) -> Pid {
        self.last_pid += 1;
        pid_on(node, self.last_pid)
    }

    /// The number before a new range of ids. It depends on the time, and rarely on earlier processes.
    pub(super) fn next_pid_range(&mut self, now: Time) -> Option<u32> {
        let first = u64::from(self.first_range) + now.0 / (SECOND / 10);
        let mut ranges = (first..).take(PID_RANGES as usize).map(|it| it as u32 % PID_RANGES);
        let range = ranges.find(|range| self.used_ranges.insert(*range))?;
        Some((PID_RANGES + range) * PID_RANGE)
    }
}

fn random_id(rng: &mut SimRng) -> u128 {
    u128::from(rng.number()) << 64 | u128::from(rng.number())
}

/// The number by which guests know a process or thread.
pub(super) fn pid_number(pid: Pid) -> u32 {
    pid % (1 << PID_BITS)
}

/// The process or thread that has this number on a node, if any does.
pub(super) fn pid_on(node: NodeId, number: u32) -> Pid {
    if number > INIT && number < 1 << PID_BITS { (node.0 as u32) << PID_BITS | number } else { 0 }
}
