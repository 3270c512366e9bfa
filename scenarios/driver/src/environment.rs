//! The boundary between the [host](super::host) and the programs that it tests.
//!
//! The host runs the applications, the storage and the fault plan. An environment runs the
//! adapters and servers, in wall-clock time, in virtual time or on madsim.
//! Nodes are identified by slot: servers first, then clients.

use super::RealError;
use super::line_protocol::v2::{Details, Features, Line, Request};
use locklab_contract::id::{ClientId, ServerId};
use locklab_contract::text::SignedDuration;
use locklab_contract::time::Time;
use locklab_sim::aim::NodeSet;
use locklab_sim::fault::{Cancellation, DiskLoss, ResetEnds};
use locklab_sim::links::LinkRule;
use locklab_sim::outcome::TraceEntry;
use std::io;
use std::time::Duration;

/// The fault in the [`Notice::Hits`] of an operator's command that belongs to no fault of a plan.
pub const OPERATOR_FAULT: usize = usize::MAX;

/// Runs adapters and servers. The servers are ready when the host takes over.
pub trait Environment {
    /// The time since [`start_run`](Self::start_run).
    fn now(&self) -> Time;

    /// Marks time zero: all adapters are ready.
    fn start_run(&mut self);

    /// Lets the programs run until there is adapter output or a notice, at most until `deadline`.
    /// It may return earlier.
    fn wait(&mut self, deadline: Time, notices: &mut Vec<Notice>) -> Result<(), RealError>;

    /// Starts the adapter process of a client.
    fn start_adapter(&mut self, client: usize) -> Result<(), RealError>;

    /// The server addresses that a client is given.
    fn endpoints(&self, client: usize) -> Result<Vec<String>, RealError>;

    /// Writes a request to an adapter.
    fn send(&mut self, client: usize, request: &Request);

    /// Writes a request with further fields, if the environment's adapters read JSON.
    fn send_with(&mut self, client: usize, request: &Request, _details: &Details) {
        self.send(client, request);
    }

    /// Takes the lines that an adapter has written.
    fn receive(&mut self, client: usize) -> AdapterOutput;

    /// The optional features that an adapter declared in `ready`.
    fn features(&self, _client: usize) -> Features {
        Features::default()
    }

    /// The last lines of an adapter's standard error.
    fn stderr_tail(&self, client: usize) -> Vec<String>;

    /// Describes a client whose last request was never answered.
    fn describe_hang(&self, client: ClientId) -> String {
        format!("the adapter of {client} hangs: its last request was never answered")
    }

    /// Pauses the processes of a running node.
    fn pause(&mut self, slot: usize);

    /// Resumes a paused node.
    fn resume(&mut self, slot: usize);

    /// Kills the processes of a running node.
    fn kill(&mut self, slot: usize);

    /// Like [`kill`](Self::kill), but its peers are not told, if the environment can prevent that.
    fn power_off(&mut self, slot: usize) {
        self.kill(slot);
    }

    /// Makes a node's syncs wait because of a fault, or with `None` lets them continue. Each sync
    /// that waits is a [`Notice::Hits`]. Only virtual time has disks.
    fn stall_disk(&mut self, _slot: usize, _fault: Option<usize>) {}

    /// Starts a killed server. A [`Notice::ServerReady`] follows.
    fn restart_server(&mut self, slot: usize) -> Result<(), RealError>;

    /// Deletes the data that a killed server loses in such a crash.
    fn lose_data(&mut self, slot: usize, loss: DiskLoss) -> Result<(), RealError>;

    /// Runs the `flush` command of a server. If it succeeds, a [`Notice::Hits`] follows.
    fn flush_server(&mut self, slot: usize, fault: usize);

    /// Runs the `maintenance` command on a server, as [`OPERATOR_FAULT`]. Only virtual time does.
    fn maintain_server(&mut self, _slot: usize) {}

    /// The servers that last reported being the leader.
    fn leaders(&self) -> Vec<ServerId>;

    /// Applies a fault to links.
    fn put_rule(&mut self, rule: LinkRule);

    /// Removes the rules of one injection of a fault.
    fn lift_rules(&mut self, strike: u64);

    /// Chooses whether TCP waits for its next retransmission when rules are lifted. Only virtual time
    /// drops packets.
    fn set_backoff(&mut self, _has_backoff: bool) {}

    /// Resets the connections between two groups, notifying the given ends.
    fn reset_connections(&mut self, fault: usize, from: &NodeSet, to: &NodeSet, ends: ResetEnds);

    /// Changes the clock of a node, or returns why that is impossible.
    fn change_clock(&mut self, slot: usize, change: ClockChange) -> io::Result<()>;

    /// The number of times that a node has read a clock that can be changed.
    fn clock_reads(&self, slot: usize) -> u64;

    /// Starts or ends a `cancel` fault at a client. Only async locks accept that fault.
    fn set_cancellation(&mut self, _client: usize, _fault: usize, _how: Option<Cancellation>) {}

    /// Replaces the traps. Only virtual time sees single messages; elsewhere no trap ever springs.
    fn set_traps(&mut self, _keep: &dyn Fn(&Trap) -> bool, _add: Vec<Trap>) {}

    /// Takes the writes between clients and servers since the run started, if they are recorded.
    fn take_traffic(&mut self) -> Vec<Transmission> {
        Vec::new()
    }

    /// A hash of the run so far, where runs are deterministic.
    fn trace_hash(&self) -> u64 {
        0
    }

    /// A deterministic measure of the work that the run has cost.
    fn steps(&self) -> u64 {
        0
    }
}

/// What a request may do to the data of its server.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Effect {
    /// It may change the data.
    Change,
    /// It only reads the data.
    Read,
    /// It only manages the connection.
    Chatter,
}

/// One write between a client and a server.
#[derive(Clone, Debug, Default)]
pub struct Transmission {
    /// The id of the connection.
    pub connection: u64,
    /// The client at one end.
    pub client: usize,
    /// The server at the other end.
    pub server: usize,
    /// True if the client wrote it.
    pub is_request: bool,
    /// When it was written.
    pub sent: Time,
    /// `None` if it has not arrived.
    pub arrived: Option<Time>,
    /// The decoded message, with all its arguments.
    pub text: String,
    /// The effect that a server's write reports. It is `None` for an error or a preparation.
    pub effect: Option<Effect>,
    /// True if it is a server's write that ends with an error.
    pub is_error: bool,
    /// The lines of the library that sent it, if its adapter's kit was asked for them.
    pub source: Option<String>,
}

/// An adapter's output since the last read.
#[derive(Debug, Default)]
pub struct AdapterOutput {
    /// Its valid lines.
    pub lines: Vec<Line>,
    /// What happened after these lines.
    pub failure: Option<AdapterFailure>,
}

/// Why an adapter can no longer be used, in words.
#[derive(Debug)]
pub enum AdapterFailure {
    /// Its process has ended.
    Exited(String),
    /// It violated the line protocol.
    ViolatedProtocol(String),
}

/// Waits for the Nth request or reply of a client, and holds it back or drops it.
#[derive(Clone, Copy, Debug)]
pub struct Trap {
    /// Identifies the trap in [`Notice::Caught`].
    pub id: (usize, usize),
    /// The client's slot.
    pub slot: usize,
    /// True to catch a request, and false to catch a reply.
    pub is_request: bool,
    /// The number of matching messages up to and including the one to catch.
    pub remaining: u32,
    /// The extra delay of that message. `None` drops it.
    pub delay: Option<Duration>,
    /// The longest time from the catch to its notice.
    pub reaction: Duration,
}

/// Something that happened during [`Environment::wait`].
#[derive(Debug)]
pub enum Notice {
    /// The restarted server in this slot is ready.
    ServerReady(usize),
    /// A fault had an effect this many more times.
    Hits {
        /// The position of the fault in the plan, or [`OPERATOR_FAULT`].
        fault: usize,
        /// The number of further effects.
        count: u64,
    },
    /// An entry for the trace.
    Trace(TraceEntry),
    /// The trap with this id has caught its message.
    Caught((usize, usize)),
}

/// A change to the clock of a node.
#[derive(Clone, Copy, Debug)]
pub enum ClockChange {
    /// The clock is set forward or back.
    Jump(SignedDuration),
    /// The clock runs at this percentage of true speed.
    Rate(u32),
    /// The clock stops.
    Freeze,
    /// A frozen clock runs again.
    Thaw,
}
