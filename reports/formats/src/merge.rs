//! Merges the shards of a comparison.
//!
//! Shards run independently: `--shard 3/8` runs the third eighth of the seeds. A shard's report is
//! an ordinary report that identifies the full run and keeps its per-run data, so the merged report
//! is byte-identical to an unsharded one. Shards of different runs are rejected.

use crate::outcomes::Searches;
use crate::report::{Report, ReportCell, ReportFailure, ReportMeasures, ReportScenario, Seeds};
use locklab_comparison::measures::MeasureRow;
use locklab_contract::text::UsageError;
use locklab_scenarios::judge::{Cell, Expectations, Totals, judge};
use std::collections::{BTreeMap, BTreeSet};
use std::{fmt, mem};

/// One of several parts of the same size, or nearly.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Shard {
    /// The number of the part, counted from 1.
    pub number: u64,
    /// Of how many.
    pub of: u64,
}

impl std::str::FromStr for Shard {
    type Err = UsageError;

    fn from_str(text: &str) -> Result<Self, UsageError> {
        let wrong =
            || format!("`{text}` is not a shard; expected I/N with I from 1 to N, such as `3/8`");
        let (number, of) = text.split_once('/').ok_or_else(wrong)?;
        let (number, of) = (number.parse().map_err(|_| wrong())?, of.parse().map_err(|_| wrong())?);
        if (1..=of).contains(&number) { Ok(Self { number, of }) } else { Err(wrong().into()) }
    }
}

impl fmt::Display for Shard {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}/{}", self.number, self.of)
    }
}

impl Shard {
    /// Its share of so many things that are numbered from `first` on: consecutive ones. The
    /// shares together are all of them, and differ by one at the most.
    pub fn share(self, first: u64, count: u64) -> (u64, u64) {
        let before = |parts: u64| {
            let share = u128::from(count) * u128::from(parts) / u128::from(self.of);
            u64::try_from(share).unwrap_or(count)
        };
        let (begin, end) = (before(self.number - 1), before(self.number));
        (first.saturating_add(begin), end - begin)
    }
}

/// A part, and what it is called in messages.
pub type ReportPart = (String, Report);

/// Puts parts together.
///
/// # Errors
///
/// If they do not fit: which of them, and why.
pub fn merge(mut parts: Vec<ReportPart>) -> Result<Report, UsageError> {
    parts.sort_by_key(|(_, it)| (it.seeds.first, it.shard.map(|shard| shard.number)));
    let whole = fit(&parts)?;
    let searches = parts.iter_mut().filter_map(|(_, part)| part.searches.take());
    let searches = searches.reduce(Searches::add);
    let calls = parts[0].1.calls();
    let pairs = parts[0].1.measures.len();
    // Each row is dropped once it is merged, so that the runs are in memory only once.
    let rows = parts.iter_mut().map(|(_, part)| mem::take(&mut part.measures).into_iter());
    let mut rows: Vec<_> = rows.collect();
    let indexed: Vec<_> = parts.iter().map(|(name, part)| (name, part.by_pair())).collect();
    let mut cells = Vec::new();
    let mut measures = Vec::new();
    for _ in 0..pairs {
        let shares = indexed.iter().zip(&mut rows).filter_map(|((name, index), rows)| {
            let row = rows.next()?;
            let cells = index.get(&*row.protocol).and_then(|of_lock| of_lock.get(&*row.scenario));
            Some(Share { name, cells: cells.map(Vec::as_slice).unwrap_or_default(), row })
        });
        let (judged, counted) = of_pair(shares)?;
        cells.extend(judged.iter().map(|cell| ReportCell::of(cell, &calls)));
        measures.push(ReportMeasures::from(&counted));
    }
    // Only the shard knows the arguments that select a library (`ADAPTER@RECIPE`) by path.
    for cell in cells.iter_mut().filter(|cell| cell.replay.is_some() && cell.protocol.contains('@'))
    {
        let is_source = |other: &&ReportCell| {
            (&other.protocol, &other.scenario, other.first_broken_seed)
                == (&cell.protocol, &cell.scenario, cell.first_broken_seed)
        };
        if let Some(source) = parts.iter().flat_map(|(_, part)| &part.cells).find(is_source) {
            cell.replay = source.replay.clone();
        }
    }
    let failures = failures(&parts, &cells);
    let mut first = parts.swap_remove(0).1;
    for gap in parts.into_iter().flat_map(|(_, part)| part.recorded_gaps) {
        if !first.recorded_gaps.contains(&gap) {
            first.recorded_gaps.push(gap);
        }
    }
    Ok(Report { seeds: whole, shard: None, cells, measures, failures, ..first }
        .with_searches(searches))
}

/// The whole of which these are the parts, sorted by their seeds.
fn fit(parts: &[ReportPart]) -> Result<Seeds, String> {
    let Some((_, first)) = parts.first() else { return Err("no shards were given".to_owned()) };
    for (name, part) in parts {
        if let Some(partial) = part.partial {
            return Err(format!(
                "`{name}` is incomplete: it was interrupted after {} of {} runs; run that shard \
                 again",
                partial.runs, partial.of_runs
            ));
        }
        if part.shard.is_none() {
            return Err(format!(
                "`{name}` is a full report, not a shard; create shards with `--shard`"
            ));
        }
        if !part.checks.is_empty() {
            return Err(format!(
                "`{name}` contains model-checking results; add those after merging the shards"
            ));
        }
    }
    for (index, (other, part)) in parts.iter().enumerate().skip(1) {
        // Hashes of different versions say nothing, so one part cannot stand for all others.
        let peer = parts[..index].iter().find(|(_, it)| has_comparable_hashes(it, part));
        for (name, known) in [&parts[0]].into_iter().chain(peer) {
            same(name, known, part)
                .map_err(|what| format!("`{other}` does not match `{name}`: {what}"))?;
        }
    }
    let whole = first.shard.map(|shard| shard.whole).unwrap_or(first.seeds);
    tile(parts, whole)?;
    let has_searches = parts.iter().any(|(_, part)| part.searches.is_some());
    if let Some((name, _)) = parts.iter().find(|(_, part)| has_searches && part.searches.is_none())
    {
        return Err(format!(
            "`{name}` lacks the searches that other shards have: it was interrupted, or is \
             from another build; run that shard again"
        ));
    }
    Ok(whole)
}

/// Returns false if the scenarios of two reports can be matched only by their names.
pub fn has_comparable_hashes(one: &Report, other: &Report) -> bool {
    let mut pairs = one.scenarios.iter().zip(&other.scenarios);
    pairs.all(|(one, other)| one.hash.is_comparable(&other.hash))
}

/// Checks that another part is of the same whole.
fn same(name: &str, first: &Report, part: &Report) -> Result<(), String> {
    if part.version != first.version {
        return Err(format!("it is from version {}, not {}", part.version, first.version));
    }
    let whole = |report: &Report| report.shard.map(|shard| shard.whole);
    if whole(part) != whole(first) {
        let seeds = |report: &Report| match whole(report) {
            Some(Seeds { first, count, .. }) => format!("{count} seeds starting at {first}"),
            None => "nothing".to_owned(),
        };
        return Err(format!("it is a shard of {}, not of {}", seeds(part), seeds(first)));
    }
    if part.protocols != first.protocols {
        let one = first.protocols.iter().zip(&part.protocols).find(|(one, other)| one != other);
        return Err(match one {
            Some((one, other)) if one.name == other.name => {
                format!("its {} has different promises", one.name)
            }
            _ => "it has different locks".to_owned(),
        });
    }
    for (one, other) in first.scenarios.iter().zip(&part.scenarios) {
        if one.name == other.name && one.hash.differs_from(&other.hash) {
            return Err(format!("its scenario {} differs from the one in `{name}`", one.name));
        }
    }
    let is_same = |(one, other): (&ReportScenario, &ReportScenario)| {
        let ReportScenario { hash, about, source, .. } = one.clone();
        *one == ReportScenario { hash, about, source, ..other.clone() }
    };
    if first.scenarios.len() != part.scenarios.len()
        || !first.scenarios.iter().zip(&part.scenarios).all(is_same)
    {
        return Err("it has different scenarios".to_owned());
    }
    let pairs = |report: &Report| -> Vec<(String, String)> {
        report.measures.iter().map(|row| (row.protocol.clone(), row.scenario.clone())).collect()
    };
    if pairs(part) == pairs(first) {
        Ok(())
    } else {
        Err("it has different combinations of lock and scenario".to_owned())
    }
}

/// Returns the shard that runs a seed, if all parts split the seeds in the same way.
fn shard_with(seed: u64, parts: &[ReportPart], whole: Seeds) -> Option<Shard> {
    let mut counts = parts.iter().map(|(_, part)| part.shard.map(|shard| shard.of));
    let of = counts.next()??;
    let position = u128::from(seed - whole.first) + 1;
    let number = (position * u128::from(of)).div_ceil(u128::from(whole.count.max(1)));
    counts.all(|count| count == Some(of)).then_some(Shard { number: number.try_into().ok()?, of })
}

/// Checks that every seed is in exactly one part.
fn tile(parts: &[ReportPart], whole: Seeds) -> Result<(), String> {
    let end = |seeds: Seeds| seeds.first.saturating_add(seeds.count);
    let seeds_are = |first: u64, last: u64| match first == last {
        true => format!("seed {first} is"),
        false => format!("seeds {first} to {last} are"),
    };
    let missing = |from: u64, to: u64| {
        let what = match shard_with(from, parts, whole) {
            Some(shard) => format!("shard {shard} is missing"),
            None => format!("{} not in any shard", seeds_are(from, to - 1)),
        };
        Err(format!("{what}; pass the reports of all shards"))
    };
    let mut next = whole.first;
    let mut before: Option<&str> = None;
    for (name, part) in parts.iter().filter(|(_, part)| part.seeds.count > 0) {
        let first = part.seeds.first;
        if first < whole.first || end(part.seeds) > end(whole) {
            return Err(format!("`{name}` has seeds outside the overall range"));
        }
        if first > next {
            return missing(next, first);
        }
        if first < next {
            let last = end(part.seeds).min(next) - 1;
            let before = before.unwrap_or(name);
            return Err(format!("{} in both `{before}` and `{name}`", seeds_are(first, last)));
        }
        for row in &part.measures {
            let seeds = row.by_run.seed.iter().copied();
            if !seeds.eq(first..end(part.seeds)) {
                let (protocol, scenario) = (&row.protocol, &row.scenario);
                return Err(format!(
                    "`{name}` does not contain the seeds that it declares for {protocol} in \
                     {scenario}"
                ));
            }
        }
        (next, before) = (end(part.seeds), Some(name.as_str()));
    }
    if next < end(whole) { missing(next, end(whole)) } else { Ok(()) }
}

/// The results of one lock in one scenario, in one shard.
struct Share<'a> {
    /// The name of the shard in messages.
    name: &'a str,
    cells: &'a [&'a ReportCell],
    row: ReportMeasures,
}

/// One protocol in one scenario, judged over all parts.
fn of_pair<'a>(shares: impl Iterator<Item = Share<'a>>) -> Result<(Vec<Cell>, MeasureRow), String> {
    let mut totals = Totals::default();
    let mut guarantees = BTreeMap::new();
    let mut goals = None;
    let mut witnesses = BTreeSet::new();
    let mut pair = (String::new(), String::new());
    for Share { name, cells, row } in shares {
        let unfit = |why: &dyn fmt::Display| format!("`{name}`: {why}");
        for cell in cells {
            let (guarantee, of_cell) = cell.expectation().map_err(|why| unfit(&why))?;
            if *guarantees.entry(guarantee).or_insert(of_cell) != of_cell {
                let scenario = &row.scenario;
                return Err(unfit(&format!(
                    "{guarantee} of {} in {scenario} has a different promise or expectation than \
                     in the other shards",
                    row.protocol
                )));
            }
        }
        let mut of_part = row.totals(cells.iter().copied()).map_err(|why| unfit(&why))?;
        witnesses.extend(of_part.take_witnesses());
        totals = totals.merge(of_part);
        let of_part = row.wanted_goals().map_err(|why| unfit(&why))?;
        if *goals.get_or_insert_with(|| of_part.clone()) != of_part {
            return Err(unfit(&"its goals differ from those of the other shards"));
        }
        pair = (row.protocol, row.scenario);
    }
    witnesses.into_iter().for_each(|witness| totals.add_witness(witness));
    let (protocol, scenario) = pair;
    let goals = goals.unwrap_or_default();
    let expectations = Expectations { protocol, scenario, goals, guarantees };
    Ok((judge(&expectations, &totals), MeasureRow::of(&expectations, &totals)))
}

/// The stories of the runs that the cells name as the first that broke them. The smallest seed of
/// all is the smallest of its part, so that part tells it.
fn failures(parts: &[ReportPart], cells: &[ReportCell]) -> Vec<ReportFailure> {
    let told: BTreeMap<(&str, &str, u64), &ReportFailure> = parts
        .iter()
        .flat_map(|(_, part)| &part.failures)
        .map(|told| ((told.protocol.as_str(), told.scenario.as_str(), told.seed), told))
        .collect();
    let mut seen = BTreeSet::new();
    let named = cells.iter().filter_map(|cell| {
        let run = (cell.protocol.as_str(), cell.scenario.as_str(), cell.first_broken_seed?);
        seen.insert(run).then_some(run)
    });
    named.filter_map(|run| told.get(&run).copied().cloned()).collect()
}
