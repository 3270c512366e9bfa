//! What a world reports to its caller.

use locklab_contract::time::Time;
use std::fmt;
use std::net::Ipv4Addr;

/// A machine. Nodes are numbered from 0 in order of creation.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct NodeId(pub usize);

impl NodeId {
    /// Its own address: 10.1.0.1 for the first node, and so on.
    pub const fn address(self) -> Ipv4Addr {
        Ipv4Addr::from_bits(Ipv4Addr::new(10, 1, 0, 1).to_bits() + self.0 as u32)
    }
}

/// A spawned command, including its descendants. Not the process id that guests see.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct ProcessId(pub u32);

/// A TCP connection that the caller opened.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct RequestId(pub u64);

/// A TCP connection.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct ConnectionId(pub u64);

/// Something that happened in a world.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Event {
    /// A command wrote to stdout.
    Stdout {
        /// The command.
        process: ProcessId,
        /// The bytes of one write, which need not be a whole line.
        bytes: Vec<u8>,
    },
    /// A command wrote to stderr.
    Stderr {
        /// The command.
        process: ProcessId,
        /// The bytes of one write, which need not be a whole line.
        bytes: Vec<u8>,
    },
    /// The first process of a command ended, and the caller had not killed it.
    Exited {
        /// The command.
        process: ProcessId,
        /// How it ended.
        status: ExitStatus,
    },
    /// A request's connection was established.
    Connected {
        /// The request.
        request: RequestId,
    },
    /// A request received bytes.
    Reply {
        /// The request.
        request: RequestId,
        /// The bytes.
        bytes: Vec<u8>,
    },
    /// A request's connection was closed, refused or reset, or it timed out.
    Closed {
        /// The request.
        request: RequestId,
    },
    /// Bytes from one guest reached another guest's socket.
    Delivered(Delivery),
    /// A guest wrote these bytes to another guest. If they arrive, an equal
    /// [`Delivered`](Self::Delivered) follows.
    Written(Delivery),
    /// A guest has made the read that [`watch_wall_clock`](crate::World::watch_wall_clock) asked for.
    /// It has not read a clock or made a system call since.
    ClockRead {
        /// Its machine.
        node: NodeId,
    },
}

/// Bytes that reached a socket. Each byte of a connection is reported once, in order.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Delivery {
    /// The connection.
    pub connection: ConnectionId,
    /// The sender.
    pub from: NodeId,
    /// The receiver.
    pub to: NodeId,
    /// The port on which the server accepted the connection.
    pub server_port: u16,
    /// Whether the client is the sender.
    pub to_server: bool,
    /// When the sender wrote the bytes.
    pub sent: Time,
    /// The bytes.
    pub bytes: Vec<u8>,
}

/// How a process ended.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum ExitStatus {
    /// It exited with this code.
    Code(i32),
    /// This signal killed it.
    Signal(i32),
}

impl ExitStatus {
    /// Whether it exited with code 0.
    pub fn success(self) -> bool {
        self == Self::Code(0)
    }
}

impl fmt::Display for ExitStatus {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Code(code) => write!(f, "exit code {code}"),
            Self::Signal(signal) => write!(f, "signal {signal}"),
        }
    }
}

/// What a node has done with its disk since the first [`sync_disk`](crate::World::sync_disk).
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct DiskActivity {
    /// The syncs and synchronous writes.
    pub syncs: u64,
    /// The files that it has renamed, removed or shortened, as a compaction does.
    pub rewrites: u64,
    /// The writes that a power loss has taken back.
    pub lost_writes: u64,
}
