//! The short story of one violation, with the messages that led to it.
//!
//! A safety violation involves two grants, and whatever made the servers give up the first. The
//! story shows the messages behind those. For any other violation, it shows the last messages.

use super::{LineKind, StoryDetail, StoryLine, write_each_line};
use crate::recorded_run::RecordedRun;
use locklab_contract::contract::{Event, Guarantee, LeaseEvent, LockEvent};
use locklab_contract::id::{LockId, NodeId};
use locklab_contract::time::Time;
use locklab_core::spec::Verdict;
use locklab_sim::outcome::{TraceEntry, TraceEvent};
use std::collections::{BTreeMap, BTreeSet, VecDeque};

/// The number of messages that are shown for one grant, or for the releases after it.
const MESSAGES: usize = 6;

/// The number of other lines before the violation, and of faults before those.
const LINES: (usize, usize) = (18, 6);

/// The number of characters that are shown of one message.
const MESSAGE_LENGTH: usize = 220;

/// A delivered message, with its position in the trace.
type Delivery = (u64, StoryLine);

/// Returns the story of a run up to its violation of this guarantee, in about 40 lines.
pub(crate) fn failure(run: &dyn RecordedRun, guarantee: Guarantee) -> String {
    let Some(&Verdict::Broken { at, .. }) = run.outcome().verdicts.get(&guarantee) else {
        return crate::story::text(run);
    };
    let mut messages = Messages::default();
    run.for_each_event(&mut |entry| {
        if entry.at <= at {
            messages.observe(entry);
        }
    });
    let (mut last, mut faults, mut omitted) = (VecDeque::new(), VecDeque::new(), 0);
    write_each_line(run, StoryDetail::Brief, Time::ZERO..=at, &mut |line| {
        let old = push(&mut last, line, LINES.0);
        let old = old.and_then(|it| {
            if it.mark == LineKind::Fault { push(&mut faults, it, LINES.1) } else { Some(it) }
        });
        omitted += usize::from(old.is_some());
    });
    let shown = messages.decisive(guarantee).into_iter().map(|(_, line)| line);
    let mut lines = Vec::from_iter(shown.chain(faults).chain(last));
    lines.sort_by_key(|line| line.at);
    let text = format!(
        "most messages are left out{}",
        if omitted > 0 { ", and so are the earlier events" } else { "" }
    );
    lines.insert(0, StoryLine { at: Time::ZERO, node: None, text, mark: LineKind::Fold });
    lines.iter().map(|line| format!("{line}\n")).collect()
}

/// Appends an item, and removes and returns the oldest if there are too many.
fn push<T>(queue: &mut VecDeque<T>, item: T, limit: usize) -> Option<T> {
    queue.push_back(item);
    (queue.len() > limit).then(|| queue.pop_front()).flatten()
}

#[derive(Default)]
struct Messages {
    count: u64,
    /// The last messages that each node has received.
    recent: BTreeMap<NodeId, VecDeque<Delivery>>,
    /// The nodes whose latest input was a message, not a timer.
    handling: BTreeSet<NodeId>,
    /// The last two grants of each lock: the messages before each, and those that ended a lease after it.
    grants: BTreeMap<LockId, VecDeque<Vec<Delivery>>>,
    last_granted: Option<LockId>,
}

impl Messages {
    fn observe(&mut self, TraceEntry { at, what }: &TraceEntry) {
        match what {
            TraceEvent::Delivered { from, to, message, sent }
                if ![from, to].contains(&&NodeId::Storage) =>
            {
                let mut body: String = message.chars().take(MESSAGE_LENGTH).collect();
                body += if body.len() < message.len() { "..." } else { "" };
                let text = format!("receives from {from}, sent at {sent}: {body}");
                let line = StoryLine { at: *at, node: Some(*to), text, mark: LineKind::Event };
                self.count += 1;
                self.handling.insert(*to);
                push(self.recent.entry(*to).or_default(), (self.count, line), MESSAGES);
            }
            TraceEvent::Fired { node, .. } => _ = self.handling.remove(node),
            TraceEvent::Seen(seen) => {
                let mut recent = self.recent.get(&seen.node).into_iter().flatten();
                match seen.event {
                    Event::Lock(LockEvent::Granted { lock, .. }) => {
                        push(self.grants.entry(lock).or_default(), recent.cloned().collect(), 2);
                        self.last_granted = Some(lock);
                    }
                    Event::Lease(
                        LeaseEvent::Released { lock, .. } | LeaseEvent::Expired { lock, .. },
                    ) if self.handling.contains(&seen.node) => {
                        let cause = recent.next_back();
                        let grant = self.grants.get_mut(&lock).and_then(VecDeque::back_mut);
                        if let Some(grant) = grant.filter(|it| it.len() < 2 * MESSAGES) {
                            grant.extend(cause.cloned());
                        }
                    }
                    _ => {}
                }
            }
            _ => {}
        }
    }

    fn decisive(mut self, guarantee: Guarantee) -> BTreeSet<Delivery> {
        use Guarantee::{FencedWrites, MutualExclusion, NoLostUpdate, TokenOrder};
        if matches!(guarantee, MutualExclusion | TokenOrder | FencedWrites | NoLostUpdate) {
            let grants = self.last_granted.and_then(|lock| self.grants.remove(&lock));
            return grants.into_iter().flatten().flatten().collect();
        }
        let all = BTreeSet::from_iter(self.recent.into_values().flatten());
        all.into_iter().rev().take(2 * MESSAGES).collect()
    }
}
