//! A small lease lock with tokens, and mutants of it that need particular orders or faults.

use locklab_contract::prelude::*;
use locklab_contract::serde::{Deserialize, Serialize};

const LOCK: LockId = LockId(1);

/// The lock: correct, or with one bug.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub(crate) enum Mutant {
    None,
    /// The server grants before its counter is durable.
    GrantsBeforeSync,
    /// The server frees the lock for any release.
    AcceptsAnyRelease,
    /// The client ignores an old reply while it is idle, but accepts it for its next request.
    AcceptsOldReply,
    /// The client drops the token if it had to retry.
    OmitsTokenAfterRetry,
    /// The server does not restart the lease timer when it restarts.
    ForgetsLease,
    /// The server ignores the lease timer unless it has denied a request, and does not rearm it.
    ExpiresOnlyIfContended,
}

/// A request: its owner and its number.
type Claim = (Owner, u8);

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(crate = "locklab_contract::serde")]
pub(crate) enum Message {
    Acquire(Claim),
    Granted(Claim, Token),
    Release(Claim),
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(crate = "locklab_contract::serde")]
pub(crate) enum Timer {
    Lease,
    Retry,
    Timeout,
}

#[derive(
    Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default, Serialize, Deserialize,
)]
#[serde(crate = "locklab_contract::serde")]
pub(crate) struct Row {
    holder: Option<Claim>,
    token: Token,
}

impl Disk for Row {
    type Change = Self;

    fn apply(&mut self, change: Self) {
        *self = change;
    }
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(crate) struct Server {
    mutant: Mutant,
    row: Row,
    ignores_timer: bool,
}

impl Node for Server {
    type Message = Message;
    type Timer = Timer;
    type Disk = Row;

    fn step(&mut self, input: InputOf<Self>, fx: &mut Effects<Self>) {
        let Self { mutant, row, ignores_timer } = self;
        let lease = Duration::from_secs(1);
        match (input, row.holder) {
            (Input::Started(_), Some(_)) if *mutant != Mutant::ForgetsLease => {
                fx.arm(Timer::Lease, Clock::Monotonic, lease);
            }
            (Input::Message { from, body: Message::Acquire(claim) }, None) => {
                *row = Row { holder: Some(claim), token: Token(row.token.0 + 1) };
                fx.write(*row);
                if *mutant != Mutant::GrantsBeforeSync {
                    fx.sync();
                }
                fx.arm(Timer::Lease, Clock::Monotonic, lease);
                fx.send(from, Message::Granted(claim, row.token));
            }
            (Input::Message { body: Message::Acquire(_), .. }, Some(_)) => *ignores_timer = false,
            (Input::Message { body: Message::Release(claim), .. }, Some(holder))
                if claim == holder || *mutant == Mutant::AcceptsAnyRelease =>
            {
                row.holder = None;
                fx.write(*row);
                fx.disarm(Timer::Lease);
            }
            (Input::Fired(_), Some((owner, _))) if !*ignores_timer => {
                row.holder = None;
                fx.write(*row);
                fx.notify(LeaseEvent::Expired { lock: LOCK, owner });
            }
            _ => {}
        }
    }
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(crate) struct Client {
    mutant: Mutant,
    claim: Claim,
    is_waiting: bool,
    has_retried: bool,
}

impl Client {
    fn request(&self, fx: &mut Effects<Self>) {
        fx.send(ServerId(1), Message::Acquire(self.claim));
        fx.arm(Timer::Retry, Clock::Monotonic, Duration::from_secs(1));
    }

    fn finish(&mut self, event: LockEvent, fx: &mut Effects<Self>) {
        (self.is_waiting, self.has_retried) = (false, false);
        fx.disarm(Timer::Retry);
        fx.disarm(Timer::Timeout);
        fx.notify(event);
    }
}

impl Node for Client {
    type Message = Message;
    type Timer = Timer;
    type Disk = ();

    fn step(&mut self, input: InputOf<Self>, fx: &mut Effects<Self>) {
        match input {
            Input::Started(incarnation) => self.claim.0.incarnation = incarnation,
            Input::Command(Command::Acquire { .. }) => {
                (self.claim.1, self.is_waiting) = (self.claim.1.wrapping_add(1), true);
                fx.arm(Timer::Timeout, Clock::Monotonic, Duration::from_secs(5));
                self.request(fx);
            }
            Input::Command(Command::Release { lock }) => {
                fx.send(ServerId(1), Message::Release(self.claim));
                fx.notify(LockEvent::Released { lock, outcome: Completion::Done });
            }
            Input::Fired(Timer::Retry) => {
                self.has_retried = self.mutant == Mutant::OmitsTokenAfterRetry;
                self.request(fx);
            }
            Input::Fired(_) => self.finish(LockEvent::Refused { lock: LOCK, definite: false }, fx),
            Input::Message { body: Message::Granted(claim, token), .. }
                if self.is_waiting
                    && (claim == self.claim || self.mutant == Mutant::AcceptsOldReply) =>
            {
                let token = (!self.has_retried).then_some(token);
                self.finish(LockEvent::Granted { lock: LOCK, token }, fx);
            }
            _ => {}
        }
    }
}

impl Protocol for Mutant {
    type Message = Message;
    type Server = Server;
    type Client = Client;

    fn name(&self) -> &'static str {
        "mutant"
    }

    fn server(&self, _: ServerId, disk: &Row) -> Server {
        Server { mutant: *self, row: *disk, ignores_timer: *self == Self::ExpiresOnlyIfContended }
    }

    fn client(&self, id: ClientId, (): &()) -> Client {
        Client {
            mutant: *self,
            claim: (Owner::first(id), 0),
            is_waiting: false,
            has_retried: false,
        }
    }

    fn owners(&self, servers: Servers<'_, Self>, _: LockId) -> Vec<Owner> {
        servers.live().filter_map(|(_, server)| Some(server.row.holder?.0)).collect()
    }

    fn semantics(&self) -> Semantics {
        Semantics { fenced: true, ..Semantics::default() }
    }
}
