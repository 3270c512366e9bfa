//! Groups the messages of a run into the distinct steps of the work.
//!
//! A step is a kind of request that changes something, or the reads that lead up to one. Those count
//! once, because a fault after the last of them leaves them all stale. Polls that lead to nothing are
//! not steps, unless a worker does nothing else.

use super::application::Application;
use super::driver::History;
use super::traffic::{Effect, Message};
use std::collections::BTreeMap;

/// If more steps than this occur once and begin with the same word, their other words are probably
/// data, such as names. Only this many count: the first ones and the last ones.
const MAX_LOOKALIKES: usize = 24;

/// The message that ends the first occurrence of each step after the warm-up.
pub(super) fn steps<'a>(application: &Application, history: &'a History) -> Vec<&'a Message> {
    let (mut steps, mut last_reads) = (Vec::new(), BTreeMap::new());
    let is_target =
        |it: &&Message| it.sent > history.start && !application.spec(it.worker).reliable;
    for reply in history.messages().filter(is_target).filter(|it| it.is_conclusion()) {
        // Whatever an endpoint or another worker is asked, the outside world has seen it.
        let is_outside = !application.is_fallible_server(reply.peer);
        let is_commit = reply.shape.to_lowercase().starts_with("commit");
        if reply.effect == Effect::Change || is_outside || is_commit {
            steps.extend(last_reads.remove(&reply.worker).into_iter().chain([reply]));
        } else if reply.effect == Effect::Read {
            last_reads.insert(reply.worker, reply);
        }
    }
    let command = |message: &Message| application.workers[message.worker].1;
    last_reads.retain(|_, read| steps.iter().all(|step| command(step) != command(read)));
    steps.extend(last_reads.into_values());
    distinct(steps, command)
}

fn distinct(mut steps: Vec<&Message>, command: impl Fn(&Message) -> usize) -> Vec<&Message> {
    let (mut counts, mut lookalikes) = (BTreeMap::new(), BTreeMap::<_, Vec<_>>::new());
    steps.retain(|step| {
        *counts.entry((command(step), &step.shape)).and_modify(|count| *count += 1).or_insert(1)
            == 1
    });
    for step in steps.iter().filter(|step| counts[&(command(step), &step.shape)] == 1) {
        lookalikes.entry((command(step), step.shape.split(' ').next())).or_default().push(*step);
    }
    for all in lookalikes.values().filter(|all| all.len() > MAX_LOOKALIKES) {
        let middle = &all[MAX_LOOKALIKES / 2..all.len() - MAX_LOOKALIKES / 2];
        steps.retain(|step| !middle.iter().any(|other| std::ptr::eq(*step, *other)));
    }
    steps
}

#[cfg(test)]
mod tests {
    use super::*;
    use locklab_protocols::time::Time;

    #[test]
    fn many_names_do_not_make_many_steps_or_hide_one() {
        let mut shapes =
            Vec::from_iter((1..=100).map(|length| format!("SET {}", "a".repeat(length))));
        shapes.splice(50..50, ["SET lock", "SET lock", "DEL lock"].map(str::to_owned));
        let (sent, effect) = (Time::ZERO, Effect::Change);
        let reply = |shape| Message {
            connection: locklab_virtual_time::ConnectionId(0),
            worker: 0,
            peer: 0,
            is_request: false,
            sent,
            text: String::new(),
            shape,
            effect,
            clock_reads: 0,
        };
        let replies = Vec::from_iter(shapes.into_iter().map(reply));
        let steps = distinct(replies.iter().collect(), |_| 0);
        assert_eq!(
            (steps.len(), &*steps[12].shape, &*steps[13].shape),
            (26, "SET lock", "DEL lock")
        );
    }
}
