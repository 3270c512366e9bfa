//! Passes descriptors over Unix sockets, in `SCM_RIGHTS` control messages.
//!
//! A pipe holds a reference to each file that is on its way, so a fork of the world copies it.
//! Linux also collects sockets that only hold each other; here they stay open.

use super::super::file::{FileId, FileKind, Passed, PipeId};
use super::io::Buffer;
use super::memory::field;
use super::{Outcome, Stop, Turn, fail};
use libc::*;

/// The size of a `cmsghdr`, and the alignment of control messages.
const HEADER: usize = size_of::<cmsghdr>();
const ALIGNMENT: usize = 8;

/// `SCM_MAX_FD`.
const MAX_FILES: usize = 253;

/// The offsets of fields in a `msghdr`.
const CONTROL_AT: u64 = 32;
const CONTROL_LENGTH_AT: u64 = 40;

impl Turn<'_> {
    /// The files in the control messages of a `sendmsg` that has not sent anything yet.
    pub(super) fn files_to_pass(&mut self, socket: FileId) -> Outcome<Vec<FileId>> {
        if self.request.number != SYS_sendmsg as u64 || self.request.transferred > 0 {
            return Ok(Vec::new());
        }
        let (address, length) = self.control_buffer()?;
        let (control, mut files) = (self.read(address, length as usize)?, Vec::new());
        let mut rest = &control[..];
        while rest.len() >= HEADER {
            let length = usize::from_le_bytes(field(rest, 0));
            let Some(data) = rest.get(HEADER..length) else { return fail(EINVAL) };
            let kind = [8, 12].map(|offset| i32::from_le_bytes(field(rest, offset)));
            if kind != [SOL_SOCKET, SCM_RIGHTS] || self.family(socket) != Some(AF_UNIX) {
                return self.unsupported("with a control message that does not pass descriptors");
            } else if files.len() + data.len() / 4 > MAX_FILES {
                return fail(EINVAL);
            }
            for fd in data.as_chunks().0 {
                files.push(self.passable_file(i32::from_le_bytes(*fd))?);
            }
            rest = rest.get(length.next_multiple_of(ALIGNMENT)..).unwrap_or_default();
        }
        Ok(files)
    }

    fn control_buffer(&mut self) -> Outcome<Buffer> {
        self.read_words(self.arg(1).wrapping_add(CONTROL_AT)).map(Buffer::from)
    }

    fn passable_file(&mut self, fd: i32) -> Outcome<FileId> {
        let Some(file) = self.lookup(fd) else {
            self.execute(SYS_fcntl, &[fd as u64, F_GETFD as u64])?;
            return self.unsupported("with the descriptor of a file, a directory or a device");
        };
        Ok(file)
    }

    /// Attaches files to what a socket has just sent: `count` bytes, or one message.
    pub(super) fn pass_files(&mut self, socket: FileId, files: Vec<FileId>, count: usize) {
        if let FileKind::Stream { output: Some(pipe), .. } = self.kernel.files[&socket].kind
            && !files.is_empty()
        {
            files.iter().for_each(|&file| self.kernel.file(file).references += 1);
            self.kernel.change_pipe(pipe, |pipe| {
                let is_stream = pipe.socket_type == SOCK_STREAM;
                let end = if is_stream { pipe.bytes.len() } else { pipe.message_lengths.len() };
                pipe.passed.push_back(Passed { place: end - count..end, files });
            });
        }
    }

    /// Takes the files that come with the next `count` bytes or messages of a pipe. Only `recvmsg`
    /// gets descriptors for them, and only as many as fit. The others are closed.
    pub(super) fn receive_files(&mut self, id: PipeId, count: usize, peek: bool) -> Outcome<()> {
        let Some(pipe) = self.kernel.pipes.get_mut(&id) else { return Ok(()) };
        let reached = pipe.passed.front().filter(|it| it.place.start < count);
        let files = reached.map(|it| it.files.clone()).unwrap_or_default();
        if peek {
            files.iter().for_each(|&file| self.kernel.file(file).references += 1);
        } else {
            pipe.passed.retain(|it| it.place.start >= count);
            for Passed { place, .. } in &mut pipe.passed {
                *place = place.start - count..place.end - count;
            }
        }
        if files.is_empty() {
            return Ok(());
        }
        let is_wanted = self.request.number == SYS_recvmsg as u64;
        let (address, room) = if is_wanted { self.control_buffer()? } else { (0, 0) };
        let room = if address == 0 { 0 } else { room as usize };
        let flags = if self.int(2) & MSG_CMSG_CLOEXEC != 0 { O_CLOEXEC } else { 0 };
        let mut data = Vec::new();
        for &file in &files {
            if HEADER + data.len() + 4 > room {
                self.kernel.release_file(file);
                continue;
            }
            match self.install(file, flags) {
                Ok(fd) => data.extend((fd as i32).to_le_bytes()),
                Err(Stop::Errno(_)) => {}
                Err(stop) => return Err(stop),
            }
        }
        let length = if data.is_empty() { 0 } else { HEADER + data.len() };
        let kind = [SOL_SOCKET, SCM_RIGHTS].map(i32::to_le_bytes).concat();
        self.write(address, &[&length.to_le_bytes()[..], &kind, &data].concat()[..length]);
        let flags = if data.len() < 4 * files.len() { MSG_CTRUNC } else { 0 };
        self.request.control = Some((length.next_multiple_of(ALIGNMENT).min(room), flags));
        Ok(())
    }

    /// Ends a `recvmsg` by storing the length of its control messages, and its flags.
    pub(super) fn store_message_flags(&mut self, flags: i32) {
        let (length, own) = self.request.control.unwrap_or_default();
        let flags = flags | own | self.int(2) & MSG_CMSG_CLOEXEC;
        let address = self.arg(1).wrapping_add(CONTROL_LENGTH_AT);
        self.write_words(address, &[length as u64, flags as u64]);
    }
}
