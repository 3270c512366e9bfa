//! The second half of a default check: deeper derived models, and walks beyond all bounds.

use super::{Check, Watch, artifacts};
use indicatif::ProgressBar;
use locklab_contract::contract::{Erased, Protocol};
use locklab_contract::family::Description;
use locklab_contract::model::{ModelConfig, ModelSize};
use locklab_formats::checks::{CheckVerdict, CheckedConfiguration, FencingTable, ModelReport};
use locklab_models::defaults::{
    are_derived, combined_models, derived_disk_loss, derived_models, walk_models, walk_steps,
};
use locklab_models::{CheckOutcome, Limits, ModelCheck};
use locklab_text::terminal::many;
use rayon::prelude::*;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

/// The number of states at which a deeper model is abandoned.
const DEEPER_STATES: usize = 2_000_000;

/// The number of steps in the walks of a lock's own models. A built-in lock whose settings are also
/// combined gets a tenth of these, because those walks find more.
const WALK_STEPS: u64 = 300_000;

/// The number of steps in the walks that combine its settings.
const COMBINED_STEPS: u64 = 400_000;

/// The limit for one model with a single server. It gets half of its share, because its searches are
/// already deep.
const SINGLE_SERVER_STEPS: u64 = 20_000;

/// The further checks of one lock, and where their results go.
pub(super) struct Beyond<'a> {
    pub(super) check: &'a Check,
    pub(super) lock: &'a Description,
    pub(super) size: ModelSize,
    pub(super) stop: &'a AtomicBool,
    pub(super) table: &'a mut FencingTable,
    pub(super) report: &'a mut ModelReport,
}

impl Beyond<'_> {
    pub(super) fn run(&mut self) {
        self.deepen();
        if !self.has_failed() {
            self.walk();
        }
        if !self.has_failed() {
            self.lose_a_disk();
        }
    }

    fn has_failed(&self) -> bool {
        let mut own = self.report.checks.iter().filter(|it| it.protocol == self.lock.name);
        own.any(|checked| checked.unexpected_violations().next().is_some())
    }

    /// Adds one fault at a time to a derived model, until its search exceeds the budget.
    fn deepen(&mut self) {
        let models = derived_models(self.lock, self.size);
        let Some(smallest) = models.first() else { return };
        let is_open = |checked: &CheckedConfiguration| {
            checked.protocol == self.lock.name
                && checked.guarantees.iter().any(|it| it.verdict == CheckVerdict::Unknown)
        };
        if !self.has_failed() && self.report.checks.iter().any(is_open) {
            let note = "even its smallest model did not finish; `--million-states` replaces the time limit";
            return self.table.add_note(self.lock.name, note.to_owned());
        }
        let breadth =
            self.check.million_states.map_or(DEEPER_STATES, |_| self.check.limits().breadth);
        let clock = ProgressBar::hidden();
        let mut faults = smallest.bounds.faults;
        for (model, number) in models.iter().zip(1..).skip(1) {
            if self.has_failed() {
                return;
            }
            let limits = Limits { threads: 1, breadth, states: 1 };
            let budget =
                self.check.phase_time(self.lock).map(|it| (it / 2).saturating_sub(clock.elapsed()));
            let watch = Watch {
                budget,
                ..Watch::new(self.check.quiet, number, models.len(), self.lock.name)
            };
            let found = watch.over(|progress| model.check(limits, progress), self.stop);
            if found.outcomes.iter().all(|(_, outcome)| *outcome == CheckOutcome::Stopped) {
                break;
            }
            let checked = CheckedConfiguration::of(model, &found);
            self.check.out.iter().for_each(|directory| artifacts::write(directory, model, &found));
            self.table.add(model, &checked, None);
            self.report.checks.push(checked);
            faults = model.bounds.faults;
        }
        if !self.has_failed() {
            let note = format!(
                "its models are derived from its promises, and cover up to {}",
                many(usize::from(faults), "fault")
            );
            self.table.add_note(self.lock.name, note);
        }
    }

    /// Looks for a repeated token after the loss of a disk, which the default promises do not cover.
    fn lose_a_disk(&mut self) {
        let Some(model) = derived_disk_loss(self.lock, self.size) else { return };
        let budget = self.check.phase_time(self.lock).map(|it| it / 6);
        let watch = Watch { budget, ..Watch::new(self.check.quiet, 1, 1, self.lock.name) };
        let limits = Limits { threads: 1, breadth: DEEPER_STATES / 4, states: 1 };
        let found = watch.over(|progress| model.check(limits, progress), self.stop);
        let checked = CheckedConfiguration::of(&model, &found);
        // A server that panics after such a loss is right to stop.
        if checked.is_as_expected() {
            self.table.add(&model, &checked, None);
            self.report.checks.push(checked);
        } else {
            let note = "it is unknown whether fencing survives the loss of a server's disk; `compare` tests that";
            self.table.add_note(self.lock.name, note.to_owned());
        }
    }

    fn walk(&mut self) {
        let combined = combined_models(self.lock, self.size);
        let own = walk_models(self.lock, self.size);
        if own.is_empty() && combined.is_empty() {
            let note =
                "no walks went beyond the bounds, because none of its promises applies there";
            return self.table.add_note(self.lock.name, note.to_owned());
        }
        let is_derived = are_derived(self.lock);
        let own_steps =
            if combined.is_empty() || is_derived { WALK_STEPS } else { WALK_STEPS / 10 };
        let mut taken = self.walk_in(&combined, COMBINED_STEPS);
        if !self.has_failed() {
            taken += self.walk_in(&own, own_steps);
        }
        if is_derived && !self.has_failed() {
            let note = format!("random walks with more faults took {taken} steps");
            self.table.add_note(self.lock.name, note);
        }
    }

    /// Shares a number of steps among models, and returns how many were taken.
    fn walk_in(&mut self, models: &[ModelConfig<Erased>], steps: u64) -> u64 {
        let Some(steps) = steps.checked_div(models.len() as u64) else { return 0 };
        let watch = Watch::new(self.check.quiet, 1, 1, self.lock.name);
        watch.bar.set_message("walking beyond the bounds");
        let time = self.check.phase_time(self.lock).map(|it| it / 2);
        let has_time = || time.is_none_or(|time| watch.bar.elapsed() < time);
        let stop = self.stop;
        let taken = AtomicU64::new(0);
        let violation = models.par_iter().find_map_first(|model| {
            let is_single = model.setting.protocol.servers() == 1;
            let steps = if is_single { (steps / 2).min(SINGLE_SERVER_STEPS) } else { steps };
            let walked =
                walk_steps(model, steps, &mut |_| has_time() && !stop.load(Ordering::Relaxed));
            taken.fetch_add(walked.moves, Ordering::Relaxed);
            Some((model, CheckedConfiguration::of_walk(model, &walked)?))
        });
        watch.bar.finish_and_clear();
        models.iter().for_each(|model| self.table.add_coverage(model));
        if let Some((model, checked)) = violation {
            self.table.add(model, &checked, None);
            self.report.checks.push(checked);
        }
        taken.into_inner()
    }
}
