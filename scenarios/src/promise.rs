//! Checks whether a scenario satisfies the assumptions of a promise.
//!
//! The check is conservative. A role is assumed to fall on the worst node that can have it, faults
//! that can accumulate do so, and a slow process counts as paused for as long as it is slow. A
//! scenario that passes therefore certainly satisfies the assumptions, and a violation in it is a
//! bug in the lock or in Locklab.
//!
//! # Design
//!
//! A recurring fault counts as all of its injections, and as permanent if its targets are affected
//! for longer than they are left alone. A client that keeps working after it is notified of a loss
//! (`works_on`) counts as paused for that time.
//!
//! The time that progress takes depends on the settings, the workload and the network together. A
//! promise states how quickly the lock changes hands (`Pace`) and how slow and lossy the network
//! may be, and the scenario decides whether that is enough. Tests run each lock at this limit and
//! beyond it, so that a promise cannot assume more than it needs.

mod breach;
pub mod finite_work;
mod pace;
mod reach;
mod retransmission;
#[cfg(test)]
mod tests;

use crate::any_lock::AnyLock;
use crate::scenario::Scenario;
pub use breach::OutsidePromise;
use breach::{Breach, Premise};
use locklab_contract::application::Arrivals;
use locklab_contract::contract::{Assumption, Fencing, Guarantee, OperatorAct, Promise};
use locklab_contract::text::percent::Percent;
use locklab_sim::RunOutcome;
use locklab_sim::fault::{DiskLoss, Fault, FaultDuration, Target};
use locklab_sim::network::{Delay, Topology};
pub(crate) use pace::time_needed;
pub(crate) use reach::is_for_servers;
use reach::{NodeKind, reaches, standstill, with_each_injection};
use std::time::Duration;

/// Checks that the scenario satisfies every assumption of the promise.
///
/// # Errors
///
/// Returns the violated assumption and the cause.
pub fn inside(promise: &Promise, scenario: &Scenario) -> Result<(), OutsidePromise> {
    scenario.as_if_all_were_alike().iter().try_for_each(|scenario| {
        let scenario = &*with_each_injection(scenario);
        implicit_assumptions(promise.guarantee, scenario)?;
        promise.assumes.iter().try_for_each(|assumption| {
            let violated =
                |breach| OutsidePromise { premise: Premise::Declared(*assumption), breach };
            if let Assumption::DelayAtMost(_) = assumption {
                retransmission::is_unneeded(promise.guarantee, scenario).map_err(violated)?;
            }
            keeps(*assumption, scenario).map_err(violated)
        })
    })
}

/// An assumption as a clause for reports, in the singular where its limit is one.
pub fn describe(assumption: Assumption) -> String {
    match assumption {
        Assumption::ClientsAtMost(1) => "only one client uses the lock".to_owned(),
        _ => assumption.to_string(),
    }
}

/// The assumption that puts a scenario outside the promises of a guarantee, and how it is violated.
/// `None` if the scenario is inside one of them, or the guarantee is never promised.
pub fn violated_assumption(
    promises: &[Promise],
    guarantee: Guarantee,
    scenario: &Scenario,
) -> Option<String> {
    let promises = promises.iter().filter(|promise| promise.guarantee == guarantee);
    let errors: Option<Vec<OutsidePromise>> =
        promises.map(|it| inside(it, scenario).err()).collect();
    errors?.first().map(ToString::to_string)
}

/// Checks what every promise of a guarantee assumes, because no lock could keep it otherwise.
fn implicit_assumptions(guarantee: Guarantee, scenario: &Scenario) -> Result<(), OutsidePromise> {
    let (premise, checked) = match guarantee {
        // A client that gives up a lock may free it at once, so no margin covers further work.
        Guarantee::MutualExclusion => {
            let works_on = scenario.workload.works_on;
            (Premise::WorkStopsOnLoss, within(Duration::ZERO, works_on, "it continues for"))
        }
        // A scheduler with one thread delays a job for as long as the others run.
        Guarantee::NoDoubleRun => match (scenario.workload.arrivals, scenario.workload.locks) {
            (Arrivals::Scheduled(_), jobs @ 2..) => {
                (Premise::NoJobWaits, Err(Breach::SharedScheduler(jobs)))
            }
            _ => return Ok(()),
        },
        Guarantee::Progress => {
            (Premise::PartitionsHeal, none(scenario, Fault::is_permanent_partition))
        }
        _ => return Ok(()),
    };
    checked.map_err(|breach| OutsidePromise { premise, breach })
}

/// The guarantees that a lock promises in a scenario.
pub fn promised(lock: &dyn AnyLock, scenario: &Scenario) -> Vec<Guarantee> {
    let promises = lock.promises();
    let inside = promises.iter().filter(|promise| inside(promise, scenario).is_ok());
    let mut guarantees: Vec<Guarantee> = inside.map(|promise| promise.guarantee).collect();
    guarantees.sort_unstable();
    guarantees.dedup();
    guarantees
}

/// Returns the violations that fail a run: those of these promised guarantees, and a node's panic.
pub(crate) fn failures(outcome: &RunOutcome, promised: &[Guarantee]) -> Vec<Guarantee> {
    let verdicts = outcome.verdicts.iter();
    let failed = verdicts
        .filter(|(guarantee, it)| it.is_panic() || it.is_broken() && promised.contains(guarantee));
    failed.map(|(guarantee, _)| *guarantee).collect()
}

/// Returns the parts of the system that a node fault can affect: `clients`, `servers`, `storage`.
/// Empty for a link fault.
pub fn strikes(fault: &Fault) -> Vec<&'static str> {
    let parts = [
        (NodeKind::Clients, "clients"),
        (NodeKind::Servers, "servers"),
        (NodeKind::Storage, "storage"),
    ];
    parts.into_iter().filter(|(part, _)| reaches(fault, *part)).map(|(_, name)| name).collect()
}

/// Returns true if an operator's action can affect a lock, which is the case if one of its promises
/// assumes that the action never happens.
pub(crate) fn feels_operator(lock: &dyn AnyLock, act: OperatorAct) -> bool {
    let assumed = match act {
        OperatorAct::EndSession => Assumption::NoSessionEnded,
        OperatorAct::DeleteLocks => Assumption::NoLockDeleted,
    };
    lock.promises().iter().any(|promise| promise.assumes.contains(&assumed))
}

/// Returns true if a scenario without recurring faults or per-client workloads satisfies an
/// assumption.
pub(crate) fn satisfies(assumption: Assumption, scenario: &Scenario) -> bool {
    keeps(assumption, scenario).is_ok()
}

/// Checks that the scenario satisfies one assumption.
fn keeps(assumption: Assumption, scenario: &Scenario) -> Result<(), Breach> {
    match assumption {
        Assumption::ClientPauseAtMost(most) => client_pause(most, scenario),
        Assumption::ServerPauseAtMost(most) => server_pause(most, scenario),
        Assumption::SyncAtMost(most) => within(most, scenario.sync_time, "a sync takes"),
        Assumption::DelayAtMost(most) => within(most, delay(scenario), "a message may take"),
        Assumption::UsualDelayAtMost(most) => {
            within(most, usual_delay(scenario)?, "a message typically takes up to")
        }
        Assumption::ClockRateWithinPercent(percent) => {
            none(scenario, |fault| fault.kind.harm().rate_error_percent > percent)
        }
        Assumption::ClocksJumpAtMost(most) => {
            jumps(most, scenario, &[NodeKind::Servers, NodeKind::Clients])
        }
        Assumption::DisksKeepSyncedWrites => remembers(scenario, NodeKind::Servers),
        Assumption::StorageKeepsWrites => remembers(scenario, NodeKind::Storage),
        Assumption::DisksKeepUnsyncedWrites => {
            none(scenario, |fault| loss(fault, NodeKind::Servers) != DiskLoss::Kept)
        }
        Assumption::ServersStayUp => none(scenario, |fault| crashes(fault, NodeKind::Servers)),
        Assumption::ServersGoneAtMost(most) => match servers_gone(scenario, most) {
            gone if gone <= most => Ok(()),
            _ => none(scenario, |fault| is_for_ever(fault, NodeKind::Servers)),
        },
        Assumption::StorageComesBack => {
            none(scenario, |fault| is_for_ever(fault, NodeKind::Storage))
        }
        Assumption::ClientsStayUp => none(scenario, |fault| crashes(fault, NodeKind::Clients)),
        Assumption::ClientsComeBack => {
            none(scenario, |fault| is_for_ever(fault, NodeKind::Clients))
        }
        Assumption::ClientDisksKeepSyncedWrites => remembers(scenario, NodeKind::Clients),
        Assumption::ClientClocksJumpAtMost(most) => jumps(most, scenario, &[NodeKind::Clients]),
        Assumption::ServerClocksJumpAtMost(most) => jumps(most, scenario, &[NodeKind::Servers]),
        Assumption::NoPartition => none(scenario, |fault| fault.kind.harm().cuts),
        Assumption::OutageAtMost(most) => retransmission::outage(most, scenario),
        Assumption::NoReset => none(scenario, |fault| fault.kind.harm().resets),
        Assumption::NoLoss => {
            share(scenario, 0, |percents| percents.0, "are lost")?;
            none(scenario, |fault| fault.kind.harm().loses)
        }
        Assumption::LosslessLinks => lossless_links(scenario),
        Assumption::UsualLossAtMostPercent(most) => {
            share(scenario, most, |percents| percents.0, "are lost")
        }
        Assumption::NoDuplication => {
            share(scenario, 0, |percents| percents.1, "are duplicated")?;
            none(scenario, |fault| fault.kind.harm().duplicates)
        }
        Assumption::FencingAtLeast(least) => fenced(least, scenario.fencing),
        Assumption::HoldAtMost(most) => hold(most, scenario),
        Assumption::OneLockAtATime => one_at_a_time(scenario),
        Assumption::ReadsAtMostPercent(most) => match scenario.workload.reads {
            reads if reads <= most => Ok(()),
            reads => Err(Breach::ReadOnlyPercent(reads)),
        },
        Assumption::ClientsAtMost(most) => match scenario.clients {
            clients if clients <= most as usize => Ok(()),
            clients => Err(Breach::Clients(clients)),
        },
        Assumption::TimeFor(pace) => pace::fits(pace, scenario),
        Assumption::TimeForUndeclaredPace { recovery } => pace::fits_assumed(recovery, scenario),
        Assumption::TimeForQuestions(every) => pace::keeps_up(every, scenario),
        Assumption::ServiceTimeAtMost(most) => {
            within(most, scenario.service_time.usual(), "it takes")
        }
        Assumption::NoSessionEnded => no_operator(scenario, OperatorAct::EndSession),
        Assumption::NoLockDeleted => no_operator(scenario, OperatorAct::DeleteLocks),
    }
}

/// Checks the limit on client pauses. Working on after a loss notification is as harmful as a pause
/// of the same length.
fn client_pause(most: Duration, scenario: &Scenario) -> Result<(), Breach> {
    let late = standstill(scenario, NodeKind::Clients) + scenario.workload.works_on;
    within(most, late, "a client may pause for")
}

/// Checks the limit on server pauses. To other nodes, a server that is syncing or processing a
/// message appears paused.
fn server_pause(most: Duration, scenario: &Scenario) -> Result<(), Breach> {
    let busy = scenario.sync_time.max(scenario.service_time.longest());
    within(most, standstill(scenario, NodeKind::Servers).max(busy), "a server may pause for")
}

fn lossless_links(scenario: &Scenario) -> Result<(), Breach> {
    share(scenario, 0, |percents| percents.0, "are lost")?;
    none(scenario, |fault| {
        let harm = fault.kind.harm();
        harm.cuts || harm.loses && harm.kills.is_none()
    })
}

fn no_operator(scenario: &Scenario, act: OperatorAct) -> Result<(), Breach> {
    none(scenario, |fault| fault.kind.harm().operator == Some(act))
}

fn within(most: Duration, found: Duration, what: &'static str) -> Result<(), Breach> {
    if found <= most {
        return Ok(());
    }
    Err(Breach::TooLong { what, found })
}

/// Fails if any of the scenario's faults matches the predicate.
fn none(scenario: &Scenario, like: impl Fn(&Fault) -> bool) -> Result<(), Breach> {
    match scenario.faults.iter().find(|fault| like(fault)) {
        None => Ok(()),
        Some(fault) => Err(Breach::Fault(Box::new(fault.kind.clone()))),
    }
}

/// Checks that all faults together move the wall clocks of these kinds of node by at most `most`.
fn jumps(most: Duration, scenario: &Scenario, parts: &[NodeKind]) -> Result<(), Breach> {
    let by = |fault: &Fault| match parts.iter().any(|part| reaches(fault, *part)) {
        true => fault.kind.harm().clocks_jump_by,
        false => Duration::ZERO,
    };
    if most.is_zero() {
        return none(scenario, |fault| !by(fault).is_zero());
    }
    let all = scenario.faults.iter().map(by).fold(Duration::ZERO, Duration::saturating_add);
    within(most, all, "they may jump by")
}

/// Returns the effect of a fault on the disks of this kind of node.
fn loss(fault: &Fault, part: NodeKind) -> DiskLoss {
    fault.kind.harm().kills.filter(|_| reaches(fault, part)).unwrap_or_default()
}

/// Checks that no node of this kind loses synced writes.
fn remembers(scenario: &Scenario, part: NodeKind) -> Result<(), Breach> {
    // A disk that lies about syncs loses synced writes in a power failure.
    let lies = |fault: &Fault| fault.kind.harm().disks_lie && reaches(fault, part);
    let lies = scenario.faults.iter().any(lies);
    none(scenario, |fault| match loss(fault, part) {
        DiskLoss::Kept => false,
        DiskLoss::UnsyncedLost => lies,
        DiskLoss::Wiped => true,
    })
}

/// Returns true if a fault crashes nodes of this kind permanently.
fn is_for_ever(fault: &Fault, part: NodeKind) -> bool {
    crashes(fault, part) && fault.kind.lasting() == FaultDuration::ForEver
}

/// Returns the number of servers that can be down permanently. A minority target counts as
/// `minority` servers, and at least one, so a promise that tolerates any permanent failure
/// tolerates a minority.
fn servers_gone(scenario: &Scenario, minority: u32) -> u32 {
    let faults = scenario.faults.iter().filter(|fault| is_for_ever(fault, NodeKind::Servers));
    let targets = faults.filter_map(|fault| fault.kind.on_nodes()).flat_map(|targets| &targets.0);
    let gone = targets.map(|target| match target {
        Target::Holder
        | Target::NextWaiter
        | Target::Client(_)
        | Target::Clients
        | Target::ClientMinority
        | Target::ClientMajority
        | Target::Storage => 0,
        Target::Leader | Target::Server(_) | Target::Subject => 1,
        Target::Minority | Target::OtherMinority | Target::LeaderMinority => minority.max(1),
        Target::Servers
        | Target::Followers
        | Target::Majority
        | Target::OtherMajority
        | Target::LeaderMajority
        | Target::All => u32::MAX,
    });
    gone.fold(0, u32::saturating_add)
}

fn crashes(fault: &Fault, part: NodeKind) -> bool {
    fault.kind.harm().kills.is_some() && reaches(fault, part)
}

/// Checks that no link loses or duplicates more than `most` percent of its messages in the absence
/// of faults.
fn share(
    scenario: &Scenario,
    most: u32,
    of: impl Fn((u32, u32)) -> u32,
    what: &'static str,
) -> Result<(), Breach> {
    let network = &scenario.network;
    let links = network.links.iter().map(|link| (link.loss_percent, link.duplicate_percent));
    let all = links.chain([(network.loss_percent, network.duplicate_percent)]);
    match all.map(of).map(Percent::from_field).max() {
        Some(percent) if percent > Percent::whole(most) => Err(Breach::Messages { percent, what }),
        _ => Ok(()),
    }
}

/// Returns the maximum message delay: the slowest link plus all faults that delay messages. It also
/// includes pauses of the storage, and the time by which a storage sync exceeds a server sync.
pub(crate) fn delay(scenario: &Scenario) -> Duration {
    let more = scenario.faults.iter().map(|fault| fault.kind.harm().delays_by);
    slowest(scenario, Delay::longest)
        + more.sum::<Duration>()
        + standstill(scenario, NodeKind::Storage)
        + scenario.storage_sync_time.unwrap_or_default().saturating_sub(scenario.sync_time)
}

fn usual_delay(scenario: &Scenario) -> Result<Duration, Breach> {
    Ok(slowest(scenario, Delay::usual).saturating_add(retransmission::mean_wait(scenario)?))
}

/// The maximum number of messages queued at a server per client, including those that other servers
/// send on its behalf.
const IN_LINE: usize = 4;

/// Returns the fault-free delay of a message on the slowest link, including the time that it is
/// queued at a server.
fn slowest(scenario: &Scenario, of: impl Fn(Delay) -> Duration) -> Duration {
    let network = &scenario.network;
    let places = network.topology.iter().flat_map(Topology::delays).map(&of);
    let links = network.links.iter().map(|link| of(link.delay)).chain(places);
    let line = u32::try_from(scenario.clients * IN_LINE).unwrap_or(u32::MAX);
    let served = of(scenario.service_time).saturating_mul(line);
    let usual = if network.topology.is_some() { Duration::ZERO } else { of(network.delay) };
    // With group commit, a message waits for the sync in progress and for the next one.
    let synced = scenario.sync_time.saturating_mul(2 * u32::from(scenario.group_commit));
    links.fold(usual, Duration::max).saturating_add(served).saturating_add(synced)
}

fn fenced(least: Fencing, fencing: Fencing) -> Result<(), Breach> {
    if fencing >= least {
        return Ok(());
    }
    Err(Breach::Fencing(fencing))
}

fn hold(most: Duration, scenario: &Scenario) -> Result<(), Breach> {
    one_at_a_time(scenario)?;
    within(most, longest_section(scenario), "a critical section may take")
}

/// The longest time that a section takes: an upgrade waits for the other readers, and a
/// downgrade is followed by a second period of work.
fn longest_section(scenario: &Scenario) -> Duration {
    let workload = &scenario.workload;
    let times = 1 + u32::from(workload.upgrades > 0) + u32::from(workload.downgrades);
    scenario.workload.hold.longest.saturating_mul(times)
}

fn one_at_a_time(scenario: &Scenario) -> Result<(), Breach> {
    match scenario.workload.locks_at_once {
        0 | 1 => Ok(()),
        _ => Err(Breach::SeveralLocks),
    }
}
