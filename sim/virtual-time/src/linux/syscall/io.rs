//! Reads and writes on emulated files.

use super::super::abi::MAX_TRANSFER;
use super::super::file::{FileId, FileKind, PIPE_CAPACITY, PipeId};
use super::super::machine::pid_number;
use super::super::signal::{SignalSet, lowest};
use super::memory::field;
use super::{Outcome, Stop, Turn, Wait, fail};
use crate::{Error, Event, ProcessId};
use libc::*;

/// The address and length of a guest's buffer.
pub(super) type Buffer = (u64, u64);

/// The size of the records that a signal descriptor returns.
const SIGNAL_RECORD: usize = size_of::<signalfd_siginfo>();

impl Turn<'_> {
    pub(super) fn io_call(&mut self, number: c_long) -> Option<Outcome> {
        let (address, count) = (self.arg(1), self.arg(2));
        Some(match number {
            SYS_read => self.receive_into(&[(address, count)], 0),
            SYS_write => self.send_from(&[(address, count)], 0),
            SYS_recvfrom => self.receive_into(&[(address, count)], self.int(3)).inspect(|_| {
                // A stream reports no sender.
                self.write_int(if self.arg(4) == 0 { 0 } else { self.arg(5) }, 0);
            }),
            SYS_sendto => self.send_from(&[(address, count)], self.int(3)),
            SYS_readv => self.vector(address, count).and_then(|it| self.receive_into(&it, 0)),
            SYS_writev => self.vector(address, count).and_then(|it| self.send_from(&it, 0)),
            SYS_recvmsg => self.receive_message(address),
            SYS_sendmsg => self.send_message(address),
            _ => return None,
        })
    }

    pub(super) fn vector(&mut self, address: u64, count: u64) -> Outcome<Vec<Buffer>> {
        if count > UIO_MAXIOV as u64 {
            return fail(EINVAL);
        }
        let bytes = self.read(address, count as usize * size_of::<iovec>())?;
        let word = |entry, offset| u64::from_le_bytes(field(entry, offset));
        Ok(bytes.chunks(size_of::<iovec>()).map(|it| (word(it, 0), word(it, 8))).collect())
    }

    /// Reads buffers, one after the other.
    pub(super) fn gather(&mut self, parts: Vec<Buffer>) -> Outcome<Vec<u8>> {
        let mut bytes = Vec::new();
        for (address, length) in parts {
            bytes.extend(self.read(address, length as usize)?);
        }
        Ok(bytes)
    }

    /// Fills buffers, and returns how many of the bytes fit.
    pub(super) fn scatter(&mut self, parts: Vec<Buffer>, bytes: &[u8]) -> usize {
        let mut rest = bytes;
        for (address, length) in parts {
            let part;
            (part, rest) = rest.split_at(rest.len().min(length as usize));
            self.write(address, part);
        }
        bytes.len() - rest.len()
    }

    fn receive_message(&mut self, header: u64) -> Outcome {
        let [name, _, vector, count] = self.read_words(header)?;
        let buffers = self.vector(vector, count)?;
        let received = self.receive_into(&buffers, self.int(2))?;
        self.write_words(header, &[name, 0]);
        self.store_message_flags(0);
        Ok(received)
    }

    fn send_message(&mut self, header: u64) -> Outcome {
        let [_, _, vector, count] = self.read_words(header)?;
        let buffers = self.vector(vector, count)?;
        self.send_from(&buffers, self.int(2))
    }

    fn receive_into(&mut self, buffers: &[Buffer], flags: i32) -> Outcome {
        let file = self.target()?;
        self.expect_use_of(self.int(0));
        let timeout = self.kernel.file(file).receive_timeout;
        loop {
            let parts = next_parts(buffers, self.request.transferred);
            if parts.is_empty() {
                return Ok(self.request.transferred as i64);
            }
            let limit = parts.iter().map(|&(_, length)| length as usize).sum();
            let bytes = match self.read_file(file, limit, flags & MSG_PEEK != 0) {
                Ok(bytes) => bytes,
                Err(stop) => return self.finish_or_wait(stop, file, flags, timeout),
            };
            self.scatter(parts, &bytes);
            self.request.transferred += bytes.len();
            let is_cut = bytes.is_empty() || self.request.control.is_some();
            if is_cut || flags & (MSG_WAITALL | MSG_PEEK) != MSG_WAITALL {
                return Ok(self.request.transferred as i64);
            }
        }
    }

    fn send_from(&mut self, buffers: &[Buffer], flags: i32) -> Outcome {
        let file = self.target()?;
        self.expect_use_of(self.int(0));
        let timeout = self.kernel.file(file).send_timeout;
        let mut files = self.files_to_pass(file)?;
        loop {
            let parts = next_parts(buffers, self.request.transferred);
            if parts.is_empty() {
                return Ok(self.request.transferred as i64);
            }
            let bytes = self.gather(parts)?;
            match self.write_file(file, &bytes) {
                Ok(count) => {
                    self.pass_files(file, std::mem::take(&mut files), count);
                    self.request.traced.extend(&bytes[..count]);
                    self.request.transferred += count;
                }
                Err(stop) => {
                    if matches!(stop, Stop::Errno(EPIPE)) && flags & MSG_NOSIGNAL == 0 {
                        self.kernel.signal_thread(self.tid, SIGPIPE);
                    }
                    return self.finish_or_wait(stop, file, flags, timeout);
                }
            }
        }
    }

    /// Blocks a transfer that cannot go on, or ends it. Progress takes precedence over an error.
    fn finish_or_wait(&mut self, stop: Stop, file: FileId, flags: i32, timeout: u64) -> Outcome {
        let outcome = match stop {
            Stop::Errno(EAGAIN) if flags & MSG_DONTWAIT == 0 => self.await_file(file, timeout),
            stop => Err(stop),
        };
        match (outcome, self.request.transferred) {
            (Err(Stop::Errno(_)), transferred @ 1..) => Ok(transferred as i64),
            (outcome, _) => outcome,
        }
    }

    /// Blocks on a file, or fails with `EAGAIN` if it is nonblocking or `timeout` has passed.
    pub(super) fn await_file(&mut self, file: FileId, timeout: u64) -> Outcome {
        self.set_timeout(Some(timeout).filter(|&nanos| nanos > 0));
        if self.kernel.file(file).is_nonblocking || self.has_timed_out() {
            return fail(EAGAIN);
        }
        if self.request.held_file.replace(file).is_none() {
            self.kernel.file(file).references += 1;
        }
        self.block_restartably(Wait::Change)
    }

    fn read_file(&mut self, id: FileId, limit: usize, peek: bool) -> Outcome<Vec<u8>> {
        match &mut self.kernel.file(id).kind {
            &mut FileKind::TcpStream(end) => self.kernel.tcp.read(end, limit, peek).or_else(fail),
            &mut FileKind::Stream { input: Some(pipe), .. } => self.read_pipe(pipe, limit, peek),
            FileKind::Random => Ok(self.random_bytes(limit)),
            FileKind::Counter { .. } | FileKind::Timer { .. } if limit < 8 => fail(EINVAL),
            FileKind::Counter { value: 0, .. } | FileKind::Timer { expirations: 0, .. } => {
                fail(EAGAIN)
            }
            FileKind::Counter { value, is_semaphore: true } => {
                *value -= 1;
                Ok(1_u64.to_le_bytes().into())
            }
            FileKind::Counter { value, .. } | FileKind::Timer { expirations: value, .. } => {
                Ok(std::mem::take(value).to_le_bytes().into())
            }
            &mut FileKind::Signals(set) if limit >= SIGNAL_RECORD => self.read_signal(set),
            FileKind::Signals(_) | FileKind::Epoll(_) => fail(EINVAL),
            FileKind::Stream { .. } | FileKind::Output { .. } => fail(EBADF),
            _ => fail(ENOTCONN),
        }
    }

    fn write_file(&mut self, id: FileId, bytes: &[u8]) -> Outcome<usize> {
        let now = self.kernel.now;
        let file = self.kernel.file(id);
        match &mut file.kind {
            &mut FileKind::TcpStream(end) => self.kernel.tcp.write(end, bytes, now).or_else(fail),
            &mut FileKind::Stream { output: Some(pipe), .. } => self.write_pipe(pipe, bytes),
            &mut FileKind::Output { command, is_stderr } => self.print(command, is_stderr, bytes),
            FileKind::Random => Ok(bytes.len()),
            FileKind::Counter { value, .. } if bytes.len() >= 8 => {
                *value = value.saturating_add(u64::from_le_bytes(field(bytes, 0)));
                file.changes += 1;
                self.kernel.notify(self.node);
                Ok(8)
            }
            FileKind::Stream { .. } => fail(EBADF),
            FileKind::TcpSocket { .. } | FileKind::TcpListener { .. } => fail(EPIPE),
            FileKind::UnixSocket { .. } => fail(ENOTCONN),
            _ => fail(EINVAL),
        }
    }

    fn read_pipe(&mut self, id: PipeId, limit: usize, peek: bool) -> Outcome<Vec<u8>> {
        let Some(pipe) = self.kernel.pipes.get_mut(&id) else { return Ok(Vec::new()) };
        if pipe.bytes.is_empty() && pipe.has_writer {
            return fail(EAGAIN);
        }
        let was_full = pipe.bytes.len() + PIPE_BUF > PIPE_CAPACITY;
        // A read ends with the bytes that files come with.
        let count = limit.min(pipe.passed.front().map_or(pipe.bytes.len(), |it| it.place.end));
        let bytes = pipe.bytes.make_contiguous()[..count].to_vec();
        if !peek {
            pipe.bytes.drain(..count);
        }
        if was_full {
            self.kernel.change_pipe(id, |_| {});
        }
        self.receive_files(id, count, peek).map(|()| bytes)
    }

    fn write_pipe(&mut self, id: PipeId, bytes: &[u8]) -> Outcome<usize> {
        let pipe = self.kernel.pipes.get(&id).filter(|pipe| pipe.has_reader && pipe.has_writer);
        let room = PIPE_CAPACITY.saturating_sub(pipe.ok_or(Stop::Errno(EPIPE))?.bytes.len());
        // Small writes are atomic.
        if room < bytes.len().min(PIPE_BUF) {
            return fail(EAGAIN);
        }
        let count = bytes.len().min(room);
        self.kernel.change_pipe(id, |pipe| pipe.bytes.extend(&bytes[..count]));
        Ok(count)
    }

    fn read_signal(&mut self, set: SignalSet) -> Outcome<Vec<u8>> {
        let signal =
            lowest(self.kernel.pending_signals(self.tid) & set).ok_or(Stop::Errno(EAGAIN))?;
        self.kernel.consume_signal(self.tid, signal);
        let sender = pid_number(self.kernel.process(self.pid).last_signal_sender);
        let mut record = [signal as u32, 0, 0, sender].map(u32::to_le_bytes).concat();
        record.resize(SIGNAL_RECORD, 0);
        Ok(record)
    }

    fn print(&mut self, process: ProcessId, is_stderr: bool, bytes: &[u8]) -> Outcome<usize> {
        let (limit, count) = (self.kernel.config.output_limit, bytes.len());
        let total = &mut self.kernel.commands[process.0 as usize].output_bytes;
        *total += count as u64;
        if *total > limit {
            return Err(Error::Flood { guest: self.kernel.describe(self.pid), limit }.into());
        }
        let bytes = bytes.to_vec();
        self.kernel.events.push_back(match is_stderr {
            true => Event::Stderr { process, bytes },
            false => Event::Stdout { process, bytes },
        });
        Ok(count)
    }
}

/// The nonempty parts of `buffers` after the first `done` bytes, up to the transfer limit.
pub(super) fn next_parts(buffers: &[Buffer], done: usize) -> Vec<Buffer> {
    let (mut skip, mut room, mut parts) = (done as u64, MAX_TRANSFER, Vec::new());
    for &(address, length) in buffers {
        let skipped = skip.min(length);
        let taken = (length - skipped).min(room);
        (skip, room) = (skip - skipped, room - taken);
        if taken > 0 {
            parts.push((address.wrapping_add(skipped), taken));
        }
    }
    parts
}
