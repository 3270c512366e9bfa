//! Futexes. Waiters are woken in the order in which they began to wait.

use super::super::process::{Reply, ThreadState};
use super::{Outcome, Turn, Wait, fail};
use libc::*;
use locklab_contract::contract::Clock;

const ALL_BITS: u32 = u32::MAX;

impl Turn<'_> {
    pub(super) fn futex(&mut self) -> Outcome {
        let (address, flags, count, bits) =
            (self.arg(0), self.int(1), self.int(2), self.int(5) as u32);
        let is_shared = flags & FUTEX_PRIVATE_FLAG == 0;
        let clock = if flags & FUTEX_CLOCK_REALTIME != 0 { Clock::Wall } else { Clock::Monotonic };
        match flags & FUTEX_CMD_MASK {
            FUTEX_WAIT => self.futex_wait(ALL_BITS, is_shared, None),
            FUTEX_WAIT_BITSET => self.futex_wait(bits, is_shared, Some(clock)),
            FUTEX_WAKE => Ok(self.futex_wake(address, count, ALL_BITS, is_shared)),
            FUTEX_WAKE_BITSET => Ok(self.futex_wake(address, count, bits, is_shared)),
            FUTEX_CMP_REQUEUE if self.read_int(address)? != self.int(5) => fail(EAGAIN),
            // Waking a waiter instead of moving it is a spurious wake-up, which is allowed.
            FUTEX_REQUEUE | FUTEX_CMP_REQUEUE => {
                Ok(self.futex_wake(address, count.saturating_add(self.int(3)), ALL_BITS, is_shared))
            }
            // As on a kernel without priority inheritance, for which glibc probes.
            FUTEX_UNLOCK_PI => fail(ENOSYS),
            operation => self.unsupported(&format!("with operation {operation}")),
        }
    }

    fn futex_wait(&mut self, bits: u32, is_shared: bool, clock: Option<Clock>) -> Outcome {
        let address = self.arg(0);
        let state = self.kernel.thread(self.tid).state;
        let wait = match state {
            ThreadState::Blocked(wait) => wait,
            _ if self.read_int(address)? != self.int(2) => return fail(EAGAIN),
            _ => Wait::Futex { address, bits, is_shared, ticket: self.kernel.next_serial() },
        };
        self.read_deadline(self.arg(3), clock)?;
        if self.has_timed_out() { fail(ETIMEDOUT) } else { self.block_restartably(wait) }
    }

    /// Wakes up to `count` waiters, and returns how many.
    ///
    /// Shared futexes are matched by address, which is right for memory inherited through `fork`.
    /// Equal addresses in two processes may also be unrelated, so a waiter in another process
    /// never takes the place of one in this process.
    pub(super) fn futex_wake(&mut self, at: u64, count: i32, mask: u32, shared: bool) -> i64 {
        let (mut own, mut others) = (Vec::new(), Vec::new());
        for (&tid, thread) in &self.kernel.threads {
            if let ThreadState::Blocked(Wait::Futex { address, bits, is_shared, ticket }) =
                thread.state
                && address == at
                && bits & mask != 0
            {
                if thread.pid == self.pid {
                    own.push((ticket, tid));
                } else if shared && is_shared && thread.node == self.node {
                    others.push((ticket, tid));
                }
            }
        }
        let count = count.max(1) as usize;
        for waiters in [&mut own, &mut others] {
            waiters.sort_unstable();
            waiters.truncate(count);
            for &(_, tid) in &*waiters {
                self.kernel.thread(tid).state = ThreadState::Done(Reply::Value(0));
                self.kernel.wake(tid);
            }
        }
        (own.len() + others.len()).min(count) as i64
    }
}
