//! The reports of Locklab: JSON, terminal tables, HTML, JUnit, Markdown, advice and the CI gate.

mod adapter_errors;
mod advice;
pub mod borders;
#[cfg(test)]
mod checked_schema;
pub mod checks;
pub mod diagram;
pub mod escaped;
pub mod exit;
pub mod explorer;
pub mod gaps;
pub mod gate;
pub mod html;
pub mod junit;
pub mod leases;
pub mod load;
pub mod markdown;
pub mod merge;
pub mod outcomes;
pub mod read;
pub mod report;
mod report_exit;
mod scenario_title;
pub mod sheet;
pub mod staging;
pub mod summary;
pub mod tables;
pub mod test_report;

pub(crate) use scenario_title::scenario_title;
