//! The moments at which a real library exchanges messages with its servers.

use super::trial::HOLDER;
use locklab_contract::contract::{Event, LockEvent, WorkEvent};
use locklab_contract::id::{NodeId, ServerId};
use locklab_contract::time::Time;
use locklab_sim::outcome::{TraceEntry, TraceEvent};
use std::time::Duration;

/// Messages that are sent within this time are one boundary, as when they go to five servers.
const SAME_MOMENT: Duration = Duration::from_millis(3);

/// A silence of this length separates two exchanges, such as the acquire and a renewal.
const SILENCE: Duration = Duration::from_millis(100);

/// The number of exchanges after the grant at which faults are injected. Later renewals only repeat
/// them.
const RENEWALS: usize = 3;

/// A message between the holder and a server.
#[derive(Clone, Copy, Debug)]
struct Message {
    sent: Duration,
    delivered: Duration,
    is_request: bool,
}

/// The last critical section of a holder in a run without faults.
#[derive(Clone, Debug, Default)]
pub(super) struct Section {
    /// When the holder requested the lock, from the start of the run.
    pub(super) requested: Duration,
    /// When it was granted the lock, from the start of the run.
    pub(super) granted: Option<Duration>,
    /// When it began to release the lock, from the start of the run.
    pub(super) released: Option<Duration>,
    pub(super) leader: Option<ServerId>,
    /// The server that received the holder's last request before its release.
    pub(super) server: Option<ServerId>,
    messages: Vec<Message>,
}

/// A moment at which a fault can begin.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) struct Boundary {
    /// The time since the holder requested the lock.
    pub(super) offset: Duration,
    pub(super) kind: BoundaryKind,
    pub(super) is_in_release: bool,
}

/// What is on the wire at a boundary.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum BoundaryKind {
    /// Nothing: an exchange is about to begin, or the acquire has just ended.
    Idle,
    Request,
    Reply,
}

impl Section {
    pub(super) fn record(&mut self, entry: TraceEntry) {
        let now = entry.at.since(Time::ZERO);
        let holder = NodeId::Client(HOLDER);
        match entry.what {
            TraceEvent::Delivered { from, to, sent, .. } => {
                let is_request = from == holder && matches!(to, NodeId::Server(_));
                let is_reply = to == holder && matches!(from, NodeId::Server(_));
                let sent = sent.since(Time::ZERO);
                if let NodeId::Server(server) = to
                    && is_request
                    && self.released.is_none()
                {
                    self.server = Some(server);
                }
                if (is_request || is_reply) && sent >= self.requested {
                    self.messages.push(Message { sent, delivered: now, is_request });
                }
            }
            TraceEvent::Lead { leaders } => self.leader = leaders.first().copied().or(self.leader),
            TraceEvent::Seen(seen) => match seen.event {
                Event::Work(WorkEvent::Acquires { .. }) => {
                    *self = Self { requested: now, leader: self.leader, ..Self::default() };
                }
                Event::Lock(LockEvent::Granted { .. }) => self.granted = Some(now),
                Event::Work(WorkEvent::Releases { .. }) => self.released = Some(now),
                _ => {}
            },
            _ => {}
        }
    }

    /// Returns the boundaries of the acquire, the first renewals and the release, in order.
    pub(super) fn boundaries(&self) -> Vec<Boundary> {
        let Some(granted) = self.granted else { return Vec::new() };
        let mut moments = vec![(granted + SAME_MOMENT, BoundaryKind::Idle)];
        let (mut last, mut renewals, mut has_released) = (self.requested, 0, false);
        for Message { sent, delivered, is_request } in self.messages.iter().copied() {
            let begins_exchange = sent > last + SILENCE && sent > granted;
            let is_release = self.released.is_some_and(|released| sent >= released);
            last = delivered;
            if is_release && has_released && begins_exchange {
                break;
            }
            has_released |= is_release;
            renewals += usize::from(begins_exchange);
            if renewals > RENEWALS && !is_release {
                continue;
            }
            if begins_exchange {
                moments.push((sent - SAME_MOMENT, BoundaryKind::Idle));
            }
            let kind = if is_request { BoundaryKind::Request } else { BoundaryKind::Reply };
            moments.push(((sent + delivered) / 2, kind));
        }
        moments.sort_by_key(|(moment, _)| *moment);
        moments.dedup_by(|later, kept| later.1 == kept.1 && later.0 - kept.0 < SAME_MOMENT);
        let boundary = |(moment, kind): (Duration, BoundaryKind)| Boundary {
            offset: moment.saturating_sub(self.requested),
            kind,
            is_in_release: self.released.is_some_and(|released| moment + SILENCE / 10 >= released),
        };
        moments.into_iter().map(boundary).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::BoundaryKind::{Idle, Reply, Request};
    use super::*;

    #[test]
    fn every_message_of_the_acquire_the_first_renewals_and_the_release_is_a_boundary() {
        let millis = Duration::from_millis;
        let message = |sent, is_request| Message {
            sent: millis(sent),
            delivered: millis(sent + 10),
            is_request,
        };
        // The first request goes to two servers. Five renewals follow, and then the release.
        let mut messages = vec![message(1000, true)];
        for sent in [1000, 2000, 3000, 4000, 5000, 6000, 6500] {
            messages.extend([message(sent, true), message(sent + 10, false)]);
        }
        let (granted, released) = (Some(millis(1020)), Some(millis(6500)));
        let section =
            Section { requested: millis(1000), granted, released, messages, ..Section::default() };
        let found = section.boundaries().into_iter();
        let found: Vec<_> = found.map(|it| (it.offset.as_millis(), it.kind)).collect();
        let mut expected = vec![(5, Request), (15, Reply), (23, Idle)];
        for sent in [1000, 2000, 3000, 5500] {
            expected.extend([(sent - 3, Idle), (sent + 5, Request), (sent + 15, Reply)]);
        }
        assert_eq!(found, expected);
    }
}
