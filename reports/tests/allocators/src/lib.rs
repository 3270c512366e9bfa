//! The allocators that a user's program may choose.

pub use mimalloc::MiMalloc;
pub use tikv_jemallocator::Jemalloc;
