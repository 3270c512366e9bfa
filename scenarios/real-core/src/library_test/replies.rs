//! Chooses the replies that get a pair of faults, by what their requests do.
//!
//! A library may log in, load a script or prepare a statement before it touches its lock. A fault at
//! such a reply cannot mislead it about its deadline.

use super::boundaries::{Baseline, boundaries, undisturbed};
use super::case::Phase;
use super::history::{Entry, History, Message};
use crate::campaign::effect::{Effect, effect, is_error};
use crate::virtual_time::wire::CONTROL;

/// How many replies of a phase are chosen besides the last.
pub(super) const FIRST_REPLIES: usize = 2;

/// The 1-based positions of the first replies of a phase that do something, and of the last reply.
pub(super) fn replies(baselines: &[(Baseline, History)], phase: Phase) -> Vec<u32> {
    let Some(history) = undisturbed(baselines, phase) else { return Vec::new() };
    let record = &history.records[0];
    let logged = record.messages.iter().zip(&record.logged_at);
    let messages = logged.filter_map(|(kind, position)| match &history.log[*position].1 {
        Entry::Message(message) if kind.phase == phase => Some(message),
        _ => None,
    });
    let candidates = boundaries(&record.messages, phase, false).into_iter().map(|(nth, _)| nth);
    choose(candidates.collect(), &effects(&Vec::from_iter(messages)))
}

/// The effect of each reply, or `None` if its exchange only prepares for another one.
fn effects(messages: &[&Message]) -> Vec<Option<Effect>> {
    let replies = messages.iter().enumerate().filter(|(_, message)| !message.is_request);
    let effect_of = |(position, reply): (usize, &&Message)| {
        let is_asked = |it: &&&Message| it.is_request && it.server == reply.server;
        let request = messages[..position].iter().rfind(is_asked).map_or("", |it| &it.text);
        let sent = messages.iter().filter(is_asked).filter(|it| it.text == request).count();
        match effect(request, &reply.text) {
            _ if reply.text == CONTROL || is_error(&reply.text) => None,
            // A heartbeat renews a session.
            Effect::Chatter => (sent > 1).then_some(Effect::Change),
            effect => Some(effect),
        }
    };
    replies.map(effect_of).collect()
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
    use locklab_protocols::time::Time;

    const RENEWAL: (&str, &str) = ("EVALSHA 12ab 1 L1 7 2000", "1");

    fn chosen(exchanges: &[(&str, &str)]) -> Vec<u32> {
        let message = |text: &str, is_request| Message {
            client: 0,
            server: 0,
            is_request,
            sent: Time::ZERO,
            text: text.to_owned(),
        };
        let pairs = exchanges.iter().map(|it| [message(it.0, true), message(it.1, false)]);
        let messages = Vec::from_iter(pairs.flatten());
        choose((1..=exchanges.len() as u32).collect(), &effects(&Vec::from_iter(&messages)))
    }

    #[test]
    fn loading_a_script_or_preparing_a_statement_is_skipped() {
        let load = [(RENEWAL.0, "(error) NOSCRIPT No matching script"), ("SCRIPT LOAD x", "12ab")];
        assert_eq!(chosen(&[&load[..], &[RENEWAL; 4]].concat()), [3, 4, 6]);
        let update = "UPDATE leases SET until = $1";
        let prepared = [(update, CONTROL), (update, "UPDATE 1")];
        assert_eq!(chosen(&[prepared; 3].concat()), [2, 4, 6]);
    }

    #[test]
    fn reads_and_heartbeats_are_kept_but_do_not_hide_a_change() {
        let read = ("GET L1", "7");
        assert_eq!(chosen(&[read, RENEWAL, RENEWAL, read]), [1, 2, 4]);
        assert_eq!(chosen(&[read, ("PTTL L1", "9"), RENEWAL, RENEWAL, read]), [1, 3, 5]);
        assert_eq!(chosen(&[("ping", "pong"); 4]), [1, 2, 4]);
    }
}
