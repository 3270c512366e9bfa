//! The results of a search as text.

use super::Searched;
use crate::output::heading;
use locklab_contract::goal::Goal;
use locklab_formats::summary::{ProtocolRow, Summary};
use locklab_scenarios::program;
use locklab_scenarios::search::{BrokenPromise, Feature, SearchCoverage, chance_still_there};
use locklab_sim::fault::FaultSpec;
use locklab_text::terminal::{Terminal, percent};
use std::fmt::Write as _;

pub(super) fn page(searched: &Searched, summary: &Summary, terminal: &Terminal) -> String {
    let found = &searched.found;
    let mut page = heading(terminal, "Findings");
    page += &findings(searched, terminal);
    page += &heading(terminal, "Coverage");
    page += &reached(&found.coverage, terminal);
    if let Some((plans, new)) = searched.corpus {
        let _ = writeln!(page, "corpus: {plans} plans, {new} of them new");
    }
    let _ = writeln!(page, "\n{}", heading(terminal, "Confidence").trim_end());
    page += &sure(searched, summary, terminal);
    page.push('\n');
    page + &summary.conclusion(terminal)
}

fn findings(searched: &Searched, terminal: &Terminal) -> String {
    let mut page = String::new();
    let found = &searched.found;
    for (finding, saved) in found.findings.iter().zip(&searched.saved) {
        let BrokenPromise { protocol, guarantee, seed, run, times, reason, .. } = finding;
        let control = match saved.without_faults {
            true => "It is also violated without faults.",
            false => "It holds with the same seed and no faults.",
        };
        let text = format!(
            "{protocol}: promised guarantee {guarantee} was violated in {times} of {} runs, first \
             in run {run} (seed {seed}): {reason}. {control}",
            found.runs
        );
        let _ = writeln!(page, "{}", terminal.wrap(&text, 2));
        if let Some(folder) = &saved.folder {
            let _ = writeln!(page, "  {} replay {}", program::call(), folder.display());
        }
        page.push('\n');
    }
    if found.findings.is_empty() {
        page += "No promised guarantee was violated.\n\n";
    }
    page
}

/// The goals and faults that were reached.
fn reached(coverage: &SearchCoverage, terminal: &Terminal) -> String {
    let mut page = String::new();
    let goals = Goal::ALL.into_iter();
    let reached = goals.filter_map(|goal| Some(format!("{goal} {}", coverage.goals.get(&goal)?)));
    let reached: Vec<String> = reached.collect();
    page += &terminal.wrap(&format!("runs per goal: {}", reached.join(", ")), 2);
    page.push('\n');
    page += &faults(coverage);
    let count = |is: fn(&Feature) -> bool| coverage.features.iter().filter(|one| is(one)).count();
    let injected = count(|feature| matches!(feature, Feature::Struck(..)));
    let sequences = count(|feature| matches!(feature, Feature::Sequence(..)));
    let controls = coverage.controls;
    let text = format!(
        "{injected} combinations of fault kind and lock state, {sequences} three-event sequences; \
         {controls} of the runs were fault-free controls"
    );
    page += &format!("{}\n", terminal.wrap(&text, 2));
    page
}

/// One line for each kind of fault that had an effect.
fn faults(coverage: &SearchCoverage) -> String {
    let mut page = format!("\n  {:<14}", "runs per fault");
    let _ = writeln!(
        page,
        "{:>8} {:>8} {:>10} {:>13}",
        "planned", "effective", "while held", "while awaited"
    );
    for kind in FaultSpec::NAMES {
        let faults = coverage.faults.get(kind).copied().unwrap_or_default();
        if faults.bit == 0 {
            continue;
        }
        let _ = writeln!(
            page,
            "  {kind:<14}{:>8} {:>8} {:>10} {:>13}",
            faults.drawn, faults.bit, faults.while_held, faults.while_awaited
        );
    }
    page.push('\n');
    page
}

/// The upper bounds on the violation rates.
fn sure(searched: &Searched, summary: &Summary, terminal: &Terminal) -> String {
    let mut page =
        "\nUpper bound on the violation rate of such runs (95 % confidence):\n".to_owned();
    for ProtocolRow { protocol, runs, failure_rate_at_most_per_million } in &summary.protocols {
        let share = match failure_rate_at_most_per_million {
            None => "violated".to_owned(),
            Some(millionths) => percent(*millionths as f64 / 1e6, 3),
        };
        let _ = writeln!(page, "  {protocol:<22} {share:>9}   ({runs} runs)");
    }
    for gone in &searched.gone {
        let rate = gone.rate.times as f64 / gone.rate.runs as f64;
        let rng = chance_still_there(rate, gone.clean) * 100.0;
        let text = format!(
            "{} occurred in {} of {} earlier runs and in none of {} now. If the bug were still \
             present, the probability of that would be {rng:.1} %.",
            gone.folder.display(),
            gone.rate.times,
            gone.rate.runs,
            gone.clean
        );
        let _ = writeln!(page, "\n{}", terminal.wrap(&text, 2));
    }
    page
}
