//! Answers that the shim can give without switching to the host, which is most of a call's cost.
//!
//! Nothing else happens while a thread runs, so the host knows some answers in advance. It lends
//! the thread the socket that it will probably use next, lists the futexes that have waiters, and
//! names an epoll set that is idle. All are valid until the thread's next request.

use super::abi::*;
use super::channel::Lost;
use super::file::{FileId, FileKind};
use super::process::{ThreadState, Wait};
use super::scheduler::Turn;
use super::syscall::Outcome;
use super::tcp::EndId;

const NONE: u64 = u64::MAX;

/// A socket that the shim may read, write and poll.
#[derive(Clone, Copy, Debug)]
pub(super) struct Loan {
    file: FileId,
    end: EndId,
    available: u64,
}

impl Turn<'_> {
    /// Notes a descriptor that the thread has used or found ready, if it is a TCP connection.
    pub(super) fn expect_use_of(&mut self, fd: i32) {
        if self.connection(fd).is_some() {
            self.kernel.thread(self.tid).likely_fd = Some(fd);
        }
    }

    fn connection(&self, fd: i32) -> Option<(FileId, EndId)> {
        let file = self.lookup(fd)?;
        match self.kernel.files[&file].kind {
            FileKind::TcpStream(end) => Some((file, end)),
            _ => None,
        }
    }

    /// The set that the thread has just waited on, if nothing in it is ready. Event loops poll it
    /// once more after their timers.
    fn idle_epoll(&self) -> Option<u64> {
        let number = self.request.number as i64;
        let fd = matches!(number, libc::SYS_epoll_wait | libc::SYS_epoll_pwait)
            .then_some(self.request.args[0] as i32)?;
        let file = self.lookup(fd)?;
        let is_set = matches!(self.kernel.files[&file].kind, FileKind::Epoll(_));
        (is_set && self.kernel.readiness(file, self.tid).0 == 0).then_some(fd as u64)
    }

    /// Publishes the shortcuts. There are none while another thread of the node could run, because
    /// then every call is a chance to switch to it.
    pub(super) fn offer_shortcuts(&mut self) -> Option<Loan> {
        let channel = self.guest.channel;
        channel.set(LENT_FD, NONE);
        channel.set(AWAITED_COUNT, NONE);
        channel.set(IDLE_EPOLL, NONE);
        let mut awaited = 0;
        for thread in self.kernel.threads.values().filter(|thread| thread.node == self.node) {
            if thread.is_woken {
                return None;
            } else if let ThreadState::Blocked(Wait::Futex { address, .. }) = thread.state {
                channel.set(AWAITED_FUTEXES + awaited, address);
                awaited += 1;
            }
        }
        channel.set(AWAITED_COUNT, awaited);
        channel.set(IDLE_EPOLL, self.idle_epoll().unwrap_or(NONE));

        let fd = self.kernel.thread(self.tid).likely_fd?;
        let (file, end) = self.connection(fd)?;
        channel.set(LENT_NONBLOCKING, self.kernel.file(file).is_nonblocking.into());
        let unread = self.kernel.tcp.unread_if_quiet(end, LENT_CAPACITY as usize)?;
        let available = unread.len() as u64;
        channel.set_bytes(LENT_INPUT, unread);
        channel.set(LENT_AVAILABLE, available);
        channel.set(LENT_READ, 0);
        channel.set(LENT_WRITTEN, 0);
        channel.set(LENT_FD, fd as u64);
        Some(Loan { file, end, available })
    }

    /// Applies what the thread has done to a lent socket.
    pub(super) fn settle(&mut self, loan: Loan) -> Outcome<()> {
        let (channel, kernel) = (self.guest.channel, &mut *self.kernel);
        let (read, written) = (channel.get(LENT_READ), channel.get(LENT_WRITTEN));
        if read > loan.available || written > LENT_CAPACITY {
            return Err(Lost::Corrupt("a socket buffer overflows").into());
        }
        kernel.file(loan.file).is_nonblocking = channel.get(LENT_NONBLOCKING) != 0;
        // Neither of these can fail: the socket was lent because it had the bytes and the room.
        if read > 0 {
            let _ = kernel.tcp.read(loan.end, read as usize, false);
        }
        if written > 0 {
            let bytes = channel.get_bytes(LENT_OUTPUT, written as usize);
            let _ = kernel.tcp.write(loan.end, &bytes, kernel.now);
            kernel.recorder.record(
                kernel.now,
                self.node,
                self.tid,
                libc::SYS_sendto as u64,
                written as i64,
                &bytes,
            );
        }
        Ok(())
    }
}
