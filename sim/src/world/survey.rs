//! Classifies the steps of a run for a [survey](crate::survey).

use super::World;
use crate::runtime::Follower;
use crate::survey::{Shape, Step, Survey, Surveyor};
use locklab_contract::contract::{Event, Role};
use locklab_contract::id::{NodeId, ServerId};
use locklab_contract::stable_hash::StableHasher;
use locklab_contract::system::{HostInput, PendingEffect};
use locklab_contract::time::Time;
use std::fmt::Write;
use std::hash::{Hash, Hasher};
use std::mem::discriminant;
use std::ops::Range;

/// What must be recorded of an input before its step consumes it.
#[derive(Clone, Copy)]
pub(super) struct SurveyedInput {
    shape: u64,
    from: Option<NodeId>,
}

impl World {
    /// Runs until the end of the period and returns its steps. Also stops at the plan's limits.
    pub(crate) fn survey(mut self, period: Range<Time>, follower: &mut Follower) -> Survey {
        self.observer = self.observer.without_history();
        self.surveyor = Some(Box::new(Surveyor::new(period.clone(), self.servers, self.seed)));
        self.end = period.end;
        self.run_until(follower);
        self.surveyor.map(|surveyor| surveyor.survey).unwrap_or_default()
    }

    /// Classifies an input, if its step is being surveyed.
    #[inline(always)]
    pub(super) fn survey_input(&self, slot: usize, input: &HostInput) -> Option<SurveyedInput> {
        let surveyor = self.surveyor.as_ref()?;
        surveyor.period.contains(&self.now).then(|| self.classify_input(slot, input))
    }

    #[inline(never)]
    fn classify_input(&self, slot: usize, input: &HostInput) -> SurveyedInput {
        let mut shape = Shape::default();
        discriminant(input).hash(&mut shape);
        let mut from = None;
        match input {
            HostInput::Message(sender, body) => {
                from = Some(*sender);
                self.system.hash_message(body, &mut shape);
            }
            HostInput::Fired(timer) => _ = write!(shape, "{:?}", self.system.timer(slot, *timer)),
            HostInput::Started(_) | HostInput::Clock(..) | HostInput::Drawn(_) => {}
        }
        SurveyedInput { shape: shape.finish(), from }
    }

    /// Records the step that a node has just taken, before its effects are applied.
    #[inline(never)]
    pub(super) fn survey_step(&mut self, slot: usize, input: SurveyedInput) {
        let (node, pending) = (self.nodes[slot].id, &self.nodes[slot].pending);
        let mut step = Step { at: self.now, node, from: input.from, to: None, writes: false };
        let mut events = pending.events.iter();
        // A set of shapes, so that neither their order nor their number matters.
        let mut effects = 0_u64;
        for effect in &pending.effects {
            let mut shape = Shape::default();
            discriminant(effect).hash(&mut shape);
            match effect {
                PendingEffect::Send(to, body) => {
                    step.to = Some(*to);
                    self.system.hash_message(body, &mut shape);
                }
                PendingEffect::Notify => events.next().and_then(Event::trigger).hash(&mut shape),
                PendingEffect::Write(_) => step.writes = true,
                _ => {}
            }
            effects |= 1 << (shape.finish() >> 58);
        }
        let state = match node {
            NodeId::Server(id) if step.writes => self.classify_state(id),
            _ => 0,
        };
        let kind = StableHasher::hash_of(&(discriminant(&node), input.shape, effects, state));
        let Some(mut surveyor) = self.surveyor.take() else { return };
        match &mut surveyor.explorer {
            Some(explorer) => self.visit(explorer, kind, step, surveyor.sent),
            None => surveyor.add(kind, step),
        }
        self.surveyor = Some(surveyor);
    }

    /// Classifies a server's state by its role and by its size, relative to its previous size and
    /// to the other servers.
    fn classify_state(&mut self, id: ServerId) -> u64 {
        let Some(Surveyor { sizes, .. }) = self.surveyor.as_deref_mut() else { return 0 };
        let mut shape = Shape::default();
        self.system.hash_server(id, &mut shape);
        let size = shape.size;
        let trend = size.cmp(&std::mem::replace(&mut sizes[id.index()], size));
        let is_behind = sizes.iter().any(|other| size * 2 < *other);
        let is_ahead = sizes.iter().any(|other| (1..size / 2).contains(other));
        let leads = self.system.in_role(Role::Leader).contains(&id);
        StableHasher::hash_of(&(trend, is_behind, is_ahead, leads))
    }
}
