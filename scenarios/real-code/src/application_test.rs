//! `locklab test DIR`: tests an unmodified application against its own invariants.
//!
//! `app.toml` names the servers, the workers and the checks. A run without faults, the *survey*,
//! shows the workers' messages and the timeouts in them. Each further run injects faults at some of
//! those messages, lets the application recover, and runs the checks.
//!
//! A fault is stored with its exact time. Runs are deterministic, so a run repeats the one that it
//! was derived from until that time, and the fault meets the same message.

mod amqp;
mod application;
mod artifact;
mod assertions;
mod baseline;
mod build;
mod case;
mod catalogue;
mod config;
mod context;
mod driver;
#[doc(hidden)]
pub mod env_file;
mod exception;
mod focus;
mod invariant;
mod kubernetes;
mod limits;
mod mounts;
mod outcome;
#[doc(hidden)]
pub mod parts;
mod plan;
mod rare;
mod references;
mod requests;
mod runner;
mod scenario;
mod search;
mod sequels;
mod server;
mod steps;
mod story;
mod survey;
mod traffic;
mod user;
mod variables;
mod waits;
mod worker;
mod workload;

pub use application::{Application, ENDPOINT_COMMAND};
pub use artifact::{ApplicationArtifact, ApplicationReplay};
pub use config::APP_FILE;
pub use context::{Overrides, read_env_file};
pub use scenario::ApplicationScenario;
pub use workload::test;
