//! Emulated open files: everything that a thread can wait on. Regular files stay real.

use super::kernel::Kernel;
use super::process::Tid;
use super::signal::SignalSet;
use super::socket_options::SocketOptions;
use super::tcp::{EndId, Options};
use super::timer::Timer;
use super::udp::UdpSocket;
use crate::{NodeId, ProcessId};
use libc::{EPOLLERR, EPOLLET, EPOLLHUP, EPOLLIN, EPOLLOUT, EPOLLRDHUP};
use locklab_contract::contract::Clock;
use std::collections::{BTreeMap, VecDeque};
use std::net::SocketAddrV4;
use std::ops::Range;

pub(super) type FileId = u64;
pub(super) type PipeId = u64;

/// `EPOLL*` flags, which have the same values as their `POLL*` counterparts.
pub(super) type Events = i32;

pub(super) const PIPE_CAPACITY: usize = 64 * 1024;

/// An open file description, which any number of descriptors may refer to.
#[derive(Clone, Debug)]
pub(super) struct File {
    pub(super) node: NodeId,
    pub(super) kind: FileKind,
    pub(super) references: u32,
    pub(super) is_nonblocking: bool,
    /// Counts the events that an edge-triggered epoll must report.
    pub(super) changes: u64,
    /// `SO_RCVTIMEO` and `SO_SNDTIMEO` in nanoseconds, or 0.
    pub(super) receive_timeout: u64,
    pub(super) send_timeout: u64,
    pub(super) options: SocketOptions,
}

#[derive(Clone, Debug)]
pub(super) enum FileKind {
    /// One end of a pipe, or a connected Unix socket, which has a pipe for each direction.
    Stream {
        input: Option<PipeId>,
        output: Option<PipeId>,
        is_socket: bool,
    },
    /// A Unix socket that is not connected. It has a backlog once it listens.
    UnixSocket {
        socket_type: i32,
        name: Vec<u8>,
        backlog: Option<VecDeque<FileId>>,
    },
    /// A TCP socket that is neither connected nor listening. Port 0 means not bound.
    TcpSocket {
        address: SocketAddrV4,
        options: Options,
    },
    TcpListener {
        address: SocketAddrV4,
    },
    TcpStream(EndId),
    Udp(UdpSocket),
    /// A command's stdout or stderr.
    Output {
        command: ProcessId,
        is_stderr: bool,
    },
    Random,
    Counter {
        value: u64,
        is_semaphore: bool,
    },
    Timer {
        clock: Clock,
        timer: Timer,
        expirations: u64,
    },
    Signals(SignalSet),
    Epoll(BTreeMap<(i32, FileId), Interest>),
}

/// An entry of an epoll set.
#[derive(Clone, Copy, Debug)]
pub(super) struct Interest {
    /// 0 after a one-shot entry has fired.
    pub(super) events: Events,
    pub(super) data: u64,
    /// The file's change count when it was last reported.
    pub(super) reported: Option<u64>,
    /// Entries that were reported longest ago come first, so that none starves.
    pub(super) turn: u64,
}

#[derive(Clone, Debug)]
pub(super) struct Pipe {
    pub(super) node: NodeId,
    pub(super) bytes: VecDeque<u8>,
    /// The type of its socket. `SOCK_STREAM` if it has none.
    pub(super) socket_type: i32,
    /// How the bytes are divided, unless they are a stream.
    pub(super) message_lengths: VecDeque<usize>,
    pub(super) passed: VecDeque<Passed>,
    pub(super) has_reader: bool,
    pub(super) has_writer: bool,
    pub(super) changes: u64,
}

/// Files that are on their way through a Unix socket, each with one reference.
#[derive(Clone, Debug)]
pub(super) struct Passed {
    /// The unread bytes or, if the pipe has messages, the unread message that they come with.
    pub(super) place: Range<usize>,
    pub(super) files: Vec<FileId>,
}

impl Kernel {
    /// Creates a file with one reference.
    pub(super) fn create_file(&mut self, node: NodeId, kind: FileKind) -> FileId {
        let id = self.next_serial();
        let file = File {
            node,
            kind,
            references: 1,
            is_nonblocking: false,
            changes: 0,
            receive_timeout: 0,
            send_timeout: 0,
            options: SocketOptions::default(),
        };
        self.files.insert(id, file);
        id
    }

    pub(super) fn file(&mut self, id: FileId) -> &mut File {
        self.files.get_mut(&id).expect("a referenced file exists")
    }

    /// Drops a reference, and closes the file if it was the last.
    pub(super) fn release_file(&mut self, id: FileId) {
        self.file(id).references -= 1;
        if self.file(id).references > 0 {
            return;
        }
        match self.files.remove(&id).map(|file| file.kind) {
            Some(FileKind::Stream { input, output, .. }) => {
                let mut unread = VecDeque::new();
                input.inspect(|&pipe| {
                    self.change_pipe(pipe, |pipe| {
                        (pipe.has_reader, unread) = (false, std::mem::take(&mut pipe.passed));
                    });
                });
                unread.into_iter().flat_map(|it| it.files).for_each(|it| self.release_file(it));
                output.inspect(|&pipe| self.change_pipe(pipe, |pipe| pipe.has_writer = false));
            }
            Some(FileKind::UnixSocket { backlog: Some(backlog), .. }) => {
                backlog.into_iter().for_each(|file| self.release_file(file));
            }
            Some(FileKind::TcpListener { .. }) => self.tcp.close_listener(id),
            Some(FileKind::TcpStream(end)) => self.tcp.close(end, self.now),
            _ => {}
        }
    }

    pub(super) fn create_pipe(&mut self, node: NodeId) -> PipeId {
        let id = self.next_serial();
        let pipe = Pipe {
            node,
            bytes: VecDeque::new(),
            socket_type: libc::SOCK_STREAM,
            message_lengths: VecDeque::new(),
            passed: VecDeque::new(),
            has_reader: true,
            has_writer: true,
            changes: 0,
        };
        self.pipes.insert(id, pipe);
        id
    }

    /// Changes a pipe and wakes its users. A pipe is removed when both ends are closed.
    pub(super) fn change_pipe(&mut self, id: PipeId, change: impl FnOnce(&mut Pipe)) {
        let Some(pipe) = self.pipes.get_mut(&id) else { return };
        change(pipe);
        pipe.changes += 1;
        let node = pipe.node;
        if !pipe.has_reader && !pipe.has_writer {
            self.pipes.remove(&id);
        }
        self.notify(node);
    }

    /// What a file is ready for, as seen by a thread, and its change count.
    pub(super) fn readiness(&self, id: FileId, tid: Tid) -> (Events, u64) {
        let file = &self.files[&id];
        let readable_if = |condition| if condition { EPOLLIN } else { 0 };
        let events = match &file.kind {
            &FileKind::Stream { input, output, is_socket } => {
                return self.stream_readiness(input, output, is_socket);
            }
            FileKind::TcpStream(end) => return self.tcp.readiness(*end),
            FileKind::TcpListener { .. } => return self.tcp.listener_readiness(id),
            FileKind::UnixSocket { backlog: Some(backlog), .. } => readable_if(!backlog.is_empty()),
            FileKind::UnixSocket { .. } | FileKind::TcpSocket { .. } => EPOLLOUT | EPOLLHUP,
            FileKind::Udp(socket) => socket.readiness(),
            FileKind::Output { .. } => EPOLLOUT,
            FileKind::Random => EPOLLIN | EPOLLOUT,
            FileKind::Counter { value, .. } => readable_if(*value > 0) | EPOLLOUT,
            FileKind::Timer { expirations, .. } => readable_if(*expirations > 0),
            FileKind::Signals(set) => {
                // Pending signals have no change count, so they are always level-triggered.
                return (readable_if(self.pending_signals(tid) & set != 0), self.steps);
            }
            FileKind::Epoll(interests) => {
                let ready =
                    interests.iter().filter_map(|(key, it)| self.ready_events(key.1, it, tid));
                let changes = ready.map(|(_, changes)| changes).reduce(u64::wrapping_add);
                return (readable_if(changes.is_some()), changes.unwrap_or(0));
            }
        };
        (events, file.changes)
    }

    /// What an epoll entry has to report, with the file's change count.
    pub(super) fn ready_events(
        &self,
        file: FileId,
        interest: &Interest,
        tid: Tid,
    ) -> Option<(Events, u64)> {
        if interest.events == 0 || !self.files.contains_key(&file) {
            return None;
        }
        let (ready, changes) = self.readiness(file, tid);
        let is_stale = interest.events & EPOLLET != 0 && interest.reported == Some(changes);
        (ready & interest.events != 0 && !is_stale).then_some((ready & interest.events, changes))
    }

    fn stream_readiness(
        &self,
        input: Option<PipeId>,
        output: Option<PipeId>,
        is_socket: bool,
    ) -> (Events, u64) {
        let [input, output] = [input, output].map(|id| id.and_then(|id| self.pipes.get(&id)));
        let can_receive =
            input.is_some_and(|pipe| pipe.has_writer || pipe.socket_type == libc::SOCK_DGRAM);
        let can_send = output.is_some_and(|pipe| pipe.has_reader && pipe.has_writer);
        let conditions = [
            (input.is_some_and(|pipe| pipe.bytes.len() + pipe.message_lengths.len() > 0), EPOLLIN),
            (
                output.is_some_and(|pipe| pipe.bytes.len() + libc::PIPE_BUF <= PIPE_CAPACITY),
                EPOLLOUT,
            ),
            (is_socket && !can_receive, EPOLLIN | EPOLLRDHUP),
            (is_socket && !can_receive && !can_send, EPOLLOUT | EPOLLHUP),
            (!is_socket && input.is_some() && !can_receive, EPOLLHUP),
            (!is_socket && output.is_some() && !can_send, EPOLLERR),
        ];
        let changes = [input, output].iter().flatten().map(|pipe| pipe.changes).sum();
        (events_where(conditions), changes)
    }
}

/// The union of the events whose conditions hold.
pub(super) fn events_where<const N: usize>(conditions: [(bool, Events); N]) -> Events {
    conditions.iter().filter(|(holds, _)| *holds).fold(0, |all, (_, events)| all | events)
}
