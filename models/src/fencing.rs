//! The fencing theorem, checked on the real storage and application.
//!
//! # Theorem
//!
//! If grants carry strictly increasing tokens, and the storage durably rejects older tokens on both
//! reads and writes, then no update is lost, under any pauses, delays, reordering, duplication and
//! crashes.
//!
//! It assumes that a holder reads once and writes once under each grant, and that the storage
//! executes each request at most once. It does not assume mutual exclusion.
//!
//! # The model
//!
//! The lock is abstract. It may grant to any client at any time, with the next token, and may tell
//! any holder that its lock is lost. The clients run the real [`Application`] against the real
//! [`Storage`]. A request can arrive at any time and any number of times, and a reply can be lost
//! or late. Any node can crash at any time; the storage also between two effects, and with or
//! without losing unsynced writes.
//!
//! States are compared by the *order* of their tokens and versions (see `view`), so the state space
//! is finite without any limit on acquisitions, retries, duplicates or crashes. Only the number of
//! clients is bounded, and the number of *stragglers*: messages that are still in flight although
//! their client no longer waits for them.
//!
//! `proofs/fencing.smt2` proves the theorem without these two bounds. A test evaluates that file's
//! invariant and transition relation on the [`Abstraction`] of every state and step of this model.
//!
//! ```
//! use locklab_models::fencing::{FencingModel, Premise};
//!
//! let model = FencingModel::new(2, 0);
//! assert_eq!(model.check().counterexample, None);
//! assert!(model.without(Premise::FencedReads).check().counterexample.is_some());
//! ```
//!
//! [`Application`]: locklab_contract::application::Application
//! [`Storage`]: locklab_contract::storage::Storage

mod client;
mod state;
mod story;
mod view;

pub use state::{Abstraction, FencingAction, FencingState, GrantRecord};

use stateright::{Checker, Model, Property};
use std::sync::LazyLock;

/// The name of the checked property.
const PROPERTY: &str = "no-lost-update";

/// A premise of the theorem, which a model can omit to show that it is needed.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Premise {
    /// Each grant has a larger token than the last. Without it, a token can be granted again.
    IncreasingTokens,
    /// The storage fences reads as well as writes.
    FencedReads,
    /// The storage persists the highest token. Without it, only writes are persisted.
    DurableFence,
    /// The storage syncs its disk when it restarts. Without it, it can reply from a write that its
    /// previous process never synced.
    SyncOnRestart,
}

impl Premise {
    /// All premises.
    pub const ALL: [Self; 4] =
        [Self::IncreasingTokens, Self::FencedReads, Self::DurableFence, Self::SyncOnRestart];

    /// Describes the system without this premise.
    pub fn negation(self) -> &'static str {
        match self {
            Self::IncreasingTokens => "tokens can repeat",
            Self::FencedReads => "reads are not fenced",
            Self::DurableFence => "the storage forgets the tokens of reads when it restarts",
            Self::SyncOnRestart => "the storage does not sync when it restarts",
        }
    }
}

/// An instance of the theorem.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct FencingModel {
    clients: usize,
    stragglers: usize,
    omitted: Option<Premise>,
}

/// The result of checking an instance.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct FencingReport {
    /// The number of distinct states.
    pub unique: usize,
    /// The number of generated states.
    pub generated: usize,
    /// A shortest counterexample; `None` if the theorem holds in every state.
    pub counterexample: Option<Counterexample>,
}

/// A run in which an update is lost.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Counterexample {
    /// What went wrong.
    pub reason: String,
    /// One line per step.
    pub story: Vec<String>,
}

impl FencingModel {
    /// Creates an instance with all premises, and at most this many stragglers at once.
    pub fn new(clients: usize, stragglers: usize) -> Self {
        Self { clients, stragglers, omitted: None }
    }

    /// Returns the same instance with one premise omitted.
    #[must_use]
    pub fn without(self, premise: Premise) -> Self {
        Self { omitted: Some(premise), ..self }
    }

    /// Returns the number of clients.
    pub fn clients(&self) -> usize {
        self.clients
    }

    /// Returns the largest number of stragglers at once.
    pub fn stragglers(&self) -> usize {
        self.stragglers
    }

    /// Returns the premise that is omitted, if any.
    pub fn omitted(&self) -> Option<Premise> {
        self.omitted
    }

    /// Explores every state with stateright's breadth-first checker.
    pub fn check(&self) -> FencingReport {
        let checker = self.checker().spawn_bfs().join();
        FencingReport {
            unique: checker.unique_state_count(),
            generated: checker.state_count(),
            counterexample: checker.discovery(PROPERTY).map(|path| story::of(&path.into_vec())),
        }
    }
}

/// Returns a small instance of the theorem, and its result for this build's storage and application.
/// Every lock's results about fenced data depend on it.
pub fn storage_check() -> &'static (FencingModel, FencingReport) {
    static CHECKED: LazyLock<(FencingModel, FencingReport)> = LazyLock::new(|| {
        let model = FencingModel::new(2, 1);
        (model, model.check())
    });
    &CHECKED
}

impl Model for FencingModel {
    type State = FencingState;
    type Action = FencingAction;

    fn init_states(&self) -> Vec<FencingState> {
        vec![FencingState::new(self)]
    }

    fn actions(&self, state: &FencingState, actions: &mut Vec<FencingAction>) {
        state.actions(self, actions);
    }

    fn next_state(&self, state: &FencingState, action: FencingAction) -> Option<FencingState> {
        state.after(self, action)
    }

    fn properties(&self) -> Vec<Property<Self>> {
        vec![Property::always(PROPERTY, |_, state: &FencingState| state.violation.is_none())]
    }
}
