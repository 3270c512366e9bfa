//! A placeholder server type for peer-to-peer locks.

use super::Effects;
use super::node::{InputOf, Never, Node};
use std::fmt::Debug;
use std::hash::Hash;
use std::marker::PhantomData;

/// An inert placeholder for the server of a peer-to-peer lock. `M` is the lock's message type.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct NoServer<M = Never>(PhantomData<M>);

impl<M> Default for NoServer<M> {
    fn default() -> Self {
        Self(PhantomData)
    }
}

impl<M: Clone + Eq + Ord + Hash + Debug + Send + Sync + 'static> Node for NoServer<M> {
    type Message = M;
    type Timer = Never;
    type Disk = ();

    fn step(&mut self, _: InputOf<Self>, _: &mut Effects<Self>) {}
}
