//! Decides whether the pending calls of a state complete once faults stop.
//!
//! A call that completes in one `continuation` is proved to be live. The converse cannot be proved,
//! because retries and elections make the continuations infinite. A call is reported as stuck if it
//! completes in none of [`ATTEMPTS`] continuations, each with up to [`FIRINGS`] timers (Killian and
//! others, "Life, death, and the critical transition", 2007).

mod continuation;
mod schedule;

pub(crate) use schedule::TimerDurations;

use crate::action::SystemAction;
use crate::node::StepEnd;
use crate::observer::PendingCalls;
use crate::state::SystemState;
use crate::state_space::StateSpace;
use crate::timing::Timing;
use continuation::Continuation;
use locklab_contract::contract::{Assumption, Guarantee, Protocol};
use locklab_contract::id::{NodeId, ServerId};
use locklab_contract::time::Time;
use locklab_core::panics::Panic;
use locklab_core::spec::Verdict;
use std::fmt;

/// The number of continuations that are tried from a state.
const ATTEMPTS: u64 = 16;

/// The number of timers that fire in one continuation.
const FIRINGS: u64 = 2_000;

/// A set of servers that stay down for good, with one bit for each.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Minority(u8);

impl Minority {
    pub(crate) const NONE: Self = Self(0);

    /// Returns true if it has the node at this position.
    pub(crate) fn contains(self, slot: usize) -> bool {
        self.0 >> slot & 1 == 1
    }
}

impl fmt::Display for Minority {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let slots = (0..u8::BITS as usize).filter(|slot| self.contains(*slot));
        f.write_str(&Vec::from_iter(slots.map(|it| ServerId::at(it).to_string())).join(" and "))
    }
}

/// Why calls did not complete.
pub(crate) enum Hang {
    /// These calls completed in no continuation. The text describes how the last one ended.
    Stuck(PendingCalls, String),
    /// A node panicked in a continuation.
    Panic(NodeId, Box<Panic>),
}

/// The conditions under which a lock promises progress.
#[derive(Debug)]
pub(crate) struct Tolerance {
    /// The largest sets of servers that may stay down.
    pub(crate) minorities: Vec<Minority>,
    /// Whether the locks of a crashed client are freed only when it makes its next request.
    needs_clients_back: bool,
}

impl Tolerance {
    pub(crate) fn of(lock: &impl Protocol) -> Self {
        use Assumption::{
            ClientsComeBack, ClientsStayUp, NoLoss, NoPartition, ServersGoneAtMost, ServersStayUp,
        };
        let mut promises = lock.promises();
        promises.retain(|promise| promise.guarantee == Guarantee::Progress);
        let needs_clients_back = promises
            .iter()
            .all(|it| it.assumes.contains(&ClientsComeBack) || it.assumes.contains(&ClientsStayUp));
        // These promises do not cover the faults that lead to a state.
        promises.retain(|it| {
            ![NoLoss, NoPartition, ServersStayUp].iter().any(|one| it.assumes.contains(one))
        });
        let spare = promises.iter().flat_map(|it| &it.assumes).filter_map(|it| match it {
            ServersGoneAtMost(spare) => Some(*spare),
            _ => None,
        });
        let spare = spare.max().unwrap_or(0).min(lock.servers().saturating_sub(1) as u32);
        let sets = (1..1_u8 << lock.servers()).filter(|set| set.count_ones() == spare);
        Self { minorities: sets.map(Minority).collect(), needs_clients_back }
    }
}

impl<P: Protocol, T: Timing<P>> StateSpace<P, T> {
    /// Returns true if an action neither drops a message nor crashes a node.
    pub(crate) fn is_lossless(&self, action: SystemAction) -> bool {
        matches!(action, SystemAction::Step { transition, .. }
            if self.expander().get(transition).end == StepEnd::Whole)
    }

    /// Returns the lock's unfinished work in a state, if nothing is in flight or due there.
    pub(crate) fn unfinished_work(&self, state: &SystemState<T::Slot>) -> Option<String> {
        // Other networks can replace a message, which loses it without a step.
        let is_exact = self.bounds().prompt && self.bounds().delays.is_some();
        let system = (is_exact && state.in_flight().is_empty()).then(|| self.system(state))?;
        let clients = Vec::from_iter(system.clients());
        self.configuration().setting.protocol.unfinished_work(system.servers(), &clients)
    }

    /// Returns `None` if each of these calls completes in a continuation without these servers.
    pub(crate) fn hang(
        &self,
        state: &SystemState<T::Slot>,
        mut calls: PendingCalls,
        gone: Minority,
    ) -> Option<Hang> {
        let mut attempt = 0;
        while !calls.is_empty() {
            let mut run = Continuation::new(self, state, gone, attempt);
            calls = match run.complete(calls) {
                Ok(remaining) => remaining,
                Err(panic) => return Some(panic),
            };
            attempt += 1;
            if attempt == ATTEMPTS && !calls.is_empty() {
                return Some(Hang::Stuck(calls, run.describe_end()));
            }
        }
        None
    }

    /// Returns the violation of `progress` in the state at the end of a path, if there is one.
    pub(crate) fn progress_violation(
        &self,
        path: &[SystemAction],
        state: &SystemState<T::Slot>,
    ) -> Option<Verdict> {
        let is_lossless = path.iter().all(|action| self.is_lossless(*action));
        if let Some(work) = is_lossless.then(|| self.unfinished_work(state)).flatten() {
            let reason = format!("{work}, although no message is in flight and none was lost");
            return Some(Verdict::broken(Time::ZERO, reason));
        }
        let calls = self.observer(state).pending_calls();
        let mut minorities =
            [Minority::NONE].into_iter().chain(self.tolerance.minorities.iter().copied());
        let (hang, gone) = minorities.find_map(|it| Some((self.hang(state, calls, it)?, it)))?;
        let condition = match gone {
            Minority::NONE => String::new(),
            _ => format!(" with {gone} down for good"),
        };
        Some(match hang {
            Hang::Panic(node, panic) => {
                let panic = panic.reason(node);
                let reason = format!("{panic}, in a fault-free continuation from here{condition}");
                Verdict::panicked(Time::ZERO, reason)
            }
            Hang::Stuck(calls, end) => {
                let reason = format!(
                    "{} from here on{condition}, in {ATTEMPTS} fault-free continuations with up to \
                     {FIRINGS} timers each: {end}",
                    calls.describe()
                );
                Verdict::broken(Time::ZERO, reason)
            }
        })
    }
}
