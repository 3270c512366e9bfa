//! The report of an application, whose checks have the names that its author chose.
//!
//! It has no lease. `declares` holds the names, in the order of the rows in `guarantees`, and the
//! summary of a finding starts with `invariant: "NAME": `.

use super::{Cause, GuaranteeRow, Property, TestFinding, TestReport};

const CAUSE: &str = "cause-";

#[doc(hidden)]
impl TestFinding {
    /// The kind of fault of a finding in which a restart erased the data of a server.
    pub const DATA_LOSS: &str = "data-loss";

    pub fn follows_data_loss(&self) -> bool {
        self.faults.iter().any(|kind| kind == Self::DATA_LOSS)
    }

    /// Returns true if `name` is its ID or the ID of its check. The latter also covers findings
    /// after a data loss.
    pub fn has_name(&self, name: &str) -> bool {
        self.id() == name || self.invariant_id().is_some_and(|id| id == name)
    }

    /// Marks a saved run in which a worker has failed to start, or that has ended early.
    pub const WORKER_FAILURE: &str = "worker-failure";

    /// Adds the signature of a violation after a fault at a step. The name of its check accepts it too.
    ///
    /// Unless `is_exact`, another seed would show the same bug at another step, so the signature names none.
    pub fn sign_invariant(&mut self, step: Option<&str>, is_exact: bool) {
        let (id, check) = (self.id(), self.invariant_id().unwrap_or_default());
        let place = step.map_or("without faults".to_owned(), |it| {
            format!("at {}", it.replace([',', ';', '"', '\\'], " "))
        });
        let name = if is_exact { format!("{id}, {place}") } else { id.clone() };
        self.add_signature(&name, Some(&format!("{check}, {id}, {place}")));
    }

    /// Adds a number if `others` already has a cause of the same violation, so that its ID is
    /// unique.
    pub fn number_after(&mut self, others: &[Self]) {
        let is_alike = |it: &&Self| {
            it.invariant_id() == self.invariant_id()
                && it.follows_data_loss() == self.follows_data_loss()
        };
        let count = others.iter().filter(is_alike).count();
        self.faults.extend((count > 0).then(|| format!("{CAUSE}{}", count + 1)));
    }

    /// Returns its kinds of fault, without the number that `number_after` adds.
    pub fn fault_kinds(&self) -> Vec<&str> {
        self.faults.iter().map(String::as_str).filter(|it| !it.starts_with(CAUSE)).collect()
    }

    /// Returns the suffix that `number_after` has added to its ID.
    pub(super) fn cause_suffix(&self) -> String {
        self.faults
            .iter()
            .find(|it| it.starts_with(CAUSE))
            .map(|it| format!("-{it}"))
            .unwrap_or_default()
    }

    pub fn invariant_summary(name: &str, text: &str) -> String {
        Cause::Invariant.summary(&format!("{}: {text}", serde_json::json!(name)))
    }

    /// The name of the application's check that it violates, and what was observed.
    pub fn invariant(&self) -> Option<(String, &str)> {
        let rest = self.summary.strip_prefix(&Cause::Invariant.summary(""))?;
        let mut values = serde_json::Deserializer::from_str(rest).into_iter();
        let name = values.next()?.ok()?;
        Some((name, rest[values.byte_offset()..].strip_prefix(": ")?))
    }

    pub fn is_of_check(&self, name: &str) -> bool {
        self.invariant().is_some_and(|(own, _)| own == name)
    }

    /// Returns the name of its check, in a form that is valid in a file name.
    pub(super) fn invariant_id(&self) -> Option<String> {
        let name: String = self.invariant()?.0.to_lowercase().chars().take(60).collect();
        let words = name.split(|it: char| !it.is_alphanumeric()).filter(|it| !it.is_empty());
        Some(Vec::from_iter(words).join("-"))
    }
}

#[doc(hidden)]
impl TestReport {
    pub fn is_of_application(&self) -> bool {
        self.lease_ms == 0 && self.shard_count > 0
    }

    /// The name of a row of `guarantees`, which it must borrow from this report.
    pub fn name_of(&self, row: &GuaranteeRow) -> String {
        let mut rows =
            self.guarantees.iter().zip(&self.declares).filter(|_| self.is_of_application());
        let named = rows.find(|(own, _)| std::ptr::eq(*own, row));
        named.map_or_else(|| row.guarantee.to_string(), |(_, name)| name.clone())
    }

    /// Whether a check of an application held in some run, or was violated.
    pub fn has_checked(&self, name: &str) -> bool {
        let mut rows = self.guarantees.iter().zip(&self.declares);
        rows.any(|(row, own)| own == name && row.exercised_runs > 0)
            || self.findings.iter().any(|it| it.is_of_check(name))
    }

    /// Adds runs in which a check held.
    pub fn count_check(&mut self, (name, guarantee): (&str, Property), runs: u64) {
        match self.guarantees.iter_mut().zip(&self.declares).find(|(_, own)| *own == name) {
            Some((row, _)) => row.exercised_runs += runs,
            None => {
                self.declares.push(name.to_owned());
                self.guarantees.push(GuaranteeRow { guarantee, exercised_runs: runs });
            }
        }
    }

    /// Returns why an application's test is inconclusive, for reasons other than its number of
    /// runs.
    pub(super) fn doubt(&self) -> Option<String> {
        let problem = self.adapter_checks.iter().find_map(|check| check.problem.clone());
        let unreached = self.declares.iter().find(|name| !self.has_checked(name));
        let unreached = unreached.map(|name| format!("{name:?} was never reached or true"));
        problem.or(unreached).filter(|_| self.is_of_application())
    }
}
