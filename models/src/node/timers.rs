//! The armed timers of a node.

/// A small sorted set. A search stores millions of them, and a B-tree would allocate room for
/// eleven elements in each.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(crate) struct TimerSet<T>(Vec<T>);

impl<T: Ord> TimerSet<T> {
    pub(crate) fn new() -> Self {
        Self(Vec::new())
    }

    pub(crate) fn insert(&mut self, timer: T) {
        if let Err(index) = self.0.binary_search(&timer) {
            self.0.reserve_exact(1);
            self.0.insert(index, timer);
        }
    }

    /// Removes a timer, and returns true if it was armed.
    pub(crate) fn remove(&mut self, timer: &T) -> bool {
        self.0.binary_search(timer).map(|index| self.0.remove(index)).is_ok()
    }

    pub(crate) fn iter(&self) -> std::slice::Iter<'_, T> {
        self.0.iter()
    }
}
