//! The integration tests of this crate. They form one binary, because linking each file takes
//! longer than compiling it, and so that tests from different files run in parallel.
//! `cargo test --test all NAME` runs the tests of one file.

mod account;
mod budget;
mod faults;
mod host_duties;
mod waits;
