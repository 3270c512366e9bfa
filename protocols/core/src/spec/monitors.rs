//! The monitors of a run, one for each guarantee.

use super::linearizable::Budget;
use super::linearizable_monitor::Linearizable;
use super::monitor::{Monitor, MonitorSettings, Watches};
use super::never_wasted::{NeverWasted, WasteAllowance};
use super::no_double_run::{JobCounts, NoDoubleRun};
use super::run_state::RunState;
use super::verdict::Verdict;
use locklab_contract::contract::{Guarantee, Observation, Semantics, ServerView};
use locklab_contract::id::{NodeId, ServerId};
use locklab_contract::time::Time;
use std::collections::BTreeMap;

/// Defines [`Monitors`], given each guarantee and the module of its monitor.
macro_rules! monitors {
    ($($guarantee:ident: $field:ident),* $(,)?) => {
        /// One monitor for each guarantee, all fed with the same stream of observations.
        ///
        /// Two values that were fed with the same observations are equal and have the same hash.
        #[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
        pub struct Monitors {
            run: RunState,
            $($field: Option<super::$field::$guarantee>,)*
        }

        impl Monitors {
            /// Creates the monitors for a run that has not begun.
            pub fn new(settings: MonitorSettings) -> Self {
                Self {
                    run: RunState::of(settings.semantics),
                    $($field: Some(Watches::new(settings)),)*
                }
            }

            /// Feeds all monitors with the next observation of the stream.
            pub fn observe(&mut self, at: Time, seen: &Observation) {
                let is_in_history = !self.run.is_nested_read(seen);
                $(if is_in_history || !<super::$field::$guarantee as Watches>::KEEPS_HISTORY {
                    self.$field.observe(at, seen, &self.run);
                })*
                self.run.observe(at, seen);
                $(self.$field.settle(at, seen, &self.run);)*
            }

            /// Checks the states of the servers after a step of one of them, for
            /// [`Guarantee::Agreement`].
            pub fn look(&mut self, at: Time, servers: &dyn ServerView, stepped: ServerId) {
                $(if let Some(monitor) = &mut self.$field {
                    monitor.look(at, servers, stepped);
                })*
            }

            /// Returns true if a guarantee has been violated so far. Some violations appear only in
            /// the final verdict.
            pub fn is_broken(&self, guarantee: Guarantee) -> bool {
                match guarantee {
                    $(Guarantee::$guarantee => self.$field.is_broken(),)*
                }
            }

            /// Returns true if any guarantee has been violated so far.
            pub fn any_broken(&self) -> bool {
                $(self.$field.is_broken())||*
            }

            /// Drops the monitors of all other guarantees, whose verdicts are then unknown. The
            /// fewer monitors a search has in its states, the fewer states it has to visit.
            #[must_use]
            pub fn watching_only(mut self, guarantees: &[Guarantee]) -> Self {
                $(if !guarantees.contains(&Guarantee::$guarantee) {
                    self.$field = None;
                })*
                self
            }

            /// Drops the monitor that keeps a history ([`Guarantee::Linearizable`]), whose verdict
            /// is then unknown. A history has its own clock and counters, so a search that included
            /// it would never revisit a state.
            #[must_use]
            pub fn without_history(mut self) -> Self {
                $(if <super::$field::$guarantee as Watches>::KEEPS_HISTORY {
                    self.$field = None;
                })*
                self
            }

            /// Returns the verdict on a guarantee if the run ends now.
            pub fn verdict(&self, guarantee: Guarantee, end: Time) -> Verdict {
                match guarantee {
                    $(Guarantee::$guarantee => self.$field.verdict(end, &self.run),)*
                }
            }
        }
    };
}

monitors! {
    GrantExclusion: grant_exclusion,
    MutualExclusion: mutual_exclusion,
    TokenOrder: token_order,
    FencedWrites: fenced_writes,
    OwnerServed: owner_served,
    NoLostUpdate: no_lost_update,
    LeaseKept: lease_kept,
    Progress: progress,
    DeadlockFree: deadlock_free,
    Agreement: agreement,
    Linearizable: linearizable_monitor,
    NoDoubleRun: no_double_run,
    NeverWasted: never_wasted,
}

impl Monitors {
    /// Records that a node begins to handle its start, a timer or a message. For a message, pass its
    /// sender and the time at which it was sent.
    ///
    /// A host that can delay messages or the effects of a step should call this for every such
    /// input. Otherwise a lease counts from its report, and no request counts as delayed.
    #[inline]
    pub fn begin_input(&mut self, at: Time, node: NodeId, message: Option<(NodeId, Time)>) {
        if let NodeId::Server(server) = node {
            self.run.inputs.begin(at, server, message);
        }
    }

    /// Records that a fault has ended, but that a connection of this node delivers what the fault
    /// dropped or delayed only at a later time.
    pub fn held_back(&mut self, node: NodeId, until: Time) {
        if let Some(monitor) = &mut self.lease_kept {
            monitor.held_back(node, until);
        }
    }

    /// Checks the run as a leader election. A standby may then wait for as long as there is a
    /// leader, and `progress` is about time without a leader and needless loss of leadership.
    #[must_use]
    pub fn for_leader_election(mut self, elects_leaders: bool) -> Self {
        self.run.elects_leaders = elects_leaders;
        self
    }

    /// Checks a run in which a partition never heals. `progress` then requires that some client is
    /// granted a lock within each bound, not that every client is.
    #[must_use]
    pub fn with_permanent_partition(mut self, stays_partitioned: bool) -> Self {
        self.run.stays_partitioned = stays_partitioned;
        self
    }

    /// Sets how long the lock may be wasted, without which `never-wasted` is not exercised. Call
    /// this before the first observation.
    #[must_use]
    pub fn with_waste_allowance(mut self, allowance: WasteAllowance) -> Self {
        self.never_wasted = Some(NeverWasted::within(allowance));
        self
    }

    /// Sets the step limit of the linearizability checker. Call this before the first observation.
    #[must_use]
    pub fn with_budget(mut self, semantics: Semantics, budget: Budget) -> Self {
        if self.linearizable_monitor.is_some() {
            self.linearizable_monitor = Some(Linearizable::within(semantics, budget));
        }
        self
    }

    /// Returns the number of jobs and their outcomes.
    pub fn jobs(&self) -> JobCounts {
        self.no_double_run.as_ref().map(NoDoubleRun::counts).unwrap_or_default()
    }

    /// Returns the verdicts on all guarantees if the run ends now. `no-double-run` is omitted if
    /// there were no jobs, as in most workloads.
    pub fn verdicts(&self, end: Time) -> BTreeMap<Guarantee, Verdict> {
        let has_jobs = self.jobs().due > 0;
        Guarantee::ALL
            .into_iter()
            .filter(|guarantee| *guarantee != Guarantee::NoDoubleRun || has_jobs)
            .map(|guarantee| (guarantee, self.verdict(guarantee, end)))
            .collect()
    }
}

#[cfg(test)]
mod tests;
