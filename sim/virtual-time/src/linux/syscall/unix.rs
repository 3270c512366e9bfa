//! Unix sockets, which connect the processes of one node. A connection is a pipe in each direction.

use super::super::abi::MAX_TRANSFER;
use super::super::address::UNBOUND;
use super::super::file::{FileId, FileKind, PIPE_CAPACITY, PipeId};
use super::super::udp::Message;
use super::io::{Buffer, next_parts};
use super::resolve::Found;
use super::{Outcome, Stop, Turn, fail};
use libc::*;
use std::ffi::OsStr;
use std::os::unix::ffi::{OsStrExt, OsStringExt};
use std::path::Path;

impl Turn<'_> {
    /// The two ends of a new connection of a type such as `SOCK_STREAM`.
    pub(super) fn connected_pair(&mut self, socket_type: i32) -> [FileKind; 2] {
        let [there, back] = [(); 2].map(|()| {
            let id = self.kernel.create_pipe(self.node);
            self.kernel.pipes.entry(id).and_modify(|pipe| pipe.socket_type = socket_type);
            Some(id)
        });
        [(there, back), (back, there)].map(|(input, output)| FileKind::Stream {
            input,
            output,
            is_socket: true,
        })
    }

    /// The value of `SO_TYPE`.
    pub(super) fn socket_type(&self, file: FileId) -> i32 {
        match self.kernel.files[&file].kind {
            FileKind::Udp(_) => SOCK_DGRAM,
            FileKind::UnixSocket { socket_type, .. } => socket_type,
            FileKind::Stream { input: Some(pipe), .. } => {
                self.kernel.pipes.get(&pipe).map_or(SOCK_STREAM, |pipe| pipe.socket_type)
            }
            _ => SOCK_STREAM,
        }
    }

    fn read_unix_name(&mut self) -> Outcome<Vec<u8>> {
        let mut name = self.read_address(self.pair(1), AF_UNIX, 3)?;
        // An abstract name begins with a zero byte, and a path ends at one.
        name.truncate(
            name.iter().position(|&byte| byte == 0).filter(|&end| end > 0).unwrap_or(name.len()),
        );
        Ok(name)
    }

    /// The file of a name that is not abstract.
    fn socket_file(&mut self, name: &[u8], follows: bool) -> Outcome<Option<Found>> {
        let path = (name.first() != Some(&0)).then(|| Path::new(OsStr::from_bytes(name)));
        path.map(|path| self.find(AT_FDCWD, path, follows)).transpose()
    }

    pub(super) fn bind_unix(&mut self, file: FileId) -> Outcome {
        let mut wanted = self.read_unix_name()?;
        if let Some(mut found) = self.socket_file(&wanted, false)? {
            if self.status_of(&found.place).is_some() {
                return fail(EADDRINUSE);
            }
            self.own_name(&mut found, EADDRINUSE)?;
            let path = self.scratch_path(&found.place.stored);
            self.execute(SYS_mknod, &[path, (S_IFSOCK | 0o777).into(), 0])?;
            self.created(&found.place);
            wanted = found.place.seen.into_os_string().into_vec();
        }
        if let FileKind::UnixSocket { name, .. } = &mut self.kernel.file(file).kind {
            *name = wanted;
        }
        Ok(0)
    }

    pub(super) fn connect_unix(&mut self, file: FileId) -> Outcome {
        let mut wanted = self.read_unix_name()?;
        if let Some(found) = self.socket_file(&wanted, true)? {
            self.status_of(&found.place).ok_or(Stop::Errno(ENOENT))?;
            wanted = found.place.seen.into_os_string().into_vec();
        }
        self.leave_isolation()?;
        let listener = self.kernel.files.iter().rfind(|(_, file)| match &file.kind {
            FileKind::UnixSocket { name, backlog: Some(_), .. } => {
                file.node == self.node && *name == wanted
            }
            _ => false,
        });
        let listener = *listener.ok_or(Stop::Errno(ECONNREFUSED))?.0;
        if self.socket_type(file) != self.socket_type(listener) {
            return fail(EPROTOTYPE);
        }
        let [client, server] = self.connected_pair(self.socket_type(file));
        self.kernel.file(file).kind = client;
        let server = self.kernel.create_file(self.node, server);
        let listener = self.kernel.file(listener);
        if let FileKind::UnixSocket { backlog: Some(backlog), .. } = &mut listener.kind {
            backlog.push_back(server);
            listener.changes += 1;
        }
        self.kernel.notify(self.node);
        Ok(0)
    }

    /// The input and output of a connected socket that keeps message boundaries.
    pub(super) fn message_pipes(&self, file: FileId) -> Option<(PipeId, PipeId)> {
        match self.kernel.files[&file].kind {
            FileKind::Stream { input, output, .. } if self.socket_type(file) != SOCK_STREAM => {
                input.zip(output)
            }
            _ => None,
        }
    }

    pub(super) fn send_unix_message(&mut self, id: PipeId, buffers: &[Buffer]) -> Outcome {
        let length = buffers.iter().fold(0_u64, |sum, &(_, length)| sum.saturating_add(length));
        let pipe = self.kernel.pipes.get(&id).filter(|pipe| pipe.has_writer);
        let pipe = pipe.ok_or(Stop::Errno(EPIPE))?;
        if !pipe.has_reader {
            return fail(if pipe.socket_type == SOCK_DGRAM { ECONNREFUSED } else { EPIPE });
        } else if length > MAX_TRANSFER {
            return fail(EMSGSIZE);
        } else if pipe.bytes.len() + PIPE_BUF > PIPE_CAPACITY {
            return fail(EAGAIN);
        }
        let bytes = self.gather(next_parts(buffers, 0))?;
        self.kernel.change_pipe(id, |pipe| {
            pipe.bytes.extend(&bytes);
            pipe.message_lengths.push_back(bytes.len());
        });
        self.request.traced = bytes;
        Ok(length as i64)
    }

    /// The next message, which is empty at the end of a connection. Datagrams have no end.
    pub(super) fn next_unix_message(&mut self, id: PipeId, peek: bool) -> Option<Message> {
        let pipe = self.kernel.pipes.get(&id)?;
        let has_ended = !pipe.has_writer && pipe.socket_type != SOCK_DGRAM;
        let length = pipe.message_lengths.front().copied().or(has_ended.then_some(0))?;
        let bytes = pipe.bytes.range(..length).copied().collect();
        if !peek {
            self.kernel.change_pipe(id, |pipe| {
                pipe.bytes.drain(..length);
                pipe.message_lengths.pop_front();
            });
        }
        Some(Message { sender: UNBOUND, bytes })
    }
}
