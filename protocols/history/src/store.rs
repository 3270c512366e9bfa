//! Keeps millions of operations in a few bytes each.
//!
//! An operation has 200 bytes as a struct, which is more than its line in a file. So the structs
//! exist only for the rows that a step is working on.

mod holders;
mod operations;
mod packed;
mod sorter;

pub(crate) use holders::{Holders, LockRows};
pub(crate) use operations::{Operations, Shape};
pub(crate) use packed::Packed;
pub(crate) use sorter::{Sorter, sorted};

/// A hash table that iterates in the order of insertion.
pub(crate) type Map<K, V> = indexmap::IndexMap<K, V, foldhash::fast::RandomState>;

/// A hash set that numbers its elements in the order of insertion.
pub(crate) type Set<T> = indexmap::IndexSet<T, foldhash::fast::RandomState>;
