//! Type-erased messages, timers and disks.

use crate::contract::node::Disk;
use crate::contract::portable::Serializable;
use std::any::{Any, TypeId, type_name};
use std::cmp::Ordering;
use std::fmt::{self, Debug};
use std::hash::{Hash, Hasher};
use std::sync::Arc;

/// A value in postcard's encoding, as it is sent and stored.
#[derive(
    Clone,
    PartialEq,
    Eq,
    PartialOrd,
    Ord,
    Hash,
    Debug,
    Default,
    serde::Serialize,
    serde::Deserialize,
)]
pub struct EncodedValue(pub Vec<u8>);

impl EncodedValue {
    /// Encodes a value.
    ///
    /// # Panics
    ///
    /// Panics if the type cannot be encoded, for example if it contains a sequence of unknown
    /// length.
    pub fn of<T: serde::Serialize>(value: &T) -> Self {
        Self(postcard::to_extend(value, Vec::new()).expect("a value of a protocol can be encoded"))
    }

    /// Decodes a value that takes up all of the bytes.
    ///
    /// # Errors
    ///
    /// If the bytes encode no value of this type, or if some are left over.
    pub fn decode<T: serde::de::DeserializeOwned>(&self) -> Result<T, postcard::Error> {
        match postcard::take_from_bytes(&self.0)? {
            (value, []) => Ok(value),
            _ => Err(postcard::Error::SerdeDeCustom),
        }
    }
}

/// A message or a timer of some protocol. It compares, hashes and prints as the typed value does.
#[derive(Clone)]
pub struct Value(Arc<dyn AnyValue>);

trait AnyValue: Any + Debug + Send + Sync {
    fn compare(&self, other: &dyn AnyValue) -> Ordering;
    fn hash_into(&self, hasher: &mut dyn Hasher);
    fn encode(&self) -> EncodedValue;
}

impl<T: Serializable + Clone + Ord + Hash + Debug + Send + Sync + 'static> AnyValue for T {
    fn compare(&self, other: &dyn AnyValue) -> Ordering {
        let other: &dyn Any = other;
        match other.downcast_ref::<T>() {
            Some(other) => self.cmp(other),
            None => TypeId::of::<T>().cmp(&other.type_id()),
        }
    }

    fn hash_into(&self, mut hasher: &mut dyn Hasher) {
        self.hash(&mut hasher);
    }

    fn encode(&self) -> EncodedValue {
        EncodedValue::of(self)
    }
}

impl Value {
    pub(crate) fn new<T>(value: T) -> Self
    where
        T: Serializable + Clone + Ord + Hash + Debug + Send + Sync + 'static,
    {
        Self(Arc::new(value))
    }

    /// Returns the typed value.
    ///
    /// # Panics
    ///
    /// Panics if the value has another type, which means that a host passed it to the wrong
    /// protocol.
    pub(crate) fn typed<T: Clone + 'static>(&self) -> T {
        let value: &dyn Any = &*self.0;
        let wrong = || panic!("{:?} is not a {}", self.0, type_name::<T>());
        value.downcast_ref::<T>().unwrap_or_else(wrong).clone()
    }

    /// Encodes the value for transmission or storage.
    pub fn encode(&self) -> EncodedValue {
        self.0.encode()
    }
}

impl PartialEq for Value {
    fn eq(&self, other: &Self) -> bool {
        self.cmp(other).is_eq()
    }
}

impl Eq for Value {}

impl PartialOrd for Value {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl Ord for Value {
    fn cmp(&self, other: &Self) -> Ordering {
        self.0.compare(&*other.0)
    }
}

impl Hash for Value {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.0.hash_into(state);
    }
}

impl Debug for Value {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

/// A function that applies a change to a disk, or to an empty one if there is none yet.
type ApplyChange = fn(Option<Box<dyn AnyDisk>>, &Value) -> Box<dyn AnyDisk>;

/// A write to a disk of some protocol.
#[derive(Clone)]
pub struct ErasedChange {
    change: Value,
    apply: ApplyChange,
}

impl ErasedChange {
    pub(super) fn new<D: Disk<Change: Serializable> + Serializable>(change: D::Change) -> Self {
        let apply = |disk: Option<Box<dyn AnyDisk>>, change: &Value| -> Box<dyn AnyDisk> {
            let mut disk = disk.unwrap_or_else(|| Box::new(D::default()));
            disk.apply(change);
            disk
        };
        Self { change: Value::new(change), apply }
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

/// A type-erased disk. An empty one has no protocol yet.
#[derive(Default)]
pub struct ErasedDisk(Option<Box<dyn AnyDisk>>);

trait AnyDisk: Any + Debug + Send + Sync {
    fn copy(&self) -> Box<dyn AnyDisk>;
    fn is_empty(&self) -> bool;
    fn equals(&self, other: &dyn AnyDisk) -> bool;
    fn hash_into(&self, hasher: &mut dyn Hasher);
    fn apply(&mut self, change: &Value);
    fn encode(&self) -> EncodedValue;
}

impl<D: Disk<Change: Serializable> + Serializable> AnyDisk for D {
    fn copy(&self) -> Box<dyn AnyDisk> {
        Box::new(self.clone())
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
        Self(Some(Box::new(disk)))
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
        self.0 = Some((change.apply)(self.0.take(), &change.change));
    }
}

impl Clone for ErasedDisk {
    fn clone(&self) -> Self {
        Self(self.0.as_ref().map(|disk| disk.copy()))
    }
}

impl PartialEq for ErasedDisk {
    fn eq(&self, other: &Self) -> bool {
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
