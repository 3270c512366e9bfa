//! Compact data for a page's scripts: arrays instead of objects, interned strings, and times in
//! microseconds.

use super::texts::Texts;
use crate::diagram::{ArrowFate, Bar, Diagram};
use crate::outcomes::elections::is_election;
use crate::report::{
    Amount, CellAssessment, Quantiles, Report, ReportCell, ReportFailure, ReportLine,
    ReportMeasures, ReportScenario, ReportSeconds, ReportVerdict,
};
use crate::scenario_title;
use crate::tables::reason;
use locklab_contract::contract::Guarantee;
use locklab_scenarios::program;
use serde_json::{Value, json};
use std::collections::{BTreeMap, BTreeSet};

/// A page lists this many runs of a lock in a scenario, and the later ones that have a story.
const MAX_LISTED_RUNS: usize = 100;

fn micros(nanos: u64) -> u64 {
    nanos / 1000
}

/// The microseconds from the previous time to this one, which are shorter to write. It then becomes the previous one.
fn since(previous: &mut u64, nanos: u64) -> i64 {
    micros(nanos).cast_signed() - micros(std::mem::replace(previous, nanos)).cast_signed()
}

/// The data of a report's page.
pub(super) fn report(report: &Report) -> String {
    let mut texts = Texts::default();
    let place = |names: Vec<&String>| -> BTreeMap<String, usize> {
        names.into_iter().enumerate().map(|(at, name)| (name.clone(), at)).collect()
    };
    let protocols = place(report.protocols.iter().map(|one| &one.name).collect());
    let scenarios = place(report.scenarios.iter().map(|one| &one.name).collect());
    let at = |protocol: &String, scenario: &String| {
        (protocols.get(protocol).copied(), scenarios.get(scenario).copied())
    };
    let mut outcomes = Texts::default();
    let cells: Vec<Value> = report
        .sampled()
        .collect::<Vec<&ReportCell>>()
        .chunk_by(|one, next| (&one.protocol, &one.scenario) == (&next.protocol, &next.scenario))
        .map(|pair| {
            let (protocol, scenario) = at(&pair[0].protocol, &pair[0].scenario);
            let row = |cell: &&ReportCell| outcomes.number(&outcome_row(cell, &mut texts));
            json!([protocol, scenario, pair.iter().map(row).collect::<Vec<usize>>()])
        })
        .collect();
    let outcomes: Vec<Value> = outcomes
        .texts
        .iter()
        .map(|row| serde_json::from_str(row).expect("a row that was just written"))
        .collect();
    let stories: BTreeSet<_> =
        report.failures.iter().map(|run| (&*run.protocol, &*run.scenario, run.seed)).collect();
    let measures: Vec<Value> = report
        .measures
        .iter()
        .map(|row| {
            let has_story = |seed| stories.contains(&(&*row.protocol, &*row.scenario, seed));
            let (protocol, scenario) = at(&row.protocol, &row.scenario);
            measure_row(row, !is_election(report, row), protocol, scenario, has_story)
        })
        .collect();
    let failures: Vec<Value> = report
        .failures
        .iter()
        .map(|failure| {
            let (protocol, scenario) = at(&failure.protocol, &failure.scenario);
            json!([protocol, scenario, failure.seed, told(failure, &mut texts)])
        })
        .collect();
    let known: Vec<Value> = report.scenarios.iter().map(scenario_row).collect();
    let guarantees: Vec<[&str; 2]> =
        Guarantee::ALL.iter().map(|one| [one.name(), one.about()]).collect();
    let names: Vec<&String> = report.protocols.iter().map(|one| &one.name).collect();
    json!({
        "program": program::call(),
        "lockArguments": names.iter().map(|name| program::lock_arguments(name)).collect::<Vec<_>>(),
        "protocols": names,
        "titles": report.scenarios.iter().map(|one| scenario_title(&one.name)).collect::<Vec<_>>(),
        "scenarios": known,
        "guarantees": guarantees,
        "seeds": [report.seeds.first, report.seeds.count],
        "cells": cells,
        "outcomes": outcomes,
        "measures": measures,
        "failures": failures,
        "templates": texts.templates(),
    })
    .to_string()
}

fn scenario_row(scenario: &ReportScenario) -> Value {
    let ReportScenario { name, about, source, call, options, fencing, heal_at, .. } = scenario;
    let arguments: Vec<&str> = [&**call].into_iter().chain(options.split_whitespace()).collect();
    let faults: Vec<&String> = scenario.faults.iter().map(|fault| &fault.text).collect();
    let end = heal_at.saturating_add(scenario.settle);
    json!([name, about, source, arguments, fencing, faults, micros(*heal_at), micros(end)])
}

/// Returns the data for the page of one run, or of two titled runs side by side.
pub(crate) fn runs(runs: &[(&str, ReportFailure)]) -> Value {
    let mut texts = Texts::default();
    let runs: Vec<Value> =
        runs.iter().map(|(title, run)| json!([title, told(run, &mut texts)])).collect();
    json!({ "runs": runs, "texts": texts.texts })
}

fn guarantee(name: &str) -> Option<usize> {
    Guarantee::ALL.iter().position(|known| known.name() == name)
}

fn verdict(verdict: ReportVerdict) -> u8 {
    match verdict {
        ReportVerdict::Held => 0,
        ReportVerdict::Broken => 1,
        ReportVerdict::Unknown => 2,
        ReportVerdict::NotExercised => 3,
    }
}

/// Writes an outcome. A page has few of them, and each is there for many pairs of a lock and a scenario.
fn outcome_row(cell: &ReportCell, texts: &mut Texts) -> String {
    let standing = match cell.standing {
        CellAssessment::AsExpected => 0,
        CellAssessment::Regression => 1,
        CellAssessment::Blind => 2,
        CellAssessment::Undecided => 3,
    };
    let reason = if cell.reason.is_empty() { 0 } else { texts.number(reason(cell)) + 1 };
    json!([
        guarantee(&cell.guarantee),
        verdict(cell.verdict),
        cell.expected.map_or(-1, |expected| i64::from(verdict(expected))),
        u8::from(cell.promised),
        standing,
        cell.runs,
        cell.held_runs,
        cell.broken_runs,
        cell.unknown_runs,
        cell.break_rate.least,
        cell.break_rate.most,
        cell.first_broken_seed,
        reason,
    ])
    .to_string()
}

fn measure_row(
    row: &ReportMeasures,
    has_availability: bool,
    protocol: Option<usize>,
    scenario: Option<usize>,
    has_story: impl Fn(u64) -> bool,
) -> Value {
    let amount = |amount: Option<Amount>| {
        amount.map(|amount| json!([amount.value, amount.within.map(|(a, b)| json!([a, b]))]))
    };
    let quantiles = |of: Option<Quantiles>| {
        of.map(|of| {
            let range = |(a, b): (u64, u64)| [micros(a), micros(b)];
            let ranges = of
                .middle_run
                .map(|by| [range(by.p50), range(by.p90), range(by.p99), range(by.max)]);
            json!([micros(of.p50), micros(of.p90), micros(of.p99), micros(of.max), ranges])
        })
    };
    let recovery = row.recovery_middle_run.map(|(a, b)| [micros(a), micros(b)]);
    let served = if has_availability { served(&row.seconds) } else { Vec::new() };
    let by_run = &row.by_run;
    let runs = by_run.seed.iter().zip(&by_run.broken).enumerate();
    let listed = runs.filter(|(at, (seed, _))| *at < MAX_LISTED_RUNS || has_story(**seed));
    let runs = listed.map(|(at, (seed, broken))| {
        let broken: Vec<usize> = broken.iter().filter_map(|name| guarantee(name)).collect();
        let (p50, p99) = by_run.latency[at]
            .map_or((None, None), |(p50, _, p99, _)| (Some(micros(p50)), Some(micros(p99))));
        json!([seed, broken, by_run.grants[at], p50, p99])
    });
    json!([
        protocol,
        scenario,
        row.runs,
        row.grants,
        quantiles(row.acquire_latency),
        amount(row.availability_permille.filter(|_| has_availability)),
        amount(row.messages_per_grant_permille),
        amount(row.disk_writes_per_grant_permille),
        row.rejected_stale,
        quantiles(row.recovery),
        recovery,
        served,
        runs.collect::<Vec<Value>>(),
    ])
}

/// Of each second: how much of the waiting was served, and in how many runs a fault was at work. Most seconds are as the one
/// before, so a row says of how many it is true.
fn served(seconds: &ReportSeconds) -> Vec<(u64, Option<u64>, u64, u64)> {
    let mut rows: Vec<(u64, Option<u64>, u64, u64)> = Vec::new();
    for (at, second) in seconds.second.iter().copied().enumerate() {
        let share = seconds.served_ms[at].saturating_mul(1000).checked_div(seconds.waited_ms[at]);
        let faulty = seconds.faulty_runs[at];
        match rows.last_mut() {
            Some((first, said, runs, long))
                if first.checked_add(*long) == Some(second)
                    && (*said, *runs) == (share, faulty) =>
            {
                *long += 1;
            }
            _ => rows.push((second, share, faulty, 1)),
        }
    }
    rows
}

/// A run that is told: its breaks, its story, its diagram.
fn told(failure: &ReportFailure, texts: &mut Texts) -> Value {
    let breaks: Vec<Value> = failure
        .breaks
        .iter()
        .map(|one| json!([guarantee(&one.guarantee), micros(one.at), texts.number(&one.reason)]))
        .collect();
    let mut previous = 0;
    let story = Vec::from_iter(failure.story.iter().map(|it| line_row(it, &mut previous, texts)));
    let drawn = failure.diagram.as_ref().map(|diagram| diagram_row(diagram, texts));
    json!([breaks, story, drawn])
}

fn line_row(line: &ReportLine, previous: &mut u64, texts: &mut Texts) -> Value {
    let marks = ["event", "consequence", "fault", "break", "fold"];
    // What is no mark is an event.
    let mark = marks.iter().position(|known| *known == line.mark).unwrap_or_default();
    json!([
        since(previous, line.at),
        line.node.as_deref().unwrap_or(""),
        mark,
        texts.number(&line.text)
    ])
}

fn diagram_row(diagram: &Diagram, texts: &mut Texts) -> Value {
    let token = |token: Option<u64>| token.map_or(json!(-1), |token| json!(token));
    let mut previous = 0;
    let messages: Vec<Value> = diagram
        .messages
        .iter()
        .map(|arrow| {
            let fate = match arrow.fate {
                ArrowFate::Delivered => 0,
                ArrowFate::Copy => 1,
                ArrowFate::Lost => 2,
                ArrowFate::Cut => 3,
                ArrowFate::Undelivered => 4,
            };
            let sent = since(&mut previous, arrow.sent);
            let took = arrow.arrived.map(|at| since(&mut { previous }, at));
            json!([arrow.from, arrow.to, sent, took, fate, texts.number(&arrow.text)])
        })
        .collect();
    let bars = |bars: &[Bar]| -> Vec<Value> {
        let bar = |bar: &Bar| {
            let (from, to) = (micros(bar.from), micros(bar.to));
            json!([bar.lane, bar.lock, from, to, token(bar.token), bar.end])
        };
        bars.iter().map(bar).collect()
    };
    let (beliefs, accounts) = (bars(&diagram.beliefs), bars(&diagram.accounts));
    let bands: Vec<Value> = diagram
        .bands
        .iter()
        .map(|band| {
            let (from, to) = (micros(band.from), micros(band.to));
            json!([band.lanes, band.kind, from, to, texts.number(&band.text)])
        })
        .collect();
    let tokens: Vec<Value> = diagram
        .tokens
        .iter()
        .map(|shown| {
            json!([shown.lane, micros(shown.at), token(shown.token), shown.owner, shown.what])
        })
        .collect();
    let leaders = diagram.leaders.iter();
    let leaders: Vec<Value> = leaders
        .map(|leader| json!([leader.lane, micros(leader.from), micros(leader.to)]))
        .collect();
    let endings = diagram.endings.iter();
    let endings: Vec<Value> = endings
        .map(|ending| json!([ending.lane, micros(ending.at), ending.owner, ending.lock]))
        .collect();
    json!([
        [micros(diagram.from), micros(diagram.to), micros(diagram.run_end)],
        diagram.lines,
        diagram.lanes,
        diagram.lanes_left_out,
        messages,
        diagram.messages_left_out,
        beliefs,
        accounts,
        bands,
        tokens,
        leaders,
        endings,
    ])
}
