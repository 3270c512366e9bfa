//! The faults and settings that madsim cannot simulate.
//!
//! They are rejected before a run, because a run that ignored them would report guarantees as held
//! that were never tested.

use crate::any_lock::hosted;
use crate::scenario::Scenario;
use locklab_contract::application::Arrivals;
use locklab_driver::observable::{OBSERVABLE, may_be_client};
use locklab_sim::fault::{
    Crash, Cut, DiskLoss, Fault, FaultAction, FaultSpec, LinkFault, LinkSelector, NodeFault,
    Target, Targets,
};
use locklab_sim::network::Delay;

/// Returns why a fault cannot be injected into an async lock, if it cannot.
pub(super) fn unsupported_fault(fault: &Fault) -> Option<String> {
    let reason = match fault.when.event().filter(|(event, _)| !OBSERVABLE.contains(event)) {
        Some((event, _)) => format!("the event `{}` happens inside a server", event.name()),
        None => unsupported_action(&fault.kind)?.to_owned(),
    };
    Some(format!("the fault `{}` cannot be injected on madsim: {reason}", fault.kind.name()))
}

fn unsupported_action(kind: &FaultSpec) -> Option<&'static str> {
    match (kind, kind.does()) {
        (FaultSpec::Crash(Crash { flush: true, .. }), _) => {
            Some("a server cannot be flushed; use `disk = \"wiped\"`")
        }
        (FaultSpec::Cut(Cut { reset: Some(_), .. }), _) => {
            Some("connections cannot be reset; remove `reset`, or use `crash`")
        }
        (_, FaultAction::ToNodes(targets, action)) => unsupported_on_nodes(targets, action),
        (_, FaultAction::ToLinks(links, action)) => unsupported_on_links(links, action),
    }
}

fn is_storage(targets: &Targets) -> bool {
    targets.0.iter().all(|target| *target == Target::Storage)
}

fn unsupported_on_nodes(targets: &Targets, action: NodeFault) -> Option<&'static str> {
    let only_clients = targets.0.iter().all(may_be_client);
    match action {
        NodeFault::Slow(_) if !only_clients => {
            Some("only a client's application can be slowed; use `pause` or `delay`")
        }
        NodeFault::Crashed(DiskLoss::UnsyncedLost) if !is_storage(targets) => {
            Some("files never lose unsynced writes; use `disk = \"kept\"` or `\"wiped\"`")
        }
        NodeFault::Crashed(DiskLoss::Wiped) if only_clients => {
            Some("a client's files cannot be deleted; remove `disk`")
        }
        NodeFault::Cancels(_) if !only_clients => {
            Some("only clients make calls; change the target")
        }
        NodeFault::DiskStalled | NodeFault::DiskLies => Some("disks have no faults"),
        NodeFault::Operated(_) => Some("servers have no operator commands; use `crash`"),
        NodeFault::Slow(_)
        | NodeFault::Paused
        | NodeFault::Crashed(_)
        | NodeFault::Cancels(_)
        | NodeFault::ClockSet(_)
        | NodeFault::ClockStrobes { .. }
        | NodeFault::ClockRate(_)
        | NodeFault::ClockFrozen => None,
    }
}

fn unsupported_on_links(links: LinkSelector<'_>, action: LinkFault) -> Option<&'static str> {
    let is_everyone = |targets: &Targets| {
        let has = |target| targets.0.contains(&target);
        has(Target::All) || (has(Target::Servers) && has(Target::Clients))
    };
    let (only_storage, everywhere) = match links {
        LinkSelector::OneWay(from, to) | LinkSelector::BothWays(from, to) => {
            (is_storage(from) || is_storage(to), is_everyone(from) && is_everyone(to))
        }
        LinkSelector::Sides(_) | LinkSelector::Shape(_) => (false, false),
    };
    match action {
        LinkFault::RenewalLoss => Some("renewals cannot be told from other messages; use `cut`"),
        // The host delivers storage messages itself, without madsim.
        _ if only_storage => None,
        LinkFault::Cut => None,
        LinkFault::Duplicate { .. } => Some("messages cannot be duplicated"),
        LinkFault::Reorder { .. } => Some("single messages cannot be held back; use `delay`"),
        LinkFault::Loss { .. } | LinkFault::Delay(_) if !everywhere => {
            Some("all links share one latency and loss rate; remove `from` and `to`, or use `cut`")
        }
        LinkFault::Delay(by) if !is_uniform(by) => Some("a delay must be constant or uniform"),
        LinkFault::Loss { .. } | LinkFault::Delay(_) => None,
    }
}

fn is_uniform(delay: Delay) -> bool {
    matches!(delay, Delay::Constant(_) | Delay::Uniform(..))
}

/// Returns why a scenario's settings cannot be applied to an async lock, if they cannot.
pub(super) fn unsupported_setting(scenario: &Scenario) -> Option<String> {
    let skews_clocks = |fault: &Fault| {
        let harm = fault.kind.harm();
        !harm.clocks_jump_by.is_zero() || harm.rate_error_percent > 0
    };
    let has_jobs = matches!(scenario.workload.arrivals, Arrivals::Scheduled(_));
    let network = &scenario.network;
    let reason = if !network.links.is_empty() || network.topology.is_some() {
        "configures single links, but on madsim all links share one latency and loss rate"
    } else if !is_uniform(network.delay) {
        "has a network delay that is neither constant nor uniform, which madsim cannot simulate"
    } else if network.duplicate_percent > 0 {
        "duplicates messages, which madsim cannot simulate"
    } else if scenario.workload.reads > 0 {
        "has readers, but async locks are exclusive"
    } else if scenario.workload.aged {
        "starts with large counters, which only simulated servers can be given"
    } else if has_jobs && scenario.faults.iter().any(skews_clocks) {
        "skews the clocks of scheduled jobs, but the application of an async lock uses true time"
    } else {
        return hosted::unsupported_setting(scenario).map(|reason| format!("it {reason}"));
    };
    Some(format!("it {reason}"))
}
