//! Third-party lock libraries, in any language, on their real servers.
//!
//! An *adapter* is a small program that wraps a library and speaks the [line protocol](locklab_driver::line_protocol).
//! A *recipe* describes how to start the servers. A run starts both, lets the applications of a
//! scenario use the lock, injects the scenario's faults, and checks the result with the same
//! monitors as for built-in locks. [`library_test`] instead generates its own cases.
//!
//! ```text
//!   applications ── storage            one process: the host
//!        │  ▲
//!        ▼  │  JSON lines
//!     adapters                         one process for each client
//!        │  ▲
//!        ▼  │  TCP, through the proxy
//!      servers                         Redis, PostgreSQL, etcd, ...
//! ```
//!
//! The host simulates the guarded resource, so it detects every lost update. It cannot see inside
//! the servers, so `grant-exclusion`, `lease-kept` and `agreement` are not exercised. In wall-clock
//! time, runs are not reproducible, and clock faults affect only programs that read the clock
//! through libc. A [`VirtualLibrary`] has neither limit.
//!
//! # Modules
//!
//! | Purpose | Module | Contents |
//! |---|---|---|
//! | Descriptions | `adapter`, `promises` | `adapter.toml`, and the promises in it |
//! | | `recipe`, `placeholder` | Server configurations, and `{port}` and the like in them |
//! | | `server_names`, `server_version` | Other names of servers; `NAME@VERSION` and its installation |
//! | | `shipped`, `shipped_adapters` | The built-in servers, scenarios and adapters; new projects |
//! | | `error` | The errors of finding and reading all of these |
//! | `locklab test` | [`library_test`] | Generates and checks cases for a lock library |
//! | | `application_test` | The same for an application with an `app.toml` |
//! | | [`campaign`] | Their budgets, fault injection, shrinking and findings |
//! | | [`conformance`] | Checks an adapter against the line protocol |
//! | | [`project`], [`secrets`] | Keep absolute paths and secrets out of findings |
//! | `locklab real` | `scenario_run`, [`series`], `results` | One run of a scenario, many runs, and their totals |
//! | | `scaled`, `unsupported` | Scale a scenario to a lease, and reject impossible faults |
//! | Virtual time | `virtual_time` | The deterministic environment, and the decoders of wire protocols |
//! | Wall-clock time | `wall_clock` | The environment of ordinary processes |
//! | | `servers`, [`single_server`], `adapter_process` | Start and watch those processes |
//! | | `proxy`, `clock` | Inject link faults and clock faults |
//! | This machine | `site`, `commands`, [`supervision`] | Working directories, search paths and process control |

#![cfg(unix)]
#![cfg_attr(
    not(feature = "applications"),
    expect(dead_code, reason = "`application_test` is the only user of some helpers")
)]

mod adapter;
mod adapter_process;
#[cfg(feature = "applications")]
pub mod application_test;
pub mod campaign;
mod clock;
mod commands;
pub mod conformance;
mod error;
pub mod library_test;
mod placeholder;
pub mod project;
mod promises;
mod proxy;
mod recipe;
mod results;
mod scaled;
mod scenario_run;
pub mod secrets;
pub mod series;
mod server_names;
mod server_version;
mod servers;
mod shipped;
mod shipped_adapters;
pub mod single_server;
mod site;
pub mod supervision;
mod unsupported;
mod virtual_time;
mod wall_clock;

pub use adapter::{Adapter, AdapterFile};
pub use error::ConfigError;
pub use recipe::{
    ClientTarget, Durability, FailoverCommand, NodeCommand, ProcessRecipe, Recipe, ServerCheck,
};
pub use results::RealResults;
pub use scaled::scaled;
pub use scenario_run::{FENCED, RealOptions, RealRun, UNFENCED, name_of};
pub use server_names::server_name;
pub use server_version::{PackageSource, conda_command, package_source};
pub use shipped::{recipe, recipe_text, recipes, scenario, scenarios};
pub use shipped_adapters::{adapter, adapters, new_project};
pub use site::Site;
pub use unsupported::unsupported_fault;
pub use virtual_time::VirtualLibrary;
pub use wall_clock::WallClockLibrary;

use locklab_driver::RealError;
