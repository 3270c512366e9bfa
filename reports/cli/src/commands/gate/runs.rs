//! The runs that the gate makes: those of its baseline, and further seeds where it needs them.

use crate::error::CliError;
use crate::ignored;
use crate::options::named::{self, library};
use crate::output::{self, note};
use crate::runs::{self, Pairs, questions};
use locklab_comparison::suite::{Comparison, Suite};
use locklab_formats::gate::{Baseline, MAX_RUNS, suspects};
use locklab_formats::report::{Report, ReportContext, Seeds};
use locklab_scenarios::program;
use locklab_scenarios::registry::Registry;
use locklab_scenarios::replay_commands::ReplayCommands;
use locklab_scenarios::scenario::Scenario;
use locklab_text::terminal::many;
use std::sync::atomic::AtomicBool;

/// Runs locks for the gate. If `stop` is set, its results are incomplete.
pub(super) struct Runner<'a> {
    pub(super) registry: Registry,
    pub(super) stop: &'a AtomicBool,
    pub(super) quiet: bool,
}

impl Runner<'_> {
    /// Runs the baseline's scenarios that still exist, or without one, all built-in scenarios.
    pub(super) fn run(&self, baseline: Option<&Baseline>) -> Report {
        let mut calls = ReplayCommands::default();
        let mut scenarios = Vec::new();
        for known in baseline.iter().flat_map(|baseline| &baseline.scenarios) {
            let name = known.path.as_deref().unwrap_or(&known.name);
            match named::scenario(name, &self.registry, &mut calls) {
                Ok(scenario) => scenarios.push(scenario),
                Err(why) => output::tell(&format!("{}: {why}", known.name)),
            }
        }
        if baseline.is_none() {
            scenarios = named::built_in_scenarios(&self.registry);
        }
        let seeds = baseline.map_or(Seeds::while_in_doubt(1), |baseline| baseline.seeds);
        let mut pairs = questions::default_pairs(&self.registry, &scenarios, &calls);
        let recorded = baseline.iter().flat_map(|baseline| &baseline.pairs);
        pairs.extend(recorded.map(|pair| (pair.protocol.clone(), pair.scenario.clone())));
        let suite = runs::suite(&self.registry, &scenarios, seeds).only_pairs(&pairs);
        let found = runs::run_suite(self.stop, suite, self.quiet);
        Report { recorded_gaps: ignored::gaps(), ..self.report(&found, &scenarios, seeds, &calls) }
    }

    /// Runs all of the report's seeds on the pairs that stopped early. The old code cannot be rerun
    /// later, so the runs of a baseline limit what any gate can show.
    pub(super) fn complete(&self, report: &mut Report) -> Result<(), CliError> {
        let simulated = report.measures.iter().filter(|row| !library::is_library(&row.protocol));
        let all = simulated.map(|row| (row.protocol.clone(), row.scenario.clone()));
        let all = all.collect();
        let runs = report.seeds.count;
        self.extend(report, &all, runs, "for the baseline").map(drop)
    }

    /// Runs more seeds on the pairs that may have become worse.
    pub(super) fn examine(&self, baseline: &Baseline, report: &mut Report) -> Result<(), CliError> {
        for runs in [report.seeds.count.max(Seeds::USUAL), MAX_RUNS] {
            let mut pairs = suspects(baseline, report).map_err(CliError::asked)?;
            pairs.retain(|(lock, _)| runs <= Seeds::USUAL || !library::is_library(lock));
            if !self.extend(report, &pairs, runs, "that may have become worse")? {
                break;
            }
        }
        Ok(())
    }

    /// Brings these pairs up to `runs` runs. Returns false if that is impossible for all of them.
    fn extend(
        &self,
        report: &mut Report,
        pairs: &Pairs,
        runs: u64,
        purpose: &str,
    ) -> Result<bool, CliError> {
        let short = report.measures.iter().filter(|row| row.runs < runs);
        let short = short.map(|row| (row.protocol.clone(), row.scenario.clone()));
        let pairs: Pairs = short.filter(|pair| pairs.contains(pair)).collect();
        if pairs.is_empty() || report.is_of_processes() {
            return Ok(true);
        }
        let mut calls = ReplayCommands::default();
        let needed =
            report.scenarios.iter().filter(|it| pairs.iter().any(|pair| pair.1 == it.name));
        let scenarios: Vec<Scenario> = needed
            .filter_map(|it| named::find_scenario(&it.call, &self.registry, &mut calls).ok())
            .collect();
        let count = many(pairs.len(), "lock-scenario pair");
        note(self.quiet, &format!("running {runs} seeds of {count} {purpose}"));
        let seeds = Seeds::all(report.seeds.first, runs);
        let range = seeds.first..seeds.end().map_err(CliError::asked)?;
        let suite = Suite::new(&self.registry, &scenarios, range).only_pairs(&pairs);
        let found = runs::run_suite(self.stop, suite, self.quiet);
        let longer = self.report(&found, &scenarios, seeds, &calls);
        if longer.partial.is_some() {
            return Ok(false);
        }
        let extended = report.extend_with(&longer).map_err(CliError::asked)?;
        if extended < pairs.len() {
            output::tell(&format!(
                "warning: this program cannot repeat the report's runs of {}, so it added none\n  \
                 help: use the program and the directory that made the report, or make the report \
                 with `--seeds {runs}`",
                many(pairs.len() - extended, "lock-scenario pair")
            ));
        }
        Ok(extended > 0)
    }

    fn report(
        &self,
        found: &Comparison,
        scenarios: &[Scenario],
        seeds: Seeds,
        calls: &ReplayCommands,
    ) -> Report {
        Report::of(found, &ReportContext { registry: &self.registry, scenarios, seeds, calls })
    }
}

/// Returns this program's locks among those of a report. A saved report never starts a library.
pub(super) fn simulated_locks(report: &Report) -> Result<Registry, CliError> {
    let names = report.protocols.iter().map(|lock| &lock.name);
    let known = Vec::from_iter(names.filter(|name| program::locks().entry(name).is_ok()));
    program::locks().only(&known).map_err(CliError::asked)
}
