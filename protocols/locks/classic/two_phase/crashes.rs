//! Two-phase commit with a crash: no participant is left in doubt, and no two nodes disagree.

use super::host::{CrashAt, Host, Hosted};
use locklab_contract::contract::Span;
use locklab_contract::prelude::*;
use locklab_protocols::locks::two_phase::{
    ConflictPolicy, Placement, TwoPhase, TwoPhaseServer, TwoPhaseSettings,
};

impl Hosted for TwoPhase {
    const HOLD: Duration = Duration::from_millis(200);
    const AFTER_REFUSAL: Duration = Duration::from_millis(100);
    const AGAIN: Option<Duration> = None;

    /// Makes the second client a little slower, so that the two do not refuse each other forever.
    fn client_timer(id: ClientId, span: Span) -> Duration {
        let slower = if id == ClientId(2) { Duration::from_millis(37) } else { Duration::ZERO };
        span.shortest + slower
    }
}

const SOON: Duration = Duration::from_secs(40);

/// Returns true if no vote is going on, no participant is in doubt, and no commit is to be sent.
fn is_at_rest(host: &Host<TwoPhase>) -> bool {
    host.servers.iter().all(|machine| match machine.node() {
        None => true,
        Some(TwoPhaseServer::Coordinator(coordinator)) => {
            coordinator.voting().next().is_none() && coordinator.log().commits().is_empty()
        }
        Some(TwoPhaseServer::Participant(participant)) => {
            participant.ledger().prepared().next().is_none() && participant.waiting().is_empty()
        }
    })
}

/// Returns the lock with one coordinator and with two, replicated and spread.
fn protocols(conflict: ConflictPolicy) -> impl Iterator<Item = TwoPhase> {
    let usual = TwoPhase::with(conflict).settings;
    [1, 2].into_iter().flat_map(move |coordinators| {
        [Placement::Everywhere, Placement::Spread].map(|placement| {
            let settings = TwoPhaseSettings { coordinators, participants: 2, placement, ..usual };
            TwoPhase { settings }
        })
    })
}

/// Returns the number of effects that the servers have in a run without a crash.
fn effects_of(protocol: TwoPhase) -> usize {
    let mut calm = Host::new(protocol, None);
    calm.run_until(SOON);
    assert_eq!(calm.granted, [2, 2], "both are served, once");
    assert!(is_at_rest(&calm) && calm.agreed);
    calm.effects
}

/// Injects a crash at every effect, with a restart after this time, or never. Returns the number of
/// crashes.
fn crashes(back_after: Option<Duration>, served: bool) -> usize {
    let policies = [
        ConflictPolicy::Refuse,
        ConflictPolicy::WaitDie,
        ConflictPolicy::WoundWait,
        ConflictPolicy::Wait,
    ];
    let mut played = 0;
    for conflict in policies {
        for protocol in protocols(conflict) {
            for effect in 0..effects_of(protocol) {
                for power_failure in [false, true] {
                    let crash = CrashAt { effect, power_failure, back_after };
                    let mut host = Host::new(protocol, Some(crash));
                    host.run_until(SOON);
                    played += 1;
                    if served {
                        let fine = is_at_rest(&host) && host.granted.iter().all(|locks| *locks > 1);
                        assert!(fine, "{protocol:?}, {crash:?}: {:?}", host.granted);
                    }
                }
            }
        }
    }
    played
}

#[test]
fn a_crash_at_any_effect_with_an_immediate_restart_is_safe() {
    assert!(crashes(Some(Duration::ZERO), true) > 1_000);
}

#[test]
fn a_crash_at_any_effect_with_a_late_restart_is_safe() {
    assert!(crashes(Some(Duration::from_secs(3)), true) > 1_000);
}

/// A server that is gone for good may leave the others blocked, but never in disagreement.
#[test]
fn a_permanent_crash_at_any_effect_preserves_agreement() {
    assert!(crashes(None, false) > 1_000);
}
