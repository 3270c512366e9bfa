//! Type-erased nodes.

use super::value::{ErasedChange, ErasedDisk, Value};
use crate::contract::Command;
use crate::contract::effects::{EffectList, Effects};
use crate::contract::node::{Disk, Input, InputOf, Node, OperatorAct};
use crate::contract::portable::Serializable;
use crate::contract::specification::{Coverage, Step};
use crate::id::{LockId, NodeId};
use std::any::{Any, type_name};
use std::fmt::{self, Debug};
use std::hash::{Hash, Hasher};
use std::sync::Arc;

/// A server or a client of some protocol. It compares, hashes, prints and steps as the typed node
/// does.
pub struct ErasedNode {
    node: Box<dyn AnyNode>,
    pub(super) rules: RuleCheck,
    /// What an operator does to this client whenever it releases a lock.
    pub(super) operator: Option<OperatorAct>,
}

/// Whether the steps of a node are checked against its rules, and with what result.
#[derive(Clone)]
pub(super) enum RuleCheck {
    Off,
    Followed(Arc<Coverage>),
    Broken(&'static str),
}

impl RuleCheck {
    pub(super) fn coverage(&self) -> Option<&Coverage> {
        if let Self::Followed(coverage) = self { Some(coverage) } else { None }
    }

    pub(super) fn broken(&self) -> Option<&'static str> {
        if let Self::Broken(rule) = self { Some(rule) } else { None }
    }
}

type ErasedEffects = EffectList<Value, Value, ErasedChange>;

trait AnyNode: Any + Debug + Send + Sync {
    fn copy(&self) -> Box<dyn AnyNode>;
    fn equals(&self, other: &dyn AnyNode) -> bool;
    fn hash_into(&self, hasher: &mut dyn Hasher);
    fn step(&mut self, input: Input<Value, Value>, fx: &mut ErasedEffects, rules: &mut RuleCheck);
    fn ask_owner(&mut self, lock: LockId, fx: &mut ErasedEffects);
    fn closed_connections(&self) -> Vec<(NodeId, Value)>;
    fn uses_disk(&self) -> bool;
    fn operated(&self, act: OperatorAct) -> Vec<(NodeId, Value)>;
}

impl<N> AnyNode for N
where
    N: Node<
            Message: Serializable,
            Timer: Serializable,
            Disk: Disk<Change: Serializable> + Serializable,
        >,
{
    fn copy(&self) -> Box<dyn AnyNode> {
        Box::new(self.clone())
    }

    fn equals(&self, other: &dyn AnyNode) -> bool {
        let other: &dyn Any = other;
        other.downcast_ref::<N>() == Some(self)
    }

    fn hash_into(&self, mut hasher: &mut dyn Hasher) {
        self.hash(&mut hasher);
    }

    fn step(&mut self, input: Input<Value, Value>, fx: &mut ErasedEffects, rules: &mut RuleCheck) {
        let input: InputOf<N> = match input {
            Input::Started(incarnation) => Input::Started(incarnation),
            Input::Message { from, body } => Input::Message { from, body: body.typed() },
            Input::Fired(timer) => Input::Fired(timer.typed()),
            Input::Command(command) => Input::Command(command),
            Input::Clock(clock, reading) => Input::Clock(clock, reading),
            Input::Drawn(drawn) => Input::Drawn(drawn),
        };
        let mut typed = Effects::<N>::default();
        let recorded = rules.coverage().map(|_| (self.clone(), input.clone()));
        Node::step(self, input, &mut typed);
        if let Some((before, input)) = recorded {
            let step = Step::new(&before, &input, self, &typed);
            if let Some(rule) = N::broken_rule(&Step { coverage: rules.coverage(), ..step }) {
                *rules = RuleCheck::Broken(rule);
            }
        }
        erase::<N>(typed, fx);
    }

    fn ask_owner(&mut self, lock: LockId, fx: &mut ErasedEffects) {
        let mut typed = Effects::<N>::default();
        Node::ask_owner(self, lock, &mut typed);
        erase::<N>(typed, fx);
    }

    fn closed_connections(&self) -> Vec<(NodeId, Value)> {
        let closed = Node::closed_connections(self).into_iter();
        closed.map(|(to, body)| (to, Value::new(body))).collect()
    }

    fn uses_disk(&self) -> bool {
        Node::uses_disk(self)
    }

    fn operated(&self, act: OperatorAct) -> Vec<(NodeId, Value)> {
        let done = Node::operated(self, act).into_iter();
        done.map(|(to, body)| (to, Value::new(body))).collect()
    }
}

/// Moves the effects to `fx`, erasing their types.
fn erase<N>(mut typed: Effects<N>, fx: &mut ErasedEffects)
where
    N: Node<
            Message: Serializable,
            Timer: Serializable,
            Disk: Disk<Change: Serializable> + Serializable,
        >,
{
    for effect in typed.drain() {
        fx.push(effect.lift(Value::new, Value::new, ErasedChange::new::<N::Disk>));
    }
}

impl ErasedNode {
    pub(super) fn new<N>(node: N) -> Self
    where
        N: Node<
                Message: Serializable,
                Timer: Serializable,
                Disk: Disk<Change: Serializable> + Serializable,
            >,
    {
        Self { node: Box::new(node), rules: RuleCheck::Off, operator: None }
    }

    /// Returns the typed node.
    ///
    /// # Panics
    ///
    /// If it is of another type.
    pub(crate) fn typed<N: Node>(&self) -> &N {
        let node: &dyn Any = &*self.node;
        node.downcast_ref()
            .unwrap_or_else(|| panic!("{:?} is not a {}", self.node, type_name::<N>()))
    }
}

impl Node for ErasedNode {
    type Message = Value;
    type Timer = Value;
    type Disk = ErasedDisk;

    fn step(&mut self, input: InputOf<Self>, fx: &mut Effects<Self>) {
        if let (Some(act), Input::Command(Command::Release { .. })) = (self.operator, &input) {
            for (to, body) in self.node.operated(act) {
                fx.send(to, body);
            }
        }
        self.node.step(input, fx, &mut self.rules);
    }

    fn ask_owner(&mut self, lock: LockId, fx: &mut Effects<Self>) {
        self.node.ask_owner(lock, fx);
    }

    fn closed_connections(&self) -> Vec<(NodeId, Value)> {
        self.node.closed_connections()
    }

    fn uses_disk(&self) -> bool {
        self.node.uses_disk()
    }

    fn operated(&self, act: OperatorAct) -> Vec<(NodeId, Value)> {
        self.node.operated(act)
    }

    fn has_broken_a_rule(&self) -> bool {
        self.rules.broken().is_some()
    }
}

impl Clone for ErasedNode {
    fn clone(&self) -> Self {
        Self { node: self.node.copy(), rules: self.rules.clone(), operator: self.operator }
    }
}

impl PartialEq for ErasedNode {
    fn eq(&self, other: &Self) -> bool {
        self.rules.broken() == other.rules.broken() && self.node.equals(&*other.node)
    }
}

impl Eq for ErasedNode {}

impl Hash for ErasedNode {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.node.hash_into(state);
        if let Some(rule) = self.rules.broken() {
            rule.hash(state);
        }
    }
}

impl Debug for ErasedNode {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.node.fmt(f)
    }
}
