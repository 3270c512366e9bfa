//! The results of `locklab test`.

mod accepted;
mod application;
mod cause;
mod harm;
mod remarks;
mod signatures;
mod variants;

pub use cause::Cause;
#[doc(hidden)]
pub use harm::Harm;
#[doc(hidden)]
pub use signatures::{AFTER_EXPIRY, AFTER_RELEASE, BRIEF_OVERLAP, WITHOUT_RELEASE};

use serde::{Deserialize, Serialize};
use std::fmt;

/// The value of [`TestReport::schema`].
pub const SCHEMA: &str = "locklab/test/1";

/// A guarantee of a lock library that can be observed through its API.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[expect(missing_docs, reason = "`describe` documents the variants")]
pub enum Property {
    MutualExclusion,
    UsableGrant,
    HolderKeepsLock,
    RenewalSurvivesErrors,
    LossReported,
    OwnerIsolation,
    TokenOrder,
    NoLeak,
    NoLostWakeup,
    NoDeadlock,
    Fairness,
}

impl Property {
    /// What it guarantees.
    pub fn describe(self) -> &'static str {
        match self {
            Self::MutualExclusion => "conflicting clients never hold the lock at the same time",
            Self::UsableGrant => "a fresh grant is held, and most of its lease is left",
            Self::HolderKeepsLock => "an undisturbed holder keeps its lock",
            Self::RenewalSurvivesErrors => "renewal survives one transient fault",
            Self::LossReported => "a former holder is not told that it holds the lock",
            Self::OwnerIsolation => "release and extend never affect another owner's lock",
            Self::TokenOrder => "fencing tokens increase",
            Self::NoLeak => "a lock that no client holds becomes available",
            Self::NoLostWakeup => "a free lock does not stay free while a client waits",
            Self::NoDeadlock => "waiters do not block each other",
            Self::Fairness => "waiters are served in order",
        }
    }
}

impl fmt::Display for Property {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.serialize(f)
    }
}

/// The results of testing one library.
#[derive(Clone, PartialEq, Debug, Default, Serialize, Deserialize)]
pub struct TestReport {
    /// [`SCHEMA`].
    pub schema: String,
    /// The adapter and its servers, as `ADAPTER@RECIPE`.
    pub lock: String,
    /// The library and its version.
    pub library: String,
    /// The properties that the adapter declares.
    pub declares: Vec<String>,
    /// The lease of most runs.
    pub lease_ms: u64,
    /// The shards that the report covers, from 1.
    pub shards: Vec<u64>,
    /// The total number of shards.
    pub shard_count: u64,
    /// The wall-clock time that the test took.
    pub seconds: f64,
    /// The checks of the adapter.
    pub adapter_checks: Vec<AdapterCheckRow>,
    /// The standard suite.
    pub suite: Coverage,
    /// The enumerated cases: faults at message boundaries, and for a library also sequences of calls.
    pub boundaries: Coverage,
    /// The number of randomized runs.
    pub search_runs: u64,
    /// The number of runs that ended early and prove nothing.
    pub inconclusive_runs: u64,
    /// The guarantees that apply to this lock.
    pub guarantees: Vec<GuaranteeRow>,
    /// Bugs in the library.
    pub findings: Vec<TestFinding>,
    /// Violations that any lock of this design can have.
    pub design_limits: Vec<DesignLimit>,
    /// Problems that do not fail the test, and remarks that start with `accepted`, `coverage:` or
    /// `inconclusive:`.
    pub warnings: Vec<String>,
    /// True if the user stopped the test.
    pub interrupted: bool,
}

/// How much of a list of cases was run.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct Coverage {
    /// The number of cases that were run.
    pub done: u64,
    /// The number of cases.
    pub planned: u64,
}

/// One check of an adapter.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct AdapterCheckRow {
    /// What is checked.
    pub name: String,
    /// What is wrong, if the check failed.
    pub problem: Option<String>,
    /// True if the library cannot be tested until the problem is fixed.
    pub is_fatal: bool,
}

/// How well one guarantee was tested.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct GuaranteeRow {
    /// The guarantee.
    pub guarantee: Property,
    /// The number of runs that could have violated it.
    pub exercised_runs: u64,
}

/// A bug.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub struct TestFinding {
    /// The violated guarantee.
    pub guarantee: Property,
    /// The kinds of fault that it needs.
    pub faults: Vec<String>,
    /// What happened. It starts with the name of its [`cause`](Self::cause), if it has one.
    pub summary: String,
    /// The lease of the run in the story.
    pub lease_ms: u64,
    /// The wall-clock time from the start of the test to the first occurrence.
    pub found_after_seconds: f64,
    /// The number of cases that had been run by then.
    pub found_after_runs: u64,
    /// The number of cases that showed it.
    pub occurrences: u64,
    /// False if a second run of the case differed.
    pub reproducible: bool,
    /// The calls, faults and messages of the shrunk case.
    pub story: Vec<StoryLine>,
    /// The command that replays it.
    pub replay: String,
}

/// One event of a story.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct StoryLine {
    /// Nanoseconds since the start of the run.
    pub at: u64,
    /// The client or server.
    pub node: String,
    /// What kind of event it is.
    pub kind: StoryLineKind,
    /// What happened.
    pub text: String,
}

/// The kind of a [`StoryLine`].
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum StoryLineKind {
    /// A call of the library, or its result.
    Call,
    /// A fault, or its end.
    Fault,
    /// A message on the wire, a line of standard error, or a remark without a node.
    ///
    /// The parts of a message are separated by two spaces: `-> s1` or `<- s1`, its text, its fate in
    /// parentheses if that is unusual, and the library's source lines in brackets if they are known.
    Detail,
}

/// A violation that happened outside the lock's promises.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct DesignLimit {
    /// The violated guarantee.
    pub guarantee: Property,
    /// The assumption that these runs violated.
    pub assumption: String,
    /// The number of runs.
    pub runs: u64,
    /// What happened in the first of them.
    pub example: String,
}

impl TestFinding {
    /// A name that is unique within a report, such as `no-leak-crash`.
    pub fn id(&self) -> String {
        if let Some(id) = self.invariant_id() {
            return id
                + if self.follows_data_loss() { "-after-data-loss" } else { "" }
                + &self.cause_suffix();
        }
        let name = self.cause().map_or_else(|| self.guarantee.to_string(), |it| it.to_string());
        self.faults.iter().fold(name, |id, fault| format!("{id}-{fault}"))
    }

    /// The specific rule that it violates, if that is narrower than its guarantee.
    pub fn cause(&self) -> Option<Cause> {
        Cause::of_summary(&self.summary)
    }

    /// What should have happened.
    pub fn expected(&self) -> &'static str {
        self.cause().map_or(self.guarantee.describe(), Cause::describe)
    }

    /// True if a violation under these kinds of fault is taken to be the same bug.
    pub fn explains(&self, guarantee: Property, faults: &[String]) -> bool {
        self.guarantee == guarantee && self.faults.iter().all(|kind| faults.contains(kind))
    }

    /// Returns true if a report with this finding counts `other` as another occurrence of it.
    fn stands_for(&self, other: &Self) -> bool {
        self.cause() == other.cause()
            && match other.invariant() {
                Some((name, _)) => {
                    self.is_of_check(&name) && self.cause_suffix() == other.cause_suffix()
                }
                None => self.explains(other.guarantee, &other.faults),
            }
    }
}

impl TestReport {
    /// The number of cases that were run.
    pub fn runs(&self) -> u64 {
        self.suite.done + self.boundaries.done + self.search_runs
    }

    /// Adds a finding unless it is a duplicate. Returns true if it is new.
    pub fn add_finding(&mut self, finding: TestFinding) -> bool {
        match self.findings.iter_mut().find(|it| it.stands_for(&finding)) {
            Some(known) => {
                known.occurrences += finding.occurrences;
                known.absorb(&finding);
                false
            }
            None => {
                self.findings.push(finding);
                true
            }
        }
    }

    /// Adds the runs of a design limit.
    pub fn add_limit(&mut self, limit: DesignLimit) {
        let key = |it: &DesignLimit| (it.guarantee, it.assumption.clone());
        match self.design_limits.binary_search_by_key(&key(&limit), key) {
            Ok(known) => self.design_limits[known].runs += limit.runs,
            Err(position) => self.design_limits.insert(position, limit),
        }
    }

    /// Why the absence of findings would mean little, if that is so.
    pub fn why_inconclusive(&self) -> Option<String> {
        let Coverage { done, planned } = self.suite;
        if let Some(doubt) = self.stated_doubt().or_else(|| self.doubt()) {
            Some(doubt)
        } else if done < planned {
            Some(format!(
                "only {done} of {planned} standard cases were run within `--runs` and `--time`"
            ))
        } else if self.inconclusive_runs * 10 > self.runs() {
            Some(format!("{} of {} runs ended early", self.inconclusive_runs, self.runs()))
        } else {
            None
        }
    }

    /// Adds the report of other shards of the same test.
    ///
    /// # Errors
    ///
    /// Fails if the report is for a different test, or if both reports contain the same shard.
    pub fn merge(&mut self, other: Self) -> Result<(), String> {
        let test = |it: &Self| (it.lock.clone(), it.library.clone(), it.lease_ms, it.shard_count);
        if test(self) != test(&other) {
            return Err("it has another library, lease or number of shards".to_owned());
        }
        if let Some(shard) = other.shards.iter().find(|shard| self.shards.contains(shard)) {
            return Err(format!("shard {shard} is given twice"));
        }
        let new = Vec::from_iter(self.new_findings().chain(other.new_findings()).cloned());
        self.shards.extend(other.shards);
        self.shards.sort_unstable();
        self.seconds = self.seconds.max(other.seconds);
        for (sum, part) in
            [(&mut self.suite, other.suite), (&mut self.boundaries, other.boundaries)]
        {
            (sum.done, sum.planned) = (sum.done + part.done, sum.planned + part.planned);
        }
        self.search_runs += other.search_runs;
        self.inconclusive_runs += other.inconclusive_runs;
        if self.is_of_application() {
            for (row, name) in other.guarantees.iter().zip(&other.declares) {
                self.count_check((name, row.guarantee), row.exercised_runs);
            }
            self.adapter_checks.extend(other.adapter_checks);
        } else {
            for (sum, part) in self.guarantees.iter_mut().zip(other.guarantees) {
                sum.exercised_runs += part.exercised_runs;
            }
        }
        other.findings.into_iter().for_each(|finding| _ = self.add_finding(finding));
        other.design_limits.into_iter().for_each(|limit| self.add_limit(limit));
        self.warnings.extend(other.warnings);
        self.reject(&new);
        self.sort_findings();
        self.warnings.sort_unstable();
        self.warnings.dedup();
        self.interrupted |= other.interrupted;
        Ok(())
    }
}
