//! Distinguishes the causes of a `progress` violation: starvation, a long hold, a deadlock or a
//! leak.
//!
//! The monitor only knows that a wait took too long. The cause follows from what happened to the
//! lock during that wait.

use super::run_state::RunState;
use super::writer::{StoryWriter, violation_prefix};
use locklab_contract::contract::Guarantee;
use locklab_contract::id::{ClientId, LockId};
use locklab_contract::time::Time;
use std::collections::BTreeSet;

impl StoryWriter<'_> {
    /// Adds the cause to a `progress` violation, once the story has passed its time.
    pub(super) fn explain_stall(&mut self, now: Time) {
        let Some(due) = self.unexplained_stall.take_if(|due| *due < now) else { return };
        let prefix = violation_prefix(Guarantee::Progress, due);
        for (_, text) in &mut self.breaks {
            let Some(reason) = text.strip_prefix(&prefix) else { continue };
            let waiter = self.state.stalled_wait(reason).map(|(waiter, ..)| waiter);
            // Show the request that the violation refers to.
            self.sections.told.extend(waiter.and_then(|waiter| self.state.section(waiter)));
            text.extend(self.state.cause(reason, due).map(|cause| format!("; cause: {cause}")));
        }
    }
}

impl RunState {
    /// Returns the client, lock and start time of the wait that a reason names.
    fn stalled_wait(&self, reason: &str) -> Option<(ClientId, LockId, Time)> {
        let mut waits = self.clients.iter().flat_map(|(client, state)| {
            state.waits.iter().map(move |(lock, since)| (*client, *lock, *since))
        });
        waits.find(|(client, lock, _)| {
            reason.starts_with(&format!("{client} has waited for {lock} "))
        })
    }

    /// Returns `None` if the reason is not about a wait or a dead owner, and so needs no cause.
    fn cause(&self, reason: &str, due: Time) -> Option<String> {
        if reason.starts_with("the servers still report") {
            return Some("a leaked lock".to_owned());
        }
        // The reason already names the cause.
        if reason.contains("awaits the coordinator") {
            return None;
        }
        let (waiter, lock, since) = self.stalled_wait(reason)?;
        let since = since.max(self.healed);
        let state = self.locks.get(&lock);
        let recent_grant = state
            .and_then(|state| state.last_granted)
            .filter(|at| *at > since + due.since(since) / 2);
        let holders = self.others(waiter, lock);
        let is_owned = self.sees_servers && state.is_some_and(|state| !state.owners.is_empty());
        Some(match (recent_grant, holders.first()) {
            _ if self.waits_in_cycle(waiter, lock) => "a deadlock between holders".to_owned(),
            (Some(at), _) => format!("starvation (another client was granted {lock} at {at})"),
            (None, Some(holder)) => format!("a long hold by {holder}"),
            (None, None) if is_owned => {
                format!("a leaked lock ({lock} has an owner but no holder)")
            }
            (None, None) => "undetermined (a deadlock, a leaked lock or an outage)".to_owned(),
        })
    }

    /// True if the holders that a client waits for are, directly or not, waiting for that client.
    fn waits_in_cycle(&self, waiter: ClientId, lock: LockId) -> bool {
        let (mut reached, mut pending) = (BTreeSet::new(), self.others(waiter, lock));
        while let Some(holder) = pending.pop() {
            if reached.insert(holder) {
                let awaited = self.clients[&holder].waits.keys();
                pending.extend(awaited.flat_map(|lock| self.others(holder, *lock)));
            }
        }
        reached.contains(&waiter)
    }
}
