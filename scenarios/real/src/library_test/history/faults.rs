//! How long the faults of a history last. A fault is *healed* when packets flow again, *settled* when
//! the servers have a leader too, and *recovered* when everything must work again.

use super::{Disturbance, History, Message, Origin, Victim};
use crate::library_test::case::{Action, BRIEF, RECOVERY};
use locklab_contract::time::Time;
use std::time::Duration;

const MIN_RETRANSMISSION_TIMEOUT: Duration = Duration::from_millis(250);

impl History {
    /// The time that a correct lock may take to recover from a fault.
    pub(in super::super) fn recovery(&self) -> Duration {
        self.ticks(RECOVERY) * self.patience
    }

    /// When the clients that a fault affected must work normally again. With exponential backoff,
    /// a long outage may be followed by a wait of the same length.
    pub(in super::super) fn recovered(&self, fault: &Disturbance) -> Time {
        let outage = fault.to.since(fault.from);
        let backoff = if outage > self.lease * 3 { outage } else { Duration::ZERO };
        let lasting = match fault.action {
            Action::JumpServerClock(..) if self.keeps_time => Duration::ZERO,
            // A step back postpones every deadline that the node has taken from its wall clock.
            Action::JumpClock(by @ ..0)
            | Action::JumpServerClock(_, by @ ..0)
            | Action::StrobeClock(by, _) => self.ticks(by.unsigned_abs()),
            action if action.stops_server() => self.start_delay,
            _ => Duration::ZERO,
        };
        self.settled(fault) + self.recovery() + backoff + lasting
    }

    /// When packets flow again after a fault. TCP doubles its timeout with every loss.
    pub(in super::super) fn healed(&self, fault: &Disturbance) -> Time {
        match self.backoff && fault.action.is_partition() {
            true => fault.to + fault.to.since(fault.from) + MIN_RETRANSMISSION_TIMEOUT,
            false if matches!(fault.action, Action::Reorder(_)) => fault.to + self.ticks(BRIEF),
            false => fault.to,
        }
    }

    pub(in super::super) fn settled(&self, fault: &Disturbance) -> Time {
        self.healed(fault)
            + if fault.client().is_none() { self.failover * 2 } else { Duration::ZERO }
    }

    pub(in super::super) fn has_election(&self, fault: &Disturbance) -> bool {
        self.elections.iter().any(|at| (fault.from..=self.recovered(fault)).contains(at))
    }

    /// The faults of the case that were injected.
    pub(in super::super) fn injected(&self) -> impl Iterator<Item = &Disturbance> {
        self.disturbances.iter().filter(|fault| matches!(fault.origin, Origin::Case(..)))
    }

    pub(super) fn was_rejected(&self, request: &Message) -> bool {
        let place = (Action::Reject, Victim::Client(request.client), request.sent);
        self.disturbances.iter().any(|it| (it.action, it.victim, it.from) == place)
    }

    /// The faults of a client or of the servers that began by this time.
    pub(in super::super) fn faults_of(
        &self,
        client: usize,
        by: Time,
    ) -> impl Iterator<Item = &Disturbance> {
        self.disturbances.iter().filter(move |fault| fault.affects(client) && fault.from <= by)
    }

    /// The last of those that can have broken a connection. An idle client may not have noticed yet.
    pub(in super::super) fn last_interruption(
        &self,
        client: usize,
        by: Time,
    ) -> Option<&Disturbance> {
        let may_break = |it: Action| it.interrupts() || matches!(it, Action::Flush(_));
        self.faults_of(client, by).filter(|fault| may_break(fault.action)).last()
    }

    /// The faults of any node whose effects may overlap a period.
    pub(in super::super) fn unrecovered(
        &self,
        from: Time,
        to: Time,
    ) -> impl Iterator<Item = &Disturbance> {
        self.disturbances.iter().filter(move |it| it.from <= to && self.recovered(it) >= from)
    }
}

impl Disturbance {
    /// `None` for a fault of a server.
    pub(in super::super) fn client(&self) -> Option<usize> {
        match self.victim {
            Victim::Client(client) => Some(client),
            Victim::Server { .. } => None,
        }
    }

    /// True for a fault of this client, or of any server.
    pub(in super::super) fn affects(&self, client: usize) -> bool {
        self.client().is_none_or(|it| it == client)
    }

    /// `None` for a fault of a client.
    pub(in super::super) fn server(&self) -> Option<usize> {
        match self.victim {
            Victim::Client(_) => None,
            Victim::Server { index, .. } => Some(index),
        }
    }
}
