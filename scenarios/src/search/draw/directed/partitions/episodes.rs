//! Generates the partitions of a schedule.
//!
//! A schedule is a series of *episodes*, with a healthy network between them. An episode has a few
//! rounds of equal length, in each of which the subject reaches other nodes. It usually ends with a
//! long isolation, in which the remaining nodes act on what they have concluded.
//!
//! The length of a round is a simple fraction of one of the lock's timeouts, as renewal and heartbeat
//! intervals are. Consecutive renewals then tend to meet different links.

use super::super::super::{Draw, millis};
use crate::scenario::Scenario;
use locklab_contract::id::{ClientId, ServerId};
use locklab_sim::fault::{
    Cut, Fault, FaultDuration, FaultSpec, Loss, Reorder, StrikeTime, Target, Targets,
};
use std::time::Duration;

/// The nodes whose links change.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Subject {
    /// The holder's links to the servers, or to its peers if there are no servers.
    Holder,
    /// The leader's links to the other servers. Clients can still reach it.
    Leader,
    /// All servers and clients, which are split into two groups.
    Cluster,
}

/// Returns true for the faults with which a schedule separates nodes.
pub(super) fn is_partition(fault: &Fault) -> bool {
    matches!(fault.kind, FaultSpec::Cut(_) | FaultSpec::Loss(_))
}

/// A schedule that is being generated.
pub(super) struct Episodes<'a> {
    draw: &'a mut Draw,
    subject: Subject,
    /// The nodes that the subject can be separated from.
    peers: Vec<Target>,
    period: Duration,
    /// Whether some messages are delayed into later episodes.
    has_late_messages: bool,
    now: Duration,
    end: Duration,
    faults: Vec<Fault>,
}

impl<'a> Episodes<'a> {
    pub(super) fn new(
        draw: &'a mut Draw,
        subject: Subject,
        period: Duration,
        scenario: &Scenario,
        servers: usize,
    ) -> Self {
        let clients = (0..scenario.clients).map(|index| Target::Client(ClientId::at(index)));
        let mut peers = Vec::from_iter((0..servers).map(ServerId::at).map(Target::Server));
        if subject == Subject::Cluster || servers == 0 {
            peers.extend(clients);
        }
        let has_late_messages = draw.rng.percent(if subject == Subject::Leader { 75 } else { 30 });
        let (now, end) = (Duration::ZERO, scenario.heal_at);
        Self { draw, subject, peers, period, has_late_messages, now, end, faults: Vec::new() }
    }

    /// Returns the faults of all episodes until the heal.
    pub(super) fn generate(mut self) -> Vec<Fault> {
        if self.has_late_messages {
            self.delay_messages();
        }
        let round = millis(self.period.as_millis() as u64 / self.draw.one_of(&[2, 3, 3, 4]));
        while self.now < self.end {
            let rest = self.duration(self.period / 10, self.period);
            self.now += rest;
            self.add_rounds(round);
            if self.draw.rng.percent(80) {
                self.add_isolation();
            }
        }
        self.faults
    }

    fn delay_messages(&mut self) {
        let ends = if self.subject == Subject::Leader { Target::Servers } else { Target::All };
        // With many more late messages, elections and renewals would rarely succeed.
        let percent = self.draw.one_of(&[5, 10, 15]);
        let by = self.period * self.draw.one_of(&[2, 4, 8]);
        let lasting = FaultDuration::UntilHeal;
        self.add(Reorder { from: ends.into(), to: ends.into(), percent, by, lasting }.into());
    }

    /// Adds rounds in which the subject reaches a minority or any number of its peers, either
    /// throughout the round or only briefly.
    fn add_rounds(&mut self, round: Duration) {
        let reaches_minority = self.draw.rng.percent(60);
        let is_brief = self.draw.rng.percent(50);
        let contact = if is_brief { self.duration(round / 10, round / 2) } else { round };
        for _ in 0..self.draw.rng.below(5) {
            let count = self.peers.len();
            let reached =
                if reaches_minority { (count - 1) / 2 } else { self.draw.position(count) };
            self.restrict(reached, contact);
            self.restrict(0, round - contact);
        }
    }

    fn add_isolation(&mut self) {
        let length = self.duration(self.period / 2, self.period * 3 / 2);
        if self.subject == Subject::Leader && self.draw.rng.percent(50) {
            self.separate(Target::LeaderMinority.into(), Target::OtherMajority.into(), length);
        } else {
            self.restrict(0, length);
        }
    }

    /// Lets the subject reach only `reached` random peers. The subject of the cluster is a random
    /// node, and the peers that it reaches are on its side.
    fn restrict(&mut self, reached: usize, length: Duration) {
        let mut far = self.peers.clone();
        let count = reached + usize::from(self.subject == Subject::Cluster);
        let near = (0..count).map(|_| far.remove(self.draw.position(far.len()))).collect();
        let near = match self.subject {
            Subject::Holder => Target::Holder.into(),
            Subject::Leader => Target::Leader.into(),
            Subject::Cluster => Targets(near),
        };
        self.separate(near, Targets(far), length);
    }

    /// Separates two groups, in one direction or both, and advances to the end of that time.
    fn separate(&mut self, mut from: Targets, mut to: Targets, length: Duration) {
        if !to.0.is_empty() && !length.is_zero() {
            let lasting = FaultDuration::For(length);
            let one_way = self.draw.rng.percent(10);
            if one_way && self.draw.rng.percent(50) {
                std::mem::swap(&mut from, &mut to);
            }
            if self.has_late_messages && !one_way {
                // A cut would also drop the late messages that are already in flight.
                for (from, to) in [(from.clone(), to.clone()), (to, from)] {
                    self.add(Loss { from, to, percent: 100, lasting }.into());
                }
            } else {
                self.add(Cut { from, to, one_way, reset: None, lasting }.into());
            }
        }
        self.now += length;
    }

    fn add(&mut self, kind: FaultSpec) {
        self.faults.push(Fault { when: StrikeTime::At(self.now), kind });
    }

    /// Returns a random whole number of milliseconds.
    fn duration(&mut self, min: Duration, max: Duration) -> Duration {
        millis(self.draw.rng.duration(min, max).as_millis() as u64)
    }
}
