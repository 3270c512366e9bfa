//! The tests that need an optimised build. `cargo thorough` runs them.

mod linearizable_differential;
mod long_histories;
