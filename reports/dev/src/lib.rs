//! The commands with which contributors check Locklab itself: its profiles against the real
//! libraries, its models of servers against the real ones, and its locks by hand.

#![cfg(unix)]

mod against_model;
pub mod commands;
mod interactive;
pub mod validation;
