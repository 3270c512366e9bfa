//! The integration tests of this crate, linked as one program.

mod host_duties;
mod margins;
mod system;
