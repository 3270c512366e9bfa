//! A library's values inside messages and disk records.

use super::erased::EncodedValue;
use super::portable::Serializable;
use serde::{Deserialize, Serialize};
use std::cmp::Ordering;
use std::fmt::{self, Debug};
use std::hash::{Hash, Hasher};
use std::marker::PhantomData;

/// An encoding of values. Equal values must have equal bytes.
pub trait Codec<T> {
    /// Encodes a value.
    fn encode(value: &T) -> Vec<u8>;

    /// Decodes the result of [`encode`](Self::encode). No fault corrupts bytes, so this may panic.
    fn decode(bytes: &[u8]) -> T;
}

/// The encoding of types that implement serde's traits. It is not self-describing.
#[derive(Debug)]
#[non_exhaustive]
pub struct Postcard;

impl<T: Serializable> Codec<T> for Postcard {
    fn encode(value: &T) -> Vec<u8> {
        EncodedValue::of(value).0
    }

    fn decode(bytes: &[u8]) -> T {
        postcard::from_bytes(bytes).expect("postcard decodes what it has encoded")
    }
}

/// An encoded value. It has all the traits that a message or a disk record needs, and stories show
/// the `Debug` form of the value.
///
/// ```
/// # use locklab_contract as locklab;
/// use locklab::contract::Wire;
///
/// // A float is neither `Eq` nor `Hash`.
/// let message: Wire<Option<f64>> = Wire::new(&Some(0.5));
/// assert_eq!(message.decode(), Some(0.5));
/// assert_eq!(format!("{message:?}"), "Some(0.5)");
/// ```
#[derive(Serialize, Deserialize)]
#[serde(bound = "")]
pub struct Wire<T, C = Postcard>(Vec<u8>, PhantomData<fn(C) -> T>);

impl<T, C: Codec<T>> Wire<T, C> {
    /// Encodes a value.
    pub fn new(value: &T) -> Self {
        Self(C::encode(value), PhantomData)
    }

    /// Returns the value.
    pub fn decode(&self) -> T {
        C::decode(&self.0)
    }
}

impl<T: Debug, C: Codec<T>> Debug for Wire<T, C> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.decode().fmt(f)
    }
}

impl<T, C> Clone for Wire<T, C> {
    fn clone(&self) -> Self {
        Self(self.0.clone(), PhantomData)
    }
}

impl<T, C> PartialEq for Wire<T, C> {
    fn eq(&self, other: &Self) -> bool {
        self.0 == other.0
    }
}

impl<T, C> Eq for Wire<T, C> {}

impl<T, C> PartialOrd for Wire<T, C> {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl<T, C> Ord for Wire<T, C> {
    fn cmp(&self, other: &Self) -> Ordering {
        self.0.cmp(&other.0)
    }
}

impl<T, C> Hash for Wire<T, C> {
    fn hash<H: Hasher>(&self, state: &mut H) {
        // The search distinguishes kinds of messages by their enum variants. An encoded value has
        // no variant, so the logarithm of its size is used instead.
        state.write_isize(self.0.len().max(1).ilog2() as isize);
        self.0.hash(state);
    }
}
