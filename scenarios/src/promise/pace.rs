//! Estimates how long a lock needs to serve every waiter, and compares that with the progress
//! bound.
//!
//! The estimate uses the lock's [recovery and handover times](Pace) and the scenario's workload and
//! network. With a queue, each client waits for one turn of every other client. With polling,
//! waiting times have a long tail: one client in 100,000 waits more than ten turns per client,
//! provided that owners leave the lock free long enough for others to find it.

use super::{Breach, NodeKind, is_for_ever, longest_section, slowest};
use crate::scenario::Scenario;
use locklab_contract::application::Arrivals;
use locklab_contract::contract::Pace;
use locklab_contract::text::percent::Percent;
use locklab_sim::fault::Target;
use std::time::Duration;

/// When the next owner is random, nearly all waits end within this many turns per client.
const TURNS: u32 = 10;

/// The minimum time for which a client is assumed to wait for a lock, when estimating how much the
/// application's retry delays add.
const PATIENCE: Duration = Duration::from_millis(600);

/// Checks that the scenario's progress bound is at least the time that the lock needs.
pub(super) fn fits(pace: Pace, scenario: &Scenario) -> Result<(), Breach> {
    let needed = needed(pace, scenario)?;
    if needed <= scenario.progress_within {
        return Ok(());
    }
    Err(Breach::BoundTooShort { needed, bound: scenario.progress_within })
}

/// Like [`fits`], for a lock that declares no pace.
pub(super) fn fits_assumed(recovery: Option<Duration>, scenario: &Scenario) -> Result<(), Breach> {
    stays_in_demand(scenario)?;
    fits(Pace::assumed(recovery.ok_or(Breach::NoLease)?), scenario)
}

/// Checks that clients keep requesting every lock. A lock that declares no pace may remove a
/// crashed owner only when another client requests the lock.
fn stays_in_demand(scenario: &Scenario) -> Result<(), Breach> {
    let permanent = scenario.faults.iter().filter(|it| is_for_ever(it, NodeKind::Clients));
    let targets = permanent.filter_map(|it| it.kind.on_nodes()).flat_map(|it| &it.0);
    let lost = targets.map(|target| match target {
        Target::Holder | Target::NextWaiter | Target::Subject | Target::Client(_) => 1,
        _ => scenario.clients,
    });
    let workload = &scenario.workload;
    let is_busy = lost.sum::<usize>() < scenario.clients
        && workload.sections.is_none()
        && workload.arrivals == Arrivals::Closed
        && workload.purpose.is_none()
        && workload.locks <= 3
        && workload.think.longest <= Duration::from_secs(2);
    is_busy.then_some(()).ok_or(Breach::NoDemand)
}

/// Returns the time within which nearly every waiting client is granted the lock, if there
/// is such a bound.
pub(crate) fn time_needed(pace: Pace, scenario: &Scenario) -> Option<Duration> {
    needed(pace, scenario).ok()
}

fn needed(pace: Pace, scenario: &Scenario) -> Result<Duration, Breach> {
    keeps_up(pace.repeat, scenario)?;
    let workload = &scenario.workload;
    let others = u32::try_from(scenario.clients.saturating_sub(1)).unwrap_or(u32::MAX);
    // A storage request lost to a fault is retried while the lock stays held. A client that was
    // denied because of the fault may also be about to start its retry delay.
    let recovery = pace.recovery.saturating_add(workload.storage_timeout);
    let recovery = recovery.saturating_add(workload.retry.longest);
    let recovery = recovery.saturating_add(unlucky(pace, scenario)?);
    let (shortest, longest) = (workload.hold.shortest, longest_section(scenario));
    let change = change(pace, scenario)?;
    if pace.line && longest.saturating_add(change).saturating_mul(others) <= pace.patience {
        let turn = longest.saturating_add(change);
        return Ok(recovery.saturating_add(turn.saturating_mul(others + 1)));
    }
    if others == 0 {
        return Ok(recovery.saturating_add(change));
    }
    let Some(poll) = pace.poll else {
        return Err(Breach::WaitersTimeOut(pace.patience));
    };
    let rest = poll / 3;
    let think = match workload.arrivals {
        Arrivals::Closed => workload.think.shortest,
        Arrivals::Scheduled(interval) => interval,
        // The next section may have arrived already.
        Arrivals::Fixed(_) | Arrivals::Poisson(_) => Duration::ZERO,
    };
    if think < rest {
        return Err(Breach::HolderRetriesFirst { think, rest });
    }
    let hold = (shortest / 2).saturating_add(longest / 2);
    let turn = hold.saturating_add(change).saturating_add(poll / 6);
    let turns = turn.saturating_mul(TURNS).saturating_mul(others.saturating_add(1));
    let breaks = share(turns, workload.retry.longest, pace.patience.max(PATIENCE));
    Ok(recovery.saturating_add(turns).saturating_add(breaks))
}

/// Returns the time in which every client completes this many critical sections, even if they all
/// run one after the other and the lock is idle for a whole polling interval before each.
pub(super) fn needed_for_all(
    pace: Pace,
    scenario: &Scenario,
    sections: u32,
) -> Result<Duration, Breach> {
    keeps_up(pace.repeat, scenario)?;
    let workload = &scenario.workload;
    let clients = u32::try_from(scenario.clients).unwrap_or(u32::MAX);
    let sum = |parts: &[Duration]| parts.iter().fold(Duration::ZERO, |a, b| a.saturating_add(*b));
    let idle = sum(&[pace.poll.unwrap_or_default(), workload.retry.longest]);
    let turn = sum(&[longest_section(scenario), change(pace, scenario)?, idle]);
    let cycle = sum(&[turn.saturating_mul(clients), workload.think.longest]);
    let recovery = sum(&[pace.recovery, workload.storage_timeout, unlucky(pace, scenario)?]);
    Ok(sum(&[recovery.saturating_mul(2), cycle.saturating_mul(sections)]))
}

/// Checks that servers can keep up with the retries of waiting clients. Otherwise their queues grow
/// without bound.
pub(super) fn keeps_up(repeat: Duration, scenario: &Scenario) -> Result<(), Breach> {
    let clients = u32::try_from(scenario.clients).unwrap_or(u32::MAX);
    let asked = scenario.service_time.usual().saturating_mul(clients);
    if asked <= repeat / 2 {
        return Ok(());
    }
    Err(Breach::Overload { needed: asked, repeat })
}

/// Returns the time for which a client blocks the others in addition to its work: its read and
/// write, the handover, and retries of lost messages.
fn change(pace: Pace, scenario: &Scenario) -> Result<Duration, Breach> {
    let lost = lost(scenario)?;
    let way = slowest(scenario, |delay| delay.plain() / 2 + delay.usual() / 2);
    let messages = |count: u32, repeat: Duration| {
        way.saturating_add(repeated(repeat, lost) / 2).saturating_mul(count)
    };
    let sync = scenario.sync_time;
    let stored = scenario.storage_sync_time.unwrap_or(sync);
    // A storage that fences reads also syncs their tokens.
    let data = messages(4, scenario.workload.storage_timeout).saturating_add(stored * 2);
    // An ownership query takes as long as an acquire.
    let rounds = scenario.workload.depth + u32::from(scenario.workload.asks_owner);
    let lock = messages(pace.messages, pace.repeat).saturating_mul(rounds);
    // A request waits for the sync in progress and for its own, as do the messages that servers
    // exchange about it. Each nested hold takes two requests.
    let requests = rounds + scenario.workload.depth.saturating_sub(1);
    let syncs = pace.messages.saturating_sub(2).max(2).saturating_mul(requests);
    Ok(data.saturating_add(lock).saturating_add(sync.saturating_mul(syncs)))
}

/// The percentage of messages that are lost on the worst link, rounded up.
pub(super) fn lost(scenario: &Scenario) -> Result<u32, Breach> {
    let network = &scenario.network;
    let losses = network.links.iter().map(|link| link.loss_percent).chain([network.loss_percent]);
    match losses.map(|lost| Percent::from_field(lost).ceil()).fold(0, u32::max) {
        lost if lost < 100 => Ok(lost),
        _ => Err(Breach::AllLost),
    }
}

/// Returns the mean time spent on retries until both a request and its reply are delivered.
fn repeated(repeat: Duration, lost: u32) -> Duration {
    let through = (100 - lost) * (100 - lost);
    repeat.saturating_mul(10_000 - through) / through
}

/// Returns the allowance for one unusually slow request: about one in 100,000 is retried for eleven
/// times the mean.
fn unlucky(pace: Pace, scenario: &Scenario) -> Result<Duration, Breach> {
    let repeat = pace.repeat.max(scenario.workload.storage_timeout);
    Ok(repeated(repeat, lost(scenario)?).saturating_mul(11))
}

/// `duration * part / whole`.
fn share(duration: Duration, part: Duration, whole: Duration) -> Duration {
    let nanos = duration.as_nanos().saturating_mul(part.as_nanos()) / whole.as_nanos().max(1);
    Duration::from_nanos(u64::try_from(nanos).unwrap_or(u64::MAX))
}
