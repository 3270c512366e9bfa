//! `locklab check` without `--timed` or `--walk`: the fencing theorem and the locks' configurations.

use super::beyond::Beyond;
use super::{Check, Watch, algorithm_of, artifacts, chosen};
use crate::error::CliError;
use crate::output::{self, Output, note};
use crate::stop::on_ctrl_c;
use locklab_contract::contract::Protocol;
use locklab_contract::family::Description;
use locklab_contract::model::ModelSize;
use locklab_formats::checks::{CheckedConfiguration, FencingTable, ModelReport, THEOREM, page};
use locklab_formats::exit::Exit;
use locklab_models::ModelCheck;
use locklab_models::fencing::{FencingModel, Premise, storage_check};
use locklab_scenarios::program;
use locklab_scenarios::scenario::Scenario;
use locklab_text::terminal::Terminal;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

const LEGEND: &str = "The fencing column shows whether checking tokens on reads and writes prevents \
    lost updates, and the liveness column whether every call completes once faults stop. Each lock is checked in several configurations. The states column is their total. \
    The clients, acquires and faults columns show the bounds of one main configuration; \
    counterexamples may come from other configurations, or from random walks beyond all bounds. \
    No disk is lost unless a note says so. \
    Clocks are not modelled, so a mistake in measuring a lease goes unnoticed; `compare` tests those. \
    `--details` prints each configuration, with \
    its other guarantees and its counterexamples.";

/// Returns the instances of the theorem: two with all premises, and one without each.
fn theorem_instances() -> Vec<FencingModel> {
    let weakened = Premise::ALL.map(|premise| FencingModel::new(2, 0).without(premise));
    [FencingModel::new(4, 0), FencingModel::new(3, 1)].into_iter().chain(weakened).collect()
}

/// Returns whether a configuration's lock issues tokens by default; `None` if it has no lock.
fn has_tokens(locks: &[Description], subject: &dyn ModelCheck) -> Option<bool> {
    let lock = locks.iter().find(|lock| lock.name == subject.protocol())?;
    let default = lock.build.and_then(|build| build(lock, &Default::default(), None).ok());
    Some(default.as_ref().unwrap_or(subject.system().lock).semantics().fenced)
}

/// Reports a storage that loses updates. Not every lock has a model in which that shows.
fn check_storage(table: &mut FencingTable, report: &mut ModelReport) {
    let (model, found) = storage_check();
    if found.counterexample.is_some() {
        let checked = CheckedConfiguration::of_theorem(model, found);
        table.add_theorem(model, &checked);
        table.add_broken_storage();
        report.checks.push(checked);
    }
}

/// The instances of the theorem and the configurations to check.
type Selection = (Vec<FencingModel>, Vec<Box<dyn ModelCheck>>);

impl Check {
    fn selection(&self) -> Result<Selection, CliError> {
        let names = self.locks();
        let size = self.size.size()?;
        let locks: Vec<String> = names.iter().filter(|name| *name != THEOREM).cloned().collect();
        let is_named = locks.len() < names.len();
        let is_sized = size != ModelSize::default();
        if is_named && is_sized {
            let why = "`theorem` has fixed sizes; check it without `--servers` and `--clients`";
            return Err(CliError::Asked(why.to_owned()));
        }
        let has_theorem = is_named || names.is_empty() && !is_sized;
        let instances = if has_theorem { theorem_instances() } else { Vec::new() };
        let checks = if is_named && locks.is_empty() { Vec::new() } else { chosen(&locks, size)? };
        Ok((instances, checks))
    }

    pub(super) fn run_exhaustive(&self, terminal: &Terminal) -> Result<Exit, CliError> {
        let (instances, checks) = self.selection()?;
        let json = self.json.as_deref().map(Output::at).transpose()?;
        self.out.as_deref().map_or(Ok(()), output::folder_at)?;
        let stop = Arc::new(AtomicBool::new(false));
        on_ctrl_c(&stop)?;
        let is_running = || !stop.load(Ordering::Relaxed);
        let total = instances.len() + checks.len();
        let locks = program::locks().descriptions();
        let mut report = ModelReport::default();
        let mut table = FencingTable::default();
        let watch = |report: &ModelReport, name| {
            Watch::new(self.quiet, report.checks.len() + 1, total, name)
        };
        for model in instances.iter().take_while(|_| is_running()) {
            let found = watch(&report, THEOREM).over(|_| model.check(), &stop);
            let checked = CheckedConfiguration::of_theorem(model, &found);
            table.add_theorem(model, &checked);
            report.checks.push(checked);
        }
        let mut results = Vec::new();
        for subject in checks.iter().map(AsRef::as_ref).take_while(|_| is_running()) {
            let lock = locks.iter().find(|lock| lock.name == subject.protocol());
            let budget = lock.and_then(|lock| self.phase_time(lock));
            let watch = Watch { budget, ..watch(&report, subject.protocol()) };
            let found = watch.over(|progress| subject.check(self.limits(), progress), &stop);
            let checked = CheckedConfiguration::of(subject, &found);
            table.add(subject, &checked, has_tokens(&locks, subject));
            report.checks.push(checked);
            results.push((subject, found));
        }
        let size = self.size.size()?;
        let missing = total - report.checks.len();
        let checked =
            locks.iter().filter(|lock| checks.iter().any(|it| it.protocol() == lock.name));
        for lock in checked.take_while(|_| is_running()) {
            Beyond { check: self, lock, size, stop: &stop, table: &mut table, report: &mut report }
                .run();
        }
        if !checks.is_empty() && is_running() {
            check_storage(&mut table, &mut report);
        }
        self.name_products(&mut table);
        if !is_running() {
            // A row would claim more than the finished configurations show.
            report.checks.iter().for_each(|checked| self.print_page(checked, terminal));
            let text = format!(
                "interrupted with {missing} checks and the walks remaining; no report was written"
            );
            note(false, &text);
            return Ok(Exit::Stopped);
        }
        self.print_results(&table, &report, terminal);
        if let Some(directory) = &self.out {
            results
                .iter()
                .for_each(|(subject, found)| artifacts::write(directory, *subject, found));
        }
        if let Some(json) = json {
            let text = report.to_json();
            json.write(|file| file.write_all(text.as_bytes()));
        }
        output::print(&format!("{}\n", report.summary()));
        Ok(report.exit())
    }

    /// Gives each named product without tokens its own row, because fencing does not apply to it.
    fn name_products(&self, table: &mut FencingTable) {
        let names = self.locks();
        let named = names.iter().filter_map(|name| program::locks().entry(name).ok());
        let (tokenless, others): (Vec<_>, Vec<_>) = named.partition(|lock| {
            lock.product().is_some() && !lock.build(&Scenario::default()).semantics().fenced
        });
        for product in &tokenless {
            table.add_product_without_tokens(product.name(), algorithm_of(product));
        }
        for algorithm in tokenless.iter().copied().map(algorithm_of) {
            // A product such as `postgres` has the name of its algorithm, and so the same row.
            let is_product = tokenless.iter().any(|product| product.name() == algorithm);
            if !is_product && others.iter().all(|lock| algorithm_of(lock) != algorithm) {
                table.remove(algorithm);
            }
        }
    }

    /// Prints the table, then the unexpected results, or all of them with `--details`.
    fn print_results(&self, table: &FencingTable, report: &ModelReport, terminal: &Terminal) {
        output::print(&format!("{}\n\n", table.text(terminal).trim_end()));
        if !self.quiet && !self.details {
            output::print(&format!("{}\n\n", terminal.wrap(LEGEND, 0)));
        }
        let shown =
            report.checks.iter().filter(|checked| self.details || !checked.is_as_expected());
        shown.for_each(|checked| self.print_page(checked, terminal));
    }

    fn print_page(&self, checked: &CheckedConfiguration, terminal: &Terminal) {
        output::print(&page(checked, terminal, !self.quiet));
    }
}
