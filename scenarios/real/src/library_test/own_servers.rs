//! The standard cases that put the user's own servers on trial: their durability, their compaction,
//! their expiry of leases, their changes of leader and their clocks.
//!
//! They are planned from what runs show, such as the length of a failover and the number of uses
//! after which a server rewrites its files. They assume nothing about the servers' library.

use super::case::{
    Action, BRIEF, Case, LEASE, LOCKS, Links, Phase, Server, Session, Ticks, Trigger,
};
use super::failover::{self, FAILOVER, with_long_lease};
use super::history::History;
use super::profile::Profile;
use super::runner::Runner;
use super::suite;
use locklab_driver::RealError;
use locklab_driver::declaration::LockClass;
use locklab_test_report::{TestReport, Warning};
use std::ops::Range;

/// The numbers of uses of a lock in which the servers get the chance to compact their files.
const USES: [usize; 2] = [32, 256];

/// The client that makes those uses.
const BUSY_CLIENT: usize = 2;

/// The downtime of a server that restarts at once.
const REBOOT: Ticks = 50;

/// How long a minority misses what the others store. A failover fits into that.
const LAG: Ticks = 2 * FAILOVER;

/// The downtime of a server that the others must do without.
const ABSENCE: Ticks = 2 * LEASE;

/// The time in which every server learns that a grant is committed.
const APPLIED: Ticks = FAILOVER / 2;

/// A jump of a clock. It exceeds the time in which a lock must recover.
const JUMP: i32 = 20 * LEASE as i32;

/// How soon after a grant its fault strikes.
const AT_GRANT: Trigger = Trigger::After(2);

const AT_ONCE: Trigger = Trigger::After(0);

/// Uses of a lock after which the servers have rewritten a file.
#[derive(Clone, Copy)]
struct Churn {
    uses: usize,
    lasts: Ticks,
}

/// Returns the cases, the most basic first. Warns if the servers never compact their files.
pub(super) fn cases(
    runner: &mut Runner<'_>,
    report: &mut TestReport,
) -> Result<Vec<Case>, RealError> {
    let profile = &runner.profile.clone();
    if !profile.has_own_servers || profile.has_quorum {
        return Ok(Vec::new());
    }
    let mut workloads = Vec::new();
    if profile.keeps_locks.restart {
        workloads.extend(durability(profile));
        match churn(runner)? {
            Some(churn) => {
                report.declares.push("servers that compact their files".to_owned());
                workloads.extend(compaction(profile, churn));
            }
            None => report.warnings.0.push(Warning::new(
                "no-server-compacted-its-files",
                format!(
                    "no server replaced or shortened a file within {} grants, so compaction was not \
                     tested; if the servers take snapshots, make those more frequent",
                    USES[1]
                ),
            )),
        }
    }
    workloads.extend(profile.keeps_time.then(|| clocks(profile)).into_iter().flatten());
    workloads.extend(profile.failover.map(|_| leadership(profile)).into_iter().flatten());
    let cases = workloads.into_iter().map(|it| case(profile, it));
    let races = expiry(runner)?.into_iter().flat_map(|expired| expiry_races(profile, expired));
    let races = races.map(|it| suite::case(profile, profile.lease, it));
    Ok(cases.chain(races).chain(failover::single_faults(profile, profile.lease)).collect())
}

fn case(profile: &Profile, workload: suite::Workload) -> Case {
    with_long_lease(suite::case(profile, profile.lease, workload), profile)
}

/// The largest number of servers that the others can do without.
fn minority(profile: &Profile) -> usize {
    if profile.failover.is_some() { (profile.servers - 1) / 2 } else { 0 }
}

/// Adds the same fault of several servers.
fn hit(
    session: Session,
    (phase, trigger): (Phase, Trigger),
    servers: Range<usize>,
    action: impl Fn(Server) -> Action,
) -> Session {
    servers.fold(session, |it, server| it.with(phase, trigger, action(Server::At(server))))
}

fn lag(server: Server) -> Action {
    Action::PartitionServer(server, Links::All, LAG)
}

fn reboot(server: Server) -> Action {
    Action::PowerOffServer(server, REBOOT)
}

/// A holder, and a rival that takes the lock as soon as the servers lose it.
fn contest(profile: &Profile, hold: Ticks) -> (Session, Session) {
    let (holder, waiter) = failover::holder_and_waiter(profile, hold);
    (holder, Session { start: BRIEF, ..waiter })
}

/// All servers lose power just after a grant. Then only a majority stores the grant, and each of
/// its members in turn must supply it to the minority.
fn durability(profile: &Profile) -> Vec<suite::Workload> {
    let (holder, waiter) = contest(profile, 2 * LEASE);
    let (all, behind) = (profile.servers, minority(profile));
    let mut holders = vec![hit(holder.clone(), (Phase::Hold, AT_GRANT), 0..all, reboot)];
    for witness in (behind..all).filter(|_| behind > 0) {
        let down = |server| match server == Server::At(witness) {
            true => reboot(server),
            false => Action::PowerOffServer(server, ABSENCE),
        };
        let holder = hit(holder.clone(), (Phase::Acquire, AT_ONCE), 0..behind, lag);
        holders.push(hit(holder, (Phase::Hold, AT_GRANT), behind..all, down));
    }
    // The rival must not be granted the lock while the holder still looks for a leader.
    let waiter = |index| Session { start: if index == 0 { BRIEF } else { LAG }, ..waiter.clone() };
    holders.into_iter().enumerate().map(|(index, it)| vec![it, waiter(index)]).collect()
}

/// One use of the lock that nobody contends for.
fn other_use(start: Ticks, hold: Ticks) -> Session {
    let lock = Some(LOCKS[1].to_owned());
    Session { lock, skips_last_check: true, ..Session::new(BUSY_CLIENT, start, hold) }
}

/// Runs a case to plan from. If it fails, the standard cases will show why.
fn observe(runner: &Runner<'_>, case: Case) -> Result<Option<History>, RealError> {
    match runner.execute(case) {
        Err(RealError::Stopped) => Err(RealError::Stopped),
        result => Ok(result.ok().map(|run| run.history)),
    }
}

/// Finds a number of uses that makes a server rewrite a file.
fn churn(runner: &Runner<'_>) -> Result<Option<Churn>, RealError> {
    for uses in USES {
        let case = case(&runner.profile, vec![other_use(0, 0); uses]);
        let Some(history) = observe(runner, case)? else { break };
        if let Some(last) = history.records[uses - 1].granted().filter(|_| history.rewrites > 0) {
            return Ok(Some(Churn { uses, lasts: history.in_ticks(last) + 1 }));
        }
    }
    Ok(None)
}

/// The servers compact their files during a hold. All of them restart, or one that was down or cut
/// off catches up and must lead. The hold and the tokens of the other lock show what they have kept.
fn compaction(profile: &Profile, Churn { uses, lasts }: Churn) -> Vec<suite::Workload> {
    let (all, behind) = (profile.servers, minority(profile));
    let around = |first: Session, last: Session| {
        let (holder, waiter) = contest(profile, last.start.max(lasts) + 2 * LEASE);
        let others = std::iter::repeat_n(other_use(BRIEF, 0), uses);
        let sessions = [holder, waiter, first].into_iter().chain(others);
        sessions.chain([last, other_use(BRIEF, 0)]).collect()
    };
    let restart = hit(other_use(BRIEF, BRIEF), (Phase::Hold, AT_GRANT), 0..all, reboot);
    // Servers that compact on a timer do so only after the uses. No renewal of the hold may follow,
    // because that would restore from the log what a snapshot has lost.
    let later = Session { start: lasts + LEASE / 2, ..restart.clone() };
    let mut abandoned: suite::Workload = around(other_use(BRIEF, 0), later);
    abandoned[0] = abandoned[0].clone().with(Phase::Hold, AT_GRANT, Action::Crash);
    let mut workloads = vec![around(other_use(BRIEF, 0), restart), abandoned];
    if behind > 0 {
        let down = 2 * lasts + LAG;
        let crash = Action::RestartServer(Server::At(0), down);
        let crashed = other_use(BRIEF, 0).with(Phase::Acquire, AT_ONCE, crash);
        // This one has applied a grant, misses its release, and gets a snapshot into a live state.
        let cut = Action::PartitionServer(Server::At(0), Links::All, down);
        let stale =
            other_use(BRIEF, APPLIED + BRIEF).with(Phase::Hold, Trigger::After(APPLIED), cut);
        // Of the servers that remain, only the first has the last grant, so no other can be elected.
        let last = hit(other_use(down + LAG, BRIEF), (Phase::Acquire, AT_ONCE), 1..behind + 1, lag);
        let gone = |server| Action::RestartServer(server, ABSENCE);
        let last = hit(last, (Phase::Hold, AT_GRANT), behind + 1..all, gone);
        workloads.extend([crashed, stale].map(|first| around(first, last.clone())));
    }
    workloads
}

/// Finds when the servers have given away the lock of a holder that stopped at its grant.
fn expiry(runner: &Runner<'_>) -> Result<Option<Ticks>, RealError> {
    let profile = &runner.profile;
    if profile.class() == LockClass::Connection {
        return Ok(None);
    }
    let holder = Session::new(0, 0, BRIEF).with(Phase::Hold, AT_GRANT, Action::Pause(2 * LEASE));
    let workload = vec![holder, Session::new(1, LEASE - BRIEF, 0)];
    let history = observe(runner, suite::case(profile, profile.lease, workload))?;
    let granted = history.and_then(|it| Some(it.in_ticks(it.records[1].granted()?)));
    // Without a plausible time, the races still get a brief stall at the end of the lease.
    Ok(Some(granted.filter(|at| (LEASE..2 * LEASE).contains(at)).unwrap_or(LEASE + APPLIED)))
}

/// A holder renews or releases at the last moment, and the servers cannot commit that until they
/// have also decided that its lease has expired. The expiry must not end a later lease.
fn expiry_races(profile: &Profile, expired: Ticks) -> Vec<suite::Workload> {
    let stalls_at = LEASE - BRIEF;
    let lasts = expired + 2 - stalls_at;
    let disk = Action::StallDisk(Server::Leader, lasts);
    let links = Action::PartitionServer(Server::Leader, Links::Peers, lasts);
    let race = |holder: Session, stall| {
        let holder = holder.with(Phase::Hold, AT_GRANT, Action::Pause(stalls_at + BRIEF / 2));
        let rival =
            |client| Session { rechecks: true, ..Session::new(client, stalls_at, LEASE / 2) };
        vec![holder.with(Phase::Hold, Trigger::After(stalls_at), stall), rival(1), rival(2)]
    };
    let renews = Session { rechecks: true, hold: 2 * LEASE, ..suite::long_holder(profile, 0, 0) };
    let releases = Session { skips_last_check: true, ..Session::new(0, 0, stalls_at + 2) };
    let stalls = [disk].into_iter().chain((profile.servers > 1).then_some(links));
    stalls.flat_map(|it| [race(renews.clone(), it), race(releases.clone(), it)]).collect()
}

/// The wall clock of each role jumps in both directions, alone and before the leader is cut off.
fn clocks(profile: &Profile) -> Vec<suite::Workload> {
    let (holder, waiter) = contest(profile, 2 * LEASE);
    let (before, during) = ((Phase::Acquire, AT_ONCE), (Phase::Hold, Trigger::After(2 * BRIEF)));
    let later = Trigger::After(failover::fault_times(profile).0.max(4 * BRIEF));
    let roles = [Server::Leader, Server::Follower].into_iter().take(profile.servers);
    let mut holders = Vec::new();
    for (role, by) in roles.flat_map(|role| [(role, JUMP), (role, -JUMP)]) {
        let jumps = |(phase, at)| holder.clone().with(phase, at, Action::JumpServerClock(role, by));
        // A clock that is set back does harm by keeping the lock of a dead holder.
        let crash = (by < 0).then_some(Action::Crash);
        let soon = Trigger::After(3 * BRIEF);
        holders
            .push(crash.into_iter().fold(jumps(during), |it, end| it.with(Phase::Hold, soon, end)));
        let isolation = Action::IsolateServer(Server::Leader, LEASE + LAG);
        holders.extend(profile.failover.map(|_| jumps(before).with(Phase::Hold, later, isolation)));
    }
    holders.into_iter().map(|holder| vec![holder, waiter.clone()]).collect()
}

/// The leader fails just after a grant, and it fails together with the holder.
/// [`single_faults`](failover::single_faults) has its faults between two renewals.
fn leadership(profile: &Profile) -> Vec<suite::Workload> {
    let (holder, waiter) = contest(profile, 2 * LEASE);
    let outages = [Action::IsolateServer, Action::PauseServer, Action::PowerOffServer];
    let outages = outages.map(|outage| outage(Server::Leader, LEASE + LAG));
    let mut holders = outages.map(|it| holder.clone().with(Phase::Hold, AT_GRANT, it)).to_vec();
    let lost = Action::PowerOffServer(Server::Leader, 8 * LEASE);
    let alone = holder.with(Phase::Hold, AT_GRANT, lost);
    holders.push(alone.with(Phase::Hold, Trigger::After(BRIEF), Action::PowerOff));
    holders.into_iter().map(|holder| vec![holder, waiter.clone()]).collect()
}
