//! Tests of how one application handles each input in each phase of a critical section.

mod arrivals;

use super::*;
use crate::contract::{Completion, Effect, Event, TimerExpiry};
use crate::id::NodeId;
use crate::storage::{StorageOperation, StorageReply};
use std::time::Duration;

const OWNER: Owner = Owner { client: ClientId(1), incarnation: Incarnation(1) };
const BEGIN: AppInput = Input::Fired(AppTimer::Begin);
const WORKED: AppInput = Input::Fired(AppTimer::Worked);
const WRITE: AppInput = Input::Fired(AppTimer::Write);
const REPEAT: AppInput = Input::Fired(AppTimer::Repeat);

/// Formats the output of a step as text, with a short phrase for each effect.
fn words(out: AppOutput) -> String {
    let mut words = Vec::new();
    for effect in out.effects.as_slice() {
        words.push(match effect {
            Effect::Send { body: StorageMessage::Request(request), .. } => {
                let Request { number, lock, token, operation, .. } = *request;
                let token = token.map_or_else(String::new, |token| format!(" with {}", token.0));
                match operation {
                    StorageOperation::Read => format!("#{number} read {}{token}", lock.0),
                    StorageOperation::Write { based_on } => {
                        format!("#{number} write {} on {}{token}", lock.0, based_on.0)
                    }
                }
            }
            Effect::Arm { timer, when: TimerExpiry::At(reading), .. } => {
                format!("{timer:?} is armed for {}", reading.0)
            }
            Effect::Arm { timer, .. } => format!("{timer:?} is armed"),
            Effect::Disarm(timer) => format!("{timer:?} is stopped"),
            Effect::Draw(choices) => format!("draws below {choices}"),
            Effect::Notify(Event::Work(event)) => match event {
                WorkEvent::Acquires { lock } => format!("asks for {}", lock.0),
                WorkEvent::Releases { lock } => format!("frees {}", lock.0),
                WorkEvent::Checked { lock } => format!("checks {}", lock.0),
                WorkEvent::Acknowledged { lock, version } => {
                    format!("{} has version {}", lock.0, version.0)
                }
                WorkEvent::Chooses { lock, mode } => format!("chooses {mode} for {}", lock.0),
                WorkEvent::Arrived { late } => format!("a section arrived {late:?} ago"),
                WorkEvent::Begins => "begins".to_owned(),
                WorkEvent::Due { lock, number } => format!("{} is due for {number}", lock.0),
                WorkEvent::Runs { lock, number } => format!("runs {} for {number}", lock.0),
                WorkEvent::Skips { lock } => format!("gives {} up", lock.0),
                WorkEvent::ContinuesAfterLoss { lock } => format!("continues without {}", lock.0),
                WorkEvent::StopsAfterLoss { lock } => format!("stops without {}", lock.0),
            },
            Effect::ReadClock(clock) => format!("reads {clock:?}"),
            other => panic!("an application does not {other:?}"),
        });
    }
    for command in out.commands {
        words.push(match command {
            Command::Acquire { locks } => {
                let mode = match locks.mode() {
                    Mode::Exclusive => String::new(),
                    mode => format!(" ({mode})"),
                };
                let locks = locks.iter().map(|lock| lock.0).collect::<Vec<u32>>();
                format!("ACQUIRE {locks:?}{mode}")
            }
            Command::Release { lock } => format!("RELEASE {}", lock.0),
        });
    }
    words.extend(out.asks.map(|lock| format!("ASK {}", lock.0)));
    words.join(", ")
}

struct Harness(Application);

impl Harness {
    fn new(workload: Workload, takes_sets: bool) -> Self {
        let mut harness = Self(Application::new(OWNER.client, Arc::new(workload), takes_sets));
        assert_eq!(harness.step(Input::Started(OWNER.incarnation)), "Begin is armed");
        harness
    }

    fn step(&mut self, input: AppInput) -> String {
        let mut out = AppOutput::default();
        self.0.step(input, &mut out);
        words(out)
    }

    fn hear(&mut self, event: LockEvent) -> String {
        let mut out = AppOutput::default();
        self.0.on_lock_event(event, &mut out);
        words(out)
    }

    fn granted(&mut self, lock: u32, token: u64) -> String {
        self.hear(LockEvent::Granted { lock: LockId(lock), token: Some(Token(token)) })
    }

    fn refused(&mut self, lock: u32) -> String {
        self.hear(LockEvent::Refused { lock: LockId(lock), definite: true })
    }

    fn lost(&mut self, lock: u32) -> String {
        self.hear(LockEvent::Lost { lock: LockId(lock) })
    }

    fn released(&mut self, lock: u32) -> String {
        self.hear(LockEvent::Released { lock: LockId(lock), outcome: Completion::Done })
    }

    fn told(&mut self, number: u64, reply: StorageReply) -> String {
        self.step(Input::Message {
            from: NodeId::Storage,
            body: StorageMessage::Reply { owner: OWNER, number, reply },
        })
    }

    /// Asserts that none of these inputs changes anything.
    fn ignores(&mut self, phase: &str, inputs: &[AppInput]) {
        for input in inputs {
            let before = self.0.clone();
            assert_eq!(self.step(input.clone()), "", "{phase}: {input:?}");
            assert_eq!(self.0, before, "{phase}: {input:?}");
        }
    }

    /// Asserts that none of these events changes anything.
    fn is_deaf(&mut self, phase: &str, events: &[LockEvent]) {
        for event in events {
            let before = self.0.clone();
            assert_eq!(self.hear(*event), "", "{phase}: {event:?}");
            assert_eq!(self.0, before, "{phase}: {event:?}");
        }
    }
}

fn one_section() -> Workload {
    Workload { sections: Some(1), ..Workload::default() }
}

/// Stale timers, replies to earlier requests and outdated client events may arrive at any time.
#[test]
fn stale_timers_replies_and_events_change_nothing() {
    let lock = LockId(1);
    let refused = LockEvent::Refused { lock, definite: true };
    let released = LockEvent::Released { lock, outcome: Completion::Done };
    let lost = LockEvent::Lost { lock };
    let drawn = || Input::Drawn(0);
    let reply = |number, reply| Input::Message {
        from: NodeId::Storage,
        body: StorageMessage::Reply { owner: OWNER, number, reply },
    };
    let value = |number| reply(number, StorageReply::Value(Version(9)));

    let mut harness = Harness::new(one_section(), false);
    harness.ignores("thinking", &[WORKED, WRITE, REPEAT, value(1)]);
    harness.is_deaf("thinking", &[refused, released, lost]);
    assert_eq!(harness.step(BEGIN), "asks for 1, ACQUIRE [1]");
    harness.ignores("acquiring", &[BEGIN, WORKED, WRITE, REPEAT, drawn(), value(1)]);
    harness.is_deaf("acquiring", &[released, lost]);
    assert_eq!(harness.granted(1, 5), "#1 read 1 with 5, Repeat is armed");
    harness.ignores("reading", &[BEGIN, WORKED, WRITE, drawn(), value(2)]);
    harness.is_deaf("reading", &[refused, released]);
    assert_eq!(harness.step(REPEAT), "#1 read 1 with 5, Repeat is armed");
    assert_eq!(
        harness.told(1, StorageReply::Value(Version(3))),
        "Repeat is stopped, Worked is armed"
    );
    harness.ignores("working", &[BEGIN, WRITE, REPEAT, drawn(), value(1)]);
    harness.is_deaf("working", &[refused, released]);
    assert_eq!(harness.step(WORKED), "checks 1, Write is armed");
    harness.ignores("committed", &[BEGIN, WORKED, REPEAT, drawn(), value(1)]);
    harness.is_deaf("committed", &[refused, released]);
    assert_eq!(harness.step(WRITE), "#2 write 1 on 3 with 5, Repeat is armed");
    harness.ignores("writing", &[BEGIN, WORKED, WRITE, drawn(), value(1)]);
    harness.is_deaf("writing", &[refused, released]);
    assert_eq!(harness.step(REPEAT), "#2 write 1 on 3 with 5, Repeat is armed");
    assert_eq!(
        harness.told(2, StorageReply::Written(Version(4))),
        "Repeat is stopped, 1 has version 4, Repeat is stopped, Worked is stopped, frees 1, RELEASE 1"
    );
    harness.ignores("releasing", &[BEGIN, WORKED, WRITE, REPEAT, drawn(), value(2)]);
    harness.is_deaf("releasing", &[refused]);
    assert_eq!(harness.released(1), "", "it was the last section");
    harness.ignores("finished", &[BEGIN, WORKED, WRITE, REPEAT, drawn(), value(2)]);
    harness.is_deaf("finished", &[refused, released, lost]);
}

/// A restarted client numbers its requests from 1 again, so it must ignore the storage's replies to
/// its previous incarnation in every phase.
#[test]
fn a_reply_to_a_previous_incarnation_is_ignored() {
    let next = Incarnation(OWNER.incarnation.0 + 1);
    let late = |number| {
        let reply = StorageReply::Value(Version(9));
        let body = StorageMessage::Reply { owner: OWNER, number, reply };
        Input::Message { from: NodeId::Storage, body }
    };
    let mut harness = Harness(Application::new(OWNER.client, Arc::new(one_section()), false));
    assert_eq!(harness.step(Input::Started(next)), "Begin is armed");
    harness.step(BEGIN);
    assert_eq!(harness.granted(1, 7), "#1 read 1 with 7, Repeat is armed");
    harness.ignores("reading", &[late(1)]);
    let own = |number, reply| {
        let owner = Owner { incarnation: next, ..OWNER };
        let body = StorageMessage::Reply { owner, number, reply };
        Input::Message { from: NodeId::Storage, body }
    };
    let read = own(1, StorageReply::Value(Version(3)));
    assert_eq!(harness.step(read), "Repeat is stopped, Worked is armed");
    harness.step(WORKED);
    assert_eq!(harness.step(WRITE), "#2 write 1 on 3 with 7, Repeat is armed");
    harness.ignores("writing", &[late(2)]);
}

/// Returns a harness whose application holds one lock and works.
fn at_work() -> Harness {
    at_work_in(one_section())
}

fn at_work_in(workload: Workload) -> Harness {
    let mut harness = Harness::new(workload, false);
    harness.step(BEGIN);
    harness.granted(1, 5);
    harness.told(1, StorageReply::Value(Version(3)));
    harness
}

#[test]
fn a_lost_lock_ends_the_section_except_between_check_and_write() {
    let ends = "Repeat is stopped, Worked is stopped";
    let mut reading = Harness::new(one_section(), false);
    reading.step(BEGIN);
    reading.granted(1, 5);
    assert_eq!(reading.lost(1), ends);
    assert_eq!(reading.step(REPEAT), "", "it no longer waits for the read");

    let mut working = at_work();
    assert_eq!(working.lost(1), ends);

    let mut committed = at_work();
    committed.step(WORKED);
    assert_eq!(committed.lost(1), "");
    assert_eq!(committed.step(WRITE), "#2 write 1 on 3 with 5, Repeat is armed");
    let mut writing = committed;
    assert_eq!(writing.lost(1), ends);
    assert_eq!(writing.told(2, StorageReply::Written(Version(4))), "");

    let mut releasing = at_work();
    releasing.told(1, StorageReply::Value(Version(3)));
    releasing.step(WORKED);
    releasing.step(WRITE);
    releasing.told(2, StorageReply::Stale(Token(6)));
    assert_eq!(releasing.lost(1), "", "it waits for the answer to its release");
    assert_eq!(releasing.released(1), "");
}

#[test]
fn a_client_that_reacts_late_to_a_loss_writes_if_it_finishes_first() {
    let works_on = || {
        let workload = Workload { works_on: Duration::from_secs(5), ..one_section() };
        let mut harness = at_work_in(workload);
        assert_eq!(harness.lost(1), "continues without 1, Heeds is armed");
        harness
    };
    let mut heeds = works_on();
    let ends = "Repeat is stopped, Worked is stopped, Heeds is stopped, stops without 1";
    assert_eq!(heeds.step(Input::Fired(AppTimer::StopsWork)), ends);
    let mut writes = works_on();
    assert_eq!(writes.step(WORKED), "Write is armed", "it checks nothing");
    assert_eq!(writes.step(WRITE), "#2 write 1 on 3 with 5, Repeat is armed");
    assert_eq!(writes.step(Input::Fired(AppTimer::StopsWork)), "", "the write is on its way");
    assert_eq!(
        writes.told(2, StorageReply::Written(Version(4))),
        format!("Repeat is stopped, 1 has version 4, {ends}")
    );
}

#[test]
fn a_write_waits_for_its_ownership_check() {
    let asks = || {
        let mut harness = at_work_in(Workload { asks_owner: true, ..one_section() });
        assert_eq!(harness.step(WORKED), "ASK 1");
        harness.ignores("asking", &[WORKED, WRITE]);
        harness
    };
    let mut owner = asks();
    assert_eq!(owner.hear(LockEvent::Confirmed { lock: LockId(2) }), "", "it asked about another");
    assert_eq!(owner.hear(LockEvent::Confirmed { lock: LockId(1) }), "checks 1, Write is armed");
    assert_eq!(owner.step(WRITE), "#2 write 1 on 3 with 5, Repeat is armed");
    let mut other = asks();
    assert_eq!(other.lost(1), "Repeat is stopped, Worked is stopped", "it writes nothing");
}

#[test]
fn a_stale_token_ends_the_section() {
    let mut harness = Harness::new(one_section(), false);
    harness.step(BEGIN);
    harness.granted(1, 5);
    let gives_back = "Repeat is stopped, Repeat is stopped, Worked is stopped, frees 1, RELEASE 1";
    assert_eq!(harness.told(1, StorageReply::Stale(Token(6))), gives_back);
}

#[test]
fn an_unexpected_grant_is_released_immediately() {
    let mut harness = Harness::new(one_section(), false);
    assert_eq!(harness.granted(1, 5), "frees 1, RELEASE 1");
    harness.step(BEGIN);
    assert_eq!(harness.granted(2, 5), "frees 2, RELEASE 2", "another lock");
    assert_eq!(harness.refused(1), "Begin is armed");
    assert_eq!(harness.granted(1, 6), "frees 1, RELEASE 1");
    assert_eq!(harness.step(BEGIN), "asks for 1, ACQUIRE [1]");
    harness.granted(1, 7);
    assert_eq!(harness.granted(1, 8), "frees 1, RELEASE 1", "it has it");
}

#[test]
fn a_client_runs_the_configured_number_of_sections() {
    let mut harness = Harness::new(Workload { sections: Some(2), ..one_section() }, false);
    for (section, after) in [(0, "Begin is armed"), (1, "")] {
        harness.step(BEGIN);
        harness.granted(1, 5);
        harness.told(2 * section + 1, StorageReply::Value(Version(section)));
        harness.step(WORKED);
        harness.step(WRITE);
        harness.told(2 * section + 2, StorageReply::Written(Version(section + 1)));
        assert_eq!(harness.released(1), after);
    }
}

/// Takes two of three locks, each twice, in a random order.
#[test]
fn several_locks_are_acquired_one_by_one_and_released_in_reverse() {
    let workload =
        Workload { locks: 3, locks_at_once: 2, depth: 2, order: LockOrder::Own, ..one_section() };
    let mut harness = Harness::new(workload, false);
    assert_eq!(harness.step(BEGIN), "draws below 3");
    assert_eq!(harness.step(Input::Drawn(2)), "draws below 3");
    assert_eq!(
        harness.step(Input::Drawn(2)),
        "asks for 3, ACQUIRE [3]",
        "3 is taken, so 1 is next"
    );
    assert_eq!(harness.granted(3, 5), "asks for 3, ACQUIRE [3]");
    assert_eq!(harness.granted(3, 6), "asks for 1, ACQUIRE [1]");
    assert_eq!(harness.granted(1, 7), "asks for 1, ACQUIRE [1]");
    assert_eq!(harness.granted(1, 8), "#1 read 3 with 6, Repeat is armed");
    let reads_on = "Repeat is stopped, #2 read 1 with 8, Repeat is armed";
    assert_eq!(harness.told(1, StorageReply::Value(Version(10))), reads_on);
    assert_eq!(
        harness.told(2, StorageReply::Value(Version(20))),
        "Repeat is stopped, Worked is armed"
    );
    assert_eq!(harness.step(WORKED), "checks 3, checks 1, Write is armed");
    assert_eq!(harness.step(WRITE), "#3 write 3 on 10 with 6, Repeat is armed");
    assert_eq!(
        harness.told(3, StorageReply::Written(Version(11))),
        "Repeat is stopped, 3 has version 11, #4 write 1 on 20 with 8, Repeat is armed"
    );
    assert_eq!(
        harness.told(4, StorageReply::Written(Version(21))),
        "Repeat is stopped, 1 has version 21, Repeat is stopped, Worked is stopped, frees 1, RELEASE 1"
    );
    assert_eq!(harness.released(1), "frees 1, RELEASE 1");
    assert_eq!(harness.released(1), "frees 3, RELEASE 3");
    assert_eq!(harness.released(3), "frees 3, RELEASE 3");
    assert_eq!(harness.released(3), "");
}

/// The first lock is lost while the second is pending, so the late grant of the second is released.
#[test]
fn an_application_that_loses_a_lock_while_it_waits_for_the_next_stops() {
    let workload = Workload { locks: 2, locks_at_once: 2, ..Workload::default() };
    let mut harness = Harness::new(workload, false);
    assert_eq!(harness.step(BEGIN), "draws below 2");
    assert_eq!(harness.step(Input::Drawn(1)), "draws below 2");
    assert_eq!(harness.step(Input::Drawn(1)), "asks for 1, ACQUIRE [1]", "in the global order");
    assert_eq!(harness.granted(1, 5), "asks for 2, ACQUIRE [2]");
    assert_eq!(harness.lost(1), "Repeat is stopped, Worked is stopped");
    assert_eq!(harness.granted(2, 6), "frees 2, RELEASE 2");
    assert_eq!(
        harness.released(2),
        "Begin is armed",
        "the next section begins when all calls are over"
    );

    let workload = Workload { locks: 3, locks_at_once: 3, ..Workload::default() };
    let mut harness = Harness::new(workload, false);
    harness.step(BEGIN);
    for draw in 0..3 {
        harness.step(Input::Drawn(draw));
    }
    harness.granted(1, 5);
    harness.granted(2, 6);
    assert_eq!(harness.lost(1), "Repeat is stopped, Worked is stopped, frees 2, RELEASE 2");
    assert_eq!(harness.granted(3, 7), "frees 3, RELEASE 3", "the third it wants no more");
}

/// A leftover timer would start the next section before that section has arrived.
#[test]
fn a_section_that_ends_during_a_backoff_leaves_no_timer() {
    let workload = Workload { locks: 2, locks_at_once: 2, ..Workload::default() };
    let mut harness = Harness::new(workload, false);
    harness.step(BEGIN);
    harness.step(Input::Drawn(0));
    harness.step(Input::Drawn(1));
    harness.granted(1, 5);
    assert_eq!(harness.refused(2), "Begin is armed");
    let ended = "Repeat is stopped, Worked is stopped, Begin is stopped, Begin is armed";
    assert_eq!(harness.lost(1), ended);
}

#[test]
fn a_set_is_one_request_if_the_protocol_supports_sets() {
    let workload =
        Workload { locks: 3, locks_at_once: 2, depth: 2, order: LockOrder::Set, ..one_section() };
    let mut whole = Harness::new(workload.clone(), true);
    whole.step(BEGIN);
    whole.step(Input::Drawn(2));
    assert_eq!(whole.step(Input::Drawn(0)), "asks for 1, asks for 3, ACQUIRE [1, 3]");
    assert_eq!(whole.granted(1, 5), "", "the rest is on its way");
    assert_eq!(whole.granted(3, 6), "#1 read 1 with 5, Repeat is armed", "each is taken once");

    let mut singly = Harness::new(workload, false);
    singly.step(BEGIN);
    singly.step(Input::Drawn(2));
    assert_eq!(singly.step(Input::Drawn(0)), "asks for 1, ACQUIRE [1]");
    assert_eq!(singly.granted(1, 5), "asks for 1, ACQUIRE [1]", "each is taken twice");
}

#[test]
fn locks_at_once_is_capped_at_the_number_of_locks() {
    let mut harness =
        Harness::new(Workload { locks: 2, locks_at_once: 7, ..Workload::default() }, false);
    harness.step(BEGIN);
    harness.step(Input::Drawn(0));
    assert_eq!(harness.step(Input::Drawn(0)), "asks for 1, ACQUIRE [1]");
    assert_eq!(harness.granted(1, 5), "asks for 2, ACQUIRE [2]");
    assert_eq!(harness.granted(2, 6), "#1 read 1 with 5, Repeat is armed");
}

#[test]
fn a_section_that_only_reads_writes_nothing() {
    let workload = Workload { reads: 40, ..one_section() };
    let mut plain = Harness::new(workload.clone(), false);
    assert_eq!(plain.step(BEGIN), "draws below 5");
    assert_eq!(plain.step(Input::Drawn(1)), "asks for 1, ACQUIRE [1]", "it knows no modes");
    plain.granted(1, 5);
    let reply = StorageReply::Value(Version(2));
    let body = StorageMessage::Reply { owner: OWNER, number: 1, reply };
    plain.step(Input::Message { from: NodeId::Storage, body });
    assert_eq!(plain.step(WORKED), "Repeat is stopped, Worked is stopped, frees 1, RELEASE 1");

    let new = || Application::new(OWNER.client, Arc::new(workload.clone()), false);
    let mut shared = Harness(new().sharing(Sharing::Modes));
    shared.step(Input::Started(OWNER.incarnation));
    shared.step(BEGIN);
    let read = shared.step(Input::Drawn(1));
    assert_eq!(read, "chooses protected-read for 1, asks for 1, ACQUIRE [1] (protected-read)");
    let mut writer = Harness(new().sharing(Sharing::Modes));
    writer.step(Input::Started(OWNER.incarnation));
    writer.step(BEGIN);
    let write = writer.step(Input::Drawn(2));
    assert_eq!(write, "chooses exclusive for 1, asks for 1, ACQUIRE [1]");
}

#[test]
fn a_lock_manager_gets_requests_in_all_six_modes() {
    let of = |reads: u32| Workload { reads, ..one_section() };
    let new = |reads: u32| {
        let application = Application::new(OWNER.client, Arc::new(of(reads)), false);
        let mut harness = Harness(application.sharing(Sharing::Modes).in_all_modes(true));
        harness.step(Input::Started(OWNER.incarnation));
        harness
    };
    assert_eq!(new(0).step(BEGIN), "chooses exclusive for 1, asks for 1, ACQUIRE [1]");
    let mut asked = std::collections::BTreeSet::new();
    for (reads, modes) in [(0, 4), (1, 2)] {
        for drawn in 0..modes {
            let mut harness = new(50);
            harness.step(BEGIN);
            assert_eq!(harness.step(Input::Drawn(reads)), format!("draws below {modes}"));
            asked.insert(harness.step(Input::Drawn(drawn)));
        }
    }
    let expected = Mode::ALL.map(|mode| match mode {
        Mode::Exclusive => format!("chooses {mode} for 1, asks for 1, ACQUIRE [1]"),
        _ => format!("chooses {mode} for 1, asks for 1, ACQUIRE [1] ({mode})"),
    });
    assert_eq!(asked, expected.into());
}

#[test]
fn an_upgrade_requests_the_lock_again_in_write_mode() {
    let workload = Workload { reads: 100, upgrades: 50, ..one_section() };
    let new = |converts| {
        let application = Application::new(OWNER.client, Arc::new(workload.clone()), false);
        let mut harness = Harness(application.sharing(Sharing::Modes).converting(converts));
        harness.step(Input::Started(OWNER.incarnation));
        harness.step(BEGIN);
        harness
    };
    let reads = "chooses protected-read for 1, asks for 1, ACQUIRE [1] (protected-read)";
    assert_eq!(new(false).step(Input::Drawn(0)), reads, "it cannot be converted");
    let value = |number, version| {
        let reply = StorageReply::Value(Version(version));
        let body = StorageMessage::Reply { owner: OWNER, number, reply };
        Input::Message { from: NodeId::Storage, body }
    };
    let after_reading = || {
        let mut harness = new(true);
        assert_eq!(harness.step(Input::Drawn(0)), "draws below 2");
        assert_eq!(harness.step(Input::Drawn(0)), reads);
        harness.granted(1, 5);
        harness.step(value(1, 2));
        let asks = "chooses exclusive for 1, asks for 1, ACQUIRE [1]";
        assert_eq!(harness.step(WORKED), asks);
        harness
    };
    let mut writer = after_reading();
    assert_eq!(writer.granted(1, 6), "#2 read 1 with 6, Repeat is armed");
    assert_eq!(writer.step(value(2, 3)), "Repeat is stopped, Worked is armed");
    assert_eq!(writer.step(WORKED), "checks 1, Write is armed");
    assert_eq!(writer.step(WRITE), "#3 write 1 on 3 with 6, Repeat is armed");
    let mut refused = after_reading();
    let told = refused.hear(LockEvent::Refused { lock: LockId(1), definite: true });
    assert!(told.ends_with("frees 1, RELEASE 1"), "{told}");
    let mut lost = after_reading();
    let told = lost.hear(LockEvent::Lost { lock: LockId(1) });
    assert!(!told.contains("RELEASE"), "{told}");
}
