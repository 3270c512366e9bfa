use super::super::testing::{History, is_idle, millis};
use super::*;
use HostEvent::{FaultEnded, FaultStarted};
use locklab_contract::id::ServerId;

const POLLING: WasteAllowance = WasteAllowance {
    handover: Duration::from_secs(1),
    recovery: Duration::ZERO,
    fault_delay: Duration::ZERO,
    queues: false,
    among_peers: false,
};

const QUEUEING: WasteAllowance = WasteAllowance { queues: true, ..POLLING };

/// Returns the time of the violation in a run that goes on for a minute.
fn due(history: History, allowance: WasteAllowance) -> Option<Time> {
    match history.at(60_000).judge(NeverWasted::within(allowance)) {
        Verdict::Broken { at, .. } => Some(at),
        _ => None,
    }
}

fn held() -> History {
    History::new().owners(1, [1]).takes(1, 1, None)
}

/// Client 1 releases the lock at 1 s, and the servers keep its grant.
fn leaked() -> History {
    held().at(1_000).releases(1, 1)
}

fn outage(history: History, node: impl Into<NodeId> + Copy, from: u64, to: u64) -> History {
    history.at(from).host(node, FaultStarted).at(to).host(node, FaultEnded)
}

#[test]
fn a_released_grant_must_end_within_the_allowance() {
    let prompt = leaked().at(2_000).owners(1, []).at(9_000);
    assert_eq!(prompt.judge(NeverWasted::within(POLLING)), Verdict::Held);
    let late = leaked().at(2_001).owners(1, []);
    assert!(late.breaks_on_the_way(NeverWasted::within(POLLING)));
    assert_eq!(
        late.violation_of(NeverWasted::within(POLLING)),
        "2.000 s: the servers record c1 as the owner of L1, which it has not held since 1.000 s, \
         although it is running and connected"
    );
}

#[test]
fn a_new_request_does_not_excuse_an_abandoned_grant() {
    let abandoned = || History::new().acquires(1, 1).refused(1, 1).at(10).owners(1, [1]);
    assert_eq!(due(abandoned().at(500).acquires(1, 1), POLLING), Some(millis(1_010)));
    assert_eq!(due(abandoned().at(500).takes(1, 1, None), POLLING), None);
}

#[test]
fn a_hold_a_dead_owner_and_the_margin_of_a_lost_lease_are_not_waste() {
    assert_eq!(due(held(), POLLING), None);
    assert_eq!(due(held().takes(1, 1, None).releases(1, 1), POLLING), None, "an inner release");
    assert_eq!(due(leaked().at(1_500).crashes(1).starts(1), POLLING), None);
    assert_eq!(due(held().lost(1, 1), POLLING), None);
    let retaken = held().owners(1, []).lost(1, 1).at(5).owners(1, [1]);
    assert_eq!(due(retaken, POLLING), Some(millis(1_005)));
}

#[test]
fn the_allowance_restarts_after_a_pause() {
    let client = ClientId(1);
    let paused = leaked().host(client, FaultStarted).pauses(1);
    let resumed = paused.at(16_000).resumes(1).host(client, FaultEnded);
    assert_eq!(due(resumed, POLLING), Some(millis(17_000)));
}

#[test]
fn the_allowance_after_an_outage_covers_the_backoff() {
    let (client, server) = (ClientId(1), ServerId(1));
    assert_eq!(due(outage(leaked(), client, 1_000, 5_000), POLLING), Some(millis(10_000)));
    assert_eq!(due(outage(leaked(), server, 1_000, 5_000), POLLING), Some(millis(10_000)));
    let twice = outage(outage(leaked(), client, 1_000, 5_000), client, 8_000, 8_100);
    assert_eq!(due(twice, POLLING), Some(millis(16_200)), "the second one stops a retransmission");
    let (recovery, fault_delay) = (Duration::from_secs(2), Duration::from_secs(3));
    let slow = WasteAllowance { recovery, fault_delay, ..POLLING };
    assert_eq!(due(outage(leaked(), client, 1_000, 5_000), slow), Some(millis(13_000)));
    assert_eq!(due(outage(leaked(), server, 1_000, 5_000), slow), Some(millis(15_000)));
}

#[test]
fn a_fault_excuses_neither_earlier_waste_nor_another_client() {
    assert_eq!(
        due(leaked().at(2_500).host(ServerId(1), FaultStarted), POLLING),
        Some(millis(2_000))
    );
    let other = || leaked().host(ClientId(2), FaultStarted);
    assert_eq!(due(other(), POLLING), Some(millis(2_000)));
    assert_eq!(due(other(), WasteAllowance { among_peers: true, ..POLLING }), None);
}

#[test]
fn a_free_lock_must_go_to_a_queued_client() {
    let freed = || held().acquires(2, 1).at(5_000).owners(1, []);
    assert_eq!(
        freed().at(6_001).owners(1, [2]).violation_of(NeverWasted::within(QUEUEING)),
        "6.000 s: L1 has had no owner since 5.000 s, although c2 is queued for it and connected"
    );
    assert_eq!(due(freed().at(7_000).refused(2, 1), QUEUEING), Some(millis(6_000)), "a timeout");
    assert_eq!(due(freed().at(6_000).owners(1, [2]).granted(2, 1, None), QUEUEING), None);
    assert_eq!(due(freed().at(5_500).refused(2, 1), QUEUEING), None);
    assert_eq!(due(freed(), POLLING), None);
    assert_eq!(due(held().acquires(2, 1).acquires(2, 2), QUEUEING), None, "a set waits for L1");
}

#[test]
fn it_needs_an_allowance_and_a_grant_without_faults() {
    assert!(is_idle(&leaked().at(60_000).judge(NeverWasted::default())));
    let lossy = History::new().host(ServerId(1), FaultStarted).owners(1, [1]).at(60_000);
    assert!(is_idle(&lossy.judge(NeverWasted::within(POLLING))));
}
