//! The results of one lock in one scenario: verdicts, goals and faults.

use super::comparison::cut_short;
use super::harms::harms;
use super::summary_table::{complaint, reason};
use crate::report::{CellAssessment, Report, ReportCell, ReportVerdict, RunReason};
use crate::sheet::{cell, sheet, text};
use locklab_contract::contract::Guarantee;
use locklab_contract::goal::Goal;
use locklab_contract::time::Time;
use locklab_core::spec::Verdict;
use locklab_scenarios::story::{fault_effect, span};
use locklab_sim::RunOutcome;
use locklab_sim::load::ServerLoad;
use locklab_sim::outcome::Hits;
use locklab_text::terminal::{Terminal, TextStyle, many, percent};

/// Formats the verdicts, goals and fault effects of one run. The reason for a violation is omitted
/// if the story already shows it.
pub fn once(
    outcome: &RunOutcome,
    report: &Report,
    terminal: &Terminal,
    story_told: bool,
) -> String {
    let mut table = sheet(terminal, ["guarantee", "verdict", "expected", ""].map(str::to_owned));
    for one in report.sampled() {
        let verdict = Guarantee::named(&one.guarantee).and_then(|of| outcome.verdicts.get(&of));
        let why = match verdict {
            Some(Verdict::Broken { at, .. }) if story_told => format!("at {at}"),
            _ if one.verdict == ReportVerdict::Held => String::new(),
            _ => reason(one).to_owned(),
        };
        table.add_row(row(one, why));
    }
    let mut page = text(table, 2);
    page.push('\n');
    page += &goals(report, terminal);
    // A live run does not record holders and waiters at the time of a fault.
    let knows = !outcome.coverage.injected.is_empty();
    for (position, hits) in outcome.hits.iter().enumerate() {
        let result = match hits.injected {
            None => "never injected".to_owned(),
            Some(at) if hits.count == 0 => format!("injected at {at}; it had no effect"),
            Some(at) => format!("injected at {at}{}", effect(hits, knows)),
        };
        let cut_short = hits.cut_short.map_or_else(String::new, |cut| format!("; it was {cut}"));
        let line = format!("fault {} ({}): {result}{cut_short}", position + 1, hits.kind);
        page += &format!("{}\n", terminal.wrap(&line, 4));
    }
    for (position, load) in outcome.measures.servers.iter().enumerate() {
        page += &format!("server {}: {}\n", position + 1, loaded(load, outcome.end));
    }
    page
}

/// The load of a server in a run that ended then.
fn loaded(load: &ServerLoad, end: Time) -> String {
    let ServerLoad { messages, busy, waited, longest_line } = *load;
    let busy = percent(busy.as_secs_f64() / end.since(Time::ZERO).as_secs_f64().max(1e-9), 0);
    let messages = u32::try_from(messages).unwrap_or(u32::MAX);
    let mean = span(waited / messages.max(1));
    format!(
        "utilization {busy}; {messages} messages, mean queueing time {mean}, longest queue \
         {longest_line}"
    )
}

/// The goals that some run should reach, and those that none did.
fn goals(report: &Report, terminal: &Terminal) -> String {
    let is_expected = report.sampled().all(|cell| cell.standing == CellAssessment::AsExpected);
    let mut page = String::new();
    for row in &report.measures {
        for goal in &row.goals {
            let known = Goal::ALL.into_iter().find(|known| known.name() == goal);
            let meaning = known.map_or(goal.as_str(), |known| known.about());
            let (paint, result, name) = match row.reached.contains(goal) {
                true => (TextStyle::Good, "reached", String::new()),
                false if is_expected => {
                    let result = terminal.paint(TextStyle::Dim, "was not reached");
                    page += &format!("the optional goal \"{meaning}\" {result}\n");
                    continue;
                }
                false => (TextStyle::Bad, "NOT reached", format!(" (`{goal}`)")),
            };
            page += &format!("goal {}: {meaning}{name}\n", terminal.paint(paint, result));
        }
    }
    page
}

/// Describes the effect of a fault, unless its name says it all. A fault tests little if no client
/// held or waited for a lock at the time.
fn effect(hits: &Hits, knows_holders: bool) -> String {
    let mut text = match hits.kind {
        "crash" | "end-session" | "delete-lock" => String::new(),
        _ => format!("; it {}", fault_effect(hits)),
    };
    if knows_holders && hits.while_held == 0 && hits.while_awaited == 0 {
        text += "; it took effect only when no client held or waited for a lock";
    }
    text
}

/// Formats the verdicts and goals of several runs, and the reasons why some runs were inconclusive
/// or did not exercise a guarantee.
pub fn several(report: &Report, terminal: &Terminal) -> String {
    let heads = ["guarantee", "verdict", "expected", "held", "broken", "unknown", "not exercised"];
    let mut table = sheet(terminal, heads.map(str::to_owned));
    for one in report.sampled() {
        let mut row = row(one, one.held_runs.to_string());
        let rest = [one.broken_runs, one.unknown_runs, one.not_exercised_runs];
        row.extend(rest.map(|count| cell(TextStyle::Plain, count)));
        table.add_row(row);
    }
    let mut page = text(table, 2);
    let goals = goals(report, terminal);
    if !goals.is_empty() {
        page += &format!("\n{goals}");
    }
    let harms = harms(report);
    if !harms.is_empty() {
        page.push('\n');
        harms.lines().for_each(|line| page += &format!("{}\n", terminal.wrap(line, 4)));
    }
    let open = open(report);
    if !open.is_empty() {
        page.push('\n');
    }
    for (guarantees, why) in open {
        let line = format!("{}: {why}", guarantees.join(", "));
        page += &format!("{}\n", terminal.wrap(&line, 4));
    }
    for line in cut_short(report) {
        page += &format!("\n{}\n", terminal.wrap(&line, 4));
    }
    page
}

/// The reasons why runs did not count, each with its guarantees.
fn open(report: &Report) -> Vec<(Vec<&str>, String)> {
    let mut open: Vec<(Vec<&str>, String)> = Vec::new();
    for cell in report.sampled() {
        for why in not_counted(cell).into_iter().chain(witness(cell, report)) {
            match open.iter_mut().find(|(_, known)| *known == why) {
                Some((guarantees, _)) => guarantees.push(&cell.guarantee),
                None => open.push((vec![&cell.guarantee], why)),
            }
        }
    }
    open
}

/// A note on a violation that only a seed outside the requested ones shows.
fn witness(cell: &ReportCell, report: &Report) -> Option<String> {
    let seed = cell.first_broken_seed?;
    let is_witness = report.measures.iter().all(|row| !row.by_run.seed.contains(&seed));
    is_witness.then(|| format!("the expected violation needs another seed; seed {seed} shows it"))
}

/// The reasons why runs did not count for a guarantee.
fn not_counted(cell: &ReportCell) -> Vec<String> {
    let runs = many(cell.runs, "run");
    let of_runs = [
        (cell.not_exercised_runs, &cell.first_not_exercised, "not exercised"),
        (cell.unknown_runs, &cell.first_unknown, "inconclusive"),
    ];
    let of_runs = of_runs.into_iter().filter_map(|(count, first, what)| {
        let RunReason { seed, reason, .. } = first.as_ref()?;
        Some(format!("{what} in {count} of {runs}, first with seed {seed}: {reason}"))
    });
    let missed = cell.verdict == ReportVerdict::NotExercised && cell.held_runs > 0;
    let missed = missed.then(|| format!("does not count as held: {}", cell.reason));
    of_runs.chain(missed).collect()
}

fn row(one: &ReportCell, last: String) -> Vec<comfy_table::Cell> {
    let paint = match one.verdict {
        ReportVerdict::Held => TextStyle::Good,
        ReportVerdict::Broken if one.is_alarm() => TextStyle::Bad,
        ReportVerdict::Broken | ReportVerdict::Unknown => TextStyle::Notable,
        ReportVerdict::NotExercised => TextStyle::Dim,
    };
    let alarm = if one.is_alarm() { "!" } else { "" };

    let by_rule = one.promised && one.expected == Some(ReportVerdict::Held);
    // The lock is known to miss a goal of the scenario, which says nothing about this verdict.
    let by_goal = one.verdict == ReportVerdict::Held
        && one.expected == Some(ReportVerdict::NotExercised)
        && one.standing == CellAssessment::AsExpected;
    let expected = match (one.expected.filter(|_| !by_rule && !by_goal), one.promised) {
        (None, true) => "promised".to_owned(),
        (None, false) => "not promised".to_owned(),
        (Some(ReportVerdict::NotExercised), true) => "promised".to_owned(),
        (Some(verdict), true) => format!("{} (promised)", verdict.name()),
        (Some(ReportVerdict::Broken), false) => "violation expected".to_owned(),
        (Some(ReportVerdict::Held), false) => "required".to_owned(),
        (Some(verdict), false) => verdict.name().to_owned(),
    };
    let standing = match one.standing {
        CellAssessment::AsExpected => TextStyle::Plain,
        CellAssessment::Regression | CellAssessment::Blind | CellAssessment::Undecided => {
            TextStyle::Bad
        }
    };
    vec![
        cell(TextStyle::Plain, &one.guarantee),
        cell(paint, format!("{}{alarm}", one.verdict.name())),
        cell(standing, expected),
        cell(TextStyle::Plain, last),
    ]
}

/// Formats the unexpected results and the gaps, one per line.
pub fn complaints(report: &Report, terminal: &Terminal) -> String {
    let (mut page, mut previous) = (String::new(), String::new());
    for cell in report.sampled().filter(|cell| cell.is_complaint()) {
        let place = match report.measures.len() {
            0 | 1 => String::new(),
            _ => format!("{} in {}: ", cell.protocol, cell.scenario),
        };
        let line = format!("UNEXPECTED: {place}{}", complaint(cell));
        // A missed goal is the same complaint for every guarantee.
        if line != previous {
            page += &format!("{}\n", terminal.paint(TextStyle::Bad, &terminal.wrap(&line, 4)));
        }
        previous = line;
    }
    page + &crate::gaps::text(&report.gaps(), terminal)
}
