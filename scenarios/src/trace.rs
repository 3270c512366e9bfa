//! Writes a full trace as JSON Lines.

use crate::recorded_run::RecordedRun;
use locklab_contract::time::Time;
use std::io::{self, Write};
use std::ops::RangeInclusive;

/// Writes the events of a run that fall within this period.
///
/// # Errors
///
/// Fails if the writer fails.
pub fn write(
    run: &dyn RecordedRun,
    within: &RangeInclusive<Time>,
    to: &mut impl Write,
) -> io::Result<()> {
    let mut written = Ok(());
    run.for_each_event_thinned(vec![within.clone()], &mut |event| {
        if written.is_ok() && within.contains(&event.at) {
            written = event.write_line(to);
        }
    });
    written
}
