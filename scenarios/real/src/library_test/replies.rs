//! Chooses the replies that get a pair of faults, by what their requests do.
//!
//! A library may log in, load a script or prepare a statement before it touches its lock. A fault at
//! such a reply cannot mislead it about its deadline.

use super::boundaries::{Baseline, boundaries, undisturbed};
use super::case::Phase;
use super::history::{Entry, History, MessageKind};
use locklab_driver::environment::Effect;

/// How many replies of a phase are chosen besides the last.
pub(super) const FIRST_REPLIES: usize = 2;

/// The 1-based positions of the first replies of a phase that do something, and of the last reply.
pub(super) fn replies(baselines: &[(Baseline, History)], phase: Phase) -> Vec<u32> {
    let Some(history) = undisturbed(baselines, phase) else { return Vec::new() };
    let record = &history.records[0];
    let logged = record.messages.iter().zip(&record.logged_at);
    let logged = logged.filter(|(kind, _)| kind.phase == phase && !kind.is_request);
    let replies = Vec::from_iter(logged.map(|(kind, at)| (*kind, reported_effect(history, *at))));
    let candidates = boundaries(&record.messages, phase, false).into_iter().map(|(nth, _)| nth);
    choose(candidates.collect(), &effects(&replies))
}

/// The effect that the reply at a position of the log reports.
fn reported_effect(history: &History, position: usize) -> Option<Effect> {
    let identify = |(at, entry): &(_, Entry)| match entry {
        Entry::Message(it) => Some((it.client, it.server, it.is_request, it.sent, Some(*at))),
        _ => None,
    };
    let reply = identify(&history.log[position])?;
    let earlier = history.log[..position].iter().filter(|it| identify(it) == Some(reply)).count();
    let traffic = history.traffic.iter();
    traffic
        .filter(|it| (it.client, it.server, it.is_request, it.sent, it.arrived) == reply)
        .nth(earlier)?
        .effect
}

/// The effect of each reply, or `None` if its exchange only prepares for another one.
fn effects(replies: &[(MessageKind, Option<Effect>)]) -> Vec<Option<Effect>> {
    let effect = |reply: &(MessageKind, Option<Effect>)| match reply.1? {
        // Chatter that recurs is a heartbeat, which renews a session.
        Effect::Chatter => replies.iter().filter(|it| *it == reply).nth(1).map(|_| Effect::Change),
        effect => Some(effect),
    };
    replies.iter().map(effect).collect()
}

fn choose(mut candidates: Vec<u32>, effects: &[Option<Effect>]) -> Vec<u32> {
    let effect = |nth: &u32| effects[*nth as usize - 1];
    let last = candidates.pop();
    candidates.retain(|nth| effect(nth).is_some());
    // Reads must not crowd out the first change.
    let change = candidates.iter().position(|nth| effect(nth) == Some(Effect::Change));
    if let Some(change) = change.filter(|position| *position >= FIRST_REPLIES) {
        candidates.swap(FIRST_REPLIES - 1, change);
    }
    candidates.into_iter().take(FIRST_REPLIES).chain(last).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The shape of a reply, and the effect that it reports.
    type Reply = (u64, Option<Effect>);

    const RENEWAL: Reply = (1, Some(Effect::Change));
    const CHATTER: Reply = (2, Some(Effect::Chatter));

    fn chosen(replies: &[Reply]) -> Vec<u32> {
        let kind = |shape| MessageKind { phase: Phase::Hold, is_request: false, shape };
        let replies = Vec::from_iter(replies.iter().map(|it| (kind(it.0), it.1)));
        choose((1..=replies.len() as u32).collect(), &effects(&replies))
    }

    #[test]
    fn loading_a_script_or_preparing_a_statement_is_skipped() {
        assert_eq!(chosen(&[&[(0, None), CHATTER], &[RENEWAL; 4][..]].concat()), [3, 4, 6]);
        assert_eq!(chosen(&[[(0, None), RENEWAL]; 3].concat()), [2, 4, 6]);
    }

    #[test]
    fn reads_and_heartbeats_are_kept_but_do_not_hide_a_change() {
        let [read, other] = [3, 4].map(|shape| (shape, Some(Effect::Read)));
        assert_eq!(chosen(&[read, RENEWAL, RENEWAL, read]), [1, 2, 4]);
        assert_eq!(chosen(&[read, other, RENEWAL, RENEWAL, read]), [1, 3, 5]);
        assert_eq!(chosen(&[CHATTER; 4]), [1, 2, 4]);
    }
}
