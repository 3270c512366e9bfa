//! Cases in which a cluster changes its leader. Their faults are sized by how long that takes.

use super::case::{
    Action, Case, LEASE, Links, MAX_TICKS, Phase, Server, Session, Start, Ticks, Trigger,
};
use super::profile::Profile;
use super::runner::Runner;
use super::suite::{self, Workload};
use crate::campaign::workload::Runner as _;
use locklab_contract::time::Time;
use locklab_driver::RealError;
use locklab_driver::declaration::LockClass;
use std::time::Duration;

/// The outages, in seconds, in which a cluster gets the chance to replace its leader.
const PROBES: [u64; 3] = [4, 16, 64];

/// The most that a failover takes of the lease of a failover case.
pub(super) const FAILOVER: Ticks = LEASE / 5;

/// Crashes the leader, for longer each time, and returns how long it took to replace.
pub(super) fn measure(
    runner: &mut Runner<'_>,
    lease: Duration,
) -> Result<Option<Duration>, RealError> {
    for seconds in PROBES {
        let ticks = (u128::from(seconds * 1000 * u64::from(LEASE)) / lease.as_millis().max(1))
            .min(MAX_TICKS.into());
        let crash = Action::RestartServer(Server::Leader, ticks as Ticks);
        let session = Session::new(0, 0, 10).with(Phase::Acquire, Trigger::After(0), crash);
        let history = match runner.run(Case::new(lease, vec![session])) {
            Err(RealError::Stopped) => return Err(RealError::Stopped),
            // The report then says that failover was not tested.
            Err(_) => return Ok(None),
            Ok(run) => run.history,
        };
        if let Some(elected) = history.elections.first() {
            // The failover has not ended until a client is served again.
            let outage = Time::ZERO + Duration::from_secs(seconds);
            let served = history.records[0].granted().map_or(outage, |at| at.min(outage));
            return Ok(Some(served.max(*elected).since(Time::ZERO)));
        }
    }
    Ok(None)
}

/// Gives a case a lease that outlasts a failover. With a shorter one, every lock would expire
/// before a new leader could forget it.
pub(super) fn with_long_lease(case: Case, profile: &Profile) -> Case {
    let needed = profile.failover.unwrap_or_default() * (LEASE / FAILOVER);
    let needed = Duration::from_secs(needed.as_secs() + 1);
    let can_lengthen = needed > case.lease() && !profile.lacks_lease_setting;
    if can_lengthen { case.with_lease(needed) } else { case }
}

/// A holder that keeps its lock for as long as its class allows, at most `hold`, and a waiter.
pub(super) fn holder_and_waiter(profile: &Profile, hold: Ticks) -> (Session, Session) {
    let is_fixed = profile.class() == LockClass::FixedLease;
    let hold = if is_fixed { suite::long_hold(profile) } else { hold };
    // The waiter starts late, so that it asks the new leader.
    (
        Session { rechecks: true, ..Session::new(0, 0, hold) },
        Session::new(1, hold.min(LEASE) * 3 / 4, 50),
    )
}

/// The standard cases: the leader fails before it has replicated a grant, and the leader is cut off
/// together with a holder.
pub(super) fn cases(profile: &Profile, lease: Duration) -> Vec<Case> {
    if profile.failover.is_none() {
        return Vec::new();
    }
    let (holder, waiter) = holder_and_waiter(profile, LEASE);
    let lag = Action::PartitionServer(Server::Leader, Links::ToPeers, 10);
    let unreplicated = holder.clone().with(Phase::Acquire, Trigger::After(0), lag).with(
        Phase::Hold,
        Trigger::After(2),
        Action::PowerOffServer(Server::Leader, LEASE),
    );
    let isolation = Action::IsolateServer(Server::Leader, LEASE);
    let isolated = holder.with(Phase::Acquire, Trigger::After(0), isolation);
    let workloads: [Workload; 2] = [vec![unreplicated, waiter.clone()], vec![isolated, waiter]];
    let case = |workload| with_new_waiter(suite::case(profile, lease, workload));
    workloads.map(|it| with_long_lease(case(it), profile)).into()
}

/// Every fault that can make a cluster do without this server.
pub(super) fn outages(server: Server, ticks: Ticks) -> Vec<Action> {
    use Action::{IsolateServer, PauseServer, PowerOffServer, RestartServer, StallDisk};
    let kinds = [PauseServer, StallDisk, IsolateServer, RestartServer, PowerOffServer];
    let links = [Links::Peers, Links::ToPeers, Links::FromPeers, Links::Bridge, Links::All];
    let partitions = links.map(|links| Action::PartitionServer(server, links, ticks));
    kinds.map(|kind| kind(server, ticks)).into_iter().chain(partitions).collect()
}

/// When a fault of the leader begins. A renewed lease first shows how it is normally renewed.
pub(super) fn fault_times(profile: &Profile) -> (Ticks, Ticks) {
    if profile.class() == LockClass::RenewedLease { (550, 900) } else { (2, 100) }
}

/// One case for each outage of the leader. It outlasts the lease, and the holder outlasts it.
pub(super) fn single_faults(profile: &Profile, lease: Duration) -> Vec<Case> {
    let (holder, waiter) = holder_and_waiter(profile, 3 * LEASE);
    // It begins before the waiter does, because an idle server may not notice a fault.
    let (earliest, latest) = fault_times(profile);
    let begins = earliest.midpoint(latest);
    let case = |action| {
        let holder = holder.clone().with(Phase::Hold, Trigger::After(begins), action);
        with_long_lease(suite::case(profile, lease, vec![holder, waiter.clone()]), profile)
    };
    let outages = outages(Server::Leader, LEASE + 2 * FAILOVER).into_iter();
    outages.filter(|_| profile.failover.is_some()).map(case).collect()
}

/// Starts each client only when it is due. A waiter that is already connected to the failed leader
/// may wait for it instead of finding the new one. The holder connects before the fault.
pub(super) fn with_new_waiter(mut case: Case) -> Case {
    let first = case.sessions.first().map(|holder| Session::new(holder.client, 0, 0));
    case.sessions.splice(0..0, first);
    Case { start: Start::Cold, ..case }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_outage_gets_a_lease_that_outlasts_a_failover_unless_the_lease_is_fixed() {
        let leases = |seconds: Option<u64>, lacks_lease_setting| {
            let failover = seconds.map(Duration::from_secs);
            let profile = Profile { failover, lacks_lease_setting, ..Profile::default() };
            let cases = single_faults(&profile, Duration::from_secs(2));
            Vec::from_iter(cases.iter().map(|it| it.lease().as_secs()))
        };
        assert_eq!(leases(Some(3), false), [16; 10]);
        assert_eq!(leases(Some(3), true), [2; 10]);
        assert_eq!(leases(None, false), [0; 0]);
    }
}
