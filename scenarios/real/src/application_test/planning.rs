//! Chooses the cases of a test from the operations of earlier runs.

mod all_copies;
mod backlog;
mod baseline;
mod faults;
mod jobs;
mod leads;
mod long;
mod order;
mod points;
mod races;
mod rare;
mod recovery;
mod rejections;
mod search;
mod slow;
mod standard;
mod survey;
mod takeover;
#[cfg(test)]
mod tests;
mod tier;
mod waits;
mod watched;

pub(super) use baseline::{baseline, diagnose, unsurveyed_work};
pub(super) use faults::enumerated;
pub(super) use leads::pursue;
pub(super) use long::longer_outage;
use order::in_turn;
pub(super) use order::ranks;
pub(super) use points::Trace;
pub(super) use rare::{RareWork, look_ahead};
pub(super) use recovery::Recovery;
pub(super) use search::Search;
pub(super) use slow::role_with_tasks;
pub(super) use standard::Standard;
pub(super) use survey::Survey;
pub(super) use tier::Tier;
pub(super) use watched::watched;
