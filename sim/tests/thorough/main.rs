//! The tests that need an optimised build. `cargo thorough` runs them.

mod crashes;
mod erased;
mod load;
