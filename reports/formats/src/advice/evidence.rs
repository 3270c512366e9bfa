//! Lowers a product's simulated limits to the worst evidence: measurements of the real library,
//! known violations, and the [weaknesses of its design](super::design).

use super::design::{self, Weakness};
use super::lock_limits::{Counterexample, FaultOutcome, LockLimits, Safety};
use locklab_protocols::profiles::Product;
use locklab_scenarios::limits::measured::{self, FAULTS, Measurement, Violation};
use locklab_scenarios::limits::{Conditions, Hazard, known};
use locklab_scenarios::program;
use locklab_scenarios::validation::Pair;
use std::sync::LazyLock;

/// The label of limits that no measurement covers.
pub(crate) const DERIVED: &str = "derived from its design";

/// The label of a product without a result.
pub(crate) const UNKNOWN: &str = "unknown";

/// The longest fault that counts as brief, in milliseconds.
const BRIEF_MS: u64 = 1_000;

static PAIRS: LazyLock<Vec<Pair>> = LazyLock::new(Pair::built_in);

/// A violation that a product's simulation may not show.
pub(super) struct Finding {
    pub(super) hazard: Hazard,
    /// The largest size that is tolerated at its timing.
    pub(super) tolerated_ms: u64,
    /// A size that is not.
    fails_at_ms: u64,
    pub(super) run: Counterexample,
}

/// Applies all evidence for a product to its simulated limits, and labels them.
pub(super) fn apply(product: &Product, conditions: &Conditions, limits: &mut LockLimits) {
    if limits.fault_free != FaultOutcome::Safe {
        return;
    }
    limits.validation = Some(DERIVED.to_owned());
    // The argument for a fence holds at any timing, and the measurements have no fence.
    if limits.fenced {
        return;
    }
    for finding in findings(product, limits) {
        lower(limits, finding);
    }
    if let Some(measured) = measurement(product, limits) {
        label(measured, conditions, limits);
    }
}

/// Returns the violations that apply to the lease and the job of these simulated limits.
pub(super) fn findings(product: &Product, limits: &LockLimits) -> Vec<Finding> {
    let mut found = Vec::new();
    let mut add_run = |hazard, tolerated_ms, violation: &Violation, arguments: &str| {
        let Violation { scenario, seed, description, size_ms, job_ms, .. } = violation;
        let run = Counterexample {
            description: format!("in the real library, {description}"),
            replay: format!("{} run {scenario} {arguments} --seed {seed}", program::call()),
            scenario: scenario.clone(),
        };
        let finding = Finding { hazard, tolerated_ms, fails_at_ms: *size_ms, run };
        found.extend((limits.job_ms >= *job_ms).then_some(finding));
    };
    if let Some(measured) = measurement(product, limits) {
        for (name, hazard) in FAULTS {
            if let Some(fault) = measured.faults.get(name)
                && let Some(witness) = &fault.witness
            {
                add_run(hazard, fault.tolerated_ms, witness, &measured.arguments);
            }
        }
    }
    let violations = known::VIOLATIONS.iter().filter(|it| it.product == product.name());
    for known in violations.filter(|it| has_lease(limits, it.lease_ms)) {
        let pair = PAIRS.iter().find(|pair| pair.product == known.product);
        let arguments = pair.map(measured::arguments).unwrap_or_default();
        let violation = known.violation();
        add_run(known.hazard, violation.size_ms - violation.size_ms / 100, &violation, &arguments);
    }
    for Weakness { hazard, size_ms, fault } in design::weaknesses(&product.profile().name, limits) {
        let run = Counterexample {
            description: format!("by its design, two clients can hold the lock when {fault}"),
            scenario: String::new(),
            replay: format!("{} about {} --details", program::call(), product.name()),
        };
        found.push(Finding { hazard, tolerated_ms: size_ms, fails_at_ms: size_ms, run });
    }
    found
}

fn has_lease(limits: &LockLimits, lease_ms: Option<u64>) -> bool {
    limits.timeouts_ms.get("lease").is_none_or(|lease| Some(*lease) == lease_ms)
}

fn measurement(product: &Product, limits: &LockLimits) -> Option<&'static Measurement> {
    measured::of(product.name()).filter(|it| has_lease(limits, Some(it.lease_ms)))
}

fn label(measured: &Measurement, conditions: &Conditions, limits: &mut LockLimits) {
    limits.takeover_ms = limits.takeover_ms.map(|time| time.max(measured.takeover_ms.unwrap_or(0)));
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

/// Records a violation, unless the cell already has one that is as bad. Earlier evidence wins a tie,
/// because it is easier to replay.
fn lower(limits: &mut LockLimits, finding: Finding) {
    let Finding { hazard, tolerated_ms: tolerated, fails_at_ms: fails_at, run } = finding;
    let outcome = match hazard {
        Hazard::Pause => {
            let Some(limit) = limits.tolerated_pause_ms().filter(|limit| *limit > tolerated) else {
                return;
            };
            let known = limits.pause.counterexample().filter(|_| limit < fails_at);
            let beyond = Some(known.cloned().unwrap_or(run));
            limits.pause = Safety::SafeUpTo { pause_ms: tolerated, beyond };
            return;
        }
        Hazard::Restart => &mut limits.restart,
        Hazard::Failover => &mut limits.failover,
        _ => &mut limits.partition,
    };
    let only_if_long = tolerated >= BRIEF_MS;
    let is_worse = match outcome {
        FaultOutcome::Safe | FaultOutcome::NotTested { .. } => true,
        FaultOutcome::Unsafe { only_if_long: was_long, .. } => *was_long && !only_if_long,
        FaultOutcome::NotApplicable => false,
    };
    if is_worse {
        *outcome = FaultOutcome::Unsafe { run, only_if_long };
    }
}
