//! The limits of one lock, as they appear in JSON output.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// The answer to "is this safe?".
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(tag = "verdict", rename_all = "kebab-case", deny_unknown_fields)]
pub enum Safety {
    /// Safe at any timing: the lock promises it, and the search found no violation.
    Safe {
        /// The assumptions of the promise.
        assumptions: Vec<String>,
        /// The model check that supports it, if the algorithm has one.
        model_check: Option<ModelCheck>,
    },
    /// No violation was found while no pause exceeds a limit.
    SafeUpTo {
        /// The longest pause without a violation, at every timing that was tried.
        pause_ms: u64,
        /// A run just beyond the limit. If there is none, no longer pause was tried.
        beyond: Option<Counterexample>,
    },
    /// Unsafe.
    Unsafe {
        /// A run that shows it.
        run: Counterexample,
    },
    /// Not tested. This never supports a recommendation.
    NotTested {
        /// Why not.
        reason: String,
    },
}

/// A bounded model check of a lock's algorithm.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ModelCheck {
    /// The command that runs it.
    pub command: String,
    /// The guarantee that it checks.
    pub guarantee: String,
}

/// The outcome of one kind of fault, over all its sizes, targets and timings.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(tag = "verdict", rename_all = "kebab-case", deny_unknown_fields)]
pub enum FaultOutcome {
    /// No violation was found. This holds at any timing only if the storage is fenced.
    Safe,
    /// Some size and timing did.
    Unsafe {
        /// A run that shows it.
        run: Counterexample,
        /// True if the violation was found only with a fault that outlasts the lock's timeouts.
        only_if_long: bool,
    },
    /// The fault can happen, but was not simulated.
    NotTested {
        /// Why not.
        reason: String,
    },
    /// The fault cannot happen, such as a failover without a replica.
    NotApplicable,
}

/// A violation: a replayable run, or one that follows from a product's design.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Counterexample {
    /// What happens, in a clause.
    pub description: String,
    /// The name of its scenario, which `run` accepts. Empty if it follows from the design.
    pub scenario: String,
    /// The command that replays or explains it.
    pub replay: String,
    /// The largest size of its fault that the search found harmless, in milliseconds.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub tolerated_ms: Option<u64>,
}

/// How a lock lets the storage reject a former holder.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum TokenKind {
    /// It does not.
    #[default]
    None,
    /// Each grant carries an increasing fencing token.
    Token,
    /// The lock ends with its transaction, which protects data in the same database only.
    Transaction,
}

/// The limits of one lock at the worst timing, with one fault at a time.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct LockLimits {
    /// The lock's name.
    pub lock: String,
    /// The lock in one line.
    pub about: String,
    /// The servers that it can run on.
    pub runs_on: Vec<String>,
    /// Its number of servers.
    pub servers: u64,
    /// False if it only places a long-lived worker.
    pub per_operation: bool,
    /// The timeouts that it ran with, by setting.
    pub timeouts_ms: BTreeMap<String, u64>,
    /// True if the product has no default lease and the user gave none.
    pub lease_is_assumed: bool,
    /// True if its lease is not renewed, so that the length of the job counts against it.
    pub lease_is_fixed: bool,
    /// The longest job that the results cover.
    pub job_ms: u64,
    /// Its support for fencing.
    pub token: TokenKind,
    /// True if the results are for a fenced storage, where only a lost update is a violation.
    /// Otherwise, two concurrent holders are one too.
    pub fenced: bool,
    /// The outcome of the longest job without any fault.
    pub fault_free: FaultOutcome,
    /// The outcome of pauses of the holder.
    pub pause: Safety,
    /// The time from the failure of the holder's machine to the next grant; null if there is none.
    pub takeover_ms: Option<u64>,
    /// The outcome of a restart of one server or of all.
    pub restart: FaultOutcome,
    /// The outcome of a failover to a replica, or of the loss of one server of a cluster.
    pub failover: FaultOutcome,
    /// The outcome of a partition between the holder and the lock servers, and perhaps the storage.
    pub partition: FaultOutcome,
    /// The outcome of a rollout, for a lock that is a workload.
    pub rollout: FaultOutcome,
    /// Whether it is still granted after the loss of any one server; omitted if that was not asked.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub outlives_server: Option<bool>,
    /// The same for the loss of any one region.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub outlives_region: Option<bool>,
    /// The overall answer for a fenced storage, if it was measured in addition.
    pub with_fencing: Option<Safety>,
    /// True if these limits were measured on the real library, with this lease and job.
    pub validated: bool,
    /// The evidence, as a phrase that begins with "measured", "derived" or "unknown"; null for a lock that is not a product.
    pub validation: Option<String>,
    /// What the simulation of the product omits or assumes.
    pub caveats: Vec<String>,
}

impl LockLimits {
    /// Returns the outcomes other than that of pauses, each with the name of its fault.
    pub fn outcomes(&self) -> [(&'static str, &FaultOutcome); 5] {
        [
            ("no fault", &self.fault_free),
            ("restart", &self.restart),
            ("failover", &self.failover),
            ("partition", &self.partition),
            ("rollout", &self.rollout),
        ]
    }

    /// Returns the overall answer: the worst over all faults.
    pub fn safety(&self) -> Safety {
        let others = self.outcomes().into_iter().filter_map(|(_, outcome)| match outcome.clone() {
            FaultOutcome::Unsafe { run, .. } => Some(Safety::Unsafe { run }),
            FaultOutcome::NotTested { reason } => Some(Safety::NotTested { reason }),
            FaultOutcome::Safe | FaultOutcome::NotApplicable => None,
        });
        let all = others.chain([self.pause.clone()]);
        let worst = all.min_by_key(|safety| match safety {
            Safety::Unsafe { .. } => 0,
            Safety::NotTested { .. } => 1,
            Safety::SafeUpTo { .. } | Safety::Safe { .. } => 2,
        });
        worst.expect("pauses always have an answer")
    }

    /// Returns the longest pause that is tolerated, or `u64::MAX` if there is no limit. Returns
    /// `None` if pauses were not tested, or are unsafe at any length.
    pub fn tolerated_pause_ms(&self) -> Option<u64> {
        match self.pause {
            Safety::Safe { .. } => Some(u64::MAX),
            Safety::SafeUpTo { pause_ms, .. } => Some(pause_ms),
            Safety::Unsafe { .. } | Safety::NotTested { .. } => None,
        }
    }

    /// Returns every run with a violation, each with the name of its fault.
    pub fn counterexamples(&self) -> Vec<(&'static str, &Counterexample)> {
        let of_faults = self.outcomes().into_iter().filter_map(|(name, outcome)| match outcome {
            FaultOutcome::Unsafe { run, .. } => Some((name, run)),
            _ => None,
        });
        let pause = self.pause.counterexample().map(|run| ("pause", run));
        let fenced = self.with_fencing.as_ref().and_then(Safety::counterexample);
        let pause = pause.filter(|_| self.fault_free == FaultOutcome::Safe);
        pause.into_iter().chain(of_faults).chain(fenced.map(|run| ("fenced", run))).collect()
    }
}

impl Safety {
    /// Returns the run that shows it to be unsafe, or that lies just beyond its limit.
    pub fn counterexample(&self) -> Option<&Counterexample> {
        match self {
            Self::Unsafe { run } => Some(run),
            Self::SafeUpTo { beyond, .. } => beyond.as_ref(),
            Self::Safe { .. } | Self::NotTested { .. } => None,
        }
    }
}
