//! `locklab test DIR`: tests an unmodified application against its own invariants.
//!
//! `app.toml` names the servers, the workers and the checks. A run without faults, the *survey*,
//! shows the workers' operations and the timeouts in them. Each further run injects faults at some of
//! those operations, lets the application recover, and runs the checks.
//!
//! A fault is stored with its exact time. Runs are deterministic, so a run repeats the one that it
//! was derived from until that time, and the fault meets the same message.
//!
//! Each of these modules imports only those before it: `description`, `observation`, `checking`,
//! `running`, `planning`, `reporting` and `testing`.

mod checking;
mod description;
mod observation;
mod planning;
mod reporting;
mod running;
mod testing;

pub use description::application::{Application, ENDPOINT_COMMAND, ENDPOINT_FAILURE_PATH};
pub use description::config::APP_FILE;
pub use description::context::{InvalidVariable, Overrides};
pub use description::error::ApplicationError;
pub use description::{env_file, parts};
pub use reporting::artifact::{ApplicationArtifact, ApplicationReplay};
pub use reporting::scenario::ApplicationScenario;
pub use testing::test;
