//! Shrinks a schedule by replacing irrelevant decisions with their defaults.

use super::{RngSource, Shrinker, Trial};
use locklab_contract::id::NodeId;
use locklab_sim::Recording;
use locklab_sim::schedule::Schedule;
use std::time::Duration;

/// One random decision of a schedule.
#[derive(Clone)]
enum Decision {
    Message((NodeId, NodeId, u32), Vec<Duration>),
    Timer((NodeId, u32), Duration),
    Draw((NodeId, u32), u32),
    Ahead((NodeId, u32), u32),
    Service((NodeId, u32), Duration),
}

fn decisions(schedule: Schedule) -> Vec<Decision> {
    let draws = schedule.draws.into_iter().map(|(key, drawn)| Decision::Draw(key, drawn));
    let timers = schedule.timers.into_iter().map(|(key, after)| Decision::Timer(key, after));
    let messages = schedule.messages.into_iter();
    let messages = messages.map(|(key, arrives)| Decision::Message(key, arrives));
    let ahead = schedule.ahead.into_iter().map(|(key, messages)| Decision::Ahead(key, messages));
    let services = schedule.services.into_iter();
    let services = services.map(|(key, takes)| Decision::Service(key, takes));
    services.chain(ahead).chain(draws).chain(timers).chain(messages).collect()
}

fn schedule(decisions: &[Decision]) -> Schedule {
    let mut schedule = Schedule::default();
    for decision in decisions.iter().cloned() {
        match decision {
            Decision::Message(key, arrives) => drop(schedule.messages.insert(key, arrives)),
            Decision::Timer(key, after) => drop(schedule.timers.insert(key, after)),
            Decision::Draw(key, drawn) => drop(schedule.draws.insert(key, drawn)),
            Decision::Ahead(key, messages) => drop(schedule.ahead.insert(key, messages)),
            Decision::Service(key, takes) => drop(schedule.services.insert(key, takes)),
        }
    }
    schedule
}

impl Shrinker<'_> {
    /// Returns the schedule with which the smallest scenario fails, without irrelevant decisions.
    /// This step gets at least half of the run limit, even if shrinking the scenario used all of
    /// it.
    pub(super) fn least_schedule(&mut self) -> Schedule {
        self.most_runs = self.most_runs.max(self.spent + self.most_runs / 2);
        let whole = match &self.source {
            RngSource::Schedule(schedule) => schedule.clone(),
            RngSource::Seed(seed) => {
                self.runs += 1;
                let lock = self.entry.build(&self.scenario);
                lock.record_schedule(&self.trial_of(&self.scenario), *seed, Recording::Nothing).1
            }
        };
        if !self.may_lack_chance() {
            return whole;
        }
        let mut left = decisions(whole);
        let mut chunk = left.len();
        while chunk > 0 && !self.is_over() {
            let mut position = 0;
            while position < left.len() && !self.is_over() {
                let mut fewer = left.clone();
                let end = (position + chunk).min(fewer.len());
                fewer.drain(position..end);
                if self.fails(&fewer) {
                    left = fewer;
                } else {
                    position += chunk;
                }
            }
            chunk /= 2;
        }
        self.round(&mut left);
        schedule(&left)
    }

    /// Rounds times to whole milliseconds wherever the violation remains.
    fn round(&mut self, left: &mut Vec<Decision>) {
        for position in 0..left.len() {
            if self.is_over() {
                return;
            }
            let mut rounder = left.clone();
            match &mut rounder[position] {
                Decision::Message(_, arrives) => arrives.iter_mut().for_each(whole_millis),
                Decision::Timer(_, after) => whole_millis(after),
                Decision::Draw(..) | Decision::Ahead(..) | Decision::Service(..) => continue,
            }
            if self.fails(&rounder) {
                *left = rounder;
            }
        }
    }

    fn fails(&mut self, decisions: &[Decision]) -> bool {
        let source = RngSource::Schedule(schedule(decisions));
        self.attempt(&self.scenario.clone(), &source) == Trial::Violated
    }
}

fn whole_millis(time: &mut Duration) {
    let millis = (time.as_nanos() + 500_000) / 1_000_000;
    *time = Duration::from_millis(u64::try_from(millis).unwrap_or(u64::MAX));
}
