//! Enumerates pairs of faults within one hold or one call, and the faults of a quorum.
//!
//! In a hold, the first fault may mislead the library about its deadline, and the second makes it
//! depend on that deadline. A rival takes the lock as soon as it can.

use super::boundaries::Baseline;
use super::case::{Action, Case, LEASE, Phase, Server, Session, Ticks, Trigger};
use super::checker::DRIFT_PERCENT;
use super::history::History;
use super::profile::Profile;
use super::replies::{FIRST_REPLIES, replies};
use super::sequences::CLOCK_STEP;
use super::suite::{self, EXPIRY, Workload, long_holder};
use locklab_driver::declaration::LockClass;
use std::time::Duration;

/// What a reply may suffer. The delays lie on both sides of the usual timeouts and margins.
const MISLEADING: [Action; 7] = [
    Action::Delay(220),
    Action::Pause(450),
    Action::Cut(750),
    Action::Pause(1200),
    Action::Reset,
    Action::Delay(480),
    Action::Delay(90),
];

/// What the request after a failure may suffer.
const AFTER_FAILURE: [Action; 3] = [Action::Reset, Action::Delay(1200), Action::Crash];

type Baselines = [(Baseline, History)];

/// A holder that works for long after its lease could have ended.
fn holder() -> Session {
    Session { rechecks: true, ..Session::new(0, 0, EXPIRY + 2 * LEASE) }
}

fn extending(profile: &Profile) -> Session {
    Session { extend_every: long_holder(profile, 0, 0).extend_every, ..holder() }
}

/// A second extension would fail, and end the hold before its deadline matters.
fn extending_once(profile: &Profile) -> Session {
    let session = extending(profile);
    Session { extensions: session.extend_every.map(|_| 1), ..session }
}

/// The ways to lose a lock, each as the faults that begin together.
fn losses(profile: &Profile) -> Vec<Vec<Action>> {
    let (cut, servers) =
        (Action::Cut(EXPIRY), if profile.has_quorum { profile.servers } else { 1 });
    let target = |index| if profile.has_quorum { Server::At(index) } else { Server::Leader };
    let everywhere = |action: fn(Server) -> Action| (0..servers).map(target).map(action).collect();
    let mut all = vec![
        vec![cut],
        vec![Action::Pause(SHORT_OUTAGE)],
        vec![Action::JumpClock(-CLOCK_STEP), cut],
        vec![Action::Reset, cut],
        vec![Action::CutReplies(EXPIRY)],
        everywhere(|server| Action::RestartServer(server, 100)),
        everywhere(|server| Action::RestartServer(server, EXPIRY)),
        everywhere(|server| Action::PauseServer(server, SHORT_OUTAGE)),
    ];
    all.extend(profile.can_flush.then(|| everywhere(Action::Flush)));
    all
}

/// Just long enough for a lease to expire.
const SHORT_OUTAGE: Ticks = LEASE + 250;

fn injected(session: Session, at: Ticks, actions: impl IntoIterator<Item = Action>) -> Session {
    actions.into_iter().fold(session, |it, action| it.with(Phase::Hold, Trigger::After(at), action))
}

pub(super) fn in_holds(profile: &Profile, lease: Duration, baselines: &Baselines) -> Vec<Case> {
    let rival = |start| Session::new(1, start, 700);
    // A fixed lease ends by itself.
    let cut = (profile.class() != LockClass::FixedLease).then_some(Action::Cut(EXPIRY));
    let mut workloads = vec![vec![injected(holder(), 10, cut), rival(800)]];
    for loss in losses(profile) {
        // The successor has waited through the fault, and must keep the lock from a third client.
        let successor = Session { rechecks: true, ..long_holder(profile, 1, 500) };
        let third =
            Session::new(2, loss.iter().map(|it| it.duration()).max().unwrap_or(0) + 1500, 50);
        let first = if loss[0].server().is_some() { extending } else { extending_once };
        workloads.push(vec![injected(first(profile), 550, loss), successor, third]);
    }
    let drift = Action::ClockRate(100 - DRIFT_PERCENT, 2 * LEASE);
    let drifting = holder().with(Phase::Acquire, Trigger::After(0), drift);
    workloads.push(vec![injected(drifting, 10, cut), rival(LEASE + 3)]);
    for action in MISLEADING {
        for nth in replies(baselines, Phase::Acquire) {
            let misled = holder().with(Phase::Acquire, Trigger::Reply(nth), action);
            workloads.push(vec![injected(misled, 10, cut), rival(800)]);
        }
        for nth in replies(baselines, Phase::Hold).into_iter().take(FIRST_REPLIES) {
            // The next renewal begins when every server has had this one.
            let round = if profile.has_quorum { profile.servers as u32 } else { 1 };
            let next = Trigger::Request(nth.next_multiple_of(round) + 1);
            let misled = extending_once(profile).with(Phase::Hold, Trigger::Reply(nth), action);
            workloads.push(vec![misled.with(Phase::Hold, next, Action::Cut(EXPIRY)), rival(800)]);
        }
    }
    workloads.into_iter().map(|it| suite::case(profile, lease, it)).collect()
}

/// A request fails, and so does the retry or the cleanup.
pub(super) fn in_calls(profile: &Profile, lease: Duration, baselines: &Baselines) -> Vec<Case> {
    let mut cases = Vec::new();
    for (second, phase) in
        AFTER_FAILURE.iter().flat_map(|it| [(*it, Phase::Release), (*it, Phase::Acquire)])
    {
        for nth in replies(baselines, phase) {
            for first in [Trigger::Reply(nth), Trigger::Request(nth)] {
                let session = Session::new(0, 0, 100).with(phase, first, Action::Reset);
                let session = session.with(phase, Trigger::Request(nth + 1), second);
                let rivals = [Session::new(1, 800, 700), suite::probe(2, 1400)];
                cases.push(suite::case(
                    profile,
                    lease,
                    [session].into_iter().chain(rivals).collect(),
                ));
            }
        }
    }
    cases
}

/// A minority or a majority fails, during the acquire or during the hold.
pub(super) fn in_quorums(profile: &Profile, lease: Duration) -> Vec<Case> {
    use Action::{PauseServer, RestartServer};
    let mut servers = Vec::from_iter((0..profile.servers).map(Server::At));
    let mut workloads: Vec<Workload> = Vec::new();
    for _ in (0..2).filter(|_| profile.has_quorum) {
        let (majority, minority) = servers.split_at(profile.servers / 2 + 1);
        let fail = |servers: &[Server], kind: fn(Server, Ticks) -> Action, ticks| {
            Vec::from_iter(servers.iter().map(|server| kind(*server, ticks)))
        };
        let down = |ticks| injected(Session::new(2, 0, 5), 0, fail(minority, RestartServer, ticks));
        let (late, rival) = (Session { start: 80, ..holder() }, Session::new(1, 300, 100));
        let long = long_holder(profile, 0, 0);
        for second in
            [Vec::new(), fail(majority, PauseServer, 700), fail(majority, RestartServer, 700)]
        {
            workloads.push(vec![down(150), injected(late.clone(), 150, second), rival.clone()]);
        }
        workloads.extend([
            vec![
                injected(extending(profile), 50, fail(majority, PauseServer, 1500)),
                rival.clone(),
            ],
            vec![injected(long.clone(), 50, fail(minority, RestartServer, 100)), rival.clone()],
            vec![injected(long, 50, fail(minority, RestartServer, EXPIRY)), rival],
        ]);
        servers.reverse();
    }
    workloads.into_iter().map(|it| suite::case(profile, lease, it)).collect()
}
