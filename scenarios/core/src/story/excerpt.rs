//! A bounded excerpt of a long story.

use super::words::count;
use super::{LineKind, StoryDetail, StoryLine, tell_each};
use crate::recorded_run::RecordedRun;
use locklab_protocols::time::Time;
use std::collections::VecDeque;
use std::ops::RangeInclusive;

/// A story of no more lines is told whole: that is more than anybody reads.
const WHOLE: usize = 2_000;

/// Of a longer one so many lines are told before and behind each break, and at the end.
const AROUND: usize = 200;

/// The story of a run in brief, as far as it happens within this time. If it is very long it has its
/// beginning, what is around the breaks, and the end, and says what is left out between them.
pub fn excerpt(run: &dyn RecordedRun, within: RangeInclusive<Time>) -> Vec<StoryLine> {
    let mut excerpt = Excerpt::default();
    tell_each(run, StoryDetail::Brief, within, &mut |line| excerpt.add(line));
    excerpt.finish()
}

#[derive(Default)]
struct Excerpt {
    told: Vec<StoryLine>,
    /// The lines before this one that are told only if a break follows, or the end.
    recent: VecDeque<StoryLine>,
    left_out: Option<LeftOut>,
    /// The number of lines that are still told behind the last break.
    behind_break: usize,
}

/// Lines that are left out.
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
