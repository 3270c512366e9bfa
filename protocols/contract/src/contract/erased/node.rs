//! Type-erased nodes.

use super::disk::{ErasedChange, ErasedDisk};
use super::value::Value;
use crate::contract::effects::{EffectList, Effects};
use crate::contract::node::{Disk, Input, InputOf, Node, OperatorAct};
use crate::contract::portable::Serializable;
use crate::contract::specification::{Coverage, Step};
use crate::contract::{Command, Disconnect, KeepAlive};
use crate::id::{LockId, NodeId};
use std::any::{Any, type_name};
use std::fmt::{self, Debug};
use std::hash::{Hash, Hasher};
use std::sync::Arc;

/// A server or a client of some protocol. It compares, hashes, prints and steps as the typed node
/// does.
#[derive(Clone)]
pub struct ErasedNode {
    /// Clones share it until one takes a step. The model checker clones a node far more often than
    /// it steps one.
    node: Arc<dyn AnyNode>,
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

/// What is needed to check a step against the rules.
struct StepCheck<'a> {
    before: Arc<dyn AnyNode>,
    coverage: &'a Coverage,
}

trait AnyNode: Any + Debug + Send + Sync {
    fn copy(&self) -> Arc<dyn AnyNode>;
    fn equals(&self, other: &dyn AnyNode) -> bool;
    fn hash_into(&self, hasher: &mut dyn Hasher);
    /// Takes a step. With `check`, returns the first rule that it breaks.
    fn step(
        &mut self,
        input: Input<Value, Value>,
        fx: &mut ErasedEffects,
        check: Option<StepCheck<'_>>,
    ) -> Option<&'static str>;
    fn ask_owner(&mut self, lock: LockId, fx: &mut ErasedEffects);
    fn disconnected(&mut self, end: Disconnect, fx: &mut ErasedEffects);
    fn keep_alive(&self) -> Option<KeepAlive>;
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
    fn copy(&self) -> Arc<dyn AnyNode> {
        Arc::new(self.clone())
    }

    fn equals(&self, other: &dyn AnyNode) -> bool {
        let other: &dyn Any = other;
        other.downcast_ref::<N>() == Some(self)
    }

    fn hash_into(&self, mut hasher: &mut dyn Hasher) {
        self.hash(&mut hasher);
    }

    fn step(
        &mut self,
        input: Input<Value, Value>,
        fx: &mut ErasedEffects,
        check: Option<StepCheck<'_>>,
    ) -> Option<&'static str> {
        let input: InputOf<N> = match input {
            Input::Started(incarnation) => Input::Started(incarnation),
            Input::Message { from, body } => Input::Message { from, body: body.typed() },
            Input::Fired(timer) => Input::Fired(timer.typed()),
            Input::Command(command) => Input::Command(command),
            Input::Clock(clock, reading) => Input::Clock(clock, reading),
            Input::Drawn(drawn) => Input::Drawn(drawn),
        };
        let mut typed = Effects::<N>::default();
        let recorded = check.map(|check| (check, input.clone()));
        Node::step(self, input, &mut typed);
        let broken = recorded.and_then(|(check, input)| {
            let step = Step::new(downcast(&*check.before), &input, self, &typed);
            N::broken_rule(&Step { coverage: Some(check.coverage), ..step })
        });
        erase::<N>(typed, fx);
        broken
    }

    fn ask_owner(&mut self, lock: LockId, fx: &mut ErasedEffects) {
        let mut typed = Effects::<N>::default();
        Node::ask_owner(self, lock, &mut typed);
        erase::<N>(typed, fx);
    }

    fn disconnected(&mut self, end: Disconnect, fx: &mut ErasedEffects) {
        let mut typed = Effects::<N>::default();
        Node::disconnected(self, end, &mut typed);
        erase::<N>(typed, fx);
    }

    fn keep_alive(&self) -> Option<KeepAlive> {
        Node::keep_alive(self)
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

fn downcast<N: Node>(node: &dyn AnyNode) -> &N {
    let any: &dyn Any = node;
    any.downcast_ref().unwrap_or_else(|| panic!("{node:?} is not a {}", type_name::<N>()))
}

/// Returns the node for changing it, after copying it if it is shared.
fn unshare(node: &mut Arc<dyn AnyNode>) -> &mut dyn AnyNode {
    if Arc::strong_count(node) > 1 {
        *node = node.copy();
    }
    Arc::get_mut(node).expect("the node is not shared")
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
        Self { node: Arc::new(node), rules: RuleCheck::Off, operator: None }
    }

    /// Returns the typed node.
    ///
    /// # Panics
    ///
    /// If it is of another type.
    pub(crate) fn typed<N: Node>(&self) -> &N {
        downcast(&*self.node)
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
        let coverage = self.rules.coverage();
        let check = coverage.map(|coverage| StepCheck { before: self.node.clone(), coverage });
        if let Some(rule) = unshare(&mut self.node).step(input, fx, check) {
            self.rules = RuleCheck::Broken(rule);
        }
    }

    fn ask_owner(&mut self, lock: LockId, fx: &mut Effects<Self>) {
        unshare(&mut self.node).ask_owner(lock, fx);
    }

    fn disconnected(&mut self, end: Disconnect, fx: &mut Effects<Self>) {
        unshare(&mut self.node).disconnected(end, fx);
    }

    fn keep_alive(&self) -> Option<KeepAlive> {
        self.node.keep_alive()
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

    fn stop_checking_rules(&mut self) {
        self.rules = RuleCheck::Off;
    }
}

impl PartialEq for ErasedNode {
    fn eq(&self, other: &Self) -> bool {
        self.rules.broken() == other.rules.broken()
            && (Arc::ptr_eq(&self.node, &other.node) || self.node.equals(&*other.node))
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
