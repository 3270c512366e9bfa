//! The crate's integration tests. They form one binary, because linking each file separately takes
//! longer than compiling it, and so that all tests run in parallel. `cargo test --test all NAME`
//! runs the tests of one file.

mod canaries;
mod fencing;
mod outcomes;
mod pinned;
