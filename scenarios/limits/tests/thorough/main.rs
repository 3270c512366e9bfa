//! The slow tests. Run them with `cargo thorough`.

mod envelope;
mod load;
mod measurements;
