//! Model configurations that do not belong to any lock.

mod storage;

pub use storage::storage;
pub(crate) use storage::storage_configs;
