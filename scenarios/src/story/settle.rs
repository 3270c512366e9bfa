//! Decides which draft lines are printed.
//!
//! Whether a line matters often depends on later events: an uneventful critical section may still
//! end in a violation. Lines are therefore buffered as drafts. A short run is decided at its end.
//! In a long run, whenever the drafts reach their memory limit, the writer decides those that can
//! no longer change: their section has finished and is not the client's latest. Omitted lines are
//! counted on the next draft, so a client that waits for hours does not keep the other clients'
//! drafts in memory.

use super::fold::Folded;
use super::words::span;
use super::writer::{Awaited, DraftLine, Importance, LOST_TOLD, MIN_REPORTED_WAIT, StoryWriter};
use super::{LineKind, StoryDetail, StoryLine};
use crate::recorded_run::MAX_KEPT;
use locklab_contract::id::NodeId;
use locklab_contract::time::Time;
use std::collections::BTreeSet;
use std::mem::take;

/// The number of most recent writes that are kept for each lock when memory is reclaimed.
const WRITES: usize = 16;

enum DraftFate {
    Told,
    LeftOut,
    /// Not decided yet.
    Waits,
}

impl StoryWriter<'_> {
    /// Decides the drafts before `now`, if the drafts use too much memory.
    pub(super) fn settle(&mut self, now: Time) {
        if self.size <= MAX_KEPT {
            return;
        }
        let open = self.open_sections();
        self.decide(now, Some(&open));
        if self.size > MAX_KEPT / 2 {
            // Too many drafts are still undecided, so omit those that have not mattered so far.
            self.decide(now, None);
        }
        self.forget(open);
    }

    /// Decides and emits all remaining drafts at the end of the run.
    pub(super) fn finish(mut self) {
        self.explain_stall(Time(u64::MAX));
        self.end_releases();
        self.decide(Time(u64::MAX), None);
        self.lines.leave_out(self.folded);
        self.lines.finish();
    }

    /// Returns the critical sections that later events can still affect: each client's latest,
    /// those whose write may be overwritten, and those whose release has not returned.
    fn open_sections(&self) -> BTreeSet<usize> {
        let of_clients = self.state.clients.values().map(|client| client.section);
        let newest = self.state.locks.values().filter_map(|lock| lock.writes.last_key_value());
        let of_writes = newest.map(|(_, write)| write.section);
        let unheard = self.drafts.iter().filter(|draft| self.open_release(draft).is_some());
        let of_releases = unheard.map(|draft| draft.section);
        of_clients.chain(of_writes).chain(of_releases).flatten().collect()
    }

    /// Returns the time of the release that this draft describes, if it has not returned yet.
    fn open_release(&self, draft: &DraftLine) -> Option<Time> {
        let (Some(Awaited::Release(lock)), Some(NodeId::Client(client))) =
            (draft.awaits, draft.line.node)
        else {
            return None;
        };
        let release = self.state.clients.get(&client)?.releases.get(&lock)?;
        (*release == draft.line.at).then_some(*release)
    }

    /// Marks the releases that had no response by the end of the run.
    fn end_releases(&mut self) {
        for position in 0..self.drafts.len() {
            let Some(since) = self.open_release(&self.drafts[position]) else { continue };
            let waited = self.end.since(since);
            if waited < MIN_REPORTED_WAIT {
                continue;
            }
            let draft = &mut self.drafts[position];
            draft.line.text +=
                &format!(", and has no response when the run ends {} later", span(waited));
            draft.line.mark = LineKind::Consequence;
            draft.weight = Importance::Always;
            self.sections.told.extend(draft.section);
        }
    }

    /// Decides the drafts before this time. If `open` is given, drafts that depend on those
    /// sections stay undecided.
    fn decide(&mut self, before: Time, open: Option<&BTreeSet<usize>>) {
        self.mark_violations(before);
        let ready = self.drafts.partition_point(|draft| draft.line.at < before);
        let mut rest = self.drafts.split_off(ready);
        let mut folded = Folded::default();
        for mut draft in take(&mut self.drafts) {
            folded.merge(take(&mut draft.folded));
            if !self.within.contains(&draft.line.at) {
                continue;
            }
            match self.fate(&draft, open) {
                DraftFate::Told if self.drafts.is_empty() => {
                    self.lines.leave_out(take(&mut folded));
                    self.complete(&mut draft);
                    self.lines.tell(draft.line);
                }
                DraftFate::LeftOut => draft.fold_into(&mut folded, &self.sections),
                fate => {
                    if matches!(fate, DraftFate::Told) {
                        self.complete(&mut draft);
                        draft.weight = Importance::Always;
                    }
                    draft.folded = take(&mut folded);
                    self.drafts.push(draft);
                }
            }
        }
        rest.first_mut().map_or(&mut self.folded, |next| &mut next.folded).merge(folded);
        self.drafts.append(&mut rest);
        self.size = self.drafts.iter().map(DraftLine::size).sum();
    }

    fn fate(&self, draft: &DraftLine, open: Option<&BTreeSet<usize>>) -> DraftFate {
        let is_open = || {
            let section = open.zip(draft.section);
            section.is_some_and(|(open, section)| open.contains(&section))
        };
        let waits = match draft.awaits {
            Some(Awaited::Release(_)) => open.is_some() && self.open_release(draft).is_some(),
            Some(Awaited::LostMessages) => is_open(),
            None => false,
        };
        let everything = self.detail == StoryDetail::Everything;
        let eventful = self.detail == StoryDetail::Sections
            || draft.section.is_some_and(|section| self.sections.told.contains(&section));
        match draft.weight {
            _ if waits => DraftFate::Waits,
            Importance::Always => DraftFate::Told,
            _ if everything => DraftFate::Told,
            Importance::Section if eventful => DraftFate::Told,
            Importance::Section if is_open() => DraftFate::Waits,
            // It is never printed, but it decides whether its section is counted as omitted.
            Importance::Trifle if draft.ends && is_open() => DraftFate::Waits,
            Importance::Section | Importance::Trifle => DraftFate::LeftOut,
        }
    }

    /// Fills in the number of a section's lost messages that have no line.
    fn complete(&mut self, draft: &mut DraftLine) {
        let (Some(Awaited::LostMessages), Some(section)) = (draft.awaits, draft.section) else {
            return;
        };
        let Some(lost) = self.lost.remove(&section) else { return };
        let more = lost.count - LOST_TOLD;
        let (messages, are) = if more == 1 { ("message", "is") } else { ("messages", "are") };
        let client = self.sections.clients[&section];
        draft.line.text = format!(
            "meanwhile, {more} more {messages} to or from {client} {are} lost (the last at {})",
            lost.last
        );
        draft.awaits = None;
    }

    /// Inserts a marker for each violation before this time. The lines at the time of the violation
    /// are printed, with their critical sections.
    fn mark_violations(&mut self, before: Time) {
        while let Some((at, text)) = self.breaks.pop_front_if(|(at, _)| *at < before) {
            let behind = self.drafts.partition_point(|draft| draft.line.at <= at);
            let now = self.drafts[..behind].iter_mut().rev();
            let mut has_line = false;
            for draft in now.take_while(|draft| draft.line.at == at) {
                if draft.weight == Importance::Section || draft.line.mark == LineKind::Consequence {
                    draft.weight = Importance::Always;
                    self.sections.told.extend(draft.section.iter().chain(&draft.beside));
                }
                has_line |= draft.weight == Importance::Always;
            }
            // Without its time, the marker would seem to point at an earlier line.
            let text = match text.split_once(": ").filter(|(head, _)| head.ends_with(" violated")) {
                Some((head, reason)) if !has_line => format!("{head} at {at}: {reason}"),
                _ => text,
            };
            let line = StoryLine { at, node: None, text, mark: LineKind::Break };
            let mut draft = DraftLine::new(line, Importance::Always, None);
            // The lines omitted so far precede every violation that is not marked yet.
            let next = self.drafts.get_mut(behind);
            draft.folded = take(next.map_or(&mut self.folded, |next| &mut next.folded));
            self.drafts.insert(behind, draft);
        }
    }

    /// Discards the state that no later line will need.
    fn forget(&mut self, mut needed: BTreeSet<usize>) {
        for draft in &self.drafts {
            needed.extend(draft.section.iter().chain(&draft.beside));
        }
        self.sections.told.retain(|section| needed.contains(section));
        self.sections.clients.retain(|section, _| needed.contains(section));
        self.lost.retain(|section, _| needed.contains(section));
        self.came.retain(|(section, _)| section.is_none_or(|section| needed.contains(&section)));
        for lock in self.state.locks.values_mut() {
            while lock.writes.len() > WRITES {
                lock.writes.pop_first();
            }
        }
    }
}
