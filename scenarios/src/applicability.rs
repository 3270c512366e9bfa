//! Whether a scenario and its faults can apply to a lock at all.
//!
//! A run in which a fault does nothing says nothing about that fault, so such a pair of a lock and a
//! scenario is rejected before it runs. A fault that applies but happens to have no effect, such as a
//! jump of a wall clock that the lock never reads, is not rejected: its runs are `not-exercised`.

use crate::any_lock::AnyLock;
use crate::any_lock::hosted::Host;
use crate::promise;
use crate::scenario::{ExpectedVerdict, LEASE, Scenario, granted};
use locklab_contract::application::Workload;
use locklab_contract::contract::{OperatorAct, Sharing, Trigger};
use locklab_protocols::profiles::Product;
use locklab_sim::Recording;
use locklab_sim::fault::{
    DeleteLock, EndSession, Fault, FaultAction, FaultDuration, FaultSpec, LinkSelector, Target,
};
use std::time::Duration;

/// The minimum number of servers for a partition `shape`, and for a minority that is not empty.
const QUORUM_SERVERS: usize = 3;

/// Returns why one of the scenario's faults cannot apply to the lock, and how to fix that.
///
/// A scenario that expects `not-exercised` of this lock by name already states that its faults do
/// not reach the lock, and is allowed to run.
fn inapplicable_fault(scenario: &Scenario, lock: &dyn AnyLock) -> Option<String> {
    let mut expected =
        scenario.expect.get(lock.name()).into_iter().flat_map(|of| of.guarantees.values());
    if expected.any(|verdict| *verdict == ExpectedVerdict::NotExercised) {
        return None;
    }
    scenario.faults.iter().zip(1..).find_map(|(fault, number)| {
        let why = why_inapplicable(fault, lock)?;
        Some(format!("fault {number} ({}) cannot apply: {why}", fault.kind.name()))
    })
}

/// Returns why a fault cannot apply to the lock, if it cannot.
pub(crate) fn why_inapplicable(fault: &Fault, lock: &dyn AnyLock) -> Option<String> {
    missing_nodes(fault, lock).or_else(|| missing_mechanism(fault, lock))
}

fn missing_nodes(fault: &Fault, lock: &dyn AnyLock) -> Option<String> {
    let servers = lock.servers();
    if servers == 0 && promise::is_for_servers(fault) {
        return Some("the lock has no servers; target its clients instead".to_owned());
    }
    let groups = match fault.kind.does() {
        FaultAction::ToLinks(LinkSelector::Shape(_), _) => {
            return (servers < QUORUM_SERVERS).then(|| {
                format!(
                    "this partition shape needs {QUORUM_SERVERS} servers, but the lock has \
                     {servers}; in a scenario file, use `sides` instead of `shape`"
                )
            });
        }
        // A fault on nodes is injected only if every one of its targets exists.
        FaultAction::ToNodes(targets, _) => targets.0.chunks(1).collect(),
        FaultAction::ToLinks(
            LinkSelector::OneWay(from, to) | LinkSelector::BothWays(from, to),
            _,
        ) => {
            vec![&from.0[..], &to.0[..]]
        }
        FaultAction::ToLinks(LinkSelector::Sides(sides), _) => {
            let exists = |target: &Target| servers_needed(*target) <= servers;
            let occupied = sides.iter().filter(|side| side.0.iter().any(exists)).count();
            sides.iter().filter(|_| occupied < 2).map(|side| &side.0[..]).collect()
        }
    };
    let trigger_nodes = fault.when.event().map(|(_, nodes)| &nodes.0[..]);
    let mut groups = groups.into_iter().chain(trigger_nodes);
    groups.find_map(|group| {
        let target = group.iter().min_by_key(|target| servers_needed(**target))?;
        let needed = servers_needed(*target);
        (needed > servers).then(|| match target {
            Target::Server(_) => {
                let noun = if servers == 1 { "server" } else { "servers" };
                format!("`{target}` does not exist, because the lock has {servers} {noun}")
            }
            _ => format!("`{target}` needs {needed} or more servers, but the lock has {servers}"),
        })
    })
}

/// Returns the minimum number of servers with which a target selects any node.
fn servers_needed(target: Target) -> usize {
    match target {
        Target::Server(id) => id.index() + 1,
        Target::Minority | Target::OtherMinority => QUORUM_SERVERS,
        Target::Followers | Target::OtherMajority => 2,
        Target::Leader
        | Target::Servers
        | Target::Majority
        | Target::LeaderMinority
        | Target::LeaderMajority => 1,
        Target::Holder
        | Target::NextWaiter
        | Target::Subject
        | Target::Client(_)
        | Target::Clients
        | Target::ClientMinority
        | Target::ClientMajority
        | Target::Storage
        | Target::All => 0,
    }
}

fn missing_mechanism(fault: &Fault, lock: &dyn AnyLock) -> Option<String> {
    let trigger = fault.when.event().map(|(trigger, _)| trigger);
    let needs_session = matches!(trigger, Some(Trigger::SessionOpened | Trigger::SessionEnded));
    let act = fault.kind.harm().operator;
    let why = if matches!(fault.kind, FaultSpec::RenewalLoss(_)) && !lock.semantics().renews {
        "the lock sends no renewals; use `cut` or `loss` instead"
    } else if matches!(fault.kind, FaultSpec::Cancel(_)) && !lock.has_cancellable_calls() {
        "only the calls of an async lock can be cancelled; use `crash` instead"
    } else if (needs_session || act == Some(OperatorAct::EndSession))
        && !supports(lock, OperatorAct::EndSession)
    {
        "the lock has no session that an operator could end; for a stored record use `delete-lock`"
    } else if act == Some(OperatorAct::DeleteLocks) && !supports(lock, OperatorAct::DeleteLocks) {
        "the lock is not a record that an operator could delete; for a session use `end-session`"
    } else {
        return None;
    };
    Some(why.to_owned())
}

/// Returns true if an operator can do this to a holder of the lock.
///
/// A lock implements that in its client (`Node::operated`) and declares it nowhere, so this tries it
/// on one holder in a short run. If the lock is not granted in that time, it is assumed to work.
fn supports(lock: &dyn AnyLock, act: OperatorAct) -> bool {
    const PROBE_TIME: Duration = Duration::from_secs(5);
    let (target, lasting) = (Target::Subject.into(), FaultDuration::For(Duration::ZERO));
    let fault = match act {
        OperatorAct::EndSession => FaultSpec::from(EndSession { target, lasting }),
        OperatorAct::DeleteLocks => FaultSpec::from(DeleteLock { target, lasting }),
    };
    let probe = Scenario::new("probe")
        .clients(1)
        .workload(Workload { hold: PROBE_TIME.into(), ..Workload::default() })
        .heal_at(PROBE_TIME)
        .settle(Duration::ZERO)
        .fault(granted(), fault);
    let outcome = lock.run(&probe, 1, Recording::Nothing);
    outcome.hits.iter().all(|fault| fault.injected.is_none() || fault.count > 0)
}

impl Scenario {
    /// Returns true if the scenario applies to this lock.
    pub fn is_for(&self, lock: &dyn AnyLock) -> bool {
        self.why_not_for(lock).is_none()
    }

    /// Returns why the scenario cannot run with this lock: the lock is not in its `protocols`, lacks a feature that
    /// the workload needs, or one of the faults cannot apply to it. The text does not name the lock, so that reports
    /// can group locks by it.
    pub fn why_not_for(&self, lock: &dyn AnyLock) -> Option<String> {
        if self.script.is_some() && lock.host() != Host::VirtualTime {
            return Some("it is scripted, and only the library of `--adapter` runs scripts".into());
        }
        let names = lock.product().map_or_else(|| vec![lock.listed_as()], Product::names);
        // A real lock has no setting besides its lease, and the scenario may depend on the others.
        let mut keys = self.lock.keys_for_all().chain(self.lock.keys_for_some().map(|it| it.1));
        let imitation = lock.simulated_as().filter(|_| keys.all(|key| key == LEASE));
        if !names.into_iter().chain(imitation).any(|name| self.lists(name)) {
            let names = Vec::from_iter(self.protocols.iter().map(|name| format!("`{name}`")));
            return Some(format!("the scenario runs only with {}", names.join(", ")));
        }
        if self.server.keys().any(|server| server.index() >= lock.servers()) {
            return Some("it configures a server that the lock does not have".to_owned());
        }
        let fault = || self.faults.iter().find_map(|fault| lock.unsupported_fault(fault));
        if let Some(reason) = lock.unsupported_setting(self).or_else(fault) {
            return Some(reason);
        }
        let semantics = lock.semantics();
        if self.workload.depth > 1 && !semantics.reentrant {
            return Some("it requires a reentrant lock".to_owned());
        }
        if self.workload.upgrades > 0 && !semantics.converts {
            let text = "it requires a lock that can upgrade from read to write mode";
            return Some(text.to_owned());
        }
        let downgrades =
            semantics.sharing == Sharing::Modes && (semantics.converts || semantics.reentrant);
        if self.workload.downgrades && !downgrades {
            let text = "it requires a lock that can downgrade from write to read mode";
            return Some(text.to_owned());
        }
        if self.workload.asks_owner && !semantics.confirms {
            let text = "it requires a lock whose clients can query the current owner";
            return Some(text.to_owned());
        }
        inapplicable_fault(self, lock)
    }
}
