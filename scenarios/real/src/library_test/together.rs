//! Faults that hit all clients or all servers at once, so that no healthy one can hide the damage.

use super::case::{Action, Case, LEASE, Phase, Server, Session, Start, Ticks, Trigger};
use super::profile::Profile;
use super::suite::{self, EXPIRY, long_holder, probe};
use std::time::Duration;

/// When the faults begin.
const MOMENT: Ticks = 200;

/// How long the servers are down while the clients start.
const OUTAGE: Ticks = 1500;

pub(super) fn cases(profile: &Profile, lease: Duration) -> Vec<Case> {
    let mut cases = vec![boot(profile, lease, |client| probe(client, 0))];
    let faults = [Action::Crash, Action::Reset, Action::Pause(EXPIRY), Action::Cut(EXPIRY)];
    cases.extend(faults.map(|action| of_all_clients(profile, lease, action)));
    cases.push(boot(profile, lease, |client| Session::new(client, 0, 200)));
    // `pairs` stops all servers of a quorum.
    if profile.servers > 1 && !profile.has_quorum {
        let restarts = (0..profile.servers).map(|it| Action::RestartServer(Server::At(it), 300));
        let holder = Session { rechecks: true, ..long_holder(profile, 0, 0) };
        let holder =
            restarts.fold(holder, |it, fault| it.with(Phase::Hold, Trigger::After(MOMENT), fault));
        cases.push(suite::case(profile, lease, vec![holder, Session::new(1, 50, 50)]));
    }
    cases
}

/// The servers are down when every client starts and makes its first attempt. Afterwards, those
/// that have started must be able to hold the lock.
fn boot(profile: &Profile, lease: Duration, first_attempt: fn(usize) -> Session) -> Case {
    let mut sessions = Vec::from_iter((0..3).map(first_attempt));
    let servers = match profile.has_quorum {
        true => (0..profile.servers).map(Server::At).collect(),
        false => vec![Server::Leader],
    };
    for server in servers {
        let outage = Action::RestartServer(server, OUTAGE);
        sessions[0] = sessions[0].clone().with(Phase::Init, Trigger::After(0), outage);
    }
    let start = OUTAGE + 2 * LEASE;
    let holder = Session { rechecks: true, ..long_holder(profile, 0, start) };
    sessions.extend([probe(1, start + holder.hold - 200), Session::new(2, start + 50, 50), holder]);
    Case { start: Start::Cold, ..suite::case(profile, lease, sessions) }
}

/// The holders and two waiters have the same fault, and then each client uses the lock again.
fn of_all_clients(profile: &Profile, lease: Duration, action: Action) -> Case {
    let healed = MOMENT + action.duration();
    let holder = Session { rechecks: true, ..Session::new(0, 0, healed + 400) };
    let waiter = |client| Session::new(client, 30 * client as Ticks, 300);
    let mut case = suite::case(profile, lease, vec![holder, waiter(1), waiter(2)]);
    for session in &mut case.sessions {
        let phase = if session.start == 0 { Phase::Hold } else { Phase::Acquire };
        *session = session.clone().with(phase, Trigger::After(MOMENT - session.start), action);
    }
    case.sessions.extend((0..3).map(|client| Session::new(client, healed + 100, 50)));
    case
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_holder_and_waiter_of_a_semaphore_has_the_fault_at_the_same_moment() {
        let mut profile = Profile::default();
        profile.features.permits = 3;
        let case = of_all_clients(&profile, Duration::from_secs(2), Action::Crash);
        let hit = case.sessions.iter().filter(|session| {
            let triggers = Vec::from_iter(session.faults.iter().map(|fault| fault.trigger));
            triggers == [Trigger::After(MOMENT.saturating_sub(session.start))]
        });
        assert_eq!(Vec::from_iter(hit.map(|session| session.client)), [0, 1, 2, 3, 4]);
    }
}
