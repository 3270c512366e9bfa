//! The lost update that needs no second holder.
//!
//! A holder gives up its lock after a pause, or if it stops receiving replies from the servers. If
//! it notifies them, the lock passes to the next holder at once, whose read can overtake the last
//! write.

use super::Hazard;
use super::answer::{Limit, NotTested, Witness};
use super::plan::{Position, whole_millis};
use super::search::{FINE, LimitSearch, bisect, witness};
use super::trial::{HOLDER, Injection, Timing, Trial};
use locklab_contract::contract::Trigger;
use locklab_contract::id::ServerId;
use locklab_sim::explore::Exploration;
use std::time::Duration;

impl LimitSearch<'_> {
    /// Finds the longest pause after which there is neither a second holder nor an overtaken write.
    ///
    /// # Errors
    ///
    /// As [`limit`](Self::limit).
    pub(crate) fn pause_limit(&self) -> Result<Limit, NotTested> {
        let limit = self.limit(Hazard::Pause)?;
        let Some(tolerated) = limit.tolerated.filter(|_| !self.planner.conditions.fenced) else {
            return Ok(limit);
        };
        let attempt = |size| {
            self.attempt(&self.planner.trial(Injection::PausedWrite, size, Position::BeforeWrite))
        };
        let Some(witness) = attempt(tolerated)? else { return Ok(limit) };
        let (tolerated, witness) = bisect(witness, &[], FINE, attempt)?;
        let tolerated = whole_millis(tolerated.saturating_sub(self.planner.jitter() * 2));
        Ok(Limit { tolerated: Some(tolerated), witness: Some(witness) })
    }

    /// Drops the replies of all servers, and of each one. The holder's last message must reach the
    /// leader, and that depends on the servers that it has tried by then.
    pub(super) fn overtaken_write(&self) -> Result<Option<Witness>, NotTested> {
        let mut probe =
            self.planner.trial(Injection::HolderDeaf, self.planner.window(), Position::Start);
        let servers = (0..self.servers()).filter(|_| self.servers() > 1).map(ServerId::at);
        for server in [None].into_iter().chain(servers.map(Some)) {
            probe.timing.server = server;
            for seed in self.seeds.clone().filter(|_| self.scenario(&probe).is_for(&*self.lock)) {
                if let Some(witness) = self.aim_write(&probe, seed)? {
                    return Ok(Some(witness));
                }
            }
        }
        Ok(None)
    }

    /// Runs a trial, and then again with a job that ends just before the holder gives up.
    fn aim_write(&self, probe: &Trial, seed: u64) -> Result<Option<Witness>, NotTested> {
        let exploration = Exploration { records_events: true, ..Exploration::default() };
        let run = self.lock.explore(&self.scenario(probe), seed, exploration);
        if let Some(witness) = witness(probe, &run.outcome) {
            return Ok(Some(witness));
        }
        let mut events = run.events.iter();
        let read = events.find(|it| it.trigger == Trigger::Read);
        let lost = events.find(|it| it.trigger == Trigger::Lost && it.node == HOLDER.into());
        let Some((read, lost)) = read.zip(lost) else { return Ok(None) };
        for margin in [1, 2, 3].map(Duration::from_millis) {
            let job = whole_millis(lost.at.since(read.at).saturating_sub(margin));
            let timing = Timing { job, ..probe.timing };
            let aimed = Trial { injection: Injection::OvertakenWrite, timing, ..probe.clone() };
            if let Some(witness) = witness(&aimed, &self.run(&aimed, seed)?) {
                return Ok(Some(witness));
            }
        }
        Ok(None)
    }
}
