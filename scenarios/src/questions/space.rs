//! All faults that belong to each row, from which the random pass draws.

use super::Question;
use super::step::Action::*;
use super::step::Group::*;
use super::step::{Action, Group, Moment, Shape, Step};
use super::subject::Subject;
use crate::applicability::why_inapplicable;
use locklab_contract::contract::Trigger;
use locklab_contract::id::ServerId;

/// The cases of one row for one lock.
pub(super) struct Space<'a> {
    pub(super) question: Question,
    pub(super) subject: &'a Subject<'a>,
    /// The shapes that each step of a case can have. The first step is the row's own fault, and
    /// the others are optional. A shape is repeated to make it more likely.
    pub(super) slots: Vec<Vec<Shape>>,
}

impl<'a> Space<'a> {
    /// Returns the faults of a row that apply to the lock, and that its host can inject.
    pub(super) fn new(question: Question, subject: &'a Subject<'a>) -> Self {
        let mut space = Self { question, subject, slots: Vec::new() };
        let mut slots = space.all_slots();
        slots.iter_mut().for_each(|shapes| shapes.retain(|shape| space.can_inject(shape)));
        space.slots = slots;
        space
    }

    /// Returns true if none of the row's own faults is left.
    pub(super) fn is_empty(&self) -> bool {
        self.slots.first().is_some_and(Vec::is_empty)
    }

    /// Returns true if the host can inject the row's fault in its most harmful form.
    pub(super) fn is_complete(&self) -> bool {
        match self.question {
            Question::ServerRestarts => self.slots[0].iter().any(|shape| shape.action == Reboot),
            Question::ClockJumps | Question::ClocksDrift => {
                self.subject.lock.host().skews_all_clocks()
            }
            _ => !self.is_empty(),
        }
    }

    pub(super) fn can_inject(&self, shape: &Shape) -> bool {
        let lock = &*self.subject.lock;
        let step = Step { shape: shape.clone(), moment: Moment::on(Trigger::Granted), size: 1 };
        step.faults(1).iter().all(|fault| {
            lock.unsupported_fault(fault).is_none() && why_inapplicable(fault, lock).is_none()
        })
    }

    fn all_slots(&self) -> Vec<Vec<Shape>> {
        let holder = |action, peers: &[Group]| Shape::new(action, &[Holder], peers);
        match self.question {
            Question::NoFault => Vec::new(),
            Question::HolderPauses => vec![vec![holder(Pause, &[])]],
            Question::HolderPartitioned => vec![self.holder_partitions()],
            Question::HolderCrashes => vec![vec![holder(Vanish, &[]), holder(Exit, &[])]],
            Question::WriteDelayed => vec![
                vec![holder(Delay, &[Storage]), holder(Lag, &[Storage])],
                self.partitions_from_servers(),
            ],
            Question::ServerRestarts => {
                vec![crashes(&[Reboot, Reboot, Restart], &self.server_sets())]
            }
            Question::ServerLost => vec![crashes(&[Vanish, Exit], &self.single_servers())],
            Question::ServerLosesDisk => vec![
                crashes(&[Wipe], &self.single_servers()),
                self.server_partitions(),
                self.server_partitions(),
            ],
            Question::ServersPartitioned => vec![self.server_partitions()],
            Question::RegionLost => vec![crashes(&[Vanish], &self.regions())],
            Question::RegionPartitioned => vec![self.region_partitions()],
            Question::ClockJumps => self.clock_slots([Ahead, Back]),
            Question::ClocksDrift => self.clock_slots([Fast, Slow]),
        }
    }

    pub(super) fn numbered_servers(&self) -> Vec<Group> {
        (0..self.subject.lock.servers()).map(|index| Server(ServerId::at(index))).collect()
    }

    /// Returns each server by its number and by its role, with the remaining servers.
    fn splits(&self) -> Vec<(Group, Vec<Group>)> {
        let numbered = self.numbered_servers();
        let mut splits = Vec::from_iter(numbered.iter().map(|it| (*it, without(&numbered, *it))));
        if self.subject.has_leader {
            splits.extend([(Leader, vec![Followers]), (Leader, vec![Followers])]);
            // With more servers, this role would select several.
            splits.extend(matches!(numbered.len(), 3 | 4).then(|| (Spare, vec![Quorum])));
        }
        splits
    }

    fn single_servers(&self) -> Vec<Vec<Group>> {
        let has_events = self.subject.lock.servers() > 1 && !self.subject.server_events.is_empty();
        let servers = self.splits().into_iter().map(|(server, _)| server);
        servers.chain(has_events.then_some(Group::Subject)).map(|server| vec![server]).collect()
    }

    /// Returns single servers, all but one, and all.
    fn server_sets(&self) -> Vec<Vec<Group>> {
        let others = self.splits().into_iter().flat_map(|(_, others)| [others, vec![Servers]]);
        self.single_servers().into_iter().chain(others.filter(|it| !it.is_empty())).collect()
    }

    /// The holder loses its links to one server or to all, and perhaps to the storage as well.
    fn holder_partitions(&self) -> Vec<Shape> {
        let ends = self.splits().into_iter().flat_map(|(it, _)| [vec![it], vec![Servers, Rivals]]);
        let ends = ends.chain([vec![Servers, Rivals]]);
        let ends = ends.flat_map(|it| [[&it[..], &[Storage]].concat(), it.clone(), it]);
        ends.flat_map(|peers| cuts(&[Holder], &peers)).collect()
    }

    /// The partitions that may accompany another fault. One from the storage does harm by itself.
    fn partitions_from_servers(&self) -> Vec<Shape> {
        self.holder_partitions().into_iter().filter(|it| !it.involves(Storage)).collect()
    }

    /// One server loses its links to other servers, to clients or to both.
    fn server_partitions(&self) -> Vec<Shape> {
        let mut shapes = Vec::new();
        for (server, others) in self.splits() {
            let and = |clients: &[Group]| [&others, clients].concat();
            let mut ends = vec![and(&[]), and(&[Rivals]), and(&[Rivals, Holder])];
            ends.push(vec![Rivals, Holder]);
            ends.extend(others.iter().map(|other| vec![*other]));
            if others.len() > 2 {
                ends.extend(others.iter().map(|other| without(&others, *other)));
            }
            ends.retain(|peers| !peers.is_empty());
            shapes.extend(ends.iter().flat_map(|peers| cuts(&[server], peers)));
            shapes.extend(cuts(&[server, Holder], &and(&[Rivals])));
        }
        shapes
    }

    /// Returns the servers of each region, and also with the holder if the region has clients.
    /// The rivals and the storage stay outside, because no lock could serve them within it.
    pub(super) fn regions(&self) -> Vec<Vec<Group>> {
        let Some(topology) = &self.subject.setup.base.network.topology else { return Vec::new() };
        let mut sets = Vec::new();
        for region in topology.regions() {
            let ids = (0..self.subject.lock.servers()).map(ServerId::at);
            let local = ids.filter(|id| topology.place((*id).into()) == region).map(Server);
            sets.push(Vec::from_iter(local.clone()));
            if topology.clients.iter().any(|place| place == region) {
                sets.push(local.chain([Holder]).collect());
            }
        }
        sets.retain(|set| !set.is_empty());
        sets
    }

    /// One region loses its links to all other servers and clients.
    pub(super) fn region_partitions(&self) -> Vec<Shape> {
        let cut = |inside: &Vec<Group>| {
            let all = self.numbered_servers().into_iter().chain([Rivals, Holder]);
            let outside = Vec::from_iter(all.filter(|group| !inside.contains(group)));
            let with_storage = [&outside[..], &[Storage]].concat();
            [Shape::new(Cut, inside, &outside), Shape::new(Cut, inside, &with_storage)]
        };
        self.regions().iter().flat_map(cut).collect()
    }

    /// Up to three groups of nodes have clock faults, and the holder may be partitioned.
    fn clock_slots(&self, actions: [Action; 2]) -> Vec<Vec<Shape>> {
        let servers = self.splits().into_iter().flat_map(|(it, _)| [it, Servers, Holder]);
        let groups = servers.chain([Holder, Rivals]);
        let clocks = Vec::from_iter(
            groups.flat_map(|it| actions.map(|action| Shape::new(action, &[it], &[]))),
        );
        vec![clocks.clone(), clocks.clone(), clocks, self.partitions_from_servers()]
    }
}

pub(super) fn without(groups: &[Group], excluded: Group) -> Vec<Group> {
    groups.iter().copied().filter(|group| *group != excluded).collect()
}

/// Returns each crash of each set of servers, with and without the loss of their last messages.
fn crashes(actions: &[Action], sets: &[Vec<Group>]) -> Vec<Shape> {
    let missed: [&[Group]; 4] = [&[], &[], &[Servers], &[Servers, Rivals, Holder]];
    let pairs = actions.iter().flat_map(|action| sets.iter().map(move |set| (*action, set)));
    pairs.flat_map(|(action, set)| missed.map(|peers| Shape::new(action, set, peers))).collect()
}

/// Returns the cuts between two groups: in both directions, and in either one.
fn cuts(one: &[Group], other: &[Group]) -> Vec<Shape> {
    let mut shapes = vec![Shape::new(Cut, one, other); 3];
    shapes.extend([Shape::new(Mute, one, other), Shape::new(Mute, other, one)]);
    shapes
}
