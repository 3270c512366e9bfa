//! Whether a report can be compared with a baseline.

use super::Baseline;
use crate::report::{Report, ReportPartial, ReportShard, Seeds};

/// The reason why a report cannot be compared with a baseline, or become one.
#[derive(Clone, Copy, PartialEq, Eq, Debug, thiserror::Error)]
pub enum NotComparable {
    /// The report is one shard.
    #[error("the report is only shard {}/{}; combine the shards with `merge` first", .0.number, .0.of)]
    Shard(ReportShard),
    /// The comparison was interrupted.
    #[error(
        "the report is incomplete: the comparison was interrupted after {} of {} runs",
        .0.runs, .0.of_runs
    )]
    Partial(ReportPartial),
    /// Only the report comes from real processes.
    #[error("the report comes from real processes, but the baseline from the simulator")]
    RealReport,
    /// Only the baseline comes from real processes.
    #[error("the report comes from the simulator, but the baseline from real processes")]
    RealBaseline,
    /// Real processes were run a different number of times.
    #[error("the report has {report} runs per lock and scenario, but the baseline has {baseline}")]
    Runs {
        /// The runs of the report.
        report: u64,
        /// The runs of the baseline.
        baseline: u64,
    },
    /// The seeds differ.
    #[error(
        "the report uses {report}, but the baseline uses {baseline}; rerun with the baseline's seeds"
    )]
    Seeds {
        /// The seeds of the report.
        report: Seeds,
        /// The seeds of the baseline.
        baseline: Seeds,
    },
}

/// Checks that a report is complete.
///
/// # Errors
///
/// If it is a shard or was interrupted.
pub fn check_whole(report: &Report) -> Result<(), NotComparable> {
    match (report.shard, report.partial) {
        (Some(shard), _) => Err(NotComparable::Shard(shard)),
        (None, Some(partial)) => Err(NotComparable::Partial(partial)),
        (None, None) => Ok(()),
    }
}

pub(super) fn check(baseline: &Baseline, report: &Report) -> Result<(), NotComparable> {
    check_whole(report)?;
    let processes = (baseline.processes, report.is_of_processes());
    let (baseline, report) = (baseline.seeds, report.seeds);
    match processes {
        (false, true) => Err(NotComparable::RealReport),
        (true, false) => Err(NotComparable::RealBaseline),
        _ if baseline == report => Ok(()),
        (true, true) => Err(NotComparable::Runs { report: report.count, baseline: baseline.count }),
        (false, false) => Err(NotComparable::Seeds { report, baseline }),
    }
}
