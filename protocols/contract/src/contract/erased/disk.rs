//! Type-erased disks and their writes.

use super::value::{EncodedValue, Value};
use crate::contract::node::Disk;
use crate::contract::portable::Serializable;
use std::any::{Any, type_name};
use std::cmp::Ordering;
use std::fmt::{self, Debug};
use std::hash::{Hash, Hasher};
use std::sync::Arc;

/// A write to a disk of some protocol.
#[derive(Clone)]
pub struct ErasedChange {
    change: Value,
    /// Creates the disk for the first write.
    empty_disk: fn() -> ErasedDisk,
}

impl ErasedChange {
    pub(super) fn new<D: Disk<Change: Serializable> + Serializable>(change: D::Change) -> Self {
        Self { change: Value::new(change), empty_disk: || ErasedDisk::new(D::default()) }
    }

    /// Encodes the change for transmission or storage.
    pub fn encode(&self) -> EncodedValue {
        self.change.encode()
    }
}

impl PartialEq for ErasedChange {
    fn eq(&self, other: &Self) -> bool {
        self.change == other.change
    }
}

impl Eq for ErasedChange {}

impl PartialOrd for ErasedChange {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl Ord for ErasedChange {
    fn cmp(&self, other: &Self) -> Ordering {
        self.change.cmp(&other.change)
    }
}

impl Hash for ErasedChange {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.change.hash(state);
    }
}

impl Debug for ErasedChange {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.change.fmt(f)
    }
}

/// A type-erased disk. An empty one has no protocol yet. Clones share their content until one is
/// written.
#[derive(Clone, Default)]
pub struct ErasedDisk(Option<Arc<dyn AnyDisk>>);

trait AnyDisk: Any + Debug + Send + Sync {
    fn copy(&self) -> ErasedDisk;
    fn is_empty(&self) -> bool;
    fn equals(&self, other: &dyn AnyDisk) -> bool;
    fn hash_into(&self, hasher: &mut dyn Hasher);
    fn apply(&mut self, change: &Value);
    fn encode(&self) -> EncodedValue;
}

impl<D: Disk<Change: Serializable> + Serializable> AnyDisk for D {
    fn copy(&self) -> ErasedDisk {
        ErasedDisk::new(self.clone())
    }

    fn is_empty(&self) -> bool {
        *self == D::default()
    }

    fn equals(&self, other: &dyn AnyDisk) -> bool {
        let other: &dyn Any = other;
        other.downcast_ref::<D>() == Some(self)
    }

    fn hash_into(&self, mut hasher: &mut dyn Hasher) {
        self.hash(&mut hasher);
    }

    fn apply(&mut self, change: &Value) {
        Disk::apply(self, change.typed::<D::Change>());
    }

    fn encode(&self) -> EncodedValue {
        EncodedValue::of(self)
    }
}

impl ErasedDisk {
    pub(super) fn new<D: Disk<Change: Serializable> + Serializable>(disk: D) -> Self {
        Self(Some(Arc::new(disk)))
    }

    /// Calls `then` with the typed disk.
    pub(super) fn typed<D: Disk, R>(&self, then: impl FnOnce(&D) -> R) -> R {
        let Some(disk) = &self.0 else { return then(&D::default()) };
        let any: &dyn Any = &**disk;
        let wrong = || panic!("{disk:?} is not a {}", type_name::<D>());
        then(any.downcast_ref::<D>().unwrap_or_else(wrong))
    }

    fn filled(&self) -> Option<&dyn AnyDisk> {
        self.0.as_deref().filter(|disk| !disk.is_empty())
    }

    /// Encodes the content of the disk. An empty disk encodes to no bytes.
    pub fn encode(&self) -> EncodedValue {
        self.filled().map(AnyDisk::encode).unwrap_or_default()
    }
}

impl Disk for ErasedDisk {
    type Change = ErasedChange;

    fn apply(&mut self, change: ErasedChange) {
        match &self.0 {
            None => *self = (change.empty_disk)(),
            Some(shared) if Arc::strong_count(shared) > 1 => *self = shared.copy(),
            Some(_) => {}
        }
        let disk = self.0.as_mut().and_then(Arc::get_mut).expect("the disk is not shared");
        disk.apply(&change.change);
    }
}

impl PartialEq for ErasedDisk {
    fn eq(&self, other: &Self) -> bool {
        if let (Some(mine), Some(theirs)) = (&self.0, &other.0)
            && Arc::ptr_eq(mine, theirs)
        {
            return true;
        }
        match (self.filled(), other.filled()) {
            (None, None) => true,
            (Some(mine), Some(theirs)) => mine.equals(theirs),
            _ => false,
        }
    }
}

impl Eq for ErasedDisk {}

impl Hash for ErasedDisk {
    fn hash<H: Hasher>(&self, state: &mut H) {
        let filled = self.filled();
        filled.is_some().hash(state);
        if let Some(disk) = filled {
            disk.hash_into(state);
        }
    }
}

impl Debug for ErasedDisk {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.0 {
            Some(disk) => disk.fmt(f),
            None => f.write_str("()"),
        }
    }
}
