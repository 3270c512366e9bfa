//! Tests of the engine with small guest programs, which are in `tests/guests`.
#![cfg(supported)]

mod cleanup;
mod clocks;
mod conformance;
mod determinism;
mod disks;
mod failures;
mod fork;
mod hosts;
mod machines;
mod namespaces;
mod network;
mod processes;
mod start_cache;
mod support;
