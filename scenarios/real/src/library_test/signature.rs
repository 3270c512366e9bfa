//! Recognises the same bug in different runs.
//!
//! Two violations are taken to have one cause if they break the same rule and need a fault in the
//! same phase, if they follow from a call that was interrupted after the same request, or if both
//! follow from a wrong clock, a late release or a late extension. Waiters that oversleep have one cause if they missed the
//! same kind of event. Two leaks have one cause if a call failed after the same request, whichever fault
//! made it fail. That is a guess, so a case that differs in its rule or its request is kept as a variant
//! of the finding.

use super::blame::{is_due_to_skew, is_undisturbed, late_release};
use super::case::{Action, BRIEF, Phase, Start};
use super::checker::{Freed, Violation};
use super::confirm::is_stall;
use super::history::{Disturbance, History, Message, Origin, Outcome, Record, Role};
use super::runner::Run;
use crate::campaign::findings;
use crate::virtual_time::wire::CONTROL;
use locklab_contract::time::Time;
use locklab_test_report::{Harm, Pattern, Rule, TestFinding};
use std::collections::BTreeSet;

/// The trait of a release that harms the next holder even if nothing goes wrong in the call.
const ORDINARY_RELEASE: &str = "release after a loss";

/// Something that a bug needs in order to show.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
enum Condition {
    /// What a former holder did to the lock of the next. How it lost its own does not matter.
    ByRelease,
    ByRenewal,
    /// An extension succeeded after the lease had ended, for whichever reason it was late.
    LateExtension,
    /// A fault in this phase. One flaw in a call is usually exposed by several kinds of fault.
    FaultIn(Phase),
    WrongClock,
    SeveralNames,
    ColdStart,
    SharedObject,
    ShortLease,
    /// What made the user's own servers lose a lock or a token.
    Servers(&'static str),
}

/// The rule that a run violated, and the conditions under which it did.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) struct Signature {
    pub(super) rule: (Rule, Option<Rule>),
    conditions: BTreeSet<Condition>,
    /// The kinds of the faults that precede it.
    kinds: BTreeSet<&'static str>,
    /// What else tells it from a finding that a team may have accepted.
    traits: Vec<&'static str>,
    /// For each interrupted acquire or release, the shape of its last request that took effect.
    sites: BTreeSet<(Phase, u64)>,
    /// The commands of those requests, if the interrupted call sent them.
    commands: BTreeSet<(Phase, String)>,
    /// For a lock that stays taken, the last requests of the calls that did not finish.
    leftovers: BTreeSet<u64>,
    /// For a stall that a new attempt ends, what had freed the lock. The flaw is then in how the
    /// library waits for that, whichever fault led to it.
    overslept: Option<Freed>,
}

/// Different faults of a server expose different parts of its code.
fn server_trigger(action: Action) -> Option<&'static str> {
    Some(match action {
        Action::RestartServer(..) => "after-server-crash",
        Action::PowerOffServer(..) => "after-power-loss",
        Action::JumpServerClock(..) => "after-clock-jump",
        Action::PauseServer(..) | Action::StallDisk(..) => "after-server-stall",
        Action::IsolateServer(..) | Action::PartitionServer(..) => "after-server-partition",
        _ => return None,
    })
}

fn site<'a>(history: &'a History, fault: &Disturbance) -> Option<&'a Message> {
    let client = fault.client().filter(|_| fault.phase != Phase::Hold)?;
    let requests = history.requests(client, Time::ZERO, history.end);
    let prompt = requests.filter(|(at, it)| at.since(it.sent) < history.ticks(BRIEF));
    prompt.map(|(_, it)| it).filter(|it| it.sent <= fault.from && it.text != CONTROL).last()
}

/// The shape of the last request that reached a server, for each call that failed or crashed.
fn leftovers(history: &History, violation: &Violation) -> BTreeSet<u64> {
    let last_request = |record: &Record| {
        let call = record.calls.last()?;
        let has_failed = call.error.is_some() || call.outcome == Outcome::Pending;
        let end = call.answered.or(record.crashed).filter(|_| has_failed)?;
        let requests = history.requests(record.client, call.asked, violation.at);
        let own =
            requests.filter(|(_, it)| (call.asked..=end).contains(&it.sent) && it.text != CONTROL);
        own.last().map(|(_, request)| request.shape())
    };
    history.records.iter().filter(|it| it.role == Role::Scripted).filter_map(last_request).collect()
}

/// False if a request precedes the call that the fault interrupted.
fn is_of_call(history: &History, fault: &Disturbance, request: &Message) -> bool {
    let records = history.records.iter().filter(|it| it.client == request.client);
    let calls = records.flat_map(|it| &it.calls).map(|call| call.asked);
    calls.filter(|asked| *asked <= fault.from).max().is_some_and(|asked| asked <= request.sent)
}

/// The first word of a request of the call that the fault interrupted.
fn command(history: &History, fault: &Disturbance, request: &Message) -> Option<String> {
    is_of_call(history, fault, request).then_some(())?;
    let word = request.text.split(' ').next()?.trim_matches(|it: char| !it.is_ascii_alphabetic());
    let is_name = !word.is_empty() && word.chars().all(|it| it.is_ascii_alphabetic() || it == '/');
    is_name.then(|| word.to_owned())
}

/// The request that most likely decided a violation, when it arrived, and why it did.
pub(super) fn decisive_request<'a>(
    history: &'a History,
    violation: &Violation,
) -> Option<(Time, &'a Message, &'static str)> {
    if let Some((at, request)) = late_release(history, violation) {
        return Some((at, request, "this release arrives after the grant to another client"));
    }
    let fault = history.disturbances.iter().rfind(|it| {
        it.origin != Origin::Repair && it.from <= violation.at.min(violation.evident_at)
    })?;
    let request = site(history, fault).filter(|it| is_of_call(history, fault, it))?;
    let (at, _) = history.messages().find(|(_, it)| std::ptr::eq(*it, request))?;
    Some((at, request, "the fault interrupts the call after this request"))
}

impl Signature {
    pub(super) fn of(run: &Run, violation: &Violation) -> Self {
        let release = late_release(&run.history, violation);
        let is_release = release.is_some();
        let mut traits = violation.traits.clone();
        traits.extend(
            release.filter(|(_, it)| is_undisturbed(&run.history, it)).map(|_| ORDINARY_RELEASE),
        );
        traits.extend(violation.missed().map(|it| it.how.name()));
        let oversleeps = is_stall(violation.property)
            && matches!(violation.cause, None | Some(Rule::WakesPromptly | Rule::StallBounded))
            && !run.history.stays_taken
            && !run.history.is_cut_short;
        let freed = violation.freeing.as_ref().map_or(Freed::Otherwise, |it| it.how);
        let is_foreign = is_release || violation.property == Rule::OwnerIsolation;
        let faults = run.history.disturbances.iter().filter(|it| it.from <= violation.evident_at);
        let faults = faults.filter(|it| it.origin != Origin::Repair);
        let injected = faults.clone().filter(|it| it.origin != Origin::Exit);
        let kinds = injected.filter_map(|it| it.action.signed_kind()).collect();
        let phases = faults.clone().filter_map(|fault| match fault.action {
            action if action.sets_wall_clock() => Some(Condition::WrongClock),
            _ if is_due_to_skew(&run.history, fault, violation) => Some(Condition::WrongClock),
            // What remains of a wrong speed is a wrong reading.
            Action::ClockRate(..) if fault.to + run.history.lease < violation.evident_at => {
                Some(Condition::WrongClock)
            }
            _ => (!is_foreign).then_some(Condition::FaultIn(fault.phase)),
        });
        // A case uses another lock to make the servers compact their files.
        let has_names = run.case.contended_locks().len() > 1;
        let is_churn = has_names
            && run.history.has_own_servers
            && run.history.rewrites > 0
            && faults.clone().any(|it| it.server().is_some());
        let others = [
            (is_release, Condition::ByRelease),
            (is_foreign && !is_release, Condition::ByRenewal),
            (violation.late_extension.is_some() && !is_foreign, Condition::LateExtension),
            (has_names && !is_churn, Condition::SeveralNames),
            (is_churn, Condition::Servers("after-compaction")),
            (run.case.start == Start::Cold, Condition::ColdStart),
            (run.case.shared, Condition::SharedObject),
            (run.case.has_short_lease(), Condition::ShortLease),
        ];
        let others = others.into_iter().filter_map(|(holds, condition)| holds.then_some(condition));
        let is_of_servers = run.history.has_own_servers
            && matches!(violation.harm, Some(Harm::TwoHolders | Harm::TokenOrder));
        let triggers = faults.clone().filter(|_| is_of_servers);
        let triggers = triggers.filter_map(|it| server_trigger(it.action).map(Condition::Servers));
        let sites = faults.filter(|_| !is_foreign);
        let sites = sites.filter_map(|fault| Some((fault, site(&run.history, fault)?)));
        let commands = sites.clone().filter_map(|(fault, request)| {
            Some((fault.phase, command(&run.history, fault, request)?))
        });
        Self {
            rule: violation.rule(),
            leftovers: match violation.harm {
                Some(Harm::StaysTaken) => leftovers(&run.history, violation),
                _ => BTreeSet::new(),
            },
            overslept: oversleeps.then_some(freed),
            traits,
            kinds,
            conditions: phases.chain(others).chain(triggers).collect(),
            commands: commands.collect(),
            sites: sites.map(|(fault, request)| (fault.phase, request.shape())).collect(),
        }
    }

    fn rule_name(&self) -> String {
        self.cause().unwrap_or(self.rule.0).to_string()
    }

    /// The rule and the conditions in words, without what depends on the other clients.
    fn name(&self) -> String {
        let has_fault = self.conditions.iter().any(|it| matches!(it, Condition::FaultIn(_)));
        let is_leftover =
            self.is_stall() && matches!(self.cause(), None | Some(Rule::StallBounded));
        let mut parts = vec![match self.conditions.contains(&Condition::ByRelease) {
            true if self.traits.contains(&ORDINARY_RELEASE) => ORDINARY_RELEASE.to_owned(),
            true => "late release".to_owned(),
            false if is_leftover && has_fault => "stall".to_owned(),
            false => self.rule_name(),
        }];
        for condition in &self.conditions {
            match *condition {
                Condition::FaultIn(phase) => {
                    let (known, fault) =
                        (parts.len(), format!("fault in {phase:?}").to_lowercase());
                    let commands = self.commands.iter().filter(|it| it.0 == phase);
                    parts.extend(commands.map(|(_, command)| format!("{fault} after {command}")));
                    parts.extend((parts.len() == known).then_some(fault));
                }
                Condition::ColdStart => parts.push("cold start".to_owned()),
                Condition::SharedObject => parts.push("shared object".to_owned()),
                Condition::Servers(trigger) => parts.push(trigger.replace('-', " ")),
                _ => {}
            }
        }
        let traits = self.traits.iter().filter(|it| **it != ORDINARY_RELEASE);
        parts.extend(traits.map(|it| (*it).to_owned()));
        parts.join(", ")
    }

    fn is_stall(&self) -> bool {
        is_stall(self.rule.0)
    }

    /// Tells its finding from another one with the same rule and the same kinds of fault.
    fn qualifier(&self) -> &'static str {
        match self.conditions.last() {
            _ if self.overslept.is_some_and(Freed::is_release) => "after-release",
            Some(Condition::ByRelease) => "by-release",
            Some(Condition::ByRenewal) => "by-renewal",
            Some(Condition::FaultIn(Phase::Acquire)) => "in-acquire",
            Some(Condition::FaultIn(Phase::Release)) => "in-release",
            Some(Condition::FaultIn(_)) => "in-hold",
            Some(Condition::ColdStart) => "at-start",
            Some(Condition::SharedObject) => "when-shared",
            Some(Condition::Servers(trigger)) => trigger,
            _ => "again",
        }
    }

    /// The most specific rule. A condition that shrinking could not remove is a part of the cause.
    pub(super) fn cause(&self) -> Option<Rule> {
        let needs = |condition| self.conditions.contains(&condition);
        match self.rule.1 {
            _ if needs(Condition::WrongClock) => Some(Rule::ClockIndependent),
            _ if needs(Condition::ShortLease) => Some(Rule::ShortLeaseWorks),
            None if needs(Condition::SeveralNames) => Some(Rule::NamesIndependent),
            cause => cause,
        }
    }
}

impl findings::Cause for Signature {
    fn explains(&self, other: &Self) -> bool {
        if let (Some(own), Some(other)) = (self.overslept, other.overslept) {
            return own == Freed::PlainRelease || own.is_release() == other.is_release();
        }
        let are_plain =
            [self, other].iter().all(|it| matches!(it.rule.1, None | Some(Rule::WakesPromptly)));
        // Who happens to be waiting decides how the same leftover is described.
        let is_same_stall =
            are_plain && self.is_stall() && other.is_stall() && !self.conditions.is_empty();
        let is_same_site = self.is_stall() == other.is_stall()
            && !self.sites.is_empty()
            && self.sites.is_subset(&other.sites);
        let is_late_extension =
            [self, other].iter().all(|it| it.conditions.contains(&Condition::LateExtension));
        // These harm whichever guarantee comes first.
        let is_same_cause = [Condition::ByRelease, Condition::WrongClock]
            .iter()
            .any(|it| self.conditions.contains(it));
        (self.rule == other.rule || is_same_stall || is_same_site || is_same_cause)
            && self.conditions.is_subset(&other.conditions)
            || is_late_extension
            || !self.leftovers.is_empty() && self.leftovers.is_subset(&other.leftovers)
    }

    fn is_same_harm(&self, other: &Self) -> bool {
        (self.rule, &self.traits) == (other.rule, &other.traits)
    }

    fn covers(&self, other: &Self) -> bool {
        let has_site = !self.sites.is_empty() && self.sites.is_subset(&other.sites);
        self.is_same_harm(other) && (has_site || self.sites == other.sites)
    }

    fn signature(&self) -> Option<String> {
        Some(Pattern { place: &self.name(), faults: self.kinds.clone() }.to_string())
    }

    fn sign(&self, finding: &mut TestFinding, is_exact: bool) {
        let name = self.name();
        let is_stall = name.starts_with("stall,");
        let traits = if is_stall { format!("{}, {name}", self.rule_name()) } else { name.clone() };
        let faults = self.kinds.clone();
        finding.add_signature(&Pattern { place: &name, faults }, (!is_exact).then_some(&traits));
    }

    fn distinguish(&self, finding: &mut TestFinding, others: &[TestFinding]) {
        while others.iter().any(|other| other.id() == finding.id()) {
            let earlier = finding.qualifier.take().map(|it| it + "-").unwrap_or_default();
            finding.qualifier = Some(earlier + self.qualifier());
        }
    }
}

#[cfg(test)]
mod tests {
    use super::Condition::{ByRelease, ByRenewal, FaultIn, WrongClock};
    use super::Phase::{Acquire, Release};
    use super::Rule::{MutualExclusion, NoDeadlock, NoLeak, OwnerIsolation};
    use super::*;
    use crate::campaign::findings::Cause as _;

    fn signature(property: Rule, conditions: &[Condition]) -> Signature {
        let conditions = conditions.iter().copied().collect();
        let (kinds, traits, sites, commands, leftovers, overslept) = Default::default();
        let rule = (property, None);
        Signature { rule, conditions, kinds, traits, sites, commands, leftovers, overslept }
    }

    #[test]
    fn a_random_case_is_accepted_only_with_every_kind_of_fault_that_it_needs() {
        let mut finding = TestFinding::new(NoLeak, String::new());
        let conditions = [FaultIn(Acquire), FaultIn(Phase::Hold)];
        Signature { kinds: ["crash", "pause"].into(), ..signature(NoLeak, &conditions) }
            .sign(&mut finding, false);
        let accepts = |kinds| {
            finding.accepted_by(&[format!("stall, fault in acquire, under {kinds}")]).is_some()
        };
        assert_eq!(["crash", "crash or pause"].map(accepts), [false, true]);
    }

    #[test]
    fn a_leak_after_the_same_request_is_one_bug_whichever_phase_had_the_fault() {
        let leak = |phase, request| Signature {
            leftovers: [request].into(),
            ..signature(NoLeak, &[FaultIn(phase)])
        };
        assert!(leak(Acquire, 1).explains(&leak(Release, 1)));
        assert!(!leak(Acquire, 1).explains(&leak(Release, 2)));
    }

    #[test]
    fn one_flaw_in_a_call_is_one_bug() {
        let leak = signature(NoLeak, &[FaultIn(Acquire)]);
        assert!(leak.explains(&signature(NoDeadlock, &[FaultIn(Acquire), WrongClock])));
        assert!(!leak.explains(&signature(NoLeak, &[FaultIn(Release)])));
        assert!(!leak.explains(&signature(MutualExclusion, &[FaultIn(Acquire)])));
        assert!(!signature(NoLeak, &[]).explains(&signature(NoDeadlock, &[])));
    }

    #[test]
    fn another_rule_has_the_same_cause_only_after_the_same_request() {
        let after = |request, cause| Signature {
            rule: (NoLeak, cause),
            sites: [(Acquire, request)].into(),
            ..signature(NoLeak, &[FaultIn(Acquire)])
        };
        assert!(after(1, None).explains(&after(1, Some(Rule::StallBounded))));
        assert!(!after(1, None).explains(&after(2, Some(Rule::StallBounded))));
        assert!(!after(1, None).covers(&after(2, None)));
    }

    #[test]
    fn waiters_that_miss_the_same_kind_of_event_have_one_bug() {
        let stall =
            |phase, overslept| Signature { overslept, ..signature(NoLeak, &[FaultIn(phase)]) };
        let expiry = stall(Acquire, Some(Freed::Expiry));
        assert!(expiry.explains(&stall(Release, Some(Freed::Otherwise))));
        assert!(!expiry.explains(&stall(Release, None)));
        assert!(!expiry.explains(&stall(Acquire, Some(Freed::Release))));
        assert!(!stall(Acquire, Some(Freed::Release)).explains(&expiry));
        assert!(stall(Release, Some(Freed::PlainRelease)).explains(&expiry));
    }

    #[test]
    fn trusting_the_wall_clock_is_one_bug() {
        let clock = signature(MutualExclusion, &[WrongClock]);
        assert!(clock.explains(&signature(OwnerIsolation, &[FaultIn(Acquire), WrongClock])));
        assert!(!clock.explains(&signature(OwnerIsolation, &[FaultIn(Acquire)])));
    }

    #[test]
    fn an_extension_that_succeeds_too_late_is_one_bug_whichever_fault_delayed_it() {
        let claim = signature(Rule::LossReported, &[Condition::LateExtension]);
        let overlap = signature(MutualExclusion, &[Condition::LateExtension, FaultIn(Phase::Hold)]);
        assert!(overlap.explains(&claim) && claim.explains(&overlap));
        assert!(!claim.explains(&signature(MutualExclusion, &[FaultIn(Phase::Hold)])));
    }

    #[test]
    fn a_foreign_release_does_not_explain_a_foreign_renewal() {
        let release = signature(OwnerIsolation, &[ByRelease]);
        assert!(release.explains(&signature(MutualExclusion, &[ByRelease])));
        assert!(!release.explains(&signature(OwnerIsolation, &[ByRenewal])));
    }
}
