//! A primary that grants locks, and a standby that takes over when the primary is unresponsive.
//!
//! The primary replicates its writes, which here are the token counters. Locks exist only in its
//! memory, so a promoted standby has none. After a timeout the standby promotes itself and starts a
//! new timeline. A primary that learns of a newer timeline closes its connections, discards its
//! diverging writes, and becomes the standby. A real failover manager (Patroni with a lease in
//! etcd, repmgr, an operator) waits longer, and may stop the old primary first. There is none here,
//! so both servers may grant locks during a partition.

use super::disk::{DatabaseRole, TableChange, TokenTable};
use super::state::{DatabaseServer, PairState, SessionTimer};
use super::{DatabaseMessage, PairMessage, Standby, StatementResult, Timeline};
use locklab_contract::prelude::*;

/// The time without a word from its primary after which a standby takes over.
pub(super) const SILENCE: Duration = Duration::from_secs(3);

/// The time between two signs of life of a primary.
const HEARTBEAT: Duration = Duration::from_millis(200);

/// How long MySQL waits for a semisynchronous replica (`rpl_semi_sync_source_timeout`).
const SEMI_SYNC_TIMEOUT: Duration = Duration::from_secs(10);

type Fx = Effects<DatabaseServer>;

impl DatabaseServer {
    fn send_to_peer(&self, body: PairMessage, fx: &mut Fx) {
        let other = ServerId(3 - self.pair.me.0);
        fx.send(other, DatabaseMessage::Pair(self.pair.timeline, body));
    }

    /// Begins to act in its role.
    pub(super) fn take_part(&mut self, fx: &mut Fx) {
        if !self.settings.is_pair() {
            return;
        }
        if self.is_primary() {
            self.pair.timeline.life = self.life;
            self.pair.position = 0;
            self.beat(fx);
        } else {
            self.listen(fx);
            self.send_to_peer(PairMessage::Behind, fx);
        }
    }

    /// Tells the standby that the primary is there, and how far it is.
    pub(super) fn beat(&self, fx: &mut Fx) {
        if self.is_primary() {
            self.send_to_peer(PairMessage::Change(self.pair.position, None), fx);
            fx.arm(SessionTimer::Heartbeat, Clock::Monotonic, HEARTBEAT);
        }
    }

    /// Waits for the next sign of life.
    fn listen(&mut self, fx: &mut Fx) {
        fx.disarm(SessionTimer::Silence(self.pair.heard));
        self.pair.heard += 1;
        fx.arm(SessionTimer::Silence(self.pair.heard), Clock::Monotonic, SILENCE);
    }

    /// Streams a change that was just written.
    pub(super) fn stream(&mut self, change: (LockId, Token), fx: &mut Fx) {
        if self.settings.is_pair() {
            self.pair.position += 1;
            self.send_to_peer(PairMessage::Change(self.pair.position, Some(change)), fx);
        }
    }

    /// Answers a statement that has written: at once, or when the standby has the change too.
    pub(super) fn answer_written(&mut self, number: u64, result: StatementResult, fx: &mut Fx) {
        let is_synchronous =
            matches!(self.settings.standby, Standby::Synchronous | Standby::Managed);
        if is_synchronous && !self.pair.alone {
            self.pair.unconfirmed.push((self.pair.position, number, result));
            if self.settings.is_semi_synchronous() {
                let timer = SessionTimer::SemiSync(self.pair.position);
                fx.arm(timer, Clock::Monotonic, SEMI_SYNC_TIMEOUT);
            }
        } else {
            self.complete(number, result, fx);
        }
    }

    /// Falls back to asynchronous replication if the change at this position is still unconfirmed.
    pub(super) fn stop_waiting(&mut self, position: u64, fx: &mut Fx) {
        if self.pair.unconfirmed.iter().any(|(at, ..)| *at == position) {
            self.pair.alone = true;
            self.confirm(self.pair.position, fx);
        }
    }

    fn confirm(&mut self, position: u64, fx: &mut Fx) {
        let is_over = |waits: &&(u64, u64, StatementResult)| waits.0 <= position;
        let confirmed = self.pair.unconfirmed.iter().filter(is_over).count();
        let answers: Vec<_> = self.pair.unconfirmed.drain(..confirmed).collect();
        for (_, number, result) in answers {
            self.complete(number, result, fx);
        }
    }

    /// Writes down its role, and begins to play it.
    fn become_a(&mut self, role: DatabaseRole, number: u64, fx: &mut Fx) {
        self.pair.role = role;
        self.pair.timeline = Timeline { number, life: Incarnation::default() };
        fx.write(TableChange::Role(number, role));
        fx.sync();
        self.take_part(fx);
    }

    /// Takes over from a primary that was silent for too long, unless it cannot know what that had.
    pub(super) fn take_over(&mut self, heard: u64, fx: &mut Fx) {
        if self.is_primary() || heard != self.pair.heard {
            return;
        }
        if self.pair.role == DatabaseRole::Standby {
            self.pair.alone = self.settings.standby == Standby::Managed;
            self.become_a(DatabaseRole::Primary, self.pair.timeline.number + 1, fx);
        } else {
            self.take_part(fx);
        }
    }

    /// Follows another primary, whose timeline is newer: nothing of its own counts any more.
    fn give_way(&mut self, number: u64, fx: &mut Fx) {
        let held: Vec<LockId> = self.locks().iter().map(|(lock, _)| lock).collect();
        for (client, closed) in self.closed_connections() {
            fx.send(client, closed);
        }
        self.forget_connections(fx);
        held.into_iter().for_each(|lock| fx.notify(LeaseEvent::Replaced { lock }));
        self.pair.unconfirmed.clear();
        fx.disarm(SessionTimer::Heartbeat);
        self.become_a(DatabaseRole::Outdated, number, fx);
    }

    /// Takes in what the other server says.
    pub(super) fn on_peer_message(&mut self, theirs: Timeline, body: PairMessage, fx: &mut Fx) {
        if theirs.number > self.pair.timeline.number {
            self.give_way(theirs.number, fx);
        }
        match body {
            _ if theirs.number < self.pair.timeline.number => self.beat(fx),
            PairMessage::Behind if self.is_primary() => {
                self.pair.alone &= self.settings.is_semi_synchronous();
                let copy = PairMessage::Copy(self.pair.position, self.tokens.clone());
                self.send_to_peer(copy, fx);
            }
            PairMessage::Received(position)
                if self.is_primary() && theirs == self.pair.timeline =>
            {
                self.pair.alone &= position < self.pair.position;
                self.confirm(position, fx);
            }
            PairMessage::Change(position, change) if !self.is_primary() => {
                self.listen(fx);
                self.follow(theirs, position, change, fx);
            }
            PairMessage::Copy(position, tokens) if !self.is_primary() => {
                self.listen(fx);
                self.replace(theirs, position, tokens, fx);
            }
            _ => {}
        }
    }

    fn follow(
        &mut self,
        theirs: Timeline,
        position: u64,
        change: Option<(LockId, Token)>,
        fx: &mut Fx,
    ) {
        let PairState { timeline, position: mine, .. } = self.pair;
        match change {
            _ if theirs != timeline => return self.send_to_peer(PairMessage::Behind, fx),
            Some((lock, token)) if position == mine + 1 => {
                self.pair.position = position;
                let token = self.tokens.at_least(lock, token);
                self.tokens.apply((lock, token));
                fx.write(TableChange::Token(lock, token));
                fx.sync();
            }
            _ if position > mine => return self.send_to_peer(PairMessage::Behind, fx),
            _ => {}
        }
        self.send_to_peer(PairMessage::Received(self.pair.position), fx);
    }

    /// Installs a copy of the primary's counters. A standby's counters never decrease, because the
    /// copy, or a change that follows it, may date from before a restart of either server.
    fn replace(&mut self, theirs: Timeline, position: u64, mut tokens: TokenTable, fx: &mut Fx) {
        if theirs == self.pair.timeline && position <= self.pair.position {
            return;
        }
        if self.pair.role == DatabaseRole::Standby {
            tokens.raise_to(&self.tokens);
        }
        self.tokens = tokens.clone();
        (self.pair.timeline, self.pair.position) = (theirs, position);
        self.pair.role = DatabaseRole::Standby;
        fx.write(TableChange::Copy(tokens));
        fx.write(TableChange::Role(theirs.number, DatabaseRole::Standby));
        fx.sync();
        self.send_to_peer(PairMessage::Received(position), fx);
    }
}
