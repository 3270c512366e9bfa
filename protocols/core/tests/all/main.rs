//! The integration tests of this crate, linked as one program.

mod history_files;
mod jepsen_models;
mod linearizable_differential;
mod long_histories;
