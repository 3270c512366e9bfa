//! The servers: the first ones are coordinators, the others are participants.

use super::coordinator::Coordinator;
use super::effects::{Fx, ServerChange, ServerTimer};
use super::ledger::Ledger;
use super::log::CoordinatorLog;
use super::message::{Decision, TwoPhaseMessage};
use super::participant::Participant;
use super::settings::TwoPhaseSettings;
use locklab_contract::contract::specification::Step;
use locklab_contract::contract::{Disk, Effects, Input, InputOf, Node};
use locklab_contract::id::{NodeId, ServerId};
use serde::{Deserialize, Serialize};

/// A server, in one of the two roles.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub enum TwoPhaseServer {
    /// A server that decides on attempts.
    Coordinator(Coordinator),
    /// A server that guards locks.
    Participant(Participant),
}

/// The disk of a server, of which each role uses its own part.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default, Serialize, Deserialize)]
pub struct ServerDisk {
    pub(super) log: CoordinatorLog,
    pub(super) ledger: Ledger,
}

impl ServerDisk {
    /// Returns the disk of a server that has been in use for years.
    pub(super) fn aged() -> Self {
        Self { log: CoordinatorLog::default(), ledger: Ledger::aged() }
    }
}

impl Disk for ServerDisk {
    type Change = ServerChange;

    fn apply(&mut self, change: ServerChange) {
        match change {
            ServerChange::Coordinator(change) => self.log.apply(change),
            ServerChange::Participant(change) => self.ledger.apply(change),
        }
    }
}

impl TwoPhaseServer {
    /// Creates the server with this id from its disk.
    pub(super) fn new(settings: TwoPhaseSettings, id: ServerId, disk: &ServerDisk) -> Self {
        if settings.coordinates(id) {
            Self::Coordinator(Coordinator::new(settings, id, &disk.log))
        } else {
            Self::Participant(Participant::new(settings, id, &disk.ledger))
        }
    }

    /// Returns its settings and its id.
    pub(super) fn identity(&self) -> (&TwoPhaseSettings, ServerId) {
        match self {
            Self::Coordinator(it) => (&it.settings, it.last().coordinator),
            Self::Participant(it) => (&it.settings, it.me),
        }
    }

    /// Returns the coordinator, if the server is one.
    pub(crate) fn as_coordinator(&self) -> Option<&Coordinator> {
        match self {
            Self::Coordinator(coordinator) => Some(coordinator),
            Self::Participant(_) => None,
        }
    }

    /// Returns the participant, if the server is one.
    pub(crate) fn as_participant(&self) -> Option<&Participant> {
        match self {
            Self::Coordinator(_) => None,
            Self::Participant(participant) => Some(participant),
        }
    }
}

impl Node for TwoPhaseServer {
    type Message = TwoPhaseMessage;
    type Timer = ServerTimer;
    type Disk = ServerDisk;

    fn step(&mut self, input: InputOf<Self>, fx: &mut Effects<Self>) {
        match self {
            Self::Coordinator(coordinator) => step_coordinator(coordinator, input, fx),
            Self::Participant(participant) => step_participant(participant, input, fx),
        }
    }

    fn broken_rule(step: &Step<'_, Self>) -> Option<&'static str> {
        super::refinement::broken_rule(step)
    }

    fn is_recovered_from(&self, disk: &ServerDisk) -> bool {
        super::refinement::is_recovered(self, disk)
    }
}

fn step_coordinator(coordinator: &mut Coordinator, input: InputOf<TwoPhaseServer>, fx: &mut Fx) {
    match input {
        Input::Started(life) => coordinator.start(life, fx),
        Input::Fired(ServerTimer::Coordinator(timer)) => coordinator.fire(timer, fx),
        Input::Message { from: NodeId::Client(_), body } => match body {
            TwoPhaseMessage::Acquire { request, age, locks, copy } => {
                coordinator.acquire(request, age, locks, copy, fx);
            }
            TwoPhaseMessage::Cancel(request) => coordinator.cancel(request, fx),
            _ => {}
        },
        Input::Message { from: NodeId::Server(from), body } => match body {
            TwoPhaseMessage::Vote(attempt, vote) => coordinator.vote(from, attempt, vote, fx),
            TwoPhaseMessage::Wound(attempt) => coordinator.wound(attempt, fx),
            TwoPhaseMessage::Acknowledge(attempt) => coordinator.acknowledge(from, attempt, fx),
            TwoPhaseMessage::Inquire(attempt) => coordinator.inquire(from, attempt, fx),
            _ => {}
        },
        _ => {}
    }
}

fn step_participant(participant: &mut Participant, input: InputOf<TwoPhaseServer>, fx: &mut Fx) {
    match input {
        Input::Started(life) => participant.start(life, fx),
        Input::Fired(ServerTimer::Participant(timer)) => participant.fire(timer, fx),
        Input::Message { from, body } => match (from, body) {
            (_, TwoPhaseMessage::Prepare(preparation)) => participant.prepare(preparation, fx),
            (_, TwoPhaseMessage::Decide(attempt, Decision::Commit(tokens))) => {
                participant.commit(attempt, tokens, fx);
            }
            (_, TwoPhaseMessage::Decide(attempt, Decision::Abort)) => {
                participant.abort(attempt, fx)
            }
            (NodeId::Server(from), TwoPhaseMessage::Inquire(attempt)) => {
                participant.inquire(from, attempt, fx);
            }
            (_, TwoPhaseMessage::Renew { request, lock, renewal }) => {
                participant.renew(from, request, lock, renewal, fx);
            }
            (_, TwoPhaseMessage::Release { request, lock }) => {
                participant.release(from, request, lock, fx);
            }
            _ => {}
        },
        _ => {}
    }
}
