//! The host's side of the shared memory.
//!
//! The host and the guests take turns. The host wakes one thread with an order and sleeps until
//! that thread has a result or a new request. Everything that a guest leaves in the shared memory
//! is copied out and checked before it is used.

use super::abi::*;
use super::children::{Children, cpu_time, is_held_by_debugger};
use super::os::{SharedMemory, futex_wait, futex_wake};
use super::spin::{STANDSTILL, SpinWatch};
use crate::ExitStatus;
use nix::fcntl::{FcntlArg, SealFlag, fcntl};
use nix::sys::memfd::{MFdFlags, memfd_create};
use nix::unistd::Pid;
use std::fs::File;
use std::io;
use std::sync::atomic::AtomicU64;
use std::sync::atomic::Ordering::{Acquire, Relaxed, Release};
use std::time::Duration;

/// How often the host checks on a guest that keeps its turn.
const CHECK_INTERVAL: Duration = Duration::from_millis(25);

/// How long a guest may keep its turn without using any CPU time.
const BLOCKED_TIMEOUT: Duration = Duration::from_secs(30);

/// Why a guest did not answer.
#[derive(Clone, Copy, Debug)]
pub(super) enum Lost {
    Died(ExitStatus),
    Spinning,
    Blocked,
    Corrupt(&'static str),
    Interrupted,
}

/// A copy of some guest memory.
#[derive(Clone, Debug)]
pub(super) struct Region {
    pub(super) address: u64,
    pub(super) bytes: Vec<u8>,
}

impl Region {
    /// The room that it takes in `DATA`.
    fn words(&self) -> u64 {
        2 + self.bytes.len().div_ceil(8) as u64
    }
}

/// The memory that the host shares with all guests of a world.
#[derive(Debug)]
pub(super) struct Channel {
    pub(super) file: File,
    memory: SharedMemory,
}

impl Channel {
    pub(super) fn new() -> io::Result<Self> {
        let flags = MFdFlags::MFD_CLOEXEC | MFdFlags::MFD_ALLOW_SEALING;
        let file = File::from(memfd_create("locklab-shared", flags)?);
        file.set_len(SHARED_WORDS * 8)?;
        fcntl(&file, FcntlArg::F_ADD_SEALS(SealFlag::F_SEAL_SHRINK))?;
        Ok(Self { memory: SharedMemory::map(&file, SHARED_WORDS as usize)?, file })
    }

    fn word(&self, index: u64) -> &AtomicU64 {
        &self.memory.words()[index as usize]
    }

    pub(super) fn get(&self, index: u64) -> u64 {
        self.word(index).load(Relaxed)
    }

    pub(super) fn set(&self, index: u64, value: u64) {
        self.word(index).store(value, Relaxed);
    }

    /// Reads a word and resets it to 0.
    pub(super) fn take(&self, index: u64) -> u64 {
        self.word(index).swap(0, Relaxed)
    }

    pub(super) fn get_bytes(&self, index: u64, length: usize) -> Vec<u8> {
        let mut bytes = Vec::with_capacity(length + 8);
        for word in &self.memory.words()[index as usize..][..length.div_ceil(8)] {
            bytes.extend_from_slice(&word.load(Relaxed).to_le_bytes());
        }
        bytes.truncate(length);
        bytes
    }

    pub(super) fn set_bytes(&self, index: u64, bytes: &[u8]) {
        for (word, chunk) in self.memory.words()[index as usize..].iter().zip(bytes.chunks(8)) {
            let mut padded = [0; 8];
            padded[..chunk.len()].copy_from_slice(chunk);
            word.store(u64::from_le_bytes(padded), Relaxed);
        }
    }

    /// Copies out the regions that a guest left in `DATA`.
    pub(super) fn regions(&self) -> Result<Vec<Region>, Lost> {
        let used = self.get(DATA_USED);
        if used > DATA_WORDS {
            return Err(Lost::Corrupt("the data area overflows"));
        }
        let (mut regions, mut position) = (Vec::new(), 0);
        while position + 2 <= used {
            let length = self.get(DATA + position + 1);
            if length > (used - position - 2) * 8 {
                return Err(Lost::Corrupt("a buffer extends beyond the data area"));
            }
            let bytes = self.get_bytes(DATA + position + 2, length as usize);
            let region = Region { address: self.get(DATA + position), bytes };
            position += region.words();
            regions.push(region);
        }
        Ok(regions)
    }

    /// Moves as many regions to `DATA` as fit, in order.
    fn put_regions(&self, regions: &mut Vec<Region>) {
        let (mut used, mut count) = (0, 0);
        while let Some(region) = regions.get(count).filter(|it| used + it.words() <= DATA_WORDS) {
            self.set(DATA + used, region.address);
            self.set(DATA + used + 1, region.bytes.len() as u64);
            self.set_bytes(DATA + used + 2, &region.bytes);
            used += region.words();
            count += 1;
        }
        regions.drain(..count);
        self.set(DATA_USED, used);
    }
}

/// One guest thread, as the target of orders.
#[derive(Debug)]
pub(super) struct Guest<'a> {
    pub(super) channel: &'a Channel,
    pub(super) children: &'a mut Children,
    pub(super) spin_timeout: Duration,
    pub(super) real_pid: Pid,
    /// Its real id, while it runs the program's code and not an order.
    pub(super) running: Option<Pid>,
    /// Its index in `WAKE`.
    pub(super) slot: u64,
    /// Changes to its memory, which it applies before its next order.
    pub(super) writes: Vec<Region>,
}

impl Guest<'_> {
    /// Gives the thread an order and waits until the turn is back. Returns `RESULT`.
    pub(super) fn order(&mut self, order: u64, arguments: &[u64]) -> Result<i64, Lost> {
        self.channel.put_regions(&mut self.writes);
        while !self.writes.is_empty() {
            self.hand_over(ORDER_READ, &[])?;
            self.channel.put_regions(&mut self.writes);
        }
        self.hand_over(order, arguments)
    }

    /// Makes the thread execute a real system call.
    pub(super) fn execute(&mut self, number: i64, arguments: &[u64]) -> Result<i64, Lost> {
        self.channel.set(NUMBER, number as u64);
        self.order(ORDER_EXECUTE, arguments)
    }

    /// Puts bytes where the thread's real system calls can use them, and returns their address.
    pub(super) fn scratch(&self, bytes: &[u8]) -> u64 {
        self.channel.set_bytes(SCRATCH, &bytes[..bytes.len().min(SCRATCH_BYTES)]);
        SHARED_ADDRESS + SCRATCH * 8
    }

    /// The first bytes of the scratch buffer.
    pub(super) fn read_scratch(&self, length: usize) -> Vec<u8> {
        self.channel.get_bytes(SCRATCH, length.min(SCRATCH_BYTES))
    }

    fn hand_over(&mut self, order: u64, arguments: &[u64]) -> Result<i64, Lost> {
        let channel = self.channel;
        for index in 0..6 {
            channel.set(ARGUMENTS + index as u64, arguments.get(index).copied().unwrap_or(0));
        }
        channel.set(ORDER, order);
        channel.set(SLOT, self.slot);
        channel.set(TURN, 1);
        let wake = channel.word(WAKE + self.slot);
        wake.store(1, Release);
        futex_wake(wake);
        self.await_turn()?;
        Ok(channel.get(RESULT) as i64)
    }

    /// Waits until the guest ends its turn, dies, or has kept the turn for too long.
    pub(super) fn await_turn(&mut self) -> Result<(), Lost> {
        let turn = self.channel.word(TURN);
        let (mut first_cpu_time, mut last_cpu_time) = (None, Duration::ZERO);
        let (mut idle, mut watch) = (Duration::ZERO, SpinWatch::default());
        let is_spinner = self.children.spinners.contains(&self.real_pid);
        let interval = if is_spinner { 2 * STANDSTILL } else { CHECK_INTERVAL };
        loop {
            match turn.load(Acquire) {
                0 => return Ok(()),
                1 if futex_wait(turn, 1, interval) => continue,
                1 => {}
                _ => return Err(Lost::Corrupt("the turn is invalid")),
            }
            if let Some(status) = self.children.try_reap(self.real_pid) {
                return Err(Lost::Died(status));
            }
            if locklab_sim::runs_are_stopped() {
                return Err(Lost::Interrupted);
            }
            // CPU time, unlike wall time, does not depend on the load of the machine.
            let used = cpu_time(self.real_pid);
            if used.saturating_sub(*first_cpu_time.get_or_insert(used)) > self.spin_timeout {
                return Err(Lost::Spinning);
            }
            if let Some(tid) = self.running.filter(|_| first_cpu_time != Some(used)) {
                let calls =
                    self.channel.get(NATIVE_CALLS).wrapping_add(self.channel.get(CLOCK_READS));
                if watch.check(self.real_pid, tid, calls, used) {
                    self.children.spinners.insert(self.real_pid);
                    self.running = None;
                }
            }
            let is_idle =
                used == last_cpu_time && !is_held_by_debugger(self.real_pid.as_raw() as u32);
            idle = if is_idle { idle + interval } else { Duration::ZERO };
            last_cpu_time = used;
            if idle > BLOCKED_TIMEOUT {
                return Err(Lost::Blocked);
            }
        }
    }
}

/// The size of the scratch buffer.
pub(super) const SCRATCH_BYTES: usize = (DATA - SCRATCH) as usize * 8;
