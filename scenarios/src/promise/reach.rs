//! Which parts of the system a fault can affect, and for how long it can pause nodes.

use crate::scenario::Scenario;
use locklab_contract::contract::Trigger;
use locklab_sim::fault::{
    Fault, FaultAction, FaultDuration, LinkSelector, StrikeTime, Target, Targets,
};
use std::borrow::Cow;
use std::iter;
use std::time::Duration;

/// Expands each recurring fault into one fault per injection. A fault that is active for more than
/// half of its period is treated as lasting until the heal, because a process that is paused most
/// of the time makes no progress.
pub(super) fn with_each_injection(scenario: &Scenario) -> Cow<'_, Scenario> {
    if scenario.faults.iter().all(|fault| fault.when.every().is_none()) {
        return Cow::Borrowed(scenario);
    }
    let strikes = |fault: &Fault| match fault.when.every() {
        None => vec![fault.clone()],
        Some(every) if fault.kind.lasting() > FaultDuration::For(every / 2) => {
            let mut kind = fault.kind.clone();
            *kind.lasting_mut() = FaultDuration::UntilHeal;
            vec![Fault { when: StrikeTime::At(fault.when.delay()), kind }]
        }
        Some(every) => {
            let at = |moment| Fault { when: StrikeTime::At(moment), kind: fault.kind.clone() };
            let moments =
                iter::successors(Some(fault.when.delay()), |moment| Some(*moment + every));
            moments.take_while(|moment| *moment < scenario.heal_at).map(at).collect()
        }
    };
    let faults = scenario.faults.iter().flat_map(strikes).collect();
    Cow::Owned(Scenario { faults, ..scenario.clone() })
}

/// A kind of node.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum NodeKind {
    Clients,
    Servers,
    Storage,
}

/// Returns true if a fault can target a node of this kind. Link faults target no node.
pub(super) fn reaches(fault: &Fault, part: NodeKind) -> bool {
    let targets = fault.kind.on_nodes();
    targets.is_some_and(|targets| targets.0.iter().any(|target| can_be(*target, &fault.when, part)))
}

/// Returns true if a link fault can have a node of this kind at one end.
pub(super) fn cuts_off(fault: &Fault, part: NodeKind) -> bool {
    let groups = fault.kind.targets();
    // A predefined partition names no nodes, and divides the servers.
    groups.is_empty() && part == NodeKind::Servers
        || groups.iter().flat_map(|it| &it.0).any(|target| can_be(*target, &fault.when, part))
}

/// Returns true if a fault requires servers: it is triggered by a server event, targets only
/// servers, or has only servers on one side of a cut.
pub(crate) fn is_for_servers(fault: &Fault) -> bool {
    let needs_servers =
        |event: Trigger| event.is_reported_by_servers() || event.is_seen_in_states();
    let waits = fault.when.event().is_some_and(|(event, _)| needs_servers(event));
    let only_servers = |targets: &&Targets| {
        let others = [NodeKind::Clients, NodeKind::Storage];
        targets
            .0
            .iter()
            .all(|target| !others.iter().any(|part| can_be(*target, &fault.when, *part)))
    };
    let parts_servers =
        matches!(fault.kind.does(), FaultAction::ToLinks(LinkSelector::Shape(_), _));
    waits || parts_servers || fault.kind.targets().iter().any(only_servers)
}

fn can_be(target: Target, when: &StrikeTime, part: NodeKind) -> bool {
    match target {
        Target::Holder
        | Target::NextWaiter
        | Target::Client(_)
        | Target::Clients
        | Target::ClientMinority
        | Target::ClientMajority => part == NodeKind::Clients,
        Target::Leader
        | Target::Server(_)
        | Target::Minority
        | Target::Majority
        | Target::Servers
        | Target::Followers
        | Target::LeaderMinority
        | Target::OtherMajority
        | Target::LeaderMajority
        | Target::OtherMinority => part == NodeKind::Servers,
        Target::Storage => part == NodeKind::Storage,
        Target::All => true,
        Target::Subject => when.event().is_none_or(|(event, _)| part == seen_at(event)),
    }
}

/// Returns the kind of node at which an event occurs.
fn seen_at(event: Trigger) -> NodeKind {
    if matches!(event, Trigger::Read | Trigger::Written | Trigger::Rejected) {
        NodeKind::Storage
    } else if event.is_reported_by_servers() {
        NodeKind::Servers
    } else {
        NodeKind::Clients
    }
}

/// Returns the longest continuous pause of a node of this kind. A fault triggered by an event may
/// directly follow any other, so all durations are then summed. Faults at fixed times add up only
/// if they overlap or adjoin.
pub(super) fn standstill(scenario: &Scenario, part: NodeKind) -> Duration {
    let stands = |fault: &&Fault| fault.kind.harm().stands_still && reaches(fault, part);
    let standing: Vec<(Option<Duration>, Duration)> =
        scenario.faults.iter().filter(stands).map(|fault| window(fault, scenario)).collect();
    if standing.iter().any(|(begins, _)| begins.is_none()) {
        return standing.iter().map(|(_, lasts)| *lasts).sum();
    }
    let mut known: Vec<(Duration, Duration)> = standing
        .into_iter()
        .filter_map(|(begins, lasts)| begins.map(|begins| (begins, begins + lasts)))
        .collect();
    known.sort_unstable();
    let mut longest = Duration::ZERO;
    let mut chain = (Duration::ZERO, Duration::ZERO);
    for (begins, ends) in known {
        chain = if begins <= chain.1 { (chain.0, chain.1.max(ends)) } else { (begins, ends) };
        longest = longest.max(chain.1 - chain.0);
    }
    longest
}

/// Returns the start time of a fault, if it is known, and its maximum duration.
fn window(fault: &Fault, scenario: &Scenario) -> (Option<Duration>, Duration) {
    let begins = fault.when.moment();
    let left = scenario.heal_at.saturating_sub(begins.unwrap_or_default());
    let lasts = match fault.kind.lasting() {
        FaultDuration::For(lasting) => lasting.min(left),
        FaultDuration::UntilHeal | FaultDuration::ForEver => left,
    };
    (begins, lasts)
}
