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
    /// The time of the last event, as moved to follow the order of the file.
    previous: Option<i128>,
    has_untimed_event: bool,
    /// The latest time of each process.
    of_process: Vec<Option<i128>>,
    latest: Option<i128>,
    latest_index: Option<u64>,
    /// The first line whose time is earlier than a time before it.
    time_goes_back: Option<usize>,
    /// The same for `:index`.
    index_goes_back: Option<usize>,
}

/// An event, placed after the one before it in the file.
#[derive(Clone, Copy)]
pub(super) struct Stamp {
    pub(super) event: SourceEvent,
    /// How much later it is than its `:time`.
    pub(super) delay: i128,
}

impl Timing {
    /// Records an event.
    pub(super) fn push(
        &mut self,
        line: usize,
        process: usize,
        time: Option<i128>,
        index: Option<u64>,
    ) -> Result<Stamp, EdnProblem> {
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
        self.has_untimed_event |= time.is_none();
        let moved = time.max(self.previous.map(|previous| previous + 1)).unwrap_or(0);
        self.previous = Some(moved);
        let event = SourceEvent { line, time: moved, timed: time.is_some() };
        Ok(Stamp { event, delay: time.map_or(0, |time| moved - time) })
    }

    /// Returns true if the order of the file counts. Otherwise it adds a note, and the delays of the
    /// events must be taken back.
    pub(super) fn keeps_order(&self, notes: &mut Vec<String>) -> Result<bool, EdnError> {
        let untimed = self.has_untimed_event;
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
        Ok(self.time_goes_back.is_none())
    }
}
