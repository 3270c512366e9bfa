//! A recorded step of a node, and its parts between writes.

use super::{Abstraction, Coverage, Formulas};
use crate::contract::effects::{Effect, Effects};
use crate::contract::node::{Disk, DiskChange, Input, InputOf, Node};
use crate::id::{Incarnation, NodeId};

const WRITE_RULE: &str = "a server writes every change of its persistent state";

/// One step of a node.
#[derive(Debug)]
pub struct Step<'a, N: Node> {
    /// The state before the step.
    pub before: &'a N,
    /// Its input.
    pub input: &'a InputOf<N>,
    /// The state after the step.
    pub after: &'a N,
    /// Its effects.
    pub effects: &'a Effects<N>,
    pub(crate) coverage: Option<&'a Coverage>,
}

/// The effects of a step from one write up to the next. A crash can end a step after any part.
#[derive(Debug)]
pub struct Part<'a, N: Node> {
    /// Whether it begins the step.
    pub is_first: bool,
    /// The persistent state before the write.
    pub before: &'a N::Disk,
    /// The write. The first part may have none.
    pub change: Option<&'a DiskChange<N>>,
    /// The persistent state after the write.
    pub after: &'a N::Disk,
    /// Whether a sync follows the write before the step sends another message.
    pub is_synced: bool,
    /// The messages that it sends.
    pub sent: Vec<(NodeId, &'a N::Message)>,
}

type EffectOf<N> = Effect<<N as Node>::Message, <N as Node>::Timer, DiskChange<N>>;

impl<'a, N: Node> Step<'a, N> {
    /// Creates a record of a step.
    pub fn new(
        before: &'a N,
        input: &'a InputOf<N>,
        after: &'a N,
        effects: &'a Effects<N>,
    ) -> Self {
        Self { before, input, after, effects, coverage: None }
    }

    /// Returns the first of these rules that is false in an abstraction of this step.
    pub fn broken_rule(
        &self,
        rules: &'static Formulas,
        view: &dyn Abstraction,
    ) -> Option<&'static str> {
        match self.coverage {
            Some(coverage) => rules.broken_rule_covering(view, coverage),
            None => rules.broken_rule(view),
        }
    }

    /// Returns true for the first step after a crash, which may have left writes unsynced.
    pub fn is_restart(&self) -> bool {
        matches!(self.input, Input::Started(incarnation) if *incarnation > Incarnation(1))
    }

    /// Returns the messages that it sends.
    pub fn sent(&self) -> Vec<(NodeId, &'a N::Message)> {
        sent::<N>(self.effects.as_slice())
    }

    /// Returns true if the step changes the persistent state from `before` to `after`, and syncs
    /// all of it before sending any message.
    pub fn syncs_first(&self, before: &N::Disk, after: &N::Disk) -> bool {
        let effects = self.effects.as_slice();
        let early = effects.split(|effect| matches!(effect, Effect::Send { .. })).next();
        let last_sync = early.and_then(|it| it.iter().rposition(|it| matches!(it, Effect::Sync)));
        let Some(last_sync) = last_sync else {
            return before == after && !self.is_restart() && !effects.iter().any(is_write::<N>);
        };
        let mut disk = before.clone();
        for effect in &effects[..last_sync] {
            if let Effect::Write(change) = effect {
                disk.apply(change.clone());
            }
        }
        disk == *after && !effects[last_sync..].iter().any(is_write::<N>)
    }

    /// Returns the first rule that a part breaks, given the persistent state at both ends of the step.
    pub fn broken_in_parts(
        &self,
        (mut disk, after): (N::Disk, &N::Disk),
        broken_rule: impl Fn(&Part<'_, N>) -> Option<&'static str>,
    ) -> Option<&'static str> {
        let (mut rest, mut is_first) = (self.effects.as_slice(), true);
        // Effects that only concern timers and observers need no part of their own.
        if let Some(start) = rest.iter().position(|it| is_write::<N>(it) || is_send::<N>(it))
            && is_write::<N>(&rest[start])
        {
            rest = &rest[start..];
        }
        while is_first || !rest.is_empty() {
            let change = if let [Effect::Write(change), ..] = rest { Some(change) } else { None };
            let length =
                rest.iter().skip(1).position(is_write::<N>).map_or(rest.len(), |at| at + 1);
            let written = change.map(|change| {
                let mut written = disk.clone();
                written.apply(change.clone());
                written
            });
            let mut early = rest.iter().take_while(|it| !is_send::<N>(it));
            let part = Part {
                is_first,
                before: &disk,
                change,
                after: written.as_ref().unwrap_or(&disk),
                is_synced: early.any(|it| matches!(it, Effect::Sync)),
                sent: sent::<N>(&rest[..length]),
            };
            if let Some(rule) = broken_rule(&part) {
                return Some(rule);
            }
            (disk, rest, is_first) = (written.unwrap_or(disk), &rest[length..], false);
        }
        (disk != *after).then_some(WRITE_RULE)
    }
}

fn is_write<N: Node>(effect: &EffectOf<N>) -> bool {
    matches!(effect, Effect::Write(_))
}

fn is_send<N: Node>(effect: &EffectOf<N>) -> bool {
    matches!(effect, Effect::Send { .. })
}

fn sent<N: Node>(effects: &[EffectOf<N>]) -> Vec<(NodeId, &N::Message)> {
    let sends = effects.iter().filter_map(|effect| match effect {
        Effect::Send { to, body } => Some((*to, body)),
        _ => None,
    });
    sends.collect()
}
