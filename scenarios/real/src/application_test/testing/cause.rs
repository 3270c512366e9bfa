//! Tells the causes of a check's violations apart, by where in the work their faults are.
//!
//! A bug usually shows at several consecutive steps, such as all those under one lock. These are one
//! finding. Each of them is a signature of its own, so accepting one place does not accept another.

use crate::application_test::observation::claims::Symptom;
use crate::application_test::running::{Run, Site};
use crate::campaign::findings::Cause;
use locklab_test_report::{Pattern, TestFinding};
use std::collections::BTreeSet;

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) struct Violation {
    check: String,
    follows_data_loss: bool,
    /// The sign that it is, or that has led to it.
    sign: Option<Symptom>,
    kinds: BTreeSet<&'static str>,
    /// That of the first fault.
    site: Option<Site>,
    /// The steps of the other faults.
    later_steps: Vec<Option<String>>,
}

impl Violation {
    pub(super) fn new(check: &str, run: &Run) -> Self {
        let mut sites = run.case.faults.iter().map(|it| it.site.clone());
        Self {
            check: check.to_owned(),
            follows_data_loss: run.history.erased_server.is_some(),
            sign: run.symptom(check),
            kinds: run
                .as_injected()
                .faults
                .iter()
                .filter_map(|it| it.action.signed_kind())
                .collect(),
            site: sites.next().flatten(),
            later_steps: sites.map(|it| Some(it?.step)).collect(),
        }
    }

    fn step(&self) -> Option<&str> {
        self.site.as_ref().map(|it| &*it.step)
    }

    fn position(&self) -> Option<(&'static str, usize)> {
        self.site.as_ref()?.position.filter(|_| self.later_steps.is_empty())
    }
}

impl Cause for Violation {
    const IS_TRANSITIVE: bool = true;

    /// Only the faults that are injected at every step can show that two places are separate.
    fn explains(&self, other: &Self) -> bool {
        self.is_same_harm(other)
            && match (self.position(), other.position()) {
                (Some((kind, own)), Some(theirs)) => {
                    self.step() == other.step() || kind == theirs.0 && own.abs_diff(theirs.1) <= 1
                }
                _ => true,
            }
    }

    fn is_specific(&self) -> bool {
        self.position().is_some()
    }

    fn is_same_harm(&self, other: &Self) -> bool {
        (&self.check, self.follows_data_loss, self.sign)
            == (&other.check, other.follows_data_loss, other.sign)
    }

    fn covers(&self, other: &Self) -> bool {
        self.explains(other)
    }

    fn is_signed_like(&self, other: &Self) -> bool {
        (self.step(), &self.later_steps, &self.kinds)
            == (other.step(), &other.later_steps, &other.kinds)
    }

    fn signature(&self) -> Option<String> {
        let Site { step, position } = self.site.as_ref()?;
        Some(format!(
            "{} {} {:?} {step} {position:?}",
            self.check, self.follows_data_loss, self.kinds
        ))
    }

    /// The name of the check covers every step. The signature names no step if another seed
    /// would show the same bug at another one.
    fn sign(&self, finding: &mut TestFinding, is_exact: bool) {
        let is_at_step = self.site.as_ref().is_some_and(|it| it.position.is_some());
        let (id, check) = (finding.id(), finding.invariant_id().unwrap_or_default());
        let faults = self.kinds.clone();
        if faults.is_empty() {
            let place = &format!("{id}, without faults");
            return finding.add_signature(&Pattern { place, faults }, None);
        }
        let located = self.step().map_or(id.clone(), |it| {
            format!("{id}, at {}", it.replace([',', ';', '"', '\\'], " "))
        });
        let pattern =
            Pattern { place: if is_exact || is_at_step { &located } else { &id }, faults };
        finding.add_signature(&pattern, Some(&format!("{check}, {located}")));
    }

    fn distinguish(&self, finding: &mut TestFinding, others: &[TestFinding]) {
        let key = |it: &TestFinding| (it.invariant_id(), it.follows_data_loss());
        let earlier = others.iter().filter(|it| key(it) == key(finding)).count();
        finding.number = (earlier > 0).then_some(earlier + 1);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::application_test::observation::claims::Kind;

    fn at(step: &str, position: Option<(&'static str, usize)>) -> Violation {
        let site = Some(Site { step: step.to_owned(), position });
        Violation {
            check: "paid".to_owned(),
            follows_data_loss: false,
            sign: None,
            kinds: BTreeSet::new(),
            site,
            later_steps: Vec::new(),
        }
    }

    #[test]
    fn neighbouring_steps_are_one_cause_and_distant_ones_are_two() {
        let crash = at("RPOP jobs", Some(("crash", 4)));
        assert!(crash.explains(&at("SET owner", Some(("crash", 5)))));
        assert!(crash.explains(&at("RPOP jobs", Some(("reset", 14)))));
        assert!(crash.explains(&at("SADD done", None)));
        assert!(!crash.explains(&at("SADD done", Some(("crash", 6)))));
        assert!(!crash.explains(&at("GET installed", Some(("reset", 13)))));
        assert!(!crash.explains(&Violation { follows_data_loss: true, ..crash.clone() }));
        assert!(
            !crash.explains(&Violation { sign: Some((Kind::Redelivery, None)), ..crash.clone() })
        );
    }
}
