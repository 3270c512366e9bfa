//! Candidates that make each fault earlier, shorter, weaker or simpler.

use super::edits::{rounder as rounder_time, with};
use crate::scenario::Scenario;
use locklab_sim::fault::{Fault, FaultDuration, StrikeTime, Targets};
use std::time::Duration;

/// Returns one candidate for each replacement that `propose` gives for each fault.
fn each(scenario: &Scenario, propose: impl Fn(&Fault) -> Vec<Fault>) -> Vec<Scenario> {
    let faults = scenario.faults.iter().enumerate();
    let proposed = faults.flat_map(|(position, fault)| {
        let smaller = propose(fault).into_iter().filter(|smaller| *smaller != *fault);
        smaller.map(move |smaller| (position, smaller)).collect::<Vec<_>>()
    });
    let put = |(position, fault)| with(scenario, |smaller| smaller.faults[position] = fault);
    proposed.map(put).collect()
}

/// Proposes faults that start earlier, are shorter or are weaker.
pub(super) fn simpler(scenario: &Scenario) -> Vec<Scenario> {
    each(scenario, |fault| {
        let mut smaller = sooner(fault);
        smaller.extend(shorter(fault));
        smaller.extend(weaker(fault));
        smaller
    })
}

/// Proposes faults with rounder times.
pub(super) fn rounder(scenario: &Scenario) -> Vec<Scenario> {
    each(scenario, |fault| {
        let at = |delay| Fault { when: fault.when.with_delay(delay), ..fault.clone() };
        let mut smaller: Vec<Fault> =
            fewer_digits(fault.when.delay()).into_iter().map(at).collect();
        if let FaultDuration::For(time) = fault.kind.lasting() {
            smaller.extend(fewer_digits(time).into_iter().map(|time| fault.lasting(time)));
        }
        smaller
    })
}

fn fewer_digits(time: Duration) -> Vec<Duration> {
    rounder_time(time).into_iter().take_while(|rounder| *rounder != time).collect()
}

fn sooner(fault: &Fault) -> Vec<Fault> {
    if let StrikeTime::WhenPossible(when) | StrikeTime::Recurring { first: when, .. } = &fault.when
    {
        return vec![Fault { when: (**when).clone(), ..fault.clone() }];
    }
    let StrikeTime::Event { event, nth, at, after } = &fault.when else { return Vec::new() };
    let when = |nth, at: &Targets, after| {
        let when = StrikeTime::Event { event: *event, nth, at: at.clone(), after };
        Fault { when, ..fault.clone() }
    };
    let mut smaller = vec![when(1, &Targets::default(), Duration::ZERO)];
    smaller.push(when(*nth, at, Duration::ZERO));
    smaller.extend((1..*nth).map(|nth| when(nth, at, *after)));
    smaller
}

fn shorter(fault: &Fault) -> Vec<Fault> {
    let shares = |time: Duration| {
        let millis = u64::try_from(time.as_millis()).unwrap_or(u64::MAX);
        [millis / 4, millis / 2, millis * 3 / 4].map(Duration::from_millis)
    };
    let times = match fault.kind.lasting() {
        FaultDuration::For(time) => shares(time).to_vec(),
        FaultDuration::UntilHeal | FaultDuration::ForEver => {
            [1, 2, 5, 10].map(Duration::from_secs).to_vec()
        }
    };
    let times = times.into_iter().filter(|time| !time.is_zero());
    times.map(|time| fault.lasting(time)).collect()
}

fn weaker(fault: &Fault) -> Vec<Fault> {
    let kinds = fault.kind.weaker().into_iter();
    kinds.map(|kind| Fault { kind, ..fault.clone() }).collect()
}
