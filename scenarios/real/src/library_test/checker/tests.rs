//! Histories that differ only in whether they show a bug. The lease is one second, and times are in
//! milliseconds.

mod blame;
mod calls;
mod claims;
mod excuses;
mod guarantees;
mod names;
mod properties;
mod refusals;

use super::{Violation, check};
use crate::library_test::case::{Action, Phase};
use crate::library_test::history::{
    Call, CallKind, Disturbance, Entry, History, Message, Origin, Outcome, Record, Victim,
};
use crate::library_test::profile::Profile;
use locklab_contract::time::Time;
use locklab_driver::line_protocol::ReleaseOutcome;
use locklab_test_report::Rule;
use std::time::Duration;

const GRANTED: Outcome = Outcome::Granted { token: None, valid: None };
const DONE: Outcome = Outcome::Released(ReleaseOutcome::Done);

fn time(millis: u64) -> Time {
    Time::ZERO + Duration::from_millis(millis)
}

/// A session of the first client, whose calls take a millisecond each.
fn record(calls: &[(u64, CallKind, Outcome)]) -> Record {
    let call = |&(at, kind, outcome): &(u64, CallKind, Outcome)| Call {
        kind,
        asked: time(at),
        answered: Some(time(at + 1)),
        outcome,
        error: None,
    };
    let (lock, wait) = ("L1".to_owned(), Duration::from_secs(12));
    Record { calls: calls.iter().map(call).collect(), lock, wait, ..Record::default() }
}

/// A client that asks at `asked`, is granted the lock at `granted` and releases it at `released`.
fn holder(client: usize, asked: u64, granted: u64, released: u64) -> Record {
    let mut record =
        record(&[(granted, CallKind::Acquire, GRANTED), (released, CallKind::Release, DONE)]);
    record.calls[0].asked = time(asked);
    Record { client, ..record }
}

/// A client that waits in vain.
fn waiter(client: usize, from: u64, to: u64) -> Record {
    let mut record = record(&[(to, CallKind::Acquire, Outcome::Refused { definite: true })]);
    record.calls[0].asked = time(from);
    Record { client, wait: Duration::from_millis(to - from), ..record }
}

/// A fault of the first client, or of the first server.
fn fault(from: u64, action: Action) -> Disturbance {
    let server = Victim::Server { index: 0, was_leader: true };
    Disturbance {
        victim: action.server().map_or(Victim::Client(0), |_| server),
        origin: Origin::Case(0, 0),
        action,
        phase: Phase::Hold,
        from: time(from),
        to: time(from + u64::from(action.duration())),
        hit_message: false,
        during_call: false,
    }
}

fn pause(from: u64, ticks: u32) -> Disturbance {
    fault(from, Action::Pause(ticks))
}

/// A request of the first client.
fn request(at: u64, text: &str) -> (Time, Entry) {
    let message =
        Message { client: 0, server: 0, is_request: true, sent: time(at), text: text.to_owned() };
    (time(at), Entry::Message(message))
}

fn fixed_lease() -> Profile {
    let mut profile =
        Profile { servers: 1, longest_wait: Duration::from_millis(300), ..Profile::default() };
    profile.description.leases = true;
    profile
}

fn renewed_lease() -> Profile {
    let mut profile = fixed_lease();
    profile.description.renews = true;
    profile
}

fn history(records: Vec<Record>, disturbances: &[Disturbance]) -> History {
    History {
        lease: Duration::from_secs(1),
        patience: 1,
        records,
        disturbances: disturbances.to_vec(),
        end: time(60_000),
        ..History::default()
    }
}

fn rule(history: &History, profile: &Profile) -> Option<(Rule, Option<Rule>)> {
    check(history, profile).bug().map(Violation::rule)
}

fn cause(history: &History, profile: &Profile) -> Option<Rule> {
    rule(history, profile)
        .map(|(property, cause)| cause.unwrap_or_else(|| panic!("{property} has no cause")))
}

fn bug(record: Record, disturbances: &[Disturbance], profile: &Profile) -> Option<Rule> {
    bug_of(vec![record], disturbances, profile)
}

fn bug_of(records: Vec<Record>, disturbances: &[Disturbance], profile: &Profile) -> Option<Rule> {
    rule(&history(records, disturbances), profile).map(|(property, _)| property)
}
