//! Tests of faults triggered by events that no node reports (elections and sessions), and of
//! renewal loss.

use locklab_contract::contract::Trigger;
use locklab_contract::id::{ClientId, NodeId};
use locklab_protocols::locks::raft::Raft;
use locklab_sim::fault::{
    Crash, DiskLoss, EndSession, Fault, FaultDuration, FaultSpec, Pause, RenewalLoss, StrikeTime,
    Target, Targets,
};
use locklab_sim::outcome::{Fate, RunOutcome, TraceEvent};
use locklab_sim::{Plan, Recording, run};
use std::time::Duration;

const SECOND: Duration = Duration::from_secs(1);

fn run_with(faults: Vec<Fault>) -> RunOutcome {
    run(&Raft::default(), &Plan { faults, ..Plan::default() }, 3, Recording::Everything)
}

fn at(event: Trigger, nth: u32, kind: impl Into<FaultSpec>) -> Fault {
    let (at, after) = (Targets::default(), Duration::ZERO);
    Fault { when: StrikeTime::Event { event, nth, at, after }, kind: kind.into() }
}

#[test]
fn a_fault_can_be_triggered_by_a_new_leader() {
    let dies = Crash {
        target: Target::Subject.into(),
        lasting: FaultDuration::For(SECOND),
        disk: DiskLoss::Kept,
        flush: false,
    };
    let outcome = run_with([1, 2].map(|nth| at(Trigger::Leads, nth, dies.clone())).to_vec());
    let (mut leads, mut injected) = (Vec::new(), Vec::new());
    for traced in &outcome.trace {
        match &traced.what {
            TraceEvent::Lead { leaders } => leads.clone_from(leaders),
            TraceEvent::FaultBegins { nodes, .. } => injected.push((leads.clone(), nodes.clone())),
            _ => {}
        }
    }
    assert_eq!(injected.len(), 2, "the second server to lead dies, too");
    for (leads, nodes) in injected {
        assert_eq!(leads.into_iter().map(NodeId::Server).collect::<Vec<_>>(), nodes);
    }
}

#[test]
fn a_fault_can_be_triggered_when_a_session_ends_or_opens() {
    let (target, lasting) =
        (Targets::from(Target::Client(ClientId(2))), FaultDuration::For(SECOND / 100));
    let ends = EndSession { target, lasting };
    let ends = Fault { when: StrikeTime::At(5 * SECOND), kind: ends.into() };
    let stops = Pause { target: Target::Subject.into(), lasting };
    // Each of three clients has a session, and the one whose session ends opens another.
    let (ended, opened) = (Trigger::SessionEnded, Trigger::SessionOpened);
    let outcome = run_with(vec![ends, at(ended, 1, stops.clone()), at(opened, 4, stops)]);
    let begins = outcome.trace.iter().filter_map(|traced| match &traced.what {
        TraceEvent::FaultBegins { fault, nodes, .. } => Some((*fault, nodes.clone())),
        _ => None,
    });
    let second = vec![NodeId::Client(ClientId(2))];
    assert_eq!(begins.collect::<Vec<_>>(), [0, 1, 2].map(|fault| (fault, second.clone())));
}

#[test]
fn renewal_loss_drops_only_renewals_from_the_targeted_client() {
    let (first, second) = (NodeId::Client(ClientId(1)), NodeId::Client(ClientId(2)));
    let from = Targets::from(Target::Client(ClientId(1)));
    let kind =
        RenewalLoss { from, to: Targets::default(), lasting: FaultDuration::For(20 * SECOND) };
    let outcome = run_with(vec![Fault { when: StrikeTime::At(2 * SECOND), kind: kind.into() }]);
    let sent = |lost: bool| -> Vec<(NodeId, bool)> {
        let sent = outcome.trace.iter().filter_map(|traced| match &traced.what {
            TraceEvent::Sent { from, message, fate, .. } if (*fate == Fate::Lost) == lost => {
                Some((*from, message.contains("KeepAlive")))
            }
            _ => None,
        });
        sent.collect()
    };
    let lost = sent(true);
    assert!(!lost.is_empty() && lost.iter().all(|sent| *sent == (first, true)), "{lost:?}");
    assert!(sent(false).contains(&(second, true)), "the others renew");
}
