//! What the code under test knows about its node: addresses, the lease and the node's clock.

// Without madsim nothing runs, so the host's side of these types is unused.
#![cfg_attr(not(madsim), allow(dead_code))]

use locklab_contract::contract::{Clock as ClockKind, Reading};
use locklab_contract::time::{Time, nanos};
use locklab_driver::environment::ClockChange;
use locklab_sim::clock::Clocks;
#[cfg(madsim)]
use madsim::time::sleep;
use std::future::poll_fn;
use std::net::SocketAddr;
use std::pin::pin;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::task::{Poll, Waker};
use std::time::{Duration, Instant, SystemTime};
#[cfg(not(madsim))]
use tokio::time::sleep;

/// The node on which a server or client runs.
#[derive(Clone, Debug)]
pub struct Context {
    pub(super) index: usize,
    pub(super) incarnation: u32,
    pub(super) address: SocketAddr,
    pub(super) servers: Arc<[SocketAddr]>,
    pub(super) lease: Duration,
    pub(super) clock: Clock,
    pub(super) is_leader: Arc<AtomicBool>,
}

impl Context {
    /// The position of this node among the servers or among the clients, from 0.
    pub fn index(&self) -> usize {
        self.index
    }

    /// 1 at first, and one more after each restart.
    pub fn incarnation(&self) -> u32 {
        self.incarnation
    }

    /// The address of this node. It may also use any other port.
    pub fn address(&self) -> SocketAddr {
        self.address
    }

    /// The addresses of all servers.
    pub fn servers(&self) -> &[SocketAddr] {
        &self.servers
    }

    /// The lease that the scenario sets. The lock must use it, because faults and promises are
    /// relative to it.
    pub fn lease(&self) -> Duration {
        self.lease
    }

    /// The clock of this node, which clock faults change.
    pub fn clock(&self) -> Clock {
        self.clock.clone()
    }

    /// Reports whether this server believes that it is the leader, for faults that target
    /// `leader`. A single server always is.
    pub fn set_leader(&self, is_leader: bool) {
        self.is_leader.store(is_leader, Ordering::Relaxed);
    }
}

/// The monotonic and wall clocks of one node.
///
/// madsim has one clock for all nodes, so `Instant::now`, `SystemTime::now` and `tokio::time`
/// always give true time. Only code that uses this handle is affected by clock faults.
#[derive(Clone, Debug)]
pub struct Clock(Arc<Mutex<ClockState>>);

#[derive(Debug)]
struct ClockState {
    /// The true time at which the simulation started.
    origin: Instant,
    clocks: Clocks,
    is_drifting: bool,
    /// The number of reads that a fault has changed.
    affected_reads: u64,
    /// The number of changes, by which a sleeper notices that its timer is out of date.
    changes: u64,
    sleepers: Vec<Waker>,
}

impl ClockState {
    #[expect(clippy::disallowed_methods, reason = "madsim intercepts it")]
    fn true_time(&self) -> Time {
        Time(nanos(Instant::now().duration_since(self.origin)))
    }
}

impl Clock {
    pub(super) fn new(origin: Instant) -> Self {
        Self(Arc::new(Mutex::new(ClockState {
            origin,
            clocks: Clocks::default(),
            is_drifting: false,
            affected_reads: 0,
            changes: 0,
            sleepers: Vec::new(),
        })))
    }

    fn state(&self) -> MutexGuard<'_, ClockState> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Reads the monotonic clock, which `clock-rate` changes. Do not compare the result with
    /// `Instant::now`, and do not call `elapsed` on it.
    pub fn now(&self) -> Instant {
        let mut state = self.state();
        state.affected_reads += u64::from(state.is_drifting);
        let Reading(reading) = state.clocks.read(ClockKind::Monotonic, state.true_time());
        state.origin + Duration::from_nanos(reading)
    }

    /// Reads the wall clock, which all clock faults change.
    pub fn system_time(&self) -> SystemTime {
        let mut state = self.state();
        let read = |clocks: Clocks| clocks.read(ClockKind::Wall, state.true_time());
        let (reading, correct) = (read(state.clocks), read(Clocks::default()));
        state.affected_reads += u64::from(reading != correct);
        SystemTime::UNIX_EPOCH + Duration::from_nanos(reading.0)
    }

    /// Waits until `duration` has passed on the monotonic clock.
    pub async fn sleep(&self, duration: Duration) {
        match self.now().checked_add(duration) {
            Some(deadline) => self.sleep_until(deadline).await,
            None => std::future::pending().await,
        }
    }

    /// Waits until [`now`](Self::now) reaches `deadline`.
    pub async fn sleep_until(&self, deadline: Instant) {
        while self.now() < deadline {
            let (remaining, changes) = {
                let state = self.state();
                let reading = Reading(nanos(deadline.duration_since(state.origin)));
                let due = state.clocks.due(ClockKind::Monotonic, reading).unwrap_or(Time(u64::MAX));
                (due.since(state.true_time()), state.changes)
            };
            let mut timer = pin!(sleep(remaining));
            poll_fn(|context| {
                let mut state = self.state();
                if state.changes != changes {
                    return Poll::Ready(());
                }
                if !state.sleepers.iter().any(|waker| waker.will_wake(context.waker())) {
                    state.sleepers.push(context.waker().clone());
                }
                timer.as_mut().poll(context)
            })
            .await;
        }
    }

    /// Applies a fault. `elapsed` is the true time since the simulation started.
    pub(super) fn change(&self, elapsed: Duration, change: ClockChange) {
        let (mut state, now) = (self.state(), Time(nanos(elapsed)));
        match change {
            ClockChange::Jump(by) => state.clocks.jump(now, by),
            ClockChange::Freeze => state.clocks.freeze(now),
            ClockChange::Thaw => state.clocks.thaw(now),
            ClockChange::Rate(percent) => {
                state.clocks.set_rate(now, percent);
                state.is_drifting = percent != 100;
                state.changes += 1;
                state.sleepers.drain(..).for_each(Waker::wake);
            }
        }
    }

    pub(super) fn affected_reads(&self) -> u64 {
        self.state().affected_reads
    }
}
