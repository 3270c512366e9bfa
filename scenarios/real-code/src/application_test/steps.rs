//! Groups the messages of a run into the distinct steps of the work.
//!
//! A step is a kind of request that changes something, or the reads that lead up to one. Those count
//! once, because a fault after the last of them leaves them all stale. Polls that lead to nothing are
//! not steps, unless a worker does nothing else.

use super::application::Application;
use super::driver::History;
use super::traffic::{Effect, Message};
use locklab_protocols::time::Time;
use std::collections::{BTreeMap, BTreeSet};

/// The reply that ends the first occurrence of each step after the warm-up.
pub(super) fn steps<'a>(application: &Application, history: &'a History) -> Vec<&'a Message> {
    let (mut steps, mut last_reads) = (Vec::new(), BTreeMap::new());
    let after = Time::ZERO + application.file.warm_up.unwrap_or_default();
    let is_target = |it: &&Message| it.sent > after && !application.spec(it.worker).reliable;
    for reply in history.messages().filter(is_target).filter(|message| !message.is_request) {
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
    let mut seen = BTreeSet::new();
    steps.retain(|step| seen.insert((command(step), &step.shape)));
    steps
}
