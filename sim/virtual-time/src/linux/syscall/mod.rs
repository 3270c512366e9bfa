//! The emulated system calls.
//!
//! A handler runs again from its start each time that a blocked thread is woken, so it must keep
//! any progress in the request. All arguments come from the guest and may be invalid.

mod address;
mod change;
mod datagram;
mod descriptor;
mod futex;
mod interface;
mod io;
mod isolation;
mod memory;
mod netlink;
mod passing;
mod path;
mod poll;
mod process;
mod resolve;
mod signal;
mod socket;
mod socket_option;
mod sync;
mod system;
mod time;
mod unix;

pub(super) use isolation::HOSTS_FILE;
pub(super) use resolve::is_deleted;

use super::abi::*;
use super::channel::Lost;
use super::process::Wait;
use super::recorder::call_name;
use super::scheduler::Turn;
use super::signal::SignalSet;
use crate::Error;
use libc::*;

/// The result of a handler: by default, the value that the call returns.
pub(super) type Outcome<T = i64> = Result<T, Stop>;

/// Why a call has no value to return.
#[derive(Debug)]
pub(super) enum Stop {
    /// It fails with this errno.
    Errno(i32),
    /// The guest must execute it for real.
    Native,
    /// It must be tried again later.
    Block(Wait),
    /// It returns 0 after some virtual time.
    Yield,
    /// It is complete, but other threads run first.
    Preempted,
    /// It was an `execve`, and the new program has made its first request.
    Replaced,
    /// It has not begun, because it would end the isolation of a starting command.
    Outside,
    /// Its thread has ended.
    Exited,
    Lost(Lost),
    Fatal(Box<Error>),
}

impl Stop {
    /// Splits the result of a real system call.
    pub(super) fn check(result: i64) -> Outcome {
        if (-4095..0).contains(&result) { fail(-result as i32) } else { Ok(result) }
    }
}

impl From<Lost> for Stop {
    fn from(lost: Lost) -> Self {
        Self::Lost(lost)
    }
}

impl From<Error> for Stop {
    fn from(error: Error) -> Self {
        Self::Fatal(Box::new(error))
    }
}

fn fail<T>(errno: i32) -> Outcome<T> {
    Err(Stop::Errno(errno))
}

impl Turn<'_> {
    /// Runs the handler of the current call. Each group returns `None` for the calls of others.
    pub(super) fn dispatch(&mut self) -> Outcome {
        let groups: [fn(&mut Self, c_long) -> Option<Outcome>; 13] = [
            Self::datagram_call,
            Self::io_call,
            Self::poll_call,
            Self::time_call,
            Self::descriptor_call,
            Self::socket_call,
            Self::path_call,
            Self::change_call,
            Self::sync_call,
            Self::signal_call,
            Self::process_call,
            Self::memory_call,
            Self::system_call,
        ];
        let number = self.request.number;
        match number {
            REQUEST_START => self.start_program(),
            REQUEST_LOADED => self.note_program(),
            REQUEST_LOAD_FAILED => self.report_load_failure(),
            REQUEST_YIELD => Err(Stop::Yield),
            REQUEST_SPIN => self.yield_in_spin(),
            REQUEST_SIGNAL => Ok(0),
            REQUEST_WRITE => self.note_write(),
            _ if number == SYS_futex as u64 => self.futex(),
            _ => {
                self.isolate_call(number as c_long)?;
                let outcome = groups.iter().find_map(|group| group(self, number as c_long));
                outcome.unwrap_or_else(|| self.unsupported(&format!("(system call {number})")))
            }
        }
    }

    /// Ends the run. `detail` follows the name of the call in the message.
    fn unsupported<T>(&self, detail: &str) -> Outcome<T> {
        let call = format!("`{}` {detail}", call_name(self.request.number));
        Err(Error::UnsupportedCall { guest: self.kernel.describe(self.pid), call }.into())
    }

    /// Remembers something that the command has asked for in vain.
    fn note_missing(&mut self, what: String) {
        const REMEMBERED: usize = 4;
        let command = self.kernel.process(self.pid).command;
        let missing = &mut self.kernel.commands[command.0 as usize].missing;
        missing.retain(|known| *known != what);
        missing.push(what);
        missing.drain(..missing.len().saturating_sub(REMEMBERED));
    }

    fn arg(&self, index: usize) -> u64 {
        self.request.args[index]
    }

    /// Two consecutive arguments, such as an address and a length.
    fn pair(&self, index: usize) -> (u64, u64) {
        (self.arg(index), self.arg(index + 1))
    }

    /// An argument of type `int`, whose upper half is undefined.
    fn int(&self, index: usize) -> i32 {
        self.arg(index) as i32
    }

    /// Makes the guest execute a real system call.
    pub(super) fn execute(&mut self, number: c_long, arguments: &[u64]) -> Outcome {
        Stop::check(self.guest.execute(number, arguments)?)
    }

    /// Makes the guest execute its own call, so that the handler can go on afterwards.
    fn execute_request(&mut self) -> Outcome {
        let arguments = self.request.args;
        self.execute(self.request.number as c_long, &arguments)
    }

    /// The signals that the thread blocks during this call.
    pub(super) fn signal_mask(&self) -> SignalSet {
        self.request.signal_mask.unwrap_or(self.kernel.threads[&self.tid].signal_mask)
    }

    /// Sets the call's timeout in nanoseconds, unless an earlier attempt has.
    fn set_timeout(&mut self, nanos: Option<u64>) {
        if self.request.deadline.is_none() {
            self.request.deadline = nanos.map(|nanos| self.kernel.deadline_in(self.node, nanos));
        }
    }

    /// The nanoseconds until the call's deadline.
    fn time_left(&self) -> Option<u64> {
        self.request.deadline.map(|deadline| self.kernel.remaining(self.node, deadline))
    }

    fn has_timed_out(&self) -> bool {
        self.time_left() == Some(0)
    }

    /// Blocks, or fails with `EINTR` if a signal is pending.
    fn block<T>(&mut self, wait: Wait) -> Outcome<T> {
        match self.kernel.next_signal(self.tid, self.signal_mask()) {
            Some(_) => fail(EINTR),
            None => Err(Stop::Block(wait)),
        }
    }

    /// Like `block`, for calls that `SA_RESTART` restarts unless they have a timeout.
    fn block_restartably<T>(&mut self, wait: Wait) -> Outcome<T> {
        let signal = self.kernel.next_signal(self.tid, self.signal_mask());
        let dispositions = self.kernel.process(self.pid).dispositions;
        if self.request.deadline.is_none()
            && signal.is_some_and(|it| dispositions.restarts_calls(it))
        {
            return fail(ERRNO_RESTART as i32);
        }
        self.block(wait)
    }
}
