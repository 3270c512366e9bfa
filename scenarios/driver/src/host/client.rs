//! One client: its adapter, its application, and its active faults.

use locklab_contract::application::{AppInput, AppTimer, Application};
use locklab_contract::contract::{Command, Effect, LockEvent, Never};
use locklab_contract::id::{ClientId, Incarnation, LockId, Owner};
use locklab_contract::storage::{Request, StorageMessage};
use locklab_contract::time::Time;
use locklab_sim::Plan;
use locklab_sim::fault::NodeFaults;
use locklab_sim::rng::SimRng;
use std::collections::{BTreeMap, BTreeSet, VecDeque};

/// A client: an adapter, and the application that uses its lock.
#[derive(Debug)]
pub(super) struct Client {
    pub(super) id: ClientId,
    /// The number of its life.
    pub(super) life: u32,
    /// True while its adapter process exists.
    pub(super) is_up: bool,
    /// When to restart an adapter whose `init` failed.
    pub(super) restart_at: Option<Time>,
    pub(super) application: Application,
    pub(super) rng: SimRng,
    /// The timers of the application that run.
    pub(super) timers: BTreeMap<AppTimer, Time>,
    /// The next inputs of the application, in order.
    pub(super) inputs: VecDeque<Next>,
    /// The work that its last step left to be done, in order.
    pub(super) effects: VecDeque<ToDo>,
    /// The next requests to the adapter.
    pub(super) asks: VecDeque<Ask>,
    /// The open request: its number, what was asked, and when.
    pub(super) asked: Option<(u64, Ask, Time)>,
    pub(super) requests: u64,
    /// The locks that it was granted, and has not given back or lost.
    pub(super) held: BTreeSet<LockId>,
    /// The number of checks that must still say `held` before the application goes on with its work.
    pub(super) checks: Option<usize>,
    pub(super) faults: NodeFaults,
    /// Pauses that are over, while it stands still for another one.
    pub(super) stood: Vec<usize>,
    /// It is slow, and does nothing until then.
    pub(super) busy_until: Time,
}

/// Something that an application takes as its next input.
#[derive(Clone, PartialEq, Debug)]
pub(super) enum Next {
    /// Its lock client reports.
    Hear(LockEvent),
    /// An answer of the storage, or of chance.
    Input(AppInput),
    /// A timer is due, unless it was stopped since.
    Due(AppTimer),
}

/// Something that a step of an application left to be done.
#[derive(Clone, PartialEq, Debug)]
pub(super) enum ToDo {
    /// An effect.
    Effect(Effect<StorageMessage, AppTimer, Never>),
    /// A command for its lock client.
    Command(Command),
}

/// Something that an adapter is asked.
#[derive(Clone, Copy, PartialEq, Debug)]
pub(super) enum Ask {
    /// To get ready.
    Init,
    /// For a lock.
    Acquire(LockId),
    /// Whether it still has a lock.
    Check(LockId),
    /// To give a lock back.
    Release(LockId),
    /// To let go of a lock that is gone; what comes of it does not matter.
    LetGo(LockId),
    /// To read or write a resource of its own.
    Resource(Request),
}

impl Client {
    pub(super) fn new(index: usize, plan: &Plan, seed: u64) -> Self {
        let id = ClientId::at(index);
        Self {
            id,
            life: 0,
            is_up: false,
            restart_at: None,
            application: Application::new(id, plan.workload.clone(), false),
            rng: SimRng::new(seed, &("application", id)),
            timers: BTreeMap::new(),
            inputs: VecDeque::new(),
            effects: VecDeque::new(),
            asks: VecDeque::new(),
            asked: None,
            requests: 0,
            held: BTreeSet::new(),
            checks: None,
            faults: NodeFaults::default(),
            stood: Vec::new(),
            busy_until: Time::ZERO,
        }
    }

    /// Its present life, as an owner of locks.
    pub(super) fn owner(&self) -> Owner {
        Owner { client: self.id, incarnation: Incarnation(self.life) }
    }

    /// Returns true if it is paused.
    pub(super) fn is_paused(&self) -> bool {
        !self.faults.paused.is_empty()
    }

    /// The next moment at which it has something to do by itself.
    pub(super) fn next_due(&self) -> Option<Time> {
        if !self.is_up || self.is_paused() {
            return self.restart_at;
        }
        let has_work = !self.inputs.is_empty() || !self.effects.is_empty();
        let next = self.timers.values().min().copied();
        let next = if has_work { Some(Time::ZERO) } else { next };
        next.map(|at| at.max(self.busy_until))
    }

    /// Forgets everything that was in the memory of its process.
    pub(super) fn forget(&mut self) {
        self.is_up = false;
        self.timers.clear();
        self.inputs.clear();
        self.effects.clear();
        self.asks.clear();
        self.asked = None;
        self.held.clear();
        self.checks = None;
        self.faults.paused.clear();
        self.stood.clear();
        self.busy_until = Time::ZERO;
    }
}
