//! Nodes whose state cannot be cloned, compared or hashed, such as those of a consensus library.
//!
//! A node is deterministic, so its initial disk and its inputs identify its state. Copies share one
//! state. The copy that steps first takes it, and the others rebuild it from the inputs when they
//! need it.

use super::effects::Effects;
use super::node::{Disk, InputOf, Node};
use crate::stable_hash::StableHasher;
use std::cell::Cell;
use std::fmt::{self, Debug};
use std::hash::{Hash, Hasher};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

/// Like [`Node`], for a server that implements none of `Clone`, `Eq`, `Hash` and `Debug`.
/// [`Opaque`] turns it into a node.
pub trait OpaqueState: Send + Sized + 'static {
    /// See [`Node::Message`]. A library's own messages go into a [`Wire`](super::Wire).
    type Message: Clone + Eq + Ord + Hash + Debug + Send + Sync + 'static;
    /// See [`Node::Timer`].
    type Timer: Clone + Eq + Ord + Hash + Debug + Send + Sync + 'static;
    /// See [`Node::Disk`]. A `Vec` of records is a write-ahead log.
    type Disk: Disk;

    /// See [`Node::step`]. The same inputs must always have the same effects.
    fn step(&mut self, input: InputOf<Opaque<Self>>, fx: &mut Effects<Opaque<Self>>);
}

/// A node around an [`OpaqueState`].
///
/// The simulator steps the state directly. The model checker replays inputs to copy it, and cannot
/// tell when different inputs lead to the same state, so it covers fewer faults than for a plain node.
pub struct Opaque<S: OpaqueState> {
    start: Arc<dyn Fn() -> S + Send + Sync>,
    history: Option<Arc<Recorded<S>>>,
    steps: usize,
    /// The hash of the disk and of the history.
    digest: u64,
    state: Arc<Mutex<Option<Box<S>>>>,
}

/// A linked list of inputs, newest first.
struct Recorded<S: OpaqueState> {
    input: InputOf<Opaque<S>>,
    earlier: Option<Arc<Self>>,
}

const COPIED: &str = "an opaque node was copied during a simulation";

thread_local! {
    static RECORDS_INPUTS: Cell<bool> = const { Cell::new(true) };
}

/// Declares that this thread copies no node, so that a long run needs no memory for histories.
pub fn forgo_node_copies() {
    RECORDS_INPUTS.set(false);
}

impl<S: OpaqueState> Opaque<S> {
    /// Creates a node. `recover` builds its state from the disk, and may be called again for copies.
    pub fn new(
        id: impl Hash,
        disk: &S::Disk,
        recover: impl Fn(&S::Disk) -> S + Send + Sync + 'static,
    ) -> Self {
        let disk = disk.clone();
        Self {
            digest: StableHasher::hash_of(&(id, &disk)),
            state: Arc::new(Mutex::new(Some(Box::new(recover(&disk))))),
            start: Arc::new(move || recover(&disk)),
            history: None,
            steps: 0,
        }
    }

    /// Reads its state.
    pub fn read<T>(&self, read: impl FnOnce(&S) -> T) -> T {
        read(self.lock().get_or_insert_with(|| self.replay()))
    }

    fn lock(&self) -> MutexGuard<'_, Option<Box<S>>> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn replay(&self) -> Box<S> {
        let newest_first = std::iter::successors(self.history.as_ref(), |it| it.earlier.as_ref());
        let history = Vec::from_iter(newest_first);
        assert_eq!(history.len(), self.steps, "{COPIED}");
        let mut state = Box::new((self.start)());
        for recorded in history.into_iter().rev() {
            state.step(recorded.input.clone(), &mut Effects::<Self>::default());
        }
        state
    }
}

impl<S: OpaqueState> Node for Opaque<S> {
    type Message = S::Message;
    type Timer = S::Timer;
    type Disk = S::Disk;

    fn step(&mut self, input: InputOf<Self>, fx: &mut Effects<Self>) {
        if Arc::strong_count(&self.state) > 1 {
            // Without a history, the other copy could not rebuild its state.
            assert!(RECORDS_INPUTS.get(), "{COPIED}");
            let taken = self.lock().take();
            self.state = Arc::new(Mutex::new(taken));
        }
        let recorded = RECORDS_INPUTS.get().then(|| input.clone());
        self.lock().get_or_insert_with(|| self.replay()).step(input, fx);
        self.steps += 1;
        if let Some(input) = recorded {
            self.digest = StableHasher::hash_of(&(self.digest, &input));
            self.history = Some(Arc::new(Recorded { input, earlier: self.history.take() }));
        }
    }
}

/// Dropping a long history recursively would overflow the stack.
impl<S: OpaqueState> Drop for Recorded<S> {
    fn drop(&mut self) {
        while let Some(mut next) = self.earlier.take().and_then(Arc::into_inner) {
            self.earlier = next.earlier.take();
        }
    }
}

impl<S: OpaqueState> Clone for Opaque<S> {
    fn clone(&self) -> Self {
        Self {
            start: self.start.clone(),
            history: self.history.clone(),
            state: self.state.clone(),
            ..*self
        }
    }
}

impl<S: OpaqueState> PartialEq for Opaque<S> {
    fn eq(&self, other: &Self) -> bool {
        (self.steps, self.digest) == (other.steps, other.digest)
    }
}

impl<S: OpaqueState> Eq for Opaque<S> {}

impl<S: OpaqueState> Hash for Opaque<S> {
    fn hash<H: Hasher>(&self, state: &mut H) {
        (self.steps, self.digest).hash(state);
    }
}

impl<S: OpaqueState> Debug for Opaque<S> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} after {} inputs", std::any::type_name::<S>(), self.steps)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::contract::{Input, Never};

    struct Sum(u32);

    impl OpaqueState for Sum {
        type Message = Never;
        type Timer = u32;
        type Disk = Vec<u32>;

        fn step(&mut self, input: InputOf<Opaque<Self>>, _: &mut Effects<Opaque<Self>>) {
            if let Input::Fired(number) = input {
                self.0 += number;
            }
        }
    }

    #[test]
    fn copies_are_independent_and_equal_after_equal_inputs() {
        let after = |node: &Opaque<Sum>, number| {
            let mut copy = node.clone();
            copy.step(Input::Fired(number), &mut Default::default());
            copy
        };
        let start = Opaque::new(1, &vec![7], |disk: &Vec<u32>| Sum(disk[0]));
        let parent = (0..100_000).fold(start, |node, _| after(&node, 1));
        let nodes = [after(&parent, 1), after(&parent, 2), after(&parent, 1), parent];
        assert_eq!(nodes.each_ref().map(|it| it.read(|sum| sum.0 - 100_000)), [8, 9, 8, 7]);
        assert_eq!(nodes.each_ref().map(|it| *it == nodes[0]), [true, false, true, false]);
    }
}
