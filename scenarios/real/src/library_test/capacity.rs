//! Standard cases for locks that should keep working when a part of them fails: a semaphore or a
//! read lock with a dead client, and a quorum with a dead server.

use super::case::{Action, Case, LEASE, Phase, RECOVERY, Server, Session, Ticks, Trigger};
use super::profile::Profile;
use super::suite::{self, Workload, long_holder};
use locklab_driver::line_protocol::v2::Mode;
use std::time::Duration;

/// A holder that cannot renew its lock acquires it again at this interval.
const TURN: Ticks = 750;

/// The number of turns that outlast the recovery from a crash.
const TURNS: Ticks = RECOVERY / TURN + 2;

/// A semaphore with more permits gets only this many dead waiters.
const MAX_DEAD_WAITERS: usize = 8;

pub(super) fn cases(profile: &Profile, lease: Duration) -> Vec<Case> {
    let mut cases = Vec::new();
    if profile.permits() > 1 {
        cases.push(suite::case(profile, lease, dead_waiters(profile)));
        let newcomer = Session::new(1, (TURNS - 1) * TURN + 50, 10);
        cases.extend(survivors(profile, profile.extra_holders(), Mode::Write).map(|mut all| {
            all.push(newcomer.clone());
            Case::new(lease, all)
        }));
    }
    if profile.features.modes {
        let writer = Session::new(1, TURNS * TURN + 50, 10);
        cases.extend(survivors(profile, 2..3, Mode::Read).map(|mut all| {
            all.push(writer.clone());
            Case::new(lease, all)
        }));
    }
    if profile.has_quorum {
        cases.extend([false, true].map(|it| suite::case(profile, lease, minority(profile, it))));
    }
    cases
}

/// One waiter dies for each permit, and the holders leave before those waiters can have expired.
fn dead_waiters(profile: &Profile) -> Workload {
    let waiter = |number: usize| {
        let session = Session::new(1 + number % 2, 50, 10);
        session.with(Phase::Acquire, Trigger::After(50), Action::Crash)
    };
    let waiters = (0..profile.permits().min(MAX_DEAD_WAITERS)).map(waiter);
    [Session::new(0, 0, 500)].into_iter().chain(waiters).collect()
}

/// One holder dies, and these clients keep using the lock: in turns, or in one hold if they can.
/// They must not keep the dead holder's share alive.
fn survivors(
    profile: &Profile,
    clients: std::ops::Range<usize>,
    mode: Mode,
) -> impl Iterator<Item = Workload> {
    let dead = Session::new(0, 0, 200).with(Phase::Hold, Trigger::After(100), Action::Crash);
    let turns = (0..TURNS).map(|turn| Session::new(0, turn * TURN, TURN - 50)).collect();
    let long = Some(long_holder(profile, 0, 0)).filter(|it| it.hold > LEASE);
    let long = long.map(|it| vec![Session { hold: TURNS * TURN - 50, ..it }]);
    [turns].into_iter().chain(long).map(move |own: Workload| {
        let of = |client| own.iter().map(move |it| Session { client, ..it.clone() });
        let all = [dead.clone()].into_iter().chain(clients.clone().flat_map(of));
        all.map(|it| Session { mode, ..it }).collect()
    })
}

/// The first or the last servers stay down, and a client wants the lock once it must have recovered.
fn minority(profile: &Profile, is_first: bool) -> Workload {
    let count = (profile.servers - 1) / 2;
    let servers = if is_first { 0..count } else { profile.servers - count..profile.servers };
    let down = servers.map(|it| Action::RestartServer(Server::At(it), RECOVERY + 2 * LEASE));
    let last_holder = down.fold(Session::new(2, 0, 5), |session, fault| {
        session.with(Phase::Hold, Trigger::After(0), fault)
    });
    vec![last_holder, Session::new(0, RECOVERY + LEASE, 50)]
}
