//! The cases of the checks, simplest first. Times are in thousandths of the lease.

use super::Problem::Skipped;
use super::{Check, results};
use crate::library_test::case::{Action, LEASE, LOCKS, Nested, Phase, Session, Ticks, Trigger};
use crate::library_test::profile::Profile;
use locklab_driver::declaration::LockClass;

pub(super) const GRANTS: &str = "a free lock is granted, held and released";
pub(super) const WAITS: &str = "a second client waits as long as it is told, and is refused";
pub(super) const REENTERS: &str = "the lock is reentrant if and only if declared";
pub(super) const ENDS: &str = "a crashed client's lock is freed, and not too soon";
pub(super) const RENEWS: &str = "the lease is renewed if and only if declared";
pub(super) const QUIET_RELEASE: &str = "a release is not reported as a loss";

/// Long enough for any server to expire the lock of a paused holder.
const PAUSE: Ticks = 4 * LEASE;

/// Its wait is short, because some libraries retry a failed release for as long.
fn session(client: usize, start: Ticks, hold: Ticks) -> Session {
    Session::new(client, start, hold).waiting(2 * LEASE)
}

pub(in super::super) const CHECKS: &[Check] = &[
    Check {
        name: GRANTS,
        sessions: |_| Ok(vec![Session::new(0, 0, 50)]),
        evaluate: results::grants,
    },
    Check {
        name: "tokens are present as declared, and increase",
        // c1 overtakes the paused c2, which exposes a token that is taken before the grant.
        sessions: |profile| {
            if !profile.description.tokens {
                return Err(Skipped("its grants carry no tokens"));
            }
            let waiter = session(1, 400, 10).waiting(3000);
            Ok(vec![
                session(0, 0, 20),
                session(1, 150, 20),
                session(0, 300, 250),
                waiter.with(Phase::Acquire, Trigger::After(100), Action::Pause(400)),
                session(0, 600, 10).waiting(100),
            ])
        },
        evaluate: results::tokens,
    },
    Check {
        name: WAITS,
        sessions: |_| {
            let waiters = [session(1, 30, 10).waiting(300), session(2, 400, 10).waiting(0)];
            Ok([&[Session::new(0, 0, 700)], &waiters[..]].concat())
        },
        evaluate: results::refuses,
    },
    Check {
        name: "different locks are independent",
        sessions: |_| {
            let other = Session { lock: Some(LOCKS[1].to_owned()), ..session(1, 150, 10) };
            Ok(vec![session(0, 0, 700), other.waiting(250)])
        },
        evaluate: results::two_locks,
    },
    Check {
        name: REENTERS,
        sessions: |_| {
            let holder = Session { nested: Some(Nested::SameLock), ..session(0, 0, 700) };
            Ok(vec![holder, session(1, 300, 10).waiting(100)])
        },
        evaluate: results::reenters,
    },
    Check {
        name: "a waiter is granted the lock after a release",
        sessions: |_| Ok(vec![session(0, 0, 200), session(1, 100, 10).waiting(3000)]),
        evaluate: results::hands_over,
    },
    Check {
        name: "a definite refusal never takes effect",
        sessions: |_| {
            let waiters = [session(1, 100, 10).waiting(200), session(2, 800, 10).waiting(333)];
            Ok([&[session(0, 0, 700)], &waiters[..]].concat())
        },
        evaluate: results::no_late_grant,
    },
    Check {
        name: ENDS,
        // A former holder that is still running must not keep the lock alive.
        sessions: |_| {
            let holder = session(0, 150, 700).with(Phase::Hold, Trigger::After(100), Action::Crash);
            Ok(vec![holder, session(1, 220, 10).waiting(5000), session(2, 0, 10)])
        },
        evaluate: results::frees,
    },
    Check {
        name: RENEWS,
        sessions: |profile| match profile.class() {
            LockClass::FixedLease => {
                let waiters =
                    [session(1, 950, 10).waiting(3000), session(2, 3500, 10).waiting(300)];
                Ok([&[session(0, 0, 4000)], &waiters[..]].concat())
            }
            LockClass::RenewedLease => {
                Ok(vec![session(0, 0, 3200), session(1, 150, 10).waiting(2500)])
            }
            LockClass::Connection => Err(Skipped("it has no lease")),
        },
        evaluate: results::renews,
    },
    Check {
        name: "a lost lock is not reported as held",
        sessions: |profile| match profile.lacks_check {
            true => Err(Skipped("the library has no ownership check")),
            false => Ok(displacement(profile, false)),
        },
        evaluate: results::notices,
    },
    Check {
        name: "releasing another client's lock is not `done`",
        sessions: |profile| Ok(displacement(profile, true)),
        evaluate: results::late_release,
    },
];

/// The further checks of a test, which say nothing about the adapter.
pub(super) const HABITS: &[Check] = &[
    Check {
        name: "a client can hold two locks",
        sessions: |_| {
            let lock = Some(LOCKS[1].to_owned());
            let inner = Session { inside: true, lock, ..session(0, 30, 50) };
            Ok(vec![Session::new(0, 0, 300), inner.waiting(100)])
        },
        evaluate: results::nests,
    },
    Check {
        name: "a client reconnects after a reset",
        sessions: |_| {
            Ok(vec![Session::new(0, 0, 50).with(Phase::Hold, Trigger::After(20), Action::Reset)])
        },
        evaluate: results::reconnects,
    },
    Check {
        name: QUIET_RELEASE,
        sessions: |profile| match profile.class() {
            LockClass::RenewedLease => {
                Ok(vec![Session::new(0, 0, 50), Session::new(1, 7 * LEASE, 10)])
            }
            _ => Err(Skipped("it renews no lease")),
        },
        evaluate: results::releases_quietly,
    },
];

/// c1 is paused and loses the lock to c3. When it checks and releases, c2 has a fresh grant.
fn displacement(profile: &Profile, skips_last_check: bool) -> Vec<Session> {
    // A library that renews may take a lease to find out.
    let notice = if profile.description.renews { LEASE + 200 } else { 600 };
    let mut holder = Session { skips_last_check, ..session(0, 0, PAUSE + notice) };
    holder = holder.with(Phase::Hold, Trigger::After(100), Action::Pause(PAUSE));
    if !profile.description.leases {
        holder = holder.with(Phase::Hold, Trigger::After(110), Action::Reset);
    }
    let next = Session { check_every: Some(450), ..session(1, PAUSE, notice + 120) };
    vec![holder, next.waiting(LEASE), session(2, 200, 10).waiting(PAUSE - 300)]
}
