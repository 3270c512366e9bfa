//! Enumerates single faults at the message boundaries of a few fault-free workloads.

use super::case::{
    Action, BRIEF, Case, Fault, LEASE, Phase, RECOVERY, Server, Session, Ticks, Trigger,
};
use super::checker::TRANSIENT;
use super::history::{History, MessageKind};
use super::profile::Profile;
use super::suite::{self, PROBE, Workload};
use locklab_driver::declaration::LockClass;
use locklab_driver::line_protocol::v2::Mode;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

/// Long enough to tell whether a paused client blocks the others beyond its lease.
const STALL: Ticks = RECOVERY + 3 * LEASE;

/// The faults, most likely to find a bug first. Each has whether it applies to a request or a reply.
const FAULTS: [(bool, Action); 18] = [
    (true, Action::Release),
    (false, Action::Release),
    (true, Action::Delay(BRIEF)),
    (true, Action::Reset),
    (true, Action::Cancel),
    // The standard cases have tried these three at each step.
    (true, Action::Crash),
    (false, Action::Reset),
    (false, Action::Pause(1200)),
    (false, Action::Delay(500)),
    (false, Action::Cancel),
    (true, Action::Delay(1200)),
    (true, Action::Cut(100)),
    (true, Action::Maintain(Server::Leader)),
    (true, Action::PauseServer(Server::Follower, TRANSIENT)),
    (true, Action::PauseServer(Server::Follower, 1200)),
    (false, Action::Delay(1200)),
    (true, Action::Pause(STALL)),
    (true, Action::RestartServer(Server::Leader, 100)),
];

/// A poll or heartbeat is a boundary only the first times that it occurs, and the last time.
const MAX_REPEATS: u32 = 2;

/// The limit on boundaries for one phase of a session, in one direction.
const MAX_PER_PHASE: usize = 16;

/// A fault-free case, and the sessions and phases whose messages are its boundaries.
pub(super) struct Baseline {
    pub(super) case: Case,
    pub(super) targets: Vec<(usize, Phase)>,
}

pub(super) fn baselines(profile: &Profile, lease: Duration) -> Vec<Baseline> {
    use Phase::{Acquire, Hold, Release};
    let session = Session::new;
    let is_fixed = profile.class() == LockClass::FixedLease;
    let successor = if is_fixed { 700 } else { 1500 };
    let mut all: Vec<(Workload, Vec<(usize, Phase)>)> =
        vec![(vec![session(0, 0, 50)], vec![(0, Acquire), (0, Release)])];
    if !is_fixed || profile.features.extends {
        let holder = Session { extend_every: is_fixed.then_some(400), ..session(0, 0, 2600) };
        all.push((vec![holder, session(1, 2400, 10).waiting(PROBE)], vec![(0, Hold)]));
    }
    all.extend([
        // The release falls within a brief delay of the waiter's first messages.
        (vec![session(0, 0, 100), session(1, 90, 50)], vec![(1, Acquire)]),
        // A late release or a late grant overlaps the next holder.
        (vec![session(0, 0, 100), session(1, 90, successor)], vec![(0, Release)]),
        (vec![session(0, 0, 700), session(1, 30, 700)], vec![(0, Acquire)]),
        // A waiter times out in front of another.
        (
            vec![session(0, 0, 400), session(1, 30, 50).waiting(150), session(2, 60, 50)],
            vec![(1, Acquire)],
        ),
    ]);
    if profile.features.modes {
        let reader = Session { mode: Mode::Read, ..session(1, 90, 50) };
        let workload = vec![session(0, 0, 100), reader, session(2, 120, 50)];
        all.push((workload, vec![(1, Acquire), (1, Release)]));
    }
    let baseline =
        |(workload, targets)| Baseline { case: suite::case(profile, lease, workload), targets };
    all.into_iter().map(baseline).collect()
}

/// The 1-based positions and kinds of the messages that are worth a fault.
pub(super) fn boundaries(
    messages: &[MessageKind],
    phase: Phase,
    is_request: bool,
) -> Vec<(u32, MessageKind)> {
    let messages = messages.iter().filter(|it| (it.phase, it.is_request) == (phase, is_request));
    let numbered: Vec<(u32, MessageKind)> = (1..).zip(messages.copied()).collect();
    let mut repeats = BTreeMap::new();
    let is_new = |(_, kind): &(u32, MessageKind)| {
        let count = repeats.entry(*kind).or_insert(0);
        *count += 1;
        *count <= MAX_REPEATS
    };
    let mut chosen: Vec<_> = numbered.iter().copied().filter(is_new).take(MAX_PER_PHASE).collect();
    chosen.extend(numbered.last().filter(|last| !chosen.contains(last)));
    chosen
}

/// The run in which the first session has no rival in this phase.
pub(super) fn undisturbed(baselines: &[(Baseline, History)], phase: Phase) -> Option<&History> {
    let baseline = baselines.iter().find(|(baseline, _)| baseline.targets.contains(&(0, phase)));
    baseline.map(|(_, history)| history)
}

/// A crash, a reset and a pause at each step, with the step's request. A step is a kind of request in
/// a phase. The reset and the pause strike at its reply, when the request has taken effect.
pub(super) fn steps(baselines: &[(Baseline, History)]) -> Vec<(String, [Case; 3])> {
    let (mut steps, mut seen) = (Vec::new(), BTreeSet::new());
    for (Baseline { case, targets }, history) in baselines {
        let (index, messages) = (targets[0].0, &history.records[targets[0].0].messages);
        for (at, kind) in messages.iter().enumerate() {
            if !kind.is_request || !seen.insert(*kind) {
                continue;
            }
            let count = |all: &[MessageKind], is_request| {
                let alike =
                    all.iter().filter(|it| it.phase == kind.phase && it.is_request == is_request);
                alike.count() as u32
            };
            let request = Trigger::Request(count(&messages[..=at], true));
            let reply = match count(&messages[at..], false) {
                0 => request,
                _ => Trigger::Reply(count(&messages[..at], false) + 1),
            };
            let faults =
                [(request, Action::Crash), (reply, Action::Reset), (reply, Action::Pause(1600))];
            let sent = history.in_ticks(history.log[history.records[index].logged_at[at]].0);
            let cases = faults.map(|(trigger, action)| {
                let mut case = case.clone();
                case.sessions[index].faults.push(Fault { phase: kind.phase, trigger, action });
                if action.duration() > 0 {
                    add_rival(&mut case, index, kind.phase, sent);
                }
                case
            });
            let message = history.messages().find(|(_, message)| message.shape() == kind.shape);
            steps.push((
                message.map(|(_, message)| message.text.clone()).unwrap_or_default(),
                cases,
            ));
        }
    }
    steps
}

/// Only a rival shows what a paused client does after its lease. It arrives once that has ended, so
/// that a flaw in waiting cannot keep it away.
fn add_rival(case: &mut Case, paused: usize, phase: Phase, step: Ticks) {
    let rival = |after: Ticks| Session::new(1, after + 1250, 700);
    match case.sessions.iter().position(|session| session.client == 1) {
        None => case.sessions.push(rival(case.sessions[paused].hold)),
        Some(probe) if phase == Phase::Hold => {
            case.sessions[paused].rechecks = true;
            case.sessions[probe] = rival(step);
        }
        Some(_) => {}
    }
}

/// The same pause of each other server, if they may have different roles. In a sharded cluster, few of
/// them replicate the lock.
fn other_followers(profile: &Profile, action: Action) -> impl Iterator<Item = Action> {
    let have_roles = profile.elects && profile.servers > 3;
    (1..profile.servers).filter_map(move |server| match action {
        Action::PauseServer(Server::Follower, ticks) if have_roles => {
            Some(Action::PauseServer(Server::At(server), ticks))
        }
        _ => None,
    })
}

/// One case for each fault at each boundary. Faults at a new kind of message come first.
pub(super) fn cases(profile: &Profile, baselines: &[(Baseline, History)]) -> Vec<Case> {
    let (mut ranked, mut seen) = (Vec::new(), BTreeSet::new());
    for (is_request, action) in FAULTS {
        for (Baseline { case, targets }, history) in baselines {
            for &(index, phase) in targets {
                let applies = match action {
                    Action::Cancel => profile.features.cancels && phase != Phase::Hold,
                    Action::Release => {
                        profile.class() == LockClass::RenewedLease && phase == Phase::Hold
                    }
                    Action::Maintain(_) => profile.can_maintain,
                    Action::PauseServer(Server::Follower, _) => profile.servers > 1,
                    _ => true,
                };
                if !applies {
                    continue;
                }
                for (nth, kind) in boundaries(&history.records[index].messages, phase, is_request) {
                    let trigger =
                        if is_request { Trigger::Request(nth) } else { Trigger::Reply(nth) };
                    let with = |action| {
                        let mut case = case.clone();
                        case.sessions[index] =
                            case.sessions[index].clone().with(phase, trigger, action);
                        case
                    };
                    // Only a second client shows the effect of a delay.
                    let has_company = case.sessions.len() > profile.permits();
                    // A brief delay looks for a race, which depends on what that client is doing.
                    let context = (action == Action::Delay(BRIEF)).then_some(case.sessions[0].hold);
                    let is_new = (has_company || action.duration() == 0)
                        && seen.insert((index, kind, action, context));
                    ranked.push((!is_new, with(action)));
                    if is_new && phase != Phase::Release {
                        ranked.extend(other_followers(profile, action).map(|it| (false, with(it))));
                    }
                }
            }
        }
    }
    ranked.sort_by_key(|(is_repetition, _)| *is_repetition);
    ranked.into_iter().map(|(_, case)| case).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_long_poll_contributes_its_first_and_last_messages() {
        let message = |shape| MessageKind { phase: Phase::Acquire, is_request: true, shape };
        let shapes = [1, 2, 2, 2, 2, 3, 2, 2];
        let chosen = boundaries(&shapes.map(message), Phase::Acquire, true);
        assert_eq!(chosen.iter().map(|(nth, _)| *nth).collect::<Vec<_>>(), [1, 2, 3, 6, 8]);
        assert_eq!(boundaries(&shapes.map(message), Phase::Acquire, false), []);
    }
}
