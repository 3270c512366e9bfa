//! Runs a profile in the cases that a library has run, and finds the differences.

use super::record::COMPARED;
use super::suite::random_number;
use super::{Case, Observed, Record};
use locklab_contract::contract::Guarantee;
use locklab_contract::family::InvalidSetting;
use locklab_contract::stable_hash::StableHasher;
use locklab_limits::validation::{
    Agreement, Difference, DifferenceKind, Evidence, Limit, Measured, Pair, Subject, TimeRange,
};
use locklab_protocols::profiles::{Product, TIMEOUTS};
use locklab_scenarios::judge::{Interval, wilson};
use locklab_scenarios::registry::Registry;
use rayon::prelude::*;
use std::collections::{BTreeMap, BTreeSet};

/// The number of seeds with which a profile runs each case.
const PROFILE_SEEDS: u64 = 20;

/// The number of seeds that are tried before a violation counts as missing from the profile.
const MAX_PROFILE_SEEDS: u64 = 200;

/// By how much a limit may differ, in percent.
const TOLERANCE_PERCENT: u64 = 10;

/// A difference below this is network latency. It matters for locks that are freed at once.
const TOLERANCE_MS: u64 = 100;

/// Why a profile cannot be compared.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub enum ProfileError {
    /// No built-in profile has this name.
    #[error("unknown product `{0}`")]
    Unknown(String),
    /// The profile rejects one of the pair's settings.
    #[error("`{key}` of `{product}` {problem}")]
    Setting {
        /// The profile.
        product: String,
        /// The setting.
        key: String,
        /// What is wrong with it.
        problem: String,
    },
    /// The profile cannot run a case.
    #[error("`{product}` cannot run `{case}`: {reason}")]
    Unsupported {
        /// The profile.
        product: String,
        /// The name of the case.
        case: String,
        /// What the profile lacks.
        reason: String,
    },
}

/// The runs of both sides in one case.
struct Runs {
    case: Case,
    library: Vec<Observed>,
    profile: Vec<Observed>,
}

/// Compares a pair's profile with those records that belong to its library. Returns `None` if
/// there are none.
///
/// # Errors
///
/// If the profile rejects the pair's settings or cannot run one of the cases.
pub fn compare(pair: &Pair, records: &[Record]) -> Result<Option<Evidence>, ProfileError> {
    let (mut used, mut all, mut missing) = (Vec::new(), Vec::new(), Vec::new());
    for (case, own) in records_by_case(pair, records) {
        let library: Vec<Observed> = own.iter().map(|it| it.observed.clone()).collect();
        if !library.iter().any(|run| run.inconclusive.is_none()) {
            missing.extend(random_number(&case.name).is_none().then(|| case.name.clone()));
        }
        if library.iter().any(|run| run.inconclusive.is_none() || !run.broken.is_empty()) {
            used.extend(own);
            all.push(Runs { profile: run_profile(pair, &case, &library)?, library, case });
        }
    }
    let distinct = |field: fn(&Record) -> &str| {
        Vec::from_iter(BTreeSet::from_iter(used.iter().map(|it| field(it)))).join(" and ")
    };
    let notes = pair.omits.values().chain(pair.omits_progress.iter().map(|it| &it.reason));
    let notes = notes.chain([&pair.note]).filter(|note| !note.is_empty());
    let mut evidence = Evidence {
        product: pair.product.clone(),
        library: distinct(|record| &record.library),
        server: distinct(|record| &record.server),
        adapter: format!("{}@{}", pair.adapter, pair.server),
        library_runs: used.iter().filter(|it| it.observed.inconclusive.is_none()).count() as u64,
        runs_hash: runs_hash(pair, records),
        standard: Agreement::default(),
        random: Agreement::default(),
        pause_limit: None,
        takeover_time: None,
        missing,
        not_covered: Vec::from_iter(BTreeSet::from_iter(notes.cloned())),
        differences: Vec::new(),
    };
    all.iter().for_each(|runs| compare_verdicts(pair, runs, &mut evidence));
    evidence.pause_limit = compare_limit(pair, Limit::PauseLimit, &all, &mut evidence);
    evidence.takeover_time = compare_limit(pair, Limit::TakeoverTime, &all, &mut evidence);
    Ok((!all.is_empty()).then_some(evidence))
}

/// Returns a hash of the records that [`compare`] would use, and so of their scenarios too.
pub fn runs_hash(pair: &Pair, records: &[Record]) -> String {
    let own: Vec<&Record> =
        records_by_case(pair, records).into_iter().flat_map(|it| it.1).collect();
    let text = serde_json::to_string(&own).expect("records are JSON");
    format!("{:016x}", StableHasher::hash_of(&text))
}

/// Returns the standard cases and the random ones that occur in the records, each with the latest
/// record of every seed.
fn records_by_case<'a>(pair: &Pair, records: &'a [Record]) -> Vec<(Case, Vec<&'a Record>)> {
    let mut by_key = BTreeMap::<&str, BTreeMap<u64, &Record>>::new();
    for record in records {
        by_key.entry(&record.key).or_default().insert(record.seed, record);
    }
    let numbers: BTreeSet<u64> =
        records.iter().filter_map(|record| random_number(&record.scenario)).collect();
    let random = numbers.into_iter().map(|number| Case::random(pair, number));
    let with_records = |case: Case| {
        let variants = [true, false].map(|heals_late| Case { heals_late, ..case.clone() });
        let recorded = |it: Case| Some((by_key.remove(&*it.key(pair))?, it));
        let (own, case) =
            variants.into_iter().find_map(recorded).unwrap_or((BTreeMap::new(), case));
        (case, own.into_values().collect())
    };
    Case::standard(pair).into_iter().chain(random).map(with_records).collect()
}

/// Runs the profile, with more seeds for as long as it lacks one of the library's violations.
fn run_profile(
    pair: &Pair,
    case: &Case,
    library: &[Observed],
) -> Result<Vec<Observed>, ProfileError> {
    static LOCKS: std::sync::LazyLock<Registry> = std::sync::LazyLock::new(Registry::builtin);
    let product = || pair.product.clone();
    let entry = LOCKS.entry(&pair.product).map_err(|_| ProfileError::Unknown(product()))?;
    let mut scenario = case.scenario(pair).set_of(&pair.product, TIMEOUTS, "product");
    // A default lease is part of the profile, and is validated like its other values.
    if entry.product().and_then(Product::default_lease).is_some() {
        scenario.lock.unset_everywhere("lease");
    }
    // The real servers are ready when a run starts. A slow first election would reorder the clients.
    if entry.description().has("first_leader") {
        scenario.lock.set_of(&*pair.product, "first_leader", 1);
    }
    for (key, value) in &pair.settings {
        scenario.lock.set_of(&*pair.product, &**key, value.clone());
    }
    let description = entry.description();
    let checked = description.check(&scenario.lock.of(description), None);
    checked.map_err(|InvalidSetting { key, reason: problem }| ProfileError::Setting {
        product: product(),
        key,
        problem,
    })?;
    let lock = entry.build(&scenario);
    if let Some(why) = scenario.why_not_for(&*lock) {
        return Err(ProfileError::Unsupported {
            product: product(),
            case: case.name.clone(),
            reason: why.to_string(),
        });
    }
    let mut runs: Vec<Observed> = Vec::new();
    for first in (1..=MAX_PROFILE_SEEDS).step_by(PROFILE_SEEDS as usize) {
        let seeds = (first..first + PROFILE_SEEDS).into_par_iter();
        runs.par_extend(seeds.map(|seed| Observed::run(&*lock, case, &scenario, seed)));
        let mut violated = library.iter().flat_map(|run| &run.broken);
        if violated.all(|guarantee| runs.iter().any(|run| run.broken.contains(guarantee))) {
            break;
        }
    }
    Ok(runs)
}

/// How often one side violated a guarantee.
struct Rate {
    broken: u64,
    runs: u64,
    interval: Interval,
}

impl Rate {
    fn of(runs: &[Observed], guarantee: Guarantee) -> Self {
        let is_broken = |run: &&Observed| run.broken.contains(&guarantee);
        let broken = runs.iter().filter(is_broken).count() as u64;
        let counted = runs.iter().filter(|run| run.inconclusive.is_none() || is_broken(run));
        let runs = counted.count() as u64;
        Self { broken, runs, interval: wilson(broken, runs) }
    }

    fn overlaps(&self, other: &Self) -> bool {
        self.interval.least <= other.interval.most && other.interval.least <= self.interval.most
    }

    fn describe(&self) -> String {
        let (min, max) = (self.interval.least / 10_000, self.interval.most.div_ceil(10_000));
        format!("{} of {} ({min}% to {max}%)", self.broken, self.runs)
    }
}

fn compare_verdicts(pair: &Pair, runs: &Runs, evidence: &mut Evidence) {
    let mut agreement = Agreement { scenarios: 1, ..Agreement::default() };
    let compares_progress = pair.compares_progress(&runs.case.fault_classes());
    for guarantee in
        COMPARED.into_iter().filter(|it| compares_progress || *it != Guarantee::Progress)
    {
        let [library, profile] = [&runs.library, &runs.profile].map(|it| Rate::of(it, guarantee));
        let is_exercised = runs.library.iter().any(|run| run.held.contains(&guarantee));
        if library.runs == 0 || !(is_exercised || library.broken > 0 || profile.broken > 0) {
            continue;
        }
        agreement.verdicts += 1;
        agreement.agreed += u64::from((library.broken > 0) == (profile.broken > 0));
        let kind = match (library.broken > 0, profile.broken > 0, library.overlaps(&profile)) {
            (true, false, _) => DifferenceKind::Optimistic,
            (false, true, false) => DifferenceKind::Pessimistic,
            (false, true, true) => DifferenceKind::Unconfirmed,
            (true, true, false) => DifferenceKind::Rate,
            (true, true, true) | (false, false, _) => continue,
        };
        let subject = Subject::Guarantee(guarantee);
        evidence.differences.push(Difference {
            kind,
            scenario: runs.case.name.clone(),
            subject,
            library: library.describe(),
            profile: profile.describe(),
            // Recorded causes explain false alarms, never a missed violation.
            cause: pair
                .cause(subject, &runs.case.fault_classes())
                .filter(|_| kind != DifferenceKind::Optimistic),
        });
    }
    let is_random = random_number(&runs.case.name).is_some();
    let total = if is_random { &mut evidence.random } else { &mut evidence.standard };
    *total = *total + agreement;
}

/// Compares a limit: the time until the next grant in the case in which it is shortest.
///
/// Polling makes that time vary by more than the tolerance from seed to seed. The library's times
/// must therefore be within the tolerance of the profile's range, not of its mean.
fn compare_limit(
    pair: &Pair,
    limit: Limit,
    all: &[Runs],
    evidence: &mut Evidence,
) -> Option<Measured> {
    const UNBOUNDED: u64 = u64::MAX;
    let shortest = |side: fn(&Runs) -> &[Observed]| {
        let ranges = all.iter().filter(|runs| runs.case.limit == Some(limit)).filter_map(|runs| {
            let conclusive = side(runs).iter().filter(|run| run.inconclusive.is_none());
            let times = conclusive.map(|run| run.next_grant_ms.unwrap_or(UNBOUNDED));
            Some((times.clone().min()?, times.max()?, &runs.case))
        });
        ranges.min_by_key(|(min, ..)| *min)
    };
    let (library_min, library_max, case) = shortest(|runs| &runs.library)?;
    let (profile_min, profile_max, _) = shortest(|runs| &runs.profile)?;
    let exceeds = |long: u64, short: u64| {
        long > short.saturating_add((short / 100 * TOLERANCE_PERCENT).max(TOLERANCE_MS))
    };
    let (is_shorter, is_longer) =
        (exceeds(profile_min, library_min), exceeds(library_max, profile_max));
    let range = |min, max| {
        let [min_ms, max_ms] = [min, max].map(|time| Some(time).filter(|it| *it != UNBOUNDED));
        TimeRange { min_ms, max_ms }
    };
    let (library, profile) = (range(library_min, library_max), range(profile_min, profile_max));
    if is_shorter || is_longer {
        let is_worse = if limit == Limit::PauseLimit { is_shorter } else { is_longer };
        let subject = Subject::Limit(limit);
        evidence.differences.push(Difference {
            kind: if is_worse { DifferenceKind::Optimistic } else { DifferenceKind::Pessimistic },
            scenario: case.name.clone(),
            subject,
            library: library.to_string(),
            profile: profile.to_string(),
            cause: pair.cause(subject, &case.fault_classes()).filter(|_| !is_worse),
        });
    }
    Some(Measured { library, profile })
}
