//! Reassembles the writes of each connection into operations.

use super::message::{Message, Route, reply_label, request_label};
use super::operation::Operation;
use crate::virtual_time::wire::frame::{Effect, Fields, Frame, Status};
use crate::virtual_time::wire::request::{EmptyReply, Prepared, Request};
use crate::virtual_time::wire::{self, Decoder, OPAQUE, Scripts, Sender};
use locklab_contract::time::Time;
use locklab_virtual_time::ConnectionId;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

/// What a server writes within this time after a reply continues that reply.
const CONTINUATION: Duration = Duration::from_millis(5);

/// When a write was sent and has arrived, and the counters of its run by then.
#[derive(Clone, Copy, Default)]
pub(crate) struct Stamp {
    pub(crate) sent: Time,
    pub(crate) arrived: Time,
    pub(crate) wall_time: Duration,
    pub(crate) clock_reads: u64,
    pub(crate) engine_steps: u64,
    pub(crate) starts: u32,
}

#[derive(Clone, Debug, Default)]
struct Connection {
    decoder: Decoder,
    prepared: Prepared,
    /// The channel and the number of each operation that awaits its reply.
    pending: Vec<(u64, usize)>,
    /// The number of the operation that was answered last.
    answered: Option<usize>,
    /// The open transaction, and its changes.
    transaction: Option<(usize, Vec<Arc<Request>>)>,
    /// The texts of each side that belong to no operation yet.
    texts: [Vec<String>; 2],
    last_label: String,
}

#[derive(Clone, Debug, Default)]
pub(crate) struct Recorder {
    operations: Vec<Operation>,
    /// How many earlier ones have been dropped.
    forgotten: usize,
    connections: BTreeMap<ConnectionId, Connection>,
    scripts: Scripts,
}

fn take_line(texts: &mut Vec<String>) -> String {
    wire::abbreviate_scripts(&wire::line(std::mem::take(texts).iter().map(String::as_str)), |_| {
        true
    })
}

impl Recorder {
    /// In the order in which their first messages have arrived.
    pub(crate) fn operations(&self) -> &[Operation] {
        &self.operations
    }

    pub(crate) fn keep_last(&mut self, count: usize) {
        self.forgotten +=
            self.operations.drain(..self.operations.len().saturating_sub(count)).count();
    }

    pub(crate) fn truncate(&mut self, count: usize) {
        self.operations.truncate(count);
    }

    pub(crate) fn decoder(&mut self, connection: ConnectionId) -> &mut Decoder {
        &mut self.connections.entry(connection).or_default().decoder
    }

    /// Returns the message of a write, and the positions of the operations that it begins or concludes.
    pub(crate) fn record(
        &mut self,
        route: Route,
        is_request: bool,
        bytes: &[u8],
        stamp: Stamp,
    ) -> (Arc<Message>, Vec<usize>) {
        let mut connection = self.connections.remove(&route.connection).unwrap_or_default();
        let sender = if is_request { Sender::Client } else { Sender::Server };
        let pieces = connection.decoder.decode(sender, bytes, &mut self.scripts);
        let text = wire::brief(&wire::line(pieces.iter().map(|it| &*it.text)));
        let (mut touched, mut is_unanswered) = (Vec::new(), false);
        for piece in pieces {
            connection.texts[sender as usize].push(piece.text);
            for frame in piece.frames {
                let is_notice = matches!(frame, Frame::Notice(_));
                let index = self.add(&mut connection, route, sender, frame, stamp);
                is_unanswered |= is_notice
                    && is_request
                    && index.is_some_and(|it| self.operations[it].effect == Effect::Change);
                touched.extend(index);
            }
        }
        if !is_request && connection.pending.is_empty() {
            touched.extend(self.add_unasked(&mut connection, route, stamp));
        }
        let label = match is_request {
            true => request_label(&text),
            false => reply_label(
                (!connection.decoder.is_amqp()).then_some(&connection.last_label),
                &text,
            ),
        };
        if is_request {
            connection.last_label.clone_from(&label);
        }
        let Stamp { sent, arrived, clock_reads, .. } = stamp;
        let has_error = |it: &usize| self.operations[*it].request.possible_error.is_some();
        let message = Arc::new(Message {
            route,
            is_request,
            is_unanswered,
            can_be_rejected: is_request && touched.iter().any(has_error),
            sent,
            arrived,
            text,
            label,
            clock_reads,
        });
        for index in &touched {
            let operation = &mut self.operations[*index];
            *(if is_request { &mut operation.asked } else { &mut operation.answered }) =
                Some(Arc::clone(&message));
        }
        self.connections.insert(route.connection, connection);
        (message, touched)
    }

    fn begin(&mut self, route: Route, request: Request, texts: [String; 2], stamp: Stamp) -> usize {
        self.operations.push(Operation {
            route,
            effect: request.effect,
            request: Arc::new(request),
            asked: None,
            answered: None,
            status: None,
            fields: Fields::default(),
            transaction: None,
            is_uncommitted: false,
            commits: Vec::new(),
            at: stamp.sent,
            engine_steps: stamp.engine_steps,
            starts: stamp.starts,
            texts,
        });
        self.operations.len() - 1
    }

    fn add(
        &mut self,
        connection: &mut Connection,
        route: Route,
        sender: Sender,
        frame: Frame,
        stamp: Stamp,
    ) -> Option<usize> {
        let (channel, call) = match frame {
            Frame::Reply { channel, status, is_in_transaction, fields } => {
                let index = self.conclude(connection, channel, status, is_in_transaction)?;
                let operation = &mut self.operations[index];
                let request = &operation.request;
                if request.is_claim || request.empty_reply == EmptyReply::Unknown {
                    operation.fields = fields;
                }
                return Some(index);
            }
            Frame::Request { channel, call } => (Some(channel), call),
            Frame::Notice(call) => (None, call),
        };
        let mut texts = [String::new(), String::new()];
        texts[sender as usize] = take_line(&mut connection.texts[sender as usize]);
        let request = Request::of(call, stamp.wall_time, &mut connection.prepared);
        let index = self.begin(route, request, texts, stamp);
        // Nothing tells which undecoded request a reply is for, so it is taken to be for the last one.
        connection.pending.retain(|it| it.0 != OPAQUE);
        connection.pending.extend(channel.map(|it| (it, self.forgotten + index)));
        Some(index)
    }

    fn conclude(
        &mut self,
        connection: &mut Connection,
        channel: u64,
        status: Status,
        is_in_transaction: bool,
    ) -> Option<usize> {
        let (_, number) =
            connection.pending.remove(connection.pending.iter().position(|it| it.0 == channel)?);
        let (text, index) = (
            take_line(&mut connection.texts[Sender::Server as usize]),
            number.checked_sub(self.forgotten)?,
        );
        let operation = self.operations.get_mut(index)?;
        (operation.status, operation.texts[1], connection.answered) =
            (Some(status), text, Some(number));
        operation.effect = operation.request.effect_given(status);
        if is_in_transaction {
            let (first, changes) = connection.transaction.get_or_insert((number, Vec::new()));
            changes.extend(
                (operation.effect == Effect::Change).then(|| Arc::clone(&operation.request)),
            );
            (operation.transaction, operation.is_uncommitted) = (Some(*first), true);
        } else if let Some((first, changes)) = connection.transaction.take() {
            operation.transaction = Some(first);
            if operation.request.is_commit && status != Status::Failed && !changes.is_empty() {
                (operation.effect, operation.commits) = (Effect::Change, changes);
            }
        }
        Some(index)
    }

    /// Records what a server has sent although no request is open, such as an event of a watch.
    fn add_unasked(
        &mut self,
        connection: &mut Connection,
        route: Route,
        stamp: Stamp,
    ) -> Option<usize> {
        let texts = &mut connection.texts[Sender::Server as usize];
        texts.retain(|it| !it.is_empty());
        let text = (!texts.is_empty()).then(|| take_line(texts))?;
        let last = connection
            .answered
            .and_then(|it| self.operations.get_mut(it.checked_sub(self.forgotten)?));
        let effect = last.as_ref().map_or(Effect::Chatter, |it| it.effect.max(Effect::Read));
        if let Some(last) =
            last.filter(|it| it.answered.is_none() || stamp.sent <= it.end() + CONTINUATION)
        {
            last.texts[1] = wire::line([&*last.texts[1], &*text].into_iter());
            return None;
        }
        Some(self.begin(route, Request::new("(event)", effect), [String::new(), text], stamp))
    }
}
