//! Works back from a grant to the messages that carried it to the other servers.
//!
//! A replicated lock forgets a grant only if no surviving copy can be reached. As in lineage-driven
//! fault injection (Alvaro, Rosen and Hellerstein, 2015), these aims cut the messages that made the
//! copies, and then the links to the copies that remain.

use super::Question;
use super::aims::Aim;
use super::case::Case;
use super::search::Search;
use super::space::without;
use super::step::Action::{Cut, Reboot, Vanish, Wipe};
use super::step::Group::{Holder, Server, Servers};
use super::step::{Group, Moment, Shape, Step};
use super::timeline::Timeline;
use locklab_contract::id::ServerId;
use std::sync::Arc;

/// The number of messages before a grant at which a fault is aimed. Earlier ones carry no decision.
const RELAYS: usize = 2;

/// Half of the time by which a partition outlasts the grant. Each attempt that it fails may use up a token.
const MAX_DELAY_MS: u64 = 250;

/// The number of seeds with which a message may be found in flight at a whole millisecond.
const PHASES: u64 = 8;

/// The number of seeds with which an election is repeated.
const ELECTIONS: u64 = 16;

impl Search<'_> {
    /// Returns the aims at which a server fails with its last messages to the others in flight.
    pub(super) fn unreplicated(&self, calm: &Arc<Timeline>, shape: &Shape) -> Vec<Aim> {
        let ([Server(server)], Reboot | Vanish | Wipe) = (&shape.nodes[..], shape.action) else {
            return Vec::new();
        };
        let shape = Shape { peers: vec![Servers], ..shape.clone() };
        let relays = calm.relays(*server).len().min(RELAYS);
        let aim = |nth| {
            let (calm, onset_ms) = self.in_flight(calm, *server, nth)?;
            Some(self.aim(&calm, &shape, onset_ms))
        };
        (0..relays).filter(|_| self.space.can_inject(&shape)).filter_map(aim).collect()
    }

    /// Returns a timeline, and the last moment in it at which a server's `nth` relay is in flight.
    /// Faults begin at whole milliseconds, so a faster message may need the timing of another seed.
    fn in_flight(
        &self,
        calm: &Arc<Timeline>,
        server: ServerId,
        nth: usize,
    ) -> Option<(Arc<Timeline>, u64)> {
        let subject = self.space.subject;
        let seeds = (calm.seed + 1..calm.seed + PHASES).filter(|_| !subject.lock.host().is_slow());
        let others = seeds.filter_map(|it| subject.calm(it, calm.case.is_on_connections, false));
        [Arc::clone(calm)].into_iter().chain(others).find_map(|timeline| {
            let relay = *timeline.relays(server).get(nth)?;
            (relay.sent < relay.delivered).then_some((timeline, relay.delivered))
        })
    }

    /// Returns the aims with one partition, and those with two.
    pub(super) fn lineage(&self) -> [Vec<Aim>; 2] {
        let mut aims = [Vec::new(), Vec::new()];
        let Some(calm) = self.calms(false).into_iter().next() else { return aims };
        let Some((key, others)) = self.roles(&calm) else { return aims };
        let action = match self.space.question {
            _ if others.is_empty() => return aims,
            Question::ServerLosesDisk => Wipe,
            Question::ServerRestarts => Reboot,
            Question::ServerLost => Vanish,
            _ => return aims,
        };
        let earlier = self.first_cuts(&calm, key, &others).into_iter().filter_map(|step| {
            let case = Case { steps: vec![step], ..calm.case.clone() };
            self.space.subject.observe(case, self.task.seed).map(Arc::new)
        });
        for timeline in [Arc::clone(&calm)].into_iter().chain(earlier) {
            // A partition can change who leads.
            let Some((leader @ Server(origin), _)) = self.roles(&timeline) else { continue };
            let others =
                Vec::from_iter(others.iter().map(|it| if *it == leader { key } else { *it }));
            let victims = if action == Wipe { vec![others[0], leader] } else { vec![leader] };
            let relays = timeline.relays(origin).into_iter().take(RELAYS).map(|it| it.delivered);
            for onset_ms in [timeline.granted + 1].into_iter().chain(relays) {
                for victim in &victims {
                    let alone = self.aim(&timeline, &Shape::new(action, &[*victim], &[]), onset_ms);
                    let cuts = second_cuts(leader, *victim, &others)
                        .into_iter()
                        .filter(|_| action == Wipe);
                    // A lock that needs all its servers grants again only after the partition.
                    let sizes = [self.space.subject.horizon_ms, self.space.subject.lease_ms / 4];
                    let cut = cuts.flat_map(|cut| {
                        sizes.map(|it| alone.with(cut.clone(), Moment::at(onset_ms), it))
                    });
                    for aim in [alone.clone()].into_iter().chain(cut) {
                        if let Some(level) = aim.case.steps.len().checked_sub(2) {
                            aims[level].push(aim);
                        }
                    }
                }
            }
        }
        if action == Wipe && self.space.subject.has_leader {
            aims[0].extend(self.contested_elections());
        }
        aims
    }

    /// Returns the aims in which one lasting partition hides the grant from a minority. If a server
    /// between the two sides loses its disk, it joins the side that reaches it first, which is luck.
    fn contested_elections(&self) -> Vec<Aim> {
        let subject = self.space.subject;
        let contest = |nth: u64| {
            let seed = self.task.seed + nth;
            let calm = subject.calm(seed, subject.has_both_links, true)?;
            let (key, others) = self.roles(&calm)?;
            let (victim, minority) = (others[0], &others[others.len() - others.len() / 2..]);
            let keepers = [&[key], &others[1..others.len() - minority.len()]].concat();
            let shape = Shape::new(Cut, &keepers, minority);
            let cut = Step { shape, moment: Moment::at(0), size: subject.horizon_ms };
            let job_ms = subject.max_job_ms.min(subject.lease_ms / 4);
            let case = Case { steps: vec![cut], ..calm.case.with_load(|it| it.job_ms = job_ms) };
            let timeline = Arc::new(
                subject
                    .observe(case, seed)
                    .filter(|it| !minority.is_empty() && it.leader == calm.leader)?,
            );
            let aim = self.aim(&timeline, &Shape::new(Wipe, &[victim], &[]), timeline.granted + 1);
            Some(Aim { is_open_ended: false, ..aim })
        };
        (0..ELECTIONS).filter(|_| !subject.lock.host().is_slow()).filter_map(contest).collect()
    }

    /// Returns the partitions that keep the grant from a minority, or from all servers but one.
    fn first_cuts(&self, calm: &Timeline, key: Group, others: &[Group]) -> Vec<Step> {
        let minority = &others[others.len() - (others.len() / 2).max(1)..];
        let rest = others[..others.len() - minority.len()].iter().copied().chain([key, Holder]);
        let mut shapes = vec![Shape::new(Cut, minority, &Vec::from_iter(rest))];
        shapes.extend(
            (others.len() > minority.len() + 1).then(|| Shape::new(Cut, &[key], &others[1..])),
        );
        // Each outlasts the grant, if that does not wait for these servers.
        let margin = self.space.subject.exchange_ms * 4;
        let end = calm.granted + margin.min(MAX_DELAY_MS) * 2;
        shapes.retain(|shape| self.space.can_inject(shape));
        // Servers that have missed everything count their tokens from the start again.
        let starts = [0, calm.requested.saturating_sub(margin)];
        let steps = |shape: Shape| {
            starts.map(|it| Step { shape: shape.clone(), moment: Moment::at(it), size: end - it })
        };
        shapes.into_iter().flat_map(steps).collect()
    }
}

/// Returns the partitions that hide the remaining copies from a server that has lost its own.
fn second_cuts(key: Group, victim: Group, others: &[Group]) -> Vec<Shape> {
    let majority = &others[..others.len() / 2];
    let copies = without(&[&[key], majority].concat(), victim);
    let mut rest = [&[key], others].concat();
    rest.retain(|server| !copies.contains(server));
    let mut cuts = vec![Shape::new(Cut, &copies, &rest)];
    cuts.extend((victim != key && copies != [key]).then(|| Shape::new(Cut, &[key], others)));
    cuts.retain(|cut| !cut.nodes.is_empty());
    cuts
}
