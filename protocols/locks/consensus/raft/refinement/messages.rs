//! The real messages in the terms of the specification.
//!
//! A pre-vote or a refusal promises nothing, so it is no message there. Each part of a snapshot is
//! an append of the whole log up to its last entry.

use super::identify;
use crate::raft::log::{Index, LogEntry, Term};
use crate::raft::message::{Appended, Election, Installed, RaftMessage, Vote};
use locklab_contract::contract::specification::Value;
use locklab_contract::id::ServerId;
use std::ops::RangeInclusive;
use std::sync::Arc;

pub(super) struct Message<'a> {
    kind: &'static str,
    /// The sender of the input, or the receiver of a message that is sent.
    peer: ServerId,
    term: Term,
    index: Index,
    /// The first position of the log that it mentions, which the entries follow.
    start: (Index, Term),
    entries: &'a [Arc<LogEntry>],
    is_snapshot: bool,
}

impl<'a> Message<'a> {
    pub(super) const NONE: Self = Self {
        kind: "none",
        peer: ServerId(0),
        term: Term(0),
        index: Index(0),
        start: (Index(0), Term(0)),
        entries: &[],
        is_snapshot: false,
    };

    pub(super) fn of(peer: ServerId, message: &'a RaftMessage) -> Option<Self> {
        let new = |kind, term| Self { kind, peer, term, ..Self::NONE };
        Some(match message {
            RaftMessage::RequestVote(it) if it.kind != Election::PreVote => Self {
                start: (it.last_log_index, it.last_log_term),
                ..new("request-vote", it.term)
            },
            RaftMessage::Vote(Vote { term, granted: true, pre_vote: false }) => new("vote", *term),
            RaftMessage::AppendEntries(it) => Self {
                index: it.leader_commit,
                start: (it.prev_log_index, it.prev_log_term),
                entries: &it.entries,
                ..new("append", it.term)
            },
            RaftMessage::InstallSnapshot(it) => Self {
                index: it.last.index,
                start: (it.last.index, it.last.term),
                is_snapshot: true,
                ..new("append", it.term)
            },
            RaftMessage::Appended(Appended { term, result: Ok(index), .. })
            | RaftMessage::Installed(Installed { term, last: index, wants: None, .. }) => {
                Self { index: *index, ..new("ack", *term) }
            }
            _ => return None,
        })
    }

    /// The indexes whose terms it has.
    pub(super) fn indexes(&self) -> RangeInclusive<u64> {
        self.start.0.0..=self.start.0.0 + self.entries.len() as u64
    }

    pub(super) fn apply(&self, function: &str, arguments: &[u64]) -> Value {
        let start = self.start.0.0;
        let entry = |at: u64| self.entries.get(usize::try_from(at.checked_sub(start + 1)?).ok()?);
        match (function, arguments) {
            ("kind", []) => self.kind.into(),
            ("from" | "to", []) => u64::from(self.peer.0).into(),
            ("term-of", []) => self.term.0.into(),
            ("index", []) => self.index.0.into(),
            ("previous", []) => if self.is_snapshot { 0 } else { start }.into(),
            ("last", []) => (*self.indexes().end()).into(),
            ("term-at", &[at]) if at == start => self.start.1.0.into(),
            ("term-at", &[at]) => entry(at).map(|entry| entry.term.0).into(),
            ("command-at", &[at]) => entry(at).map(|entry| identify(entry)).into(),
            _ => unreachable!("`spec.smt2` does not declare `{function}`"),
        }
    }
}
