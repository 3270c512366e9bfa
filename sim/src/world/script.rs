//! Records random decisions, or replays recorded ones.
//!
//! Without a script, the world samples from its RNG streams, at the cost of one `Option` check.

use super::World;
use crate::after_pause::AfterPause;
use crate::fault::LinkFault;
pub(super) use crate::links::Fates;
use crate::links::LinkQuality;
use crate::network::Delay;
use crate::outcome::{Fate, RunOutcome};
use crate::schedule::Schedule;
use locklab_contract::contract::Span;
use locklab_contract::id::NodeId;
use locklab_contract::text::percent::Percent;
use locklab_contract::time::nanos;
use std::time::Duration;

/// A schedule that is being recorded or replayed.
#[derive(Debug)]
pub(super) struct Script {
    schedule: Schedule,
    /// True if the schedule is being replayed.
    plays: bool,
    ids: Vec<NodeId>,
    /// The number of messages sent on each link, indexed by `from * nodes + to`.
    sent: Vec<u32>,
    timers: Vec<u32>,
    draws: Vec<u32>,
    orders: Vec<u32>,
    services: Vec<u32>,
    /// See [`RunOutcome::unplanned`].
    unplanned: Vec<(NodeId, NodeId, u32)>,
}

impl Script {
    pub(super) fn new(schedule: Schedule, plays: bool, ids: Vec<NodeId>) -> Self {
        let nodes = ids.len();
        Self {
            schedule,
            plays,
            ids,
            sent: vec![0; nodes * nodes],
            timers: vec![0; nodes],
            draws: vec![0; nodes],
            orders: vec![0; nodes],
            services: vec![0; nodes],
            unplanned: Vec::new(),
        }
    }

    pub(super) fn is_replaying(&self) -> bool {
        self.plays
    }

    pub(super) fn finish(self, outcome: &mut RunOutcome) -> Schedule {
        outcome.unplanned = self.unplanned;
        self.schedule
    }

    fn message(&mut self, from: usize, to: usize) -> (NodeId, NodeId, u32) {
        let count = &mut self.sent[from * self.ids.len() + to];
        *count += 1;
        (self.ids[from], self.ids[to], *count)
    }

    fn timer(&mut self, slot: usize) -> (NodeId, u32) {
        self.timers[slot] += 1;
        (self.ids[slot], self.timers[slot])
    }

    fn draw(&mut self, slot: usize) -> (NodeId, u32) {
        self.draws[slot] += 1;
        (self.ids[slot], self.draws[slot])
    }

    fn order(&mut self, slot: usize) -> (NodeId, u32) {
        self.orders[slot] += 1;
        (self.ids[slot], self.orders[slot])
    }

    fn service(&mut self, slot: usize) -> (NodeId, u32) {
        self.services[slot] += 1;
        (self.ids[slot], self.services[slot])
    }
}

impl World {
    /// Decides whether and when a message arrives.
    #[inline(always)]
    pub(super) fn fate(&mut self, from: usize, to: usize) -> Fates {
        if self.script.is_none() { self.drawn_fate(from, to) } else { self.scripted_fate(from, to) }
    }

    /// Returns the fate of a message in a run that records or replays a schedule.
    #[inline(never)]
    fn scripted_fate(&mut self, from: usize, to: usize) -> Fates {
        match &self.script {
            Some(script) if script.is_replaying() => self.replayed_fate(from, to),
            _ => {
                let fates = self.drawn_fate(from, to);
                if let Some(script) = &mut self.script {
                    let key = script.message(from, to);
                    let arrives = match fates {
                        Ok((first, second)) => Some([first].into_iter().chain(second).collect()),
                        Err(Fate::Cut) => None,
                        Err(_) => Some(Vec::new()),
                    };
                    script.schedule.messages.extend(arrives.map(|arrives| (key, arrives)));
                }
                fates
            }
        }
    }

    /// Chooses the duration of a timer within its range.
    pub(super) fn sample(&mut self, slot: usize, span: Span) -> Duration {
        let Span { shortest, longest } = span;
        if shortest >= longest {
            return shortest;
        }
        match &mut self.script {
            None => self.nodes[slot].timer_chance.duration(shortest, longest),
            Some(script) => {
                let key = script.timer(slot);
                if script.plays {
                    let share = plain_share(span, slot, self.nodes.len());
                    return script.schedule.timers.get(&key).copied().unwrap_or(share);
                }
                let after = self.nodes[slot].timer_chance.duration(shortest, longest);
                script.schedule.timers.insert(key, after);
                after
            }
        }
    }

    /// Draws a number below `choices`.
    pub(super) fn draw(&mut self, slot: usize, choices: u32) -> u32 {
        if let Some(script) = &mut self.script
            && script.plays
        {
            let key = script.draw(slot);
            let drawn = script.schedule.draws.get(&key).copied().unwrap_or(0);
            return drawn.min(choices.saturating_sub(1));
        }
        let drawn = self.nodes[slot].work_chance.below(u64::from(choices));
        let drawn = u32::try_from(drawn).expect("below a u32");
        if let Some(script) = &mut self.script {
            let key = script.draw(slot);
            script.schedule.draws.insert(key, drawn);
        }
        drawn
    }

    /// Returns how many of the waiting messages a node handles before its next due timer.
    pub(super) fn messages_ahead(&mut self, slot: usize, waiting: usize) -> u32 {
        let waiting = u32::try_from(waiting).unwrap_or(u32::MAX);
        let (order, rng) = (self.plan.after_pause, &mut self.nodes[slot].order_chance);
        let Some(script) = self.script.as_mut().filter(|_| order == AfterPause::AnyOrder) else {
            return order.messages_before_timer(waiting, rng);
        };
        let key = script.order(slot);
        if script.plays {
            return script.schedule.ahead.get(&key).copied().unwrap_or(0).min(waiting);
        }
        let ahead = order.messages_before_timer(waiting, rng);
        if ahead > 0 {
            script.schedule.ahead.insert(key, ahead);
        }
        ahead
    }

    /// Returns the service time of a server's next message.
    pub(super) fn service_time(&mut self, slot: usize) -> Duration {
        let time = self.plan.service_time;
        if let Delay::Constant(exactly) = time {
            return exactly;
        }
        let Some(script) = &mut self.script else {
            return time.sample(&mut self.stations[slot].rng);
        };
        let key = script.service(slot);
        if script.plays {
            return script.schedule.services.get(&key).copied().unwrap_or(time.plain());
        }
        let takes = time.sample(&mut self.stations[slot].rng);
        script.schedule.services.insert(key, takes);
        takes
    }

    /// Returns the fate that the script lists, or else the default. A cut link drops every message,
    /// whatever the script lists.
    fn replayed_fate(&mut self, from: usize, to: usize) -> Fates {
        let quality = self.links.quality(from, to);
        let listed = self.script.as_mut().and_then(|script| {
            let key = script.message(from, to);
            let arrives = script.schedule.messages.get(&key)?;
            if !self.links.can_deliver(from, to, arrives) {
                script.unplanned.push(key);
            }
            Some(arrives.clone())
        });
        let is_listed = listed.is_some();
        let mut arrives = listed.unwrap_or_else(|| plain(quality));
        let mut cut = false;
        for rule in &self.links.rules {
            if !rule.from.contains(from) || !rule.to.contains(to) {
                continue;
            }
            let decides = !is_listed;
            let hits = match rule.policy {
                LinkFault::Cut => {
                    cut = true;
                    true
                }
                LinkFault::Loss { percent } => {
                    if decides && is_certain(percent) {
                        arrives.clear();
                    }
                    arrives.is_empty()
                }
                LinkFault::Duplicate { percent } => {
                    if decides && is_certain(percent) && arrives.len() == 1 {
                        arrives.push(quality.delay.plain());
                    }
                    arrives.len() > 1
                }
                // The loss of renewals is not a random decision.
                LinkFault::RenewalLoss => false,
                LinkFault::Delay(by) => {
                    if let Some(first) = arrives.first_mut().filter(|_| decides) {
                        *first += by.plain();
                    }
                    true
                }
                // Count the message as reordered if it arrives later than the link's maximum delay.
                LinkFault::Reorder { .. } => {
                    arrives.first().is_some_and(|first| *first > quality.delay.longest())
                }
            };
            if hits {
                self.faults.record_hit(rule.fault);
            }
        }
        match arrives.as_slice() {
            _ if cut => Err(Fate::Cut),
            [] => Err(Fate::Lost),
            [first, more @ ..] => Ok((*first, more.first().copied())),
        }
    }
}

fn is_certain(percent: u32) -> bool {
    Percent::from_field(percent) >= Percent::ALL
}

/// Returns the default fate of a message on a link.
fn plain(quality: LinkQuality) -> Vec<Duration> {
    let delay = quality.delay.plain();
    match quality {
        _ if is_certain(quality.loss_percent) => Vec::new(),
        _ if is_certain(quality.duplicate_percent) => vec![delay, delay],
        _ => vec![delay],
    }
}

/// Returns the default position of a node's timers in their range, in whole milliseconds if the
/// range is wide enough.
fn plain_share(span: Span, slot: usize, nodes: usize) -> Duration {
    let width = nanos(span.longest - span.shortest);
    let exact = u64::try_from(u128::from(width) * slot as u128 / nodes as u128).unwrap_or(width);
    let milli = 1_000_000;
    let share = if width >= milli * nodes as u64 { exact - exact % milli } else { exact };
    span.shortest + Duration::from_nanos(share)
}
