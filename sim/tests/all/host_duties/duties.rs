//! Tests of a host's obligations, numbered as in the contract.
//!
//! The protocol under test is a probe. Its server follows a script and reports what happens to it
//! in text messages to client 1, which the tests read from the trace. Every host runs the same
//! tests. Faults are triggered by the probe's own events, so they occur between the same two
//! effects on every host.

use locklab_contract::contract::{Milestone, Trigger};
use locklab_contract::prelude::*;
use locklab_sim::fault::{
    Crash, DiskLie, DiskLoss, DiskStall, Fault, FaultDuration, FaultSpec, Pause, StrikeTime,
    Target, Targets,
};
use locklab_sim::network::{Delay, Network};
use locklab_sim::outcome::{RunOutcome, TraceEvent};
use locklab_sim::{AfterPause, Plan};
use serde::{Deserialize, Serialize};

/// A function that runs the probe on some host.
pub(crate) type Host<'a> = &'a dyn Fn(Script, Plan) -> RunOutcome;

/// The actions of the probe's server.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub(crate) enum Script {
    /// Writes 1, syncs and writes 2, and sends a message after each action.
    WriteSyncWrite,
    /// Arms timers for 1.5 s and 1 s. The client's message arrives before either fires.
    TwoTimersAndAWord,
    /// Arms one timer for 0.5 s and then again for 1 s.
    ArmTwice,
    /// Requests a clock reading and then a random number in the same step.
    AskTwice,
    /// Writes 1 when the client's message arrives, and then replies.
    KeepTheWord,
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub(crate) struct Probe(pub(crate) Script);

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub(crate) enum Word {
    Said(String),
    Poke,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Kept(Vec<u32>);

impl Disk for Kept {
    type Change = u32;

    fn apply(&mut self, change: u32) {
        self.0.push(change);
    }
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(crate) struct Server {
    script: Script,
    kept: Kept,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub(crate) enum Alarm {
    Early,
    Late,
}

fn say(fx: &mut Effects<Server>, word: impl Into<String>) {
    fx.send(ClientId(1), Word::Said(word.into()));
}

const MILLISECOND: Duration = Duration::from_millis(1);

impl Node for Server {
    type Message = Word;
    type Timer = Alarm;
    type Disk = Kept;

    fn step(&mut self, input: InputOf<Self>, fx: &mut Effects<Self>) {
        match input {
            Input::Started(Incarnation(life)) => {
                say(fx, format!("life {life} with {:?}", self.kept.0));
                if life == 1 {
                    self.begin(fx);
                }
            }
            Input::Message { .. } if self.script == Script::KeepTheWord => {
                fx.write(1);
                say(fx, "kept");
            }
            Input::Message { .. } => say(fx, "a word"),
            Input::Fired(alarm) => say(fx, format!("{alarm:?}")),
            Input::Clock(..) => say(fx, "clock"),
            Input::Drawn(_) => say(fx, "drawn"),
            Input::Command(_) => {}
        }
    }
}

impl Server {
    fn begin(&mut self, fx: &mut Effects<Self>) {
        match self.script {
            Script::WriteSyncWrite => {
                fx.write(1);
                say(fx, "wrote 1");
                fx.notify(Milestone::Began);
                fx.sync();
                say(fx, "synced");
                fx.write(2);
                say(fx, "wrote 2");
                fx.notify(Milestone::Prepared);
                say(fx, "went on");
            }
            Script::TwoTimersAndAWord => {
                fx.arm(Alarm::Late, Clock::Monotonic, 1500 * MILLISECOND);
                fx.arm(Alarm::Early, Clock::Monotonic, 1000 * MILLISECOND);
                fx.notify(Milestone::Began);
            }
            Script::ArmTwice => {
                fx.arm(Alarm::Early, Clock::Monotonic, 500 * MILLISECOND);
                fx.arm(Alarm::Early, Clock::Monotonic, 1000 * MILLISECOND);
                fx.notify(Milestone::Began);
            }
            Script::AskTwice => {
                fx.read_clock(Clock::Wall);
                fx.draw(7);
                say(fx, "asked");
            }
            Script::KeepTheWord => fx.notify(Milestone::Began),
        }
    }
}

/// A client that sends one message to the server at startup.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(crate) struct Client;

impl Node for Client {
    type Message = Word;
    type Timer = Never;
    type Disk = ();

    fn step(&mut self, input: InputOf<Self>, fx: &mut Effects<Self>) {
        if let Input::Started(_) = input {
            fx.send(ServerId(1), Word::Poke);
        }
    }
}

impl Protocol for Probe {
    type Message = Word;
    type Server = Server;
    type Client = Client;

    fn name(&self) -> &'static str {
        match self.0 {
            Script::WriteSyncWrite => "probe-write-sync-write",
            Script::TwoTimersAndAWord => "probe-two-timers-and-a-word",
            Script::ArmTwice => "probe-arm-twice",
            Script::AskTwice => "probe-ask-twice",
            Script::KeepTheWord => "probe-keep-the-word",
        }
    }

    fn server(&self, _: ServerId, disk: &Kept) -> Server {
        Server { script: self.0, kept: disk.clone() }
    }

    fn client(&self, _: ClientId, _: &()) -> Client {
        Client
    }

    fn owners(&self, _: Servers<'_, Self>, _: LockId) -> Vec<Owner> {
        Vec::new()
    }
}

/// Returns the plan that all these tests use, with these faults.
pub(crate) fn plan(faults: Vec<Fault>) -> Plan {
    Plan {
        clients: 1,
        network: Network { delay: Delay::Constant(5 * MILLISECOND), ..Default::default() },
        sync_time: 2 * MILLISECOND,
        faults,
        heal_at: Duration::from_secs(3),
        settle: Duration::from_secs(1),
        ..Plan::default()
    }
}

/// Returns an injection time immediately after the first occurrence of this event.
fn when(event: Trigger) -> StrikeTime {
    StrikeTime::Event { event, nth: 1, at: Targets::default(), after: Duration::ZERO }
}

fn crash(event: Trigger, disk: DiskLoss) -> Fault {
    let lasting = FaultDuration::For(100 * MILLISECOND);
    let target = Target::Server(ServerId(1)).into();
    Fault {
        when: when(event),
        kind: FaultSpec::Crash(Crash { target, lasting, disk, flush: false }),
    }
}

/// Returns the text of the server's messages, in order.
fn words(outcome: &RunOutcome) -> Vec<String> {
    let said = outcome.trace.iter().filter_map(|traced| match &traced.what {
        TraceEvent::Sent { from: NodeId::Server(_), message, .. } => {
            Some(message.split('"').nth(1).unwrap_or_default().to_owned())
        }
        _ => None,
    });
    said.collect()
}

/// Like `words`, but omits the reply to the client, which may be sent at any time.
fn words_of_its_own(outcome: &RunOutcome) -> Vec<String> {
    words(outcome).into_iter().filter(|word| word != "a word").collect()
}

pub(crate) fn duty_1_a_crash_after_a_sync_loses_only_what_came_after(run: Host<'_>) {
    let faults = vec![crash(Trigger::Prepared, DiskLoss::UnsyncedLost)];
    let outcome = run(Script::WriteSyncWrite, plan(faults));
    let expected = ["life 1 with []", "wrote 1", "synced", "wrote 2", "life 2 with [1]"];
    assert_eq!(words_of_its_own(&outcome), expected);
}

pub(crate) fn duty_1_a_crash_before_the_sync_keeps_back_every_later_effect(run: Host<'_>) {
    let outcome =
        run(Script::WriteSyncWrite, plan(vec![crash(Trigger::Began, DiskLoss::UnsyncedLost)]));
    let expected = ["life 1 with []", "wrote 1", "life 2 with []"];
    assert_eq!(words_of_its_own(&outcome), expected);
}

pub(crate) fn duty_1_what_reached_the_system_survives_a_crash_of_the_process(run: Host<'_>) {
    let outcome = run(Script::WriteSyncWrite, plan(vec![crash(Trigger::Began, DiskLoss::Kept)]));
    let expected = ["life 1 with []", "wrote 1", "life 2 with [1]"];
    assert_eq!(words_of_its_own(&outcome), expected);
}

pub(crate) fn duty_1_a_disk_that_lies_loses_what_it_said_was_durable(run: Host<'_>) {
    let target = Target::Server(ServerId(1));
    let lie =
        FaultSpec::DiskLie(DiskLie { target: target.into(), lasting: FaultDuration::UntilHeal });
    let lie = Fault { when: when(Trigger::Began), kind: lie };
    let faults = vec![lie, crash(Trigger::Prepared, DiskLoss::UnsyncedLost)];
    let outcome = run(Script::WriteSyncWrite, plan(faults));
    let expected = ["life 1 with []", "wrote 1", "synced", "wrote 2", "life 2 with []"];
    assert_eq!(words_of_its_own(&outcome), expected);
}

pub(crate) fn duty_1_a_disk_that_stalls_keeps_back_what_follows_a_write(run: Host<'_>) {
    let stall = 500 * MILLISECOND;
    let target = Target::Server(ServerId(1)).into();
    let kind = FaultSpec::DiskStall(DiskStall { target, lasting: FaultDuration::For(stall) });
    let outcome = run(Script::KeepTheWord, plan(vec![Fault { when: when(Trigger::Began), kind }]));
    assert_eq!(words(&outcome), ["life 1 with []", "kept"]);
    let injected = outcome.hits[0].injected.expect("it struck");
    let kept = outcome.trace.iter().find_map(|traced| match &traced.what {
        TraceEvent::Sent { message, .. } if message.contains("kept") => Some(traced.at),
        _ => None,
    });
    let waited = kept.expect("it was said").since(injected);
    assert!(waited >= stall, "it was said after {waited:?}");
    assert!(outcome.hits[0].count > 0, "the write was kept back");
}

/// Returns the messages of a server that is paused while two timers become due and a message
/// arrives.
pub(crate) fn after_a_pause(run: Host<'_>, after_pause: AfterPause) -> Vec<String> {
    let target = Target::Server(ServerId(1));
    let lasting = FaultDuration::For(2000 * MILLISECOND);
    let kind = FaultSpec::Pause(Pause { target: target.into(), lasting });
    let pause = Fault { when: when(Trigger::Began), kind };
    let outcome = run(Script::TwoTimersAndAWord, Plan { after_pause, ..plan(vec![pause]) });
    assert!(outcome.hits[0].count > 0, "something was withheld");
    words(&outcome)
}

pub(crate) fn duty_2_after_a_pause_timers_come_first_if_asked_for(run: Host<'_>) {
    let words = after_a_pause(run, AfterPause::TimersFirst);
    assert_eq!(words, ["life 1 with []", "Early", "Late", "a word"]);
}

pub(crate) fn duty_2_after_a_pause_messages_come_first_if_asked_for(run: Host<'_>) {
    let words = after_a_pause(run, AfterPause::MessagesFirst);
    assert_eq!(words, ["life 1 with []", "a word", "Early", "Late"]);
}

pub(crate) fn duty_2_without_a_pause_a_message_comes_when_it_comes(run: Host<'_>) {
    let calm = run(Script::TwoTimersAndAWord, plan(Vec::new()));
    assert_eq!(words(&calm), ["life 1 with []", "a word", "Early", "Late"]);
}

/// Returns the server's last message in a run in which it crashes after both writes.
fn last_word(run: Host<'_>, disk: DiskLoss) -> Option<String> {
    let outcome = run(Script::WriteSyncWrite, plan(vec![crash(Trigger::Prepared, disk)]));
    words_of_its_own(&outcome).pop()
}

pub(crate) fn duty_3_a_restarted_node_has_its_disk(run: Host<'_>) {
    assert_eq!(last_word(run, DiskLoss::Kept).as_deref(), Some("life 2 with [1, 2]"));
}

pub(crate) fn duty_3_a_node_with_a_wiped_disk_has_nothing(run: Host<'_>) {
    assert_eq!(last_word(run, DiskLoss::Wiped).as_deref(), Some("life 2 with []"));
}

pub(crate) fn duty_3_a_restarted_node_has_no_timers(run: Host<'_>) {
    let timers = run(Script::ArmTwice, plan(vec![crash(Trigger::Began, DiskLoss::Kept)]));
    assert_eq!(words_of_its_own(&timers), ["life 1 with []", "life 2 with []"]);
}

pub(crate) fn duty_4_arming_an_armed_timer_replaces_it(run: Host<'_>) {
    let outcome = run(Script::ArmTwice, plan(Vec::new()));
    let fired = outcome.trace.iter().filter_map(|traced| match traced.what {
        TraceEvent::Fired { node: NodeId::Server(_), .. } => Some(traced.at.0),
        _ => None,
    });
    let fired: Vec<u64> = fired.collect();
    assert_eq!(fired.len(), 1);
    assert!(fired[0] >= 1_000_000_000, "it fired at {}", fired[0]);
}

pub(crate) fn duty_6_answers_are_the_next_inputs_in_order(run: Host<'_>) {
    let outcome = run(Script::AskTwice, plan(Vec::new()));
    assert_eq!(words(&outcome), ["life 1 with []", "asked", "clock", "drawn", "a word"]);
}

/// A test of one obligation on a host.
pub(crate) type Duty = fn(Host<'_>);

/// Builds an array that pairs each test with its name.
macro_rules! duties {
    ($($duty:ident),* $(,)?) => {
        [$((stringify!($duty), $duty as Duty)),*]
    };
}

pub(crate) const DUTIES: [(&str, Duty); 13] = duties![
    duty_1_a_crash_after_a_sync_loses_only_what_came_after,
    duty_1_a_crash_before_the_sync_keeps_back_every_later_effect,
    duty_1_what_reached_the_system_survives_a_crash_of_the_process,
    duty_1_a_disk_that_lies_loses_what_it_said_was_durable,
    duty_1_a_disk_that_stalls_keeps_back_what_follows_a_write,
    duty_2_after_a_pause_timers_come_first_if_asked_for,
    duty_2_after_a_pause_messages_come_first_if_asked_for,
    duty_2_without_a_pause_a_message_comes_when_it_comes,
    duty_3_a_restarted_node_has_its_disk,
    duty_3_a_node_with_a_wiped_disk_has_nothing,
    duty_3_a_restarted_node_has_no_timers,
    duty_4_arming_an_armed_timer_replaces_it,
    duty_6_answers_are_the_next_inputs_in_order,
];
