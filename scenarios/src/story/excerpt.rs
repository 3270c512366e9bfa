//! A bounded excerpt of a long story.

use super::words::count;
use super::{LineKind, StoryDetail, StoryLine, write_each_line};
use crate::recorded_run::RecordedRun;
use locklab_contract::time::Time;
use std::collections::VecDeque;
use std::ops::RangeInclusive;

/// A story with at most this many lines is printed in full.
const WHOLE: usize = 2_000;

/// The number of lines of a longer story that are kept before and after each violation, and at the
/// end.
const AROUND: usize = 200;

/// Returns the brief story of a run within this period. A very long story is reduced to its
/// beginning, the lines around each violation, and its end, with a note for each omitted part.
pub fn excerpt(run: &dyn RecordedRun, within: RangeInclusive<Time>) -> Vec<StoryLine> {
    let mut excerpt = Excerpt::default();
    write_each_line(run, StoryDetail::Brief, within, &mut |line| excerpt.add(line));
    excerpt.finish()
}

#[derive(Default)]
struct Excerpt {
    told: Vec<StoryLine>,
    /// The most recent lines, which are kept only if a violation or the end of the story follows.
    recent: VecDeque<StoryLine>,
    left_out: Option<LeftOut>,
    /// The number of lines still to keep after the last violation.
    behind_break: usize,
}

/// A range of omitted lines.
struct LeftOut {
    lines: usize,
    from: Time,
    to: Time,
}

impl Excerpt {
    fn add(&mut self, line: StoryLine) {
        if line.mark == LineKind::Break {
            self.tell_recent();
            self.behind_break = AROUND;
        } else if self.behind_break > 0 {
            self.behind_break -= 1;
        } else if self.told.len() >= WHOLE {
            self.recent.push_back(line);
            if self.recent.len() > AROUND
                && let Some(line) = self.recent.pop_front()
            {
                self.leave_out(line.at);
            }
            return;
        }
        self.told.push(line);
    }

    fn leave_out(&mut self, at: Time) {
        let left_out = self.left_out.get_or_insert(LeftOut { lines: 0, from: at, to: at });
        left_out.lines += 1;
        left_out.to = at;
    }

    fn tell_recent(&mut self) {
        if let Some(LeftOut { lines, from, to }) = self.left_out.take() {
            let lines = count(lines, "line");
            let text = format!(
                "{lines} omitted between {from} and {to}; use `run` with --from and --to to see \
                 them"
            );
            self.told.push(StoryLine { at: to, node: None, text, mark: LineKind::Fold });
        }
        self.told.extend(self.recent.drain(..));
    }

    fn finish(mut self) -> Vec<StoryLine> {
        self.tell_recent();
        self.told
    }
}
