//! Tests of this crate from the outside, in one program: to link one for each file takes longer than
//! to compile it, and so the files share the cores. `cargo test --test all NAME` runs those of a file.

#[cfg(all(unix, madsim))]
mod async_locks;
mod budget;
mod builtin;
mod connections;
#[cfg(unix)]
mod declarations;
mod field_reports;
mod finite_work;
#[cfg(madsim)]
mod impure_lock;
mod interrupted_syncs;
mod lock_settings;
mod own_lock;
mod progress_promises;
mod refinement;
mod scenario_bounds;
mod scenario_files;
mod service_settings;
mod single_nodes;
mod story;
