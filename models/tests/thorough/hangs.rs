//! Hangs of Raft that a third server or a timer hides, and preludes that fail.

use locklab_contract::contract::{Effect, Event, ServerStates};
use locklab_contract::model::{CrashingNodes, Landmark, ModelConfig};
use locklab_contract::prelude::*;
use locklab_contract::system::SystemTimer;
use locklab_models::{CheckOutcome, Limits, ModelCheck};
use locklab_protocols::locks::raft::lock_table::{Answer, Reply};
use locklab_protocols::locks::raft::message::RaftMessage;
use locklab_protocols::locks::raft::{
    Raft, RaftClient, RaftClientTimer, RaftDisk, RaftServer, RaftSettings, RaftTimer, models,
};

const LIMITS: Limits = Limits { threads: 1, breadth: 200_000, states: 1 };

/// Raft, with servers that have one flaw.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
enum Flaw {
    None,
    /// A server ignores a refusal of its pre-vote, and with it the voter's later term.
    IgnoresRefusals,
    /// The leader does not tell a waiter of its grant. The waiter finds out when it polls.
    WakesNobody,
    /// The same, and the leader answers no polls. The waiter finds out when it times out.
    WakesNobodyAndIgnoresPolls,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Server(RaftServer, Flaw);

impl Node for Server {
    type Message = RaftMessage;
    type Timer = RaftTimer;
    type Disk = RaftDisk;

    fn step(&mut self, input: InputOf<Self>, fx: &mut Effects<Self>) {
        let is_ignored = match (&input, self.1) {
            (Input::Message { body: RaftMessage::Vote(vote), .. }, Flaw::IgnoresRefusals) => {
                vote.pre_vote && !vote.granted
            }
            (Input::Message { body, .. }, Flaw::WakesNobodyAndIgnoresPolls) => {
                matches!(body, RaftMessage::Query(_))
            }
            _ => false,
        };
        let mut all = Effects::<Self>::default();
        if !is_ignored {
            self.0.step(input, &mut all);
        }
        let is_silent = matches!(self.1, Flaw::WakesNobody | Flaw::WakesNobodyAndIgnoresPolls);
        let mut has_freed = false;
        for effect in all.drain() {
            has_freed |=
                matches!(effect, Effect::Notify(Event::Lease(LeaseEvent::Released { .. })));
            let grants = matches!(
                effect,
                Effect::Send {
                    body: RaftMessage::Reply(Reply::Answer { answer: Answer::Granted { .. }, .. }),
                    ..
                }
            );
            if !(is_silent && has_freed && grants) {
                fx.push(effect);
            }
        }
    }
}

struct Inner<'a>(Servers<'a, Flaw>);

impl ServerStates<RaftServer> for Inner<'_> {
    fn count(&self) -> usize {
        self.0.count()
    }

    fn state(&self, id: ServerId) -> Option<&RaftServer> {
        self.0.get(id).map(|server| &server.0)
    }
}

fn raft() -> Raft {
    Raft { servers: 3, settings: RaftSettings { first_leader: 1, ..RaftSettings::default() } }
}

impl Protocol for Flaw {
    type Message = RaftMessage;
    type Server = Server;
    type Client = RaftClient;

    fn name(&self) -> &'static str {
        "flawed"
    }

    fn servers(&self) -> usize {
        3
    }

    fn server(&self, id: ServerId, disk: &RaftDisk) -> Server {
        Server(raft().server(id, disk), *self)
    }

    fn client(&self, id: ClientId, (): &()) -> RaftClient {
        raft().client(id, &())
    }

    fn owners(&self, servers: Servers<'_, Self>, lock: LockId) -> Vec<Owner> {
        raft().owners(Servers::of_states(&Inner(servers)), lock)
    }

    fn has_account(&self, servers: Servers<'_, Self>) -> bool {
        raft().has_account(Servers::of_states(&Inner(servers)))
    }

    fn in_role(&self, role: Role, servers: Servers<'_, Self>) -> Vec<ServerId> {
        raft().in_role(role, Servers::of_states(&Inner(servers)))
    }

    fn promises(&self) -> Vec<Promise> {
        raft().promises()
    }

    /// States nothing for the flaw that the continuations must find.
    fn unfinished_work(&self, all: Servers<'_, Self>, clients: &[&RaftClient]) -> Option<String> {
        let work = raft().unfinished_work(Servers::of_states(&Inner(all)), clients);
        work.filter(|_| *self != Self::WakesNobodyAndIgnoresPolls)
    }

    fn is_call_timeout(&self, timer: &RaftClientTimer) -> bool {
        raft().is_call_timeout(timer)
    }
}

/// Returns the reason why `progress` is violated, if it is.
fn hang(config: ModelConfig<Flaw>) -> Option<String> {
    let config = ModelConfig { watch: vec![Guarantee::Progress], ..config };
    match config.erased().check(LIMITS, &mut |_| true).outcomes.remove(0).1 {
        CheckOutcome::Exhausted { .. } => None,
        CheckOutcome::Broken { reason, .. } => Some(reason),
        undecided => panic!("{undecided:?}"),
    }
}

#[test]
fn any_two_servers_must_elect_a_leader() {
    let config = |flaw, minority_starts| {
        let config = ModelConfig::up_to_faults(flaw, 1, 2).with_one_crash(CrashingNodes::Servers);
        ModelConfig { minority_starts, ..config.with_acquires(1, 1) }
    };
    assert_eq!(hang(config(Flaw::None, usize::MAX)), None);
    let reason = hang(config(Flaw::IgnoresRefusals, usize::MAX)).expect("a hang");
    for part in ["down for good", "no server becomes the leader", "granted: false, pre_vote: true"]
    {
        assert!(reason.contains(part), "{reason}");
    }
}

#[test]
fn neither_a_poll_nor_a_timeout_hides_a_lost_wake_up() {
    let config = |flaw| ModelConfig::up_to_faults(flaw, 2, 0).with_acquires(1, 2);
    assert_eq!(hang(config(Flaw::None)), None);
    let reason = hang(config(Flaw::WakesNobody)).expect("unfinished work");
    assert!(reason.contains("is not told that it holds L1"), "{reason}");
    let reason = hang(config(Flaw::WakesNobodyAndIgnoresPolls)).expect("a hang");
    assert!(reason.contains("is never granted the lock from here on, in"), "{reason}");
}

/// Returns why a configuration of Raft cannot be checked.
fn failure(config: &ModelConfig<Raft>) -> String {
    match config.erased().check(LIMITS, &mut |_| true).outcomes.remove(0).1 {
        CheckOutcome::Failed { reason } => reason,
        other => panic!("{other:?}"),
    }
}

#[test]
fn a_prelude_that_misses_its_condition_leaves_the_result_unknown() {
    let mut config = models::figure_8();
    let stages = &mut config.prelude.as_mut().expect("a prelude").stages;
    stages[1].links.clear();
    let reason = failure(&config);
    assert!(reason.contains("never happens that a server that campaigns is elected"), "{reason}");

    let stages = &mut config.prelude.as_mut().expect("a prelude").stages;
    stages[1].timer = Some((ServerId(3).into(), SystemTimer::Server(RaftTimer::Heartbeat)));
    let reason = failure(&config);
    assert!(reason.contains("s3 has not armed its timer `Heartbeat`"), "{reason}");
}

#[test]
fn a_panic_in_a_condition_leaves_the_result_unknown() {
    let mut config = models::figure_8();
    config.landmarks.push(Landmark::new("anything", |_| panic!("a state that it does not expect")));
    let reason = failure(&config);
    assert!(reason.contains("a state that it does not expect"), "{reason}");
}
