//! Type-erased messages and timers.

use crate::contract::portable::Serializable;
use std::any::{Any, TypeId, type_name};
use std::cmp::Ordering;
use std::convert::Infallible;
use std::fmt::{self, Debug};
use std::hash::{Hash, Hasher};
use std::sync::Arc;

/// The reason why bytes encode no value of the expected type.
pub type DecodeError = postcard::DeserializerError<postcard::UnexpectedEnd, Infallible>;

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
        Self(postcard::to_vec(value).expect("a value of a protocol can be encoded"))
    }

    /// Decodes a value that takes up all of the bytes.
    ///
    /// # Errors
    ///
    /// If the bytes encode no value of this type, or if some are left over.
    pub fn decode<T: serde::de::DeserializeOwned>(&self) -> Result<T, DecodeError> {
        postcard::from_bytes_exact(&self.0)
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
