//! Tests that start servers and clients, and wait for real time to pass.

#![cfg(target_os = "linux")]

#[path = "../../../tests/processes/flood.rs"]
mod flood;
mod interactive;
mod noise;
mod service;

/// The id of a run to which no service belongs.
const RUN: u64 = 0x5eed;
