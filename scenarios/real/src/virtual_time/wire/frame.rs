//! What a message means, as data. The text of a message is only for display.

pub(crate) use locklab_driver::environment::Effect;

use std::time::Duration;

/// How a server has answered.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum Status {
    Done,
    /// No row, no value, zero or false.
    Empty,
    Failed,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Dialect {
    Postgres,
    MySql,
}

/// SQL that is executed. Its parameters are written as they would be in SQL, without quotes.
#[derive(Clone, Debug)]
pub(crate) struct Statement {
    pub(crate) text: String,
    pub(crate) parameters: Vec<String>,
}

/// The first values of a reply, each with its column. In a reply without rows, that is its position.
#[derive(Clone, Debug, Default)]
pub(crate) struct Fields(pub(crate) Vec<(usize, String)>);

/// A request whose meaning follows from its protocol alone.
#[derive(Clone, Debug)]
pub(crate) struct Command {
    pub(crate) verb: String,
    pub(crate) effect: Effect,
    /// Its keys, paths or queues. One that ends with `*` stands for all that begin that way.
    pub(crate) resources: Vec<String>,
    /// The name and the value of each further field.
    pub(crate) fields: Vec<(String, String)>,
    pub(crate) lease: Option<Duration>,
    /// Whether it succeeds only if no other client has been faster.
    pub(crate) is_claim: bool,
}

#[derive(Clone, Debug)]
pub(crate) enum Call {
    /// Statements that the server answers together.
    Sql(Dialect, Vec<Statement>),
    /// The words of a command, and the source of its script if that is known.
    Redis(Vec<String>, Option<String>),
    Http {
        /// The method, or the operation that a header names.
        method: String,
        target: String,
        body: String,
        /// Whether it has a header by which its server can recognise a repetition.
        has_idempotency_key: bool,
    },
    Command(Command),
    /// The printable parts of bytes that cannot be decoded.
    Opaque(Vec<String>),
}

/// The end of a request or of a reply. A reply answers the oldest open request on its channel.
#[derive(Clone, Debug)]
pub(crate) enum Frame {
    Request {
        channel: u64,
        call: Call,
    },
    Reply {
        channel: u64,
        status: Status,
        is_in_transaction: bool,
        fields: Fields,
    },
    /// A message of either side that gets no reply, and is none.
    Notice(Call),
}

impl Command {
    pub(super) fn new(verb: &str, effect: Effect) -> Self {
        let (resources, fields, lease, is_claim) = Default::default();
        Self { verb: verb.to_owned(), effect, resources, fields, lease, is_claim }
    }

    pub(super) fn on(mut self, resource: impl Into<String>) -> Self {
        self.resources.push(resource.into());
        self
    }

    pub(super) fn request(self, channel: u64) -> Frame {
        Frame::Request { channel, call: Call::Command(self) }
    }

    pub(super) fn notice(self) -> Frame {
        Frame::Notice(Call::Command(self))
    }
}

impl Fields {
    const MAX: usize = 256;

    pub(super) fn push(&mut self, column: usize, value: &str) {
        if self.0.len() < Self::MAX {
            self.0.push((column, value.to_owned()));
        }
    }

    pub(super) fn push_row(&mut self, row: &[String]) {
        row.iter().enumerate().for_each(|(column, value)| self.push(column, value));
    }
}

impl Status {
    pub(super) fn done_if(has_result: bool) -> Self {
        if has_result { Self::Done } else { Self::Empty }
    }

    /// A reply in a protocol that has no transactions.
    pub(super) fn reply(self, channel: u64) -> Frame {
        Frame::Reply { channel, status: self, is_in_transaction: false, fields: Fields::default() }
    }
}
