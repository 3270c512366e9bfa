//! A request with its reply, however many writes each took.

use super::message::{Message, Party, Route};
use crate::virtual_time::wire::frame::{Effect, Fields, Status};
use crate::virtual_time::wire::request::{Access, EmptyReply, Request};
use locklab_contract::time::Time;
use std::sync::Arc;

#[derive(Clone, Debug)]
pub(crate) struct Operation {
    pub(crate) route: Route,
    pub(crate) request: Arc<Request>,
    /// The write that completes the request. It is `None` if the server has sent something unasked.
    pub(crate) asked: Option<Arc<Message>>,
    /// The write that completes the reply.
    pub(crate) answered: Option<Arc<Message>>,
    pub(crate) status: Option<Status>,
    /// The values of its reply, if that can hand out a job.
    pub(crate) fields: Fields,
    /// That of the request, unless the reply shows that it has changed nothing. A commit has the effect
    /// of its transaction.
    pub(crate) effect: Effect,
    /// It is the same for all operations of one transaction.
    pub(crate) transaction: Option<usize>,
    /// Whether its transaction is still open after it.
    pub(crate) is_uncommitted: bool,
    /// The changes that it commits.
    pub(crate) commits: Vec<Arc<Request>>,
    /// When its first message was sent, and the engine's steps until then.
    pub(crate) at: Time,
    pub(crate) engine_steps: u64,
    /// How often its worker had been started.
    pub(crate) starts: u32,
    /// The request and the reply, for display.
    pub(crate) texts: [String; 2],
}

impl Operation {
    /// The message after which it has taken effect: its reply, or a request that gets none.
    pub(crate) fn conclusion(&self) -> Option<&Arc<Message>> {
        self.answered.as_ref().or(self.asked.as_ref().filter(|it| it.is_unanswered))
    }

    pub(crate) fn end(&self) -> Time {
        self.answered.as_ref().map_or(self.at, |it| it.sent)
    }

    /// Whether it changes data, or is seen by something that is not a server.
    pub(crate) fn is_visible(&self) -> bool {
        self.effect == Effect::Change
            || self.route.party != Party::Server
                && self.asked.is_some()
                && self.effect == Effect::Read
    }

    /// Whether its reply says that nothing was found, changed or granted.
    pub(crate) fn is_denied(&self) -> bool {
        let is_refusal = self.request.effect != Effect::Change
            || self.request.empty_reply != EmptyReply::Changed;
        self.status == Some(Status::Failed)
            || self.status == Some(Status::Empty) && is_refusal && !self.request.is_commit
    }

    /// Whether it has won something for which clients compete, such as a lock or a job.
    pub(crate) fn is_grant(&self) -> bool {
        self.request.is_claim && !self.is_denied()
    }

    /// The label of its request, if it has changed something. That of a reply can depend on the data.
    pub(crate) fn success_label(&self) -> Option<&String> {
        let conclusion =
            self.conclusion().filter(|_| self.effect == Effect::Change && !self.is_denied())?;
        Some(&self.asked.as_ref().unwrap_or(conclusion).label)
    }

    /// What it reads and writes, and what it commits.
    pub(crate) fn accesses(&self) -> impl Iterator<Item = &Access> {
        [&self.request].into_iter().chain(&self.commits).flat_map(|it| &it.accesses)
    }

    pub(crate) fn changes_schema(&self) -> bool {
        [&self.request].into_iter().chain(&self.commits).any(|it| it.changes_schema)
    }

    /// What it has changed.
    pub(crate) fn writes(&self) -> impl Iterator<Item = &str> {
        self.accesses()
            .filter(|it| it.is_write && self.effect == Effect::Change)
            .map(|it| &*it.name)
    }

    /// Whether it asks exactly what a read has asked. Waiting for a lock on rows is not such a read.
    pub(crate) fn repeats_read(&self, read: &Self) -> bool {
        let [own, other] = [self, read].map(|it| {
            (
                it.route.service,
                &it.request.verb,
                &it.request.program,
                &it.request.accesses,
                &it.request.values,
            )
        });
        read.effect == Effect::Read && !read.request.is_claim && own == other
    }

    /// A resource that both use.
    pub(crate) fn shared_with(&self, other: &Self) -> Option<&str> {
        let is_shared = |own: &&Access| other.accesses().any(|it| it.name == own.name);
        self.accesses()
            .find(is_shared)
            .filter(|_| self.route.service == other.route.service)
            .map(|it| &*it.name)
    }
}
