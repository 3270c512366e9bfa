//! Tests of the engine, with a host that only records its calls.

use super::*;
use crate::fault::{ClockStrobe, Crash, Cut, DiskLoss, FaultSpec, Loss, Pause, StrikeTime, Target};
use locklab_contract::id::{ClientId, ServerId};
use std::convert::Infallible;

const SECOND: Duration = Duration::from_secs(1);

/// A host with one server, two clients and the storage.
struct Notes {
    engine: Engine,
    now: Time,
    agenda: BTreeMap<(Time, usize), ScheduledAction>,
    dues: usize,
    said: Vec<String>,
    rules: Vec<LinkRule>,
}

impl Notes {
    fn of(faults: Vec<Fault>) -> Self {
        let plan = Arc::new(Plan { faults, heal_at: 10 * SECOND, ..Plan::default() });
        let mut notes = Self {
            engine: Engine::new(plan, 4, 7),
            now: Time::ZERO,
            agenda: BTreeMap::new(),
            dues: 0,
            said: Vec::new(),
            rules: Vec::new(),
        };
        begin(&mut notes);
        notes
    }

    /// Advances time to `end`, and executes the actions that are due.
    fn until(&mut self, end: Duration) -> &mut Self {
        while let Some(entry) =
            self.agenda.first_entry().filter(|it| it.key().0 <= Time::ZERO + end)
        {
            let ((at, _), due) = entry.remove_entry();
            self.now = at;
            let Ok(()) = come_due(self, due);
        }
        self.now = Time::ZERO + end;
        self
    }

    fn event(&mut self, trigger: Trigger, slot: usize) -> &mut Self {
        let Ok(()) = happened(self, trigger, slot);
        self
    }

    fn say(&mut self, what: String) {
        self.said.push(format!("{} {what}", self.now.0 / 1_000_000));
    }

    fn said(&mut self) -> Vec<String> {
        std::mem::take(&mut self.said)
    }
}

impl Host for Notes {
    type Error = Infallible;

    fn engine(&self) -> &Engine {
        &self.engine
    }

    fn engine_mut(&mut self) -> &mut Engine {
        &mut self.engine
    }

    fn now(&self) -> Time {
        self.now
    }

    fn later(&mut self, at: Time, due: ScheduledAction) {
        self.dues += 1;
        self.agenda.insert((at, self.dues), due);
    }

    fn aim(&self, targets: &Targets, subject: Option<usize>) -> NodeSet {
        let slots: Vec<usize> = targets
            .0
            .iter()
            .flat_map(|target| match target {
                Target::Server(_) => vec![0],
                Target::Client(ClientId(number)) => vec![*number as usize],
                Target::Storage => vec![3],
                // Client 1 holds a lock in the third second.
                Target::Holder if (2..3).contains(&(self.now.0 / 1_000_000_000)) => vec![1],
                Target::Holder => Vec::new(),
                Target::Subject => subject.into_iter().collect(),
                Target::All => (0..4).collect(),
                other => panic!("{other} is not for these tests"),
            })
            .collect();
        NodeSet::new((0..4).map(|slot| slots.contains(&slot)))
    }

    fn apart(&self, _: PartitionShape) -> Vec<(NodeSet, NodeSet)> {
        Vec::new()
    }

    fn is_disturbed(&self) -> bool {
        false
    }

    fn begins(&mut self, fault: usize, touched: &NodeSet) {
        self.say(format!("fault {fault} begins at {:?}", touched.slots().collect::<Vec<_>>()));
    }

    fn ends(&mut self, fault: usize) {
        self.say(format!("fault {fault} ends"));
    }

    fn report(&mut self, slot: usize, event: HostEvent) {
        if event == HostEvent::Healed {
            self.say(format!("healed, as {slot} says"));
        }
    }

    fn put_rule(&mut self, rule: LinkRule) {
        self.rules.push(rule);
    }

    fn lift_rules(&mut self, strike: u64) {
        self.rules.retain(|rule| rule.strike != strike);
    }

    fn begin_at(&mut self, slot: usize, _: usize, what: NodeFault) -> Result<(), Infallible> {
        self.say(format!("{what:?} at {slot}"));
        Ok(())
    }

    fn end_at(&mut self, slot: usize, _: usize, what: NodeFault) -> Result<(), Infallible> {
        self.say(format!("no longer {what:?} at {slot}"));
        Ok(())
    }

    fn set_clock(&mut self, slot: usize, _: usize, by: SignedDuration) {
        self.say(format!("clock of {slot} set by {by}"));
    }
}

fn client(number: u32) -> Targets {
    Target::Client(ClientId(number)).into()
}

fn at(moment: Duration, kind: impl Into<FaultSpec>) -> Fault {
    Fault { when: StrikeTime::At(moment), kind: kind.into() }
}

fn pause(target: Targets, lasting: FaultDuration) -> Pause {
    Pause { target, lasting }
}

#[test]
fn a_fault_ends_after_its_duration_or_at_the_heal() {
    let short = pause(client(1), FaultDuration::For(SECOND));
    let long = pause(client(2), FaultDuration::UntilHeal);
    let gone = Crash {
        target: client(1),
        lasting: FaultDuration::ForEver,
        disk: DiskLoss::Kept,
        flush: false,
    };
    let mut notes = Notes::of(vec![at(SECOND, short), at(3 * SECOND, long), at(4 * SECOND, gone)]);
    assert_eq!(
        notes.until(20 * SECOND).said(),
        [
            "1000 fault 0 begins at [1]",
            "1000 Paused at 1",
            "2000 fault 0 ends",
            "2000 no longer Paused at 1",
            "3000 fault 1 begins at [2]",
            "3000 Paused at 2",
            "4000 fault 2 begins at [1]",
            "4000 Crashed(Kept) at 1",
            "10000 fault 1 ends",
            "10000 no longer Paused at 2",
            "10000 healed, as 3 says",
        ]
    );
    let hits = notes.engine.hits();
    assert_eq!(hits[1].ended, Some(Time::ZERO + 10 * SECOND));
    assert_eq!((hits[2].injected, hits[2].ended), (Some(Time::ZERO + 4 * SECOND), None));
}

#[test]
fn a_trigger_fires_only_at_its_node_and_before_the_heal() {
    let when =
        |at: Targets, after| StrikeTime::Event { event: Trigger::Granted, nth: 2, at, after };
    let kind: FaultSpec = pause(Target::Subject.into(), FaultDuration::For(SECOND)).into();
    let faults = vec![
        Fault { when: when(Targets::default(), Duration::ZERO), kind: kind.clone() },
        Fault { when: when(client(2), SECOND), kind: kind.clone() },
        Fault { when: when(client(1), Duration::ZERO), kind },
    ];
    let mut notes = Notes::of(faults);
    notes.event(Trigger::Checked, 1).event(Trigger::Granted, 1).event(Trigger::Granted, 2);
    assert_eq!(notes.said(), ["0 fault 0 begins at [2]", "0 Paused at 2"]);
    notes.event(Trigger::Granted, 2);
    assert_eq!(
        notes.until(SECOND).said(),
        [
            "1000 fault 0 ends",
            "1000 no longer Paused at 2",
            "1000 fault 1 begins at [2]",
            "1000 Paused at 2",
        ]
    );
    notes.until(11 * SECOND).said();
    assert!(notes.engine.waits_for_events());
    notes.event(Trigger::Granted, 1);
    assert!(notes.said().is_empty(), "all faults have ended");
}

/// If no node has the role, the fault is dropped unless it is set to wait. This also applies after
/// a trigger event.
#[test]
fn a_fault_without_a_target_waits_only_if_configured_to() {
    let granted = StrikeTime::Event {
        event: Trigger::Granted,
        nth: 1,
        at: Targets::default(),
        after: SECOND / 2,
    };
    let holder: FaultSpec = pause(Target::Holder.into(), FaultDuration::For(SECOND)).into();
    let waits = |when: StrikeTime| StrikeTime::WhenPossible(when.into());
    let times = [StrikeTime::At(SECOND), waits(StrikeTime::At(SECOND)), waits(granted)];
    let faults = times.map(|when| Fault { when, kind: holder.clone() });
    let mut notes = Notes::of(faults.into());
    notes.event(Trigger::Granted, 2);
    let said = notes.until(9 * SECOND).said();
    let begun: Vec<&String> = said.iter().filter(|said| said.contains("begins")).collect();
    assert_eq!(begun, ["2000 fault 1 begins at [1]", "2000 fault 2 begins at [1]"]);
    assert_eq!(notes.engine.hits()[0].injected, None);
}

/// A fault recurs until the heal, even if it once found no target.
#[test]
fn a_recurring_fault_repeats_until_the_heal() {
    let every = |first: Duration, kind: FaultSpec| {
        let when = StrikeTime::Recurring { first: StrikeTime::At(first).into(), every: 3 * SECOND };
        Fault { when, kind }
    };
    let holder = every(SECOND, pause(Target::Holder.into(), FaultDuration::For(SECOND)).into());
    let one = every(2 * SECOND, pause(client(2), FaultDuration::For(2 * SECOND)).into());
    let mut notes = Notes::of(vec![holder, one]);
    let said = notes.until(20 * SECOND).said();
    let begun: Vec<&String> = said.iter().filter(|said| said.contains("begins")).collect();
    let at = [2000, 5000, 8000].map(|at| format!("{at} fault 1 begins at [2]"));
    assert_eq!(begun, at.iter().collect::<Vec<_>>());
    assert!(notes.agenda.is_empty());
    let hits = notes.engine.hits();
    assert_eq!((hits[0].injected, hits[1].cut_short), (None, None));
}

/// If no node gets the role, the wait ends at the heal.
#[test]
fn no_fault_waits_beyond_the_heal() {
    let late = StrikeTime::WhenPossible(StrikeTime::At(4 * SECOND).into());
    let kind = pause(Target::Holder.into(), FaultDuration::For(SECOND)).into();
    let mut notes = Notes::of(vec![Fault { when: late, kind }]);
    assert_eq!(notes.until(20 * SECOND).said(), ["10000 healed, as 3 says"]);
    assert!(notes.agenda.is_empty());
}

#[test]
fn a_fault_that_the_heal_truncates_is_reported() {
    let when = StrikeTime::Event {
        event: Trigger::Granted,
        nth: 1,
        at: Targets::default(),
        after: Duration::ZERO,
    };
    let long = pause(client(1), FaultDuration::For(29 * SECOND)).into();
    let whole = at(2 * SECOND, pause(client(2), FaultDuration::For(SECOND)));
    let open = at(2 * SECOND, pause(client(2), FaultDuration::UntilHeal));
    let mut notes = Notes::of(vec![Fault { when, kind: long }, whole, open]);
    notes.until(7 * SECOND).event(Trigger::Granted, 1).until(20 * SECOND);
    let cut_short = notes.engine.hits().into_iter().map(|hits| hits.cut_short);
    let cut_short: Vec<Option<TruncatedFault>> = cut_short.collect();
    assert_eq!(
        cut_short,
        [Some(TruncatedFault { after: 3 * SECOND, whole: 29 * SECOND }), None, None]
    );
    let said = cut_short[0].expect("it was").to_string();
    assert_eq!(said, "healed early, after 3s of 29s");
}

#[test]
fn a_strobe_alternates_and_then_restores_the_clock() {
    let by = SignedDuration { back: false, by: SECOND };
    let lasting = FaultDuration::For(Duration::from_millis(2_500));
    let mut notes =
        Notes::of(vec![at(SECOND, ClockStrobe { target: client(1), by, every: SECOND, lasting })]);
    let said = notes.until(9 * SECOND).said();
    let clocks: Vec<&String> = said.iter().filter(|said| said.contains("clock of")).collect();
    assert_eq!(
        clocks,
        [
            "1000 clock of 1 set by +1s",
            "2000 clock of 1 set by -1s",
            "3000 clock of 1 set by +1s",
            "3500 clock of 1 set by -1s",
        ]
    );
}

#[test]
fn a_cut_blocks_both_directions_until_it_ends() {
    let server: Targets = Target::Server(ServerId(1)).into();
    let lasting = FaultDuration::For(SECOND);
    let cut = |one_way| Cut { from: client(1), to: server.clone(), one_way, lasting, reset: None };
    let mut notes = Notes::of(vec![at(SECOND, cut(false)), at(3 * SECOND, cut(true))]);
    let ends = |notes: &Notes| -> Vec<(usize, usize)> {
        let end = |set: &NodeSet| set.slots().next().expect("somebody is there");
        notes.rules.iter().map(|rule| (end(&rule.from), end(&rule.to))).collect()
    };
    assert_eq!(ends(notes.until(SECOND)), [(1, 0), (0, 1)]);
    assert!(ends(notes.until(2 * SECOND)).is_empty());
    assert_eq!(ends(notes.until(3 * SECOND)), [(1, 0)]);
    assert_eq!(notes.said()[0], "1000 fault 0 begins at [0, 1]");
}

/// In every host, a fault's random number stream is named by its content and not by its position.
#[test]
fn removing_a_fault_leaves_the_random_streams_of_others_unchanged() {
    let loss = |percent| {
        let lasting = FaultDuration::UntilHeal;
        at(SECOND, Loss { from: Targets::default(), to: Targets::default(), percent, lasting })
    };
    let draws = |faults: Vec<Fault>| -> Vec<u64> {
        let mut notes = Notes::of(faults);
        notes.until(SECOND).rules.iter_mut().map(|rule| rule.rng.number()).collect()
    };
    let all = draws(vec![loss(10), loss(20), loss(20)]);
    assert_eq!(draws(vec![loss(20), loss(20)]), all[1..]);
    assert_ne!(all[1], all[2], "equal faults draw from streams of their own");
}

#[test]
fn hits_are_counted_by_whether_a_lock_is_held_or_awaited() {
    let mut notes = Notes::of(vec![at(SECOND, pause(client(1), FaultDuration::UntilHeal))]);
    notes.engine.record_hit(0);
    notes.engine.set_lock_state(true, false);
    notes.engine.record_hits(0, 2);
    notes.engine.set_lock_state(true, true);
    notes.engine.record_hit_on_all(&[0]);
    let hits = &notes.engine.hits()[0];
    assert_eq!((hits.kind, hits.count), ("pause", 4));
    assert_eq!((hits.while_held, hits.while_awaited), (3, 1));
}
