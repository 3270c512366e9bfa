//! Lowers a product's simulated limits to the worst evidence: measurements of the real library,
//! known violations, and the [weaknesses of its design](super::design).

use super::design::{self, Weakness};
use super::lock_limits::{Counterexample, FaultOutcome, LockLimits, Safety};
use crate::limits::measured::{self, FAULTS, Measurement, Violation};
use crate::limits::{Trial, known};
use crate::validation::Pair;
use crate::wording::{duration, millis};
use locklab_protocols::profiles::{self, Product};
use locklab_scenarios::program;
use locklab_scenarios::questions::{Case, Question};
use locklab_scenarios::registry::RegisteredLock;
use locklab_scenarios::scenario::{LEASE, Overrides};
use std::sync::LazyLock;

/// The label of limits that no measurement covers.
const DERIVED: &str = "derived from its design";

/// The label of a product without a result.
pub const UNKNOWN: &str = "unknown";

/// The longest fault that counts as brief, in milliseconds.
const BRIEF_MS: u64 = 1_000;

static PAIRS: LazyLock<Vec<Pair>> = LazyLock::new(Pair::built_in);

/// A violation that a product's simulation may not show.
pub(super) struct Finding {
    pub(super) row: Question,
    /// The largest size that is tolerated at its timing.
    pub(super) tolerated_ms: u64,
    /// A size that is not.
    fails_at_ms: u64,
    pub(super) run: Counterexample,
}

/// Applies all evidence for a product to its simulated limits, and labels them.
pub(super) fn apply(lock: &RegisteredLock, limits: &mut LockLimits) {
    let conditions = &system(lock);
    let Some(product) = lock.product().filter(|_| limits.fault_free == FaultOutcome::Safe) else {
        return;
    };
    let version = version(product).map(|version| format!(", as of {version}"));
    limits.validation = Some(format!("{DERIVED}{}", version.unwrap_or_default()));
    // The argument for a fence holds at any timing, and the measurements have no fence.
    if limits.fenced {
        return;
    }
    lower_pause_limit(product, conditions, limits);
    let found = applicable(lock, product, limits);
    let stated = lock.stated_settings();
    lower_outcome(&mut limits.restart, Question::ServerRestarts, &found);
    lower_outcome(&mut limits.failover, Question::ServerLost, &found);
    lower_outcome(&mut limits.partition, Question::HolderPartitioned, &found);
    let is_stock = stated.keys().all(|key| [LEASE, profiles::TIMEOUTS].contains(&&**key));
    if let Some(measured) = measurement(product, limits).filter(|_| is_stock) {
        label(measured, conditions, limits);
    }
}

/// Returns the violations that apply to a product with its stated settings.
pub(super) fn applicable(
    lock: &RegisteredLock,
    product: &Product,
    limits: &LockLimits,
) -> Vec<Finding> {
    let mut found = findings(product, &system(lock), limits);
    // A run that lost a lock in a restart of a stock server says nothing about one that syncs.
    if lock.stated_settings().contains_key("persist") {
        found.retain(|it| {
            it.row != Question::ServerRestarts
                || it.run.scenario.is_empty()
                || it.fails_at_ms > BRIEF_MS
        });
    }
    found
}

/// Returns the numbers of a lock's deployment, with the longest round trip of its network.
fn system(lock: &RegisteredLock) -> Overrides {
    let (network, numbers) = (lock.deployment().network(), lock.deployment().numbers());
    let longest = network
        .and_then(|it| locklab_scenarios::deployment::delays(it).map(|it| it.longest()).max());
    Overrides { round_trip: longest.map(|delay| delay * 2).or(numbers.round_trip), ..*numbers }
}

/// Returns the library and version that a product's limits describe, unless it is only a recipe.
pub(super) fn version(product: &Product) -> Option<&str> {
    let profiled = product.profile().library.split(',').next();
    let is_versioned =
        |text: &&str| text.contains(|it: char| it.is_ascii_digit()) && !text.contains('`');
    measured::of(product.name()).map(|it| &*it.library).or(profiled.filter(is_versioned))
}

/// Returns the violations that apply to the lease and the job of these simulated limits.
fn findings(product: &Product, conditions: &Overrides, limits: &LockLimits) -> Vec<Finding> {
    let mut found = Vec::new();
    let mut add_run = |row, tolerated_ms, violation: &Violation, arguments: &str| {
        let Violation { scenario, seed, description, size_ms, job_ms, .. } = violation;
        let lease = limits.timeouts_ms.get(LEASE).filter(|_| Case::named(scenario).is_some());
        let lease = lease.map(|lease| format!(" --lease {lease}ms")).unwrap_or_default();
        let run = Counterexample {
            description: format!("in the real library, {description}"),
            replay: format!("{} run {scenario} {arguments}{lease} --seed {seed}", program::call()),
            tolerated_ms: None,
            scenario: scenario.clone(),
        };
        let finding = Finding { row, tolerated_ms, fails_at_ms: *size_ms, run };
        found.extend((limits.job_ms >= *job_ms).then_some(finding));
    };
    for measured in
        measured::all_of(product.name()).filter(|it| has_lease(limits, Some(it.lease_ms)))
    {
        for (name, row) in FAULTS {
            if let Some(fault) = measured.faults.get(name)
                && let Some(witness) = &fault.witness
            {
                add_run(row, fault.tolerated_ms, witness, &measured.arguments);
            }
        }
    }
    let violations = known::VIOLATIONS.iter().filter(|it| it.product == product.name());
    for known in violations.filter(|it| has_lease(limits, it.lease_ms)) {
        let pair = PAIRS.iter().find(|pair| pair.product == known.product);
        let arguments = pair.map(measured::arguments).unwrap_or_default();
        let violation = known.violation();
        add_run(known.row, violation.size_ms - violation.size_ms / 100, &violation, &arguments);
    }
    for Weakness { row, size_ms, fault } in
        design::weaknesses(&product.profile().name, conditions.round_trip, limits)
    {
        let run = Counterexample {
            description: format!("by its design, two clients can hold the lock when {fault}"),
            scenario: String::new(),
            tolerated_ms: None,
            replay: format!("{} about {} --details", program::call(), product.name()),
        };
        found.push(Finding { row, tolerated_ms: size_ms, fails_at_ms: size_ms, run });
    }
    found
}

fn has_lease(limits: &LockLimits, lease_ms: Option<u64>) -> bool {
    limits.timeouts_ms.get("lease").is_none_or(|lease| Some(*lease) == lease_ms)
}

fn measurement(product: &Product, limits: &LockLimits) -> Option<&'static Measurement> {
    measured::of(product.name()).filter(|it| has_lease(limits, Some(it.lease_ms)))
}

fn label(measured: &Measurement, conditions: &Overrides, limits: &mut LockLimits) {
    let takeovers = measured::all_of(&measured.product).filter_map(|it| it.takeover_ms);
    limits.takeover_ms = limits.takeover_ms.map(|time| takeovers.fold(time, u64::max));
    let is_complete = FAULTS[..3].iter().all(|(name, _)| measured.faults.contains_key(*name));
    let has_same_network = conditions.round_trip.is_none() && conditions.clock_rate.is_none();
    if is_complete && has_same_network && limits.job_ms == measured.job_ms {
        let Measurement { library, server, servers, .. } = measured;
        let servers = match servers {
            1 => format!("one {server} server, without a failover"),
            count => format!("{count} {server} servers"),
        };
        limits.validated = true;
        limits.validation =
            Some(format!("measured on the real library, {library}, with {servers}"));
    }
}

/// Lowers the pause limit, from which the design derives the sizes of other faults. Earlier evidence
/// wins a tie, because it is easier to replay.
fn lower_pause_limit(product: &Product, conditions: &Overrides, limits: &mut LockLimits) {
    for Finding { row, tolerated_ms, fails_at_ms, run } in findings(product, conditions, limits) {
        if row == Question::HolderPauses
            && let Some(limit) = limits.tolerated_pause_ms().filter(|limit| *limit > tolerated_ms)
        {
            let known = limits.pause.counterexample().filter(|_| limit < fails_at_ms);
            let beyond = Some(known.cloned().unwrap_or(run));
            limits.pause = Safety::SafeUpTo { pause_ms: tolerated_ms, beyond };
        }
    }
}

/// Makes a simulated outcome quote the shortest run that breaks the lock, and the design's limit if
/// that is lower still.
fn lower_outcome(outcome: &mut FaultOutcome, row: Question, findings: &[Finding]) {
    let simulated = match &*outcome {
        FaultOutcome::NotApplicable | FaultOutcome::Unsafe { only_if_long: false, .. } => return,
        FaultOutcome::Unsafe { run, .. } => trial_size_ms(run).map(|size| (size, run)),
        FaultOutcome::Safe | FaultOutcome::NotTested { .. } => None,
    };
    let findings = findings.iter().filter(|finding| finding.row == row);
    let only_if_long = findings.clone().all(|finding| finding.tolerated_ms >= BRIEF_MS);
    let mut all: Vec<_> = simulated
        .into_iter()
        .chain(findings.map(|found| (found.fails_at_ms, &found.run)))
        .collect();
    all.sort_by_key(|(size, _)| *size);
    let Some(&(shortest, worst)) = all.first() else { return };
    let replayable = all.iter().find(|(_, run)| only_if_long && !run.scenario.is_empty());
    let (size, run) = replayable.copied().unwrap_or((shortest, worst));
    let mut run = run.clone();
    if shortest < size {
        run.description += &format!("; by its design, {} can be enough", duration(shortest));
    }
    *outcome = FaultOutcome::Unsafe { run, only_if_long };
}

fn trial_size_ms(run: &Counterexample) -> Option<u64> {
    let of_case = || Case::named(&run.scenario).map(|case| case.size());
    let of_trial = || Trial::find(&run.scenario).map(|trial| millis(trial.size()));
    run.tolerated_ms.or_else(of_case).or_else(of_trial)
}

/// Returns the length of the shortest restart, failover or partition that is known to break a lock,
/// unless a brief or a permanent one does.
pub fn shortest_fault_ms(limits: &LockLimits, fault: &str) -> Option<u64> {
    let (_, row) = FAULTS.into_iter().find(|(name, _)| *name == fault)?;
    let (_, outcome) = limits.outcomes().into_iter().find(|(name, _)| *name == fault)?;
    let FaultOutcome::Unsafe { run, only_if_long: true } = outcome else { return None };
    // The conditions affect only the pause limit, which `limits` already has.
    let found = program::locks()
        .entry(&limits.lock)
        .ok()
        .and_then(RegisteredLock::product)
        .map(|product| findings(product, &Overrides::default(), limits));
    let found = found.into_iter().flatten().filter(|finding| finding.row == row);
    found.map(|finding| finding.fails_at_ms).chain(trial_size_ms(run)).min()
}
