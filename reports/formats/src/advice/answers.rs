//! The outcomes of the usual dangers in a comparison, read off its report: for each lock, without a fence and with one.

use super::dangers::{Danger, Needs, usual_dangers};
use super::products::is_per_operation;
use super::ranking::DangerOutcome;
use crate::report::{Report, ReportCell, ReportMeasures, ReportProtocol, ReportVerdict};
use locklab_protocols::contract::Guarantee;
use locklab_scenarios::sim::fault::Tier;
use std::collections::BTreeMap;
use std::time::Duration;

/// The outcomes of the usual dangers.
#[derive(Clone, PartialEq, Debug)]
pub struct Answers {
    /// The dangers that the report has runs of, the most frequent first.
    pub dangers: Vec<Danger>,
    /// The locks, those of one product beside each other and those of none last.
    pub locks: Vec<AnsweredLock>,
}

/// The outcomes for one lock.
#[derive(Clone, PartialEq, Debug)]
pub struct AnsweredLock {
    /// Its name.
    pub name: String,
    /// The lock in one line.
    pub about: String,
    /// The products of which one has to run any to have it.
    pub runs_on: Vec<String>,
    /// True if its grants carry tokens, by which a fence can tell a late holder.
    pub has_tokens: bool,
    /// The outcome of each danger where nothing checks a token.
    pub unfenced: Vec<MetDanger>,
    /// The outcome of each danger where what the lock guards refuses old tokens.
    pub fenced: Vec<MetDanger>,
    /// The wait for a grant when nothing goes wrong, but for the longest of a hundred.
    pub wait: Option<Duration>,
    /// The number of messages that a grant takes then, in thousandths.
    pub messages_milli: Option<u64>,
    /// Thousandths of a sync of a disk for each grant, when nothing goes wrong.
    pub syncs_milli: Option<u64>,
}

/// A danger that a lock met.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct MetDanger {
    /// The name of its scenario.
    pub scenario: String,
    /// Its outcome.
    pub outcome: DangerOutcome,
    /// In how many runs it was met.
    pub runs: u64,
    /// The seed of the first run in which it did that, if it did anything.
    pub seed: Option<u64>,
}

/// The cells and measures of a report, by lock and scenario.
struct ReportIndex<'a> {
    cells: BTreeMap<(&'a str, &'a str), Vec<&'a ReportCell>>,
    measures: BTreeMap<(&'a str, &'a str), &'a ReportMeasures>,
}

impl Answers {
    /// Reads them off a report; none if it has no runs of the dangers, or was stopped before it had them all.
    pub fn of(report: &Report) -> Option<Self> {
        if report.partial.is_some() {
            return None;
        }
        let is_there = |name: &str| report.scenarios.iter().any(|known| known.name == name);
        let present = |fence: bool| -> Vec<Danger> {
            let all = usual_dangers(fence).into_iter();
            all.filter(|danger| is_there(&danger.scenario.name)).collect()
        };
        let (dangers, fenced) = (present(false), present(true));
        if dangers.is_empty() || dangers.len() != fenced.len() {
            return None;
        }
        let said = ReportIndex::of(report);
        let mut locks: Vec<AnsweredLock> =
            report.protocols.iter().map(|lock| said.lock(lock, &dangers, &fenced)).collect();
        let products: Vec<String> = locks.iter().flat_map(|lock| lock.runs_on.clone()).collect();
        // Sorting keeps the order of the report among those of one product.
        locks.sort_by_key(|lock| {
            let first = lock.runs_on.first();
            first.map_or(usize::MAX, |on| {
                products.iter().position(|one| one == on).unwrap_or_default()
            })
        });
        Some(Self { dangers, locks })
    }

    /// The product on which most of the locks run.
    pub fn usual_product(&self) -> Option<&str> {
        let mut counts: Vec<(&str, usize)> = Vec::new();
        for product in self.locks.iter().filter_map(|lock| lock.runs_on.first()) {
            match counts.iter_mut().find(|(known, _)| known == product) {
                Some((_, count)) => *count += 1,
                None => counts.push((product, 1)),
            }
        }
        let most = counts.iter().map(|(_, count)| *count).max()?;
        counts.iter().find(|(_, count)| *count == most).map(|(product, _)| *product)
    }

    /// The dangers of these tiers that did this to a lock.
    pub fn met<'a>(
        &'a self,
        met: &'a [MetDanger],
        tiers: &'a [Tier],
        like: fn(DangerOutcome, Tier) -> bool,
    ) -> impl Iterator<Item = &'a Danger> {
        let all = self.dangers.iter().zip(met);
        let done = all.filter(move |(danger, met)| {
            tiers.contains(&danger.tier) && like(met.outcome, danger.tier)
        });
        done.map(|(danger, _)| danger)
    }
}

impl<'a> ReportIndex<'a> {
    fn of(report: &'a Report) -> Self {
        let mut cells: BTreeMap<_, Vec<&ReportCell>> = BTreeMap::new();
        for cell in report.sampled() {
            cells.entry((&*cell.protocol, &*cell.scenario)).or_default().push(cell);
        }
        let measures = report.measures.iter();
        let measures = measures.map(|row| ((&*row.protocol, &*row.scenario), row)).collect();
        Self { cells, measures }
    }

    fn lock(&self, lock: &ReportProtocol, dangers: &[Danger], fenced: &[Danger]) -> AnsweredLock {
        let met =
            |dangers: &[Danger]| dangers.iter().map(|one| self.met(&lock.name, one)).collect();
        let calm = dangers.iter().find(|danger| danger.tier == Tier::Calm);
        let calm = calm.and_then(|calm| self.measures.get(&(&*lock.name, &*calm.scenario.name)));
        // A number that nobody promises to grow is no token.
        let is_promised =
            |cell: &&ReportCell| cell.guarantee == Guarantee::TokenOrder.name() && cell.promised;
        // In other scenarios it may have a setting with which it gives some.
        let mut of_it = dangers
            .iter()
            .chain(fenced)
            .filter_map(|danger| self.cells.get(&(&*lock.name, &*danger.scenario.name)));
        AnsweredLock {
            name: lock.name.clone(),
            about: lock.about.clone(),
            runs_on: lock.runs_on.clone(),
            has_tokens: of_it.any(|cells| cells.iter().any(&is_promised)),
            unfenced: met(dangers),
            fenced: met(fenced),
            wait: calm
                .filter(|_| is_per_operation(&lock.name))
                .and_then(|row| row.acquire_latency)
                .map(|wait| Duration::from_nanos(wait.p99)),
            messages_milli: calm
                .filter(|_| is_per_operation(&lock.name))
                .and_then(|row| row.messages_per_grant_permille.as_ref())
                .map(|one| one.value),
            syncs_milli: calm.and_then(|row| row.by_run.syncs_per_grant_permille()),
        }
    }

    fn met(&self, lock: &str, danger: &Danger) -> MetDanger {
        let pair = (lock, &*danger.scenario.name);
        let cells = self.cells.get(&pair).map_or(&[][..], Vec::as_slice);
        let of =
            |guarantee: Guarantee| cells.iter().find(|cell| cell.guarantee == guarantee.name());
        let broke = |guarantee| of(guarantee).map_or(0, |cell| cell.broken_runs);
        let was_met = cells.iter().any(|cell| cell.verdict != ReportVerdict::NotExercised);
        let needs = Needs { nothing_lost: true, fence: false, pause: Duration::ZERO };
        let aborted = self.measures.get(&pair).into_iter().flat_map(|row| &row.by_run.aborted);
        let outcome = DangerOutcome::of_runs(broke, was_met, needs)
            .unless_aborted(aborted.filter(|jobs| **jobs > 0).count());
        MetDanger {
            scenario: danger.scenario.name.clone(),
            outcome,
            seed: outcome.guarantee().and_then(of).and_then(|cell| cell.first_broken_seed),
            runs: self.measures.get(&pair).map_or(0, |row| row.runs),
        }
    }
}
