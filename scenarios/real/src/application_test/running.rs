//! Runs one case in virtual time, and records its history.

mod aim;
mod case;
mod driver;
mod history;
mod patience;
mod runner;

pub(super) use case::{
    Case, Fault, LATE_LEAD, LONG_PERIOD, MAX_EXTRA_ATTEMPTS, MAX_FAULTS, QUICK_RESTART, Site,
};
pub(super) use driver::{Halt, Mode};
pub(super) use history::{Entry, History};
pub(super) use patience::Patience;
pub(super) use runner::{Run, Runner};
