//! Narrows a diagram to the relevant part of a run.

use super::{Arrow, ArrowFate, Bar, Diagram, LeaseEnding};
use locklab_contract::time::Time;
use locklab_scenarios::recorded_run::RecordedRun;
use locklab_scenarios::story::{LineKind, StoryLine};
use locklab_sim::outcome::TraceEvent;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;

/// So many lines are shown before the first break.
const BEFORE: usize = 14;

/// So many lines are shown after the last break that is shown.
const AFTER: usize = 6;

/// A consequence counts as one of a break, such as that the storage refuses a late write, up to so many lines after it.
const CONSEQUENCES: usize = 12;

/// No more lines than this.
const LINES: usize = 40;

/// The longest time after which a message that a node sends still counts as caused by the last one
/// that it was handed.
const SYNC: u64 = 50_000_000;

/// No more lost messages than this.
const LOST: usize = 24;

/// No more messages than this.
const MESSAGES: usize = 160;

impl Diagram {
    /// The part of the run around its breaks, with the messages that the story's lines come of.
    /// Without a break, the beginning.
    #[must_use]
    pub(crate) fn narrowed(&self, story: &[StoryLine]) -> Self {
        let (first, behind) = window(story);
        let lines = &story[first..behind];
        let told = || lines.iter().filter(|line| line.mark != LineKind::Fold);
        let from = told().map(|line| line.at.0).min().unwrap_or(self.from);
        let to = told().map(|line| line.at.0).max().unwrap_or(self.to);
        let inside = |at: u64| (from..=to).contains(&at);
        let roots = roots(told(), &self.lanes);
        let kept = self.causes(&roots, from, to);
        let of_window = |arrow: &&Arrow| inside(arrow.sent) || arrow.arrived.is_some_and(inside);
        let in_window = self.messages.iter().filter(of_window).count();
        let breaks: Vec<u64> =
            told().filter(|line| line.mark == LineKind::Break).map(|line| line.at.0).collect();
        // A bar is context if the story tells of one of its ends, or if it stands at a break.
        let matters = |lane: usize, start: u64, end: u64| {
            let told = [start, end].iter().any(|at| roots.contains(&(lane, *at)));
            start <= to
                && end >= from
                && (told || breaks.iter().any(|at| start <= *at && *at <= end))
        };
        let bar = |bar: &&Bar| matters(bar.lane, bar.from, bar.to);
        let beliefs: Vec<Bar> = self.beliefs.iter().filter(bar).cloned().collect();
        let beside = |account: &&Bar| {
            bar(account)
                || beliefs.iter().any(|belief| {
                    belief.lane == account.lane
                        && belief.from <= account.to
                        && account.from <= belief.to
                        && account.from <= to
                })
        };
        let accounts: Vec<Bar> = self.accounts.iter().filter(beside).cloned().collect();
        let ended = |ending: &&LeaseEnding| {
            inside(ending.at)
                && accounts.iter().any(|bar| (bar.lane, bar.to) == (ending.owner, ending.at))
        };
        let mut narrowed = Self {
            from,
            to,
            run_end: self.run_end,
            lines: (first, behind),
            lanes: Vec::new(),
            lanes_left_out: 0,
            messages: kept.iter().map(|kept| self.messages[*kept].clone()).collect(),
            messages_left_out: self.messages_left_out + in_window.saturating_sub(kept.len()),
            endings: self.endings.iter().filter(ended).cloned().collect(),
            leaders: self
                .leaders
                .iter()
                .filter(|l| l.from <= to && l.to >= from)
                .cloned()
                .collect(),
            accounts,
            beliefs,
            bands: self.bands.iter().filter(|b| b.from <= to && b.to >= from).cloned().collect(),
            tokens: self
                .tokens
                .iter()
                .filter(|shown| roots.contains(&(shown.lane, shown.at)))
                .cloned()
                .collect(),
        };
        narrowed.drop_idle_lanes(&roots, &self.lanes);
        narrowed
    }

    /// The messages that these steps come of and that they sent, within a time; and those that
    /// did not get through.
    fn causes(&self, roots: &BTreeSet<(usize, u64)>, from: u64, to: u64) -> BTreeSet<usize> {
        // For each lane the messages that it sent, and those that it was handed, by their moments.
        let mut sent = vec![Vec::new(); self.lanes.len()];
        let mut handed = sent.clone();
        for (position, arrow) in self.messages.iter().enumerate() {
            sent[arrow.from].push((arrow.sent, position));
            if let Some(arrived) = arrow.arrived {
                handed[arrow.to].push((arrived, position));
            }
        }
        // They are nearly in order as they come.
        sent.iter_mut().chain(&mut handed).for_each(|lane| lane.sort_by_key(|(at, _)| *at));
        let mut kept = BTreeSet::new();
        let mut open: Vec<usize> = Vec::new();
        for (lane, at) in roots {
            open.extend(at_moment(&handed[*lane], *at));
            // What a told step sends is shown, unless it sends to half the world.
            open.extend(at_moment(&sent[*lane], *at).take(6));
        }
        while let Some(next) = open.pop() {
            let arrow = &self.messages[next];
            let inside = arrow.sent <= to && arrow.arrived.unwrap_or(arrow.sent) >= from;
            if !inside || kept.len() >= MESSAGES || !kept.insert(next) {
                continue;
            }
            // A server that writes to its disk first answers a little later.
            let lane = &handed[arrow.from];
            let last = lane[..lane.partition_point(|(at, _)| *at <= arrow.sent)].last();
            if let Some((at, _)) = last.filter(|(at, _)| arrow.sent - at <= SYNC) {
                open.extend(at_moment(lane, *at));
            }
        }
        let is_lost = |arrow: &Arrow| {
            matches!(arrow.fate, ArrowFate::Lost | ArrowFate::Cut)
                && (from..=to).contains(&arrow.sent)
        };
        let lost = self.messages.iter().enumerate().filter(|(_, arrow)| is_lost(arrow));
        kept.extend(lost.map(|(position, _)| position).take(LOST));
        kept
    }

    /// Leaves out the nodes of which nothing is shown.
    fn drop_idle_lanes(&mut self, roots: &BTreeSet<(usize, u64)>, names: &[String]) {
        let mut busy: BTreeSet<usize> = roots.iter().map(|(lane, _)| *lane).collect();
        busy.extend(self.messages.iter().flat_map(|arrow| [arrow.from, arrow.to]));
        busy.extend(self.beliefs.iter().chain(&self.accounts).map(|bar| bar.lane));
        busy.extend(self.tokens.iter().map(|shown| shown.lane));
        busy.extend(self.leaders.iter().map(|leader| leader.lane));
        busy.extend(self.endings.iter().flat_map(|ending| [ending.lane, ending.owner]));
        let few = self.bands.iter().filter(|band| band.lanes.len() == 1);
        busy.extend(few.flat_map(|band| band.lanes.iter().copied()));
        let place: BTreeMap<usize, usize> =
            busy.iter().enumerate().map(|(place, lane)| (*lane, place)).collect();
        let put = |lane: &mut usize| *lane = place.get(lane).copied().unwrap_or(0);
        self.messages.iter_mut().for_each(|arrow| {
            put(&mut arrow.from);
            put(&mut arrow.to);
        });
        self.beliefs.iter_mut().chain(&mut self.accounts).for_each(|bar| put(&mut bar.lane));
        self.tokens.iter_mut().for_each(|shown| put(&mut shown.lane));
        self.leaders.iter_mut().for_each(|leader| put(&mut leader.lane));
        self.endings.iter_mut().for_each(|ending| {
            put(&mut ending.lane);
            put(&mut ending.owner);
        });
        for band in &mut self.bands {
            band.lanes.retain(|lane| place.contains_key(lane));
            band.lanes.iter_mut().for_each(put);
        }
        self.lanes = busy.iter().map(|lane| names[*lane].clone()).collect();
        self.lanes_left_out = names.len() - self.lanes.len();
    }
}

/// The positions of the messages at one moment, of those in a list that is in the order of time.
fn at_moment(messages: &[(u64, usize)], moment: u64) -> impl Iterator<Item = usize> {
    let from = &messages[messages.partition_point(|(at, _)| *at < moment)..];
    from.iter().take_while(move |(at, _)| *at == moment).map(|(_, position)| *position)
}

/// The lines of a story to show.
pub(super) fn window(story: &[StoryLine]) -> (usize, usize) {
    let is_break = |line: &StoryLine| line.mark == LineKind::Break;
    let Some(first) = story.iter().position(is_break) else {
        return (0, story.len().min(LINES));
    };
    let last = story.iter().rposition(is_break).unwrap_or(first);
    let from = first.saturating_sub(BEFORE);
    let mut after = story.iter().enumerate().skip(last + 1).take(CONSEQUENCES);
    let told = after.rfind(|(_, line)| line.mark == LineKind::Consequence);
    let end = told.map_or(last + AFTER, |(at, _)| at.max(last + AFTER));
    let far = end.min(from + LINES).max(first + AFTER);
    (from, (far + 1).min(story.len()))
}

/// The times between which all messages were sent that a narrowed diagram may show or count. Most messages of a run are
/// outside them.
pub(super) fn times_of_sending(run: &dyn RecordedRun, story: &[StoryLine]) -> RangeInclusive<u64> {
    let (first, behind) = window(story);
    let told = story[first..behind].iter().filter(|line| line.mark != LineKind::Fold);
    let told = told.map(|line| line.at.0);
    let (from, to) = (told.clone().min().unwrap_or(0), told.max().unwrap_or(u64::MAX));
    let mut earliest = from;
    run.for_each_event(&mut |event| {
        if let TraceEvent::Delivered { sent, .. } = event.what
            && sent.0 < earliest
            && event.at.0 >= from
        {
            earliest = sent.0;
        }
    });
    earliest..=to
}

/// The steps of which these lines tell: where and when.
fn roots<'a>(
    lines: impl Iterator<Item = &'a StoryLine>,
    lanes: &[String],
) -> BTreeSet<(usize, u64)> {
    let root = |line: &StoryLine| {
        let name = line.node?.to_string();
        let Time(at) = line.at;
        Some((lanes.iter().position(|lane| *lane == name)?, at))
    };
    lines.filter_map(root).collect()
}
