//! The order of the events of a Jepsen history.
//!
//! Jepsen defines the order by position, so equal or missing times follow the order of the file.
//! If the times go backwards, the file is not in that order: it is usually several logs that were
//! concatenated. Then the timestamps alone decide, and events with equal times are concurrent.

use super::{EdnError, EdnProblem};
use crate::source::SourceEvent;

/// The events read so far, in the order of the file.
#[derive(Default)]
pub(super) struct Timing {
    stamps: Vec<(usize, Option<i128>)>,
    /// The latest time of each process.
    of_process: Vec<Option<i128>>,
    latest: Option<i128>,
    latest_index: Option<u64>,
    /// The first line whose time is earlier than a time before it.
    time_goes_back: Option<usize>,
    /// The same for `:index`.
    index_goes_back: Option<usize>,
}

impl Timing {
    /// Records an event and returns its position.
    pub(super) fn push(
        &mut self,
        line: usize,
        process: usize,
        time: Option<i128>,
        index: Option<u64>,
    ) -> Result<usize, EdnProblem> {
        if self.of_process.len() <= process {
            self.of_process.resize(process + 1, None);
        }
        if time.is_some() {
            if time < self.of_process[process] {
                return Err(EdnProblem::Operation(
                    ":time goes backwards within one process; check separate runs separately, \
                     record times from a monotonic clock, or sort the file by :time",
                ));
            }
            if time < self.latest {
                self.time_goes_back.get_or_insert(line);
            }
            self.of_process[process] = time;
            self.latest = self.latest.max(time);
        }
        if index.is_some() && index < self.latest_index {
            self.index_goes_back.get_or_insert(line);
        }
        self.latest_index = self.latest_index.max(index);
        self.stamps.push((line, time));
        Ok(self.stamps.len() - 1)
    }

    /// Returns the event at each position. Adds a note if the order of the file was not used.
    pub(super) fn events(&self, notes: &mut Vec<String>) -> Result<Vec<SourceEvent>, EdnError> {
        let untimed = self.stamps.iter().any(|(_, time)| time.is_none());
        if let Some(line) = self.time_goes_back.or(self.index_goes_back).filter(|_| untimed) {
            let problem = EdnProblem::Operation(
                ":time or :index goes backwards, and not every event has a :time, so the order of \
                 events is unknown; give every event a :time",
            );
            return Err(EdnError { line, problem });
        }
        if let Some(line) = self.time_goes_back {
            notes.push(format!(
                ":time goes backwards at line {line}, so events were ordered by :time and not by \
                 line; this assumes that all processes share one clock"
            ));
        }
        let mut previous: Option<i128> = None;
        let events = self.stamps.iter().map(|&(line, stamp)| {
            let earliest = previous.filter(|_| self.time_goes_back.is_none()).map(|time| time + 1);
            let time = stamp.max(earliest).unwrap_or(0);
            previous = Some(time);
            SourceEvent { line, time, timed: stamp.is_some() }
        });
        Ok(events.collect())
    }
}
