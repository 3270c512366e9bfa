//! The slow tests. Run them with `cargo thorough`.

mod load;
mod measurements;
