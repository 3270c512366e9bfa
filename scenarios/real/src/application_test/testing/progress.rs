//! Tells the user which steps were found, and how far the tiers have come.

use crate::application_test::planning::{Standard, Tier};
use crate::supervision::clocks::Epoch;
use locklab_test_report::TestReport;
use std::collections::BTreeMap;

/// How many steps are named.
const MAX_NAMES: usize = 30;

pub(super) struct Progress {
    /// The cases of each tier that have been run, and that are planned.
    tiers: BTreeMap<Tier, (u64, u64)>,
    news: Vec<String>,
    started: Epoch,
}

impl Progress {
    pub(super) fn new(Standard { work, start_up, heartbeats, .. }: &Standard) -> Self {
        let mut names = Vec::from_iter(work.iter().take(MAX_NAMES).map(String::as_str));
        names.extend((work.len() > MAX_NAMES).then_some("..."));
        let counts = format!(
            "steps: {} in the work, {start_up} in the start-up, {heartbeats} in heartbeats",
            work.len()
        );
        let news = [counts]
            .into_iter()
            .chain((!work.is_empty()).then(|| format!("the work: {}", names.join(", "))));
        Self { tiers: BTreeMap::new(), news: news.collect(), started: Epoch::now() }
    }

    pub(super) fn planned(&mut self, tier: Tier) {
        self.tiers.entry(tier).or_default().1 += 1;
    }

    /// `is_complete` is false if the case has added others to its tier.
    pub(super) fn ran(&mut self, tier: Tier, is_complete: bool) {
        let (done, planned) = self.tiers.entry(tier).or_default();
        *done += 1;
        if done == planned && is_complete {
            let plural = if *done == 1 { "" } else { "s" };
            self.news.push(format!("finished: {} ({done} case{plural})", tier.name()));
        }
    }

    pub(super) fn is_complete(&self) -> bool {
        self.tiers.values().all(|(done, planned)| done >= planned)
    }

    pub(super) fn take_news(&mut self) -> Vec<String> {
        std::mem::take(&mut self.news)
    }

    /// Says what an unfinished test has covered, and how long the rest would take.
    pub(super) fn report(&self, report: &mut TestReport) {
        if self.is_complete() {
            return;
        }
        let (finished, open): (Vec<_>, Vec<_>) =
            self.tiers.iter().partition(|(_, it)| it.0 >= it.1);
        if !finished.is_empty() {
            let names = Vec::from_iter(finished.iter().map(|it| it.0.name()));
            report.coverage.push(format!("Finished: {}.", names.join(", ")));
        }
        let left = Vec::from_iter(
            open.iter()
                .map(|(tier, (done, planned))| format!("{} ({done} of {planned})", tier.name())),
        );
        report.coverage.push(format!("Unfinished: {}.", left.join(", ")));
        let (done, planned) =
            self.tiers.values().fold((0, 0), |sum, it| (sum.0 + it.0, sum.1 + it.1));
        if let Some(seconds) =
            (self.started.elapsed().as_secs() * planned.saturating_sub(done)).checked_div(done)
        {
            report.coverage.push(format!(
                "At this pace, the rest would take at least {} min more.",
                seconds.div_ceil(60).max(1)
            ));
        }
    }
}
