//! Tests of this crate from the outside, in one program: to link one for each file takes longer than
//! to compile it, and so the files share the cores. `cargo test --test all NAME` runs those of a file.

mod applicability;
#[cfg(all(unix, madsim))]
mod async_locks;
mod borders;
mod budget;
#[cfg(unix)]
mod compared;
mod correct_locks;
mod declarations;
mod determinism;
mod directed_search;
mod expectations;
mod field_reports;
mod finite_work;
#[cfg(madsim)]
mod impure_lock;
mod interrupted_syncs;
mod load;
mod lock_settings;
mod own_lock;
mod plans;
mod product_clients;
mod product_errors;
mod product_jobs;
mod product_outages;
mod products;
mod properties;
mod raft_random;
mod recorded_run;
mod scenario_bounds;
mod scenario_files;
mod service_settings;
mod shelf;
mod shrink;
mod single_nodes;
mod story;
mod two_phase_random;
