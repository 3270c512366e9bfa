//! Stories told from traces that were written by hand.

use locklab_contract::contract::{
    Completion, Event, Guarantee, HostEvent, LeaseEvent, LockEvent, Observation, StorageEvent,
    WorkEvent,
};
use locklab_contract::id::{
    ClientId, Incarnation, LockId, NodeId, Owner, ServerId, Token, Version,
};
use locklab_contract::time::Time;
use locklab_core::spec::Verdict;
use locklab_scenarios::story::{StoryDetail, tell};
use locklab_sim::measures::Measures;
use locklab_sim::outcome::{Coverage, Fate, Hits, RunOutcome, TraceEntry, TraceEvent};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

const LOCK: LockId = LockId(1);
const SERVER: NodeId = NodeId::Server(ServerId(1));
const LEASE: Duration = Duration::from_secs(10);

/// A trace in the making. Times are milliseconds.
#[derive(Default)]
struct Run {
    trace: Vec<TraceEntry>,
    version: u64,
}

fn client(number: u32) -> NodeId {
    NodeId::Client(ClientId(number))
}

fn owner(number: u32) -> Owner {
    Owner::first(ClientId(number))
}

impl Run {
    fn happens(&mut self, millis: u64, what: TraceEvent) {
        self.trace.push(TraceEntry { at: Time(millis * 1_000_000), what });
    }

    fn see(&mut self, millis: u64, node: NodeId, event: impl Into<Event>) {
        self.happens(millis, TraceEvent::Seen(Observation { node, event: event.into() }));
    }

    fn asks(&mut self, millis: u64, number: u32) {
        self.see(millis, client(number), WorkEvent::Acquires { lock: LOCK });
    }

    fn granted(&mut self, millis: u64, number: u32, token: u64) {
        let (lock, owner, lease) = (LOCK, owner(number), Some(LEASE));
        self.see(millis, SERVER, LeaseEvent::Granted { lock, owner, lease });
        self.see(millis, SERVER, Event::Owners { lock, owners: vec![owner] });
        let token = Some(Token(token));
        self.see(millis + 1, client(number), LockEvent::Granted { lock, token });
    }

    fn reads(&mut self, millis: u64, number: u32, token: u64) {
        let (owner, token, version) = (owner(number), Some(Token(token)), Version(self.version));
        let read = StorageEvent::Read { lock: LOCK, owner, token, version };
        self.see(millis, NodeId::Storage, read);
    }

    fn checks(&mut self, millis: u64, number: u32) {
        self.see(millis, client(number), WorkEvent::Checked { lock: LOCK });
    }

    fn writes(&mut self, millis: u64, number: u32, token: u64, based_on: u64) {
        self.version += 1;
        let (owner, token, version) = (owner(number), Some(Token(token)), Version(self.version));
        let based_on = Version(based_on);
        let written = StorageEvent::Written { lock: LOCK, owner, token, based_on, version };
        self.see(millis, NodeId::Storage, written);
        self.see(millis + 1, client(number), WorkEvent::Acknowledged { lock: LOCK, version });
    }

    fn gives_back(&mut self, millis: u64, number: u32) {
        let (lock, owner) = (LOCK, owner(number));
        self.see(millis, client(number), WorkEvent::Releases { lock });
        self.see(millis + 1, SERVER, LeaseEvent::Released { lock, owner, by: owner });
        self.see(millis + 1, SERVER, Event::Owners { lock, owners: Vec::new() });
        self.released(millis + 2, number);
    }

    fn released(&mut self, millis: u64, number: u32) {
        let released = LockEvent::Released { lock: LOCK, outcome: Completion::Done };
        self.see(millis, client(number), released);
    }

    fn section(&mut self, millis: u64, number: u32, token: u64) {
        self.asks(millis, number);
        self.granted(millis + 1, number, token);
        self.reads(millis + 3, number, token);
        self.checks(millis + 100, number);
        self.writes(millis + 101, number, token, self.version);
        self.gives_back(millis + 103, number);
    }

    fn lease_ends(&mut self, millis: u64, number: u32) {
        let (lock, owner) = (LOCK, owner(number));
        self.see(millis, SERVER, LeaseEvent::Expired { lock, owner });
        self.see(millis, SERVER, Event::LeaseEnded { lock, owner });
        self.see(millis, SERVER, Event::Owners { lock, owners: Vec::new() });
    }

    fn fault(&mut self, millis: u64, nodes: Vec<NodeId>, what: &str) {
        let what = what.to_owned();
        self.happens(millis, TraceEvent::FaultBegins { fault: 0, nodes, what, is_panic: false });
    }

    fn outcome(self, kind: &'static str, broken: &[(Guarantee, u64, &str)]) -> RunOutcome {
        let verdicts = broken.iter().map(|(guarantee, millis, reason)| {
            (*guarantee, Verdict::broken(Time(millis * 1_000_000), *reason))
        });
        RunOutcome {
            seed: 1,
            hash: 0,
            steps: 0,
            end: Time(75_000_000_000),
            verdicts: verdicts.collect::<BTreeMap<Guarantee, Verdict>>(),
            goals: BTreeSet::new(),
            measures: Measures::default(),
            hits: vec![Hits { kind, count: 3, ..Hits::default() }],
            coverage: Coverage::default(),
            trace: self.trace,
            omitted_messages: 0,
            unplanned: Vec::new(),
        }
    }
}

fn told(outcome: &RunOutcome, detail: StoryDetail) -> String {
    tell(outcome, detail).iter().map(|line| format!("{line}\n")).collect()
}

/// I1 of the incidents: a holder stands still past its lease, between its check and its write.
fn pause_past_lease(fenced: bool) -> RunOutcome {
    let mut run = Run::default();
    run.section(200, 2, 1);
    run.section(500, 1, 2);
    run.asks(1000, 1);
    run.granted(1001, 1, 3);
    run.reads(1003, 1, 3);
    run.checks(1100, 1);
    run.fault(1100, vec![client(1)], "pause for 15s");
    run.see(1100, client(1), HostEvent::Paused);
    run.asks(1300, 2);
    run.see(1301, client(2), LockEvent::Refused { lock: LOCK, definite: true });
    run.asks(1400, 2);
    run.lease_ends(11_001, 1);
    run.granted(11_050, 2, 4);
    run.reads(11_052, 2, 4);
    run.checks(11_150, 2);
    run.writes(11_151, 2, 4, 2);
    run.gives_back(11_153, 2);
    run.section(12_000, 2, 5);
    run.section(13_000, 2, 6);
    run.see(16_100, client(1), HostEvent::Resumed);
    run.happens(16_100, TraceEvent::FaultEnds { fault: 0 });
    let exclusion = (Guarantee::MutualExclusion, 11_051, "c2 was granted L1 while c1 held it");
    if fenced {
        let (lock, token, newest) = (LOCK, Token(3), Token(6));
        let refused = StorageEvent::Rejected { lock, owner: owner(1), token, newest, write: true };
        run.see(16_101, NodeId::Storage, refused);
        run.see(16_102, client(1), WorkEvent::Releases { lock: LOCK });
        run.released(16_103, 1);
        run.section(17_000, 1, 7);
        return run.outcome("pause", &[exclusion]);
    }
    run.writes(16_101, 1, 3, 2);
    let lost = (Guarantee::NoLostUpdate, 16_101, "c1 overwrote version 5 and had read 2");
    run.outcome("pause", &[exclusion, lost])
}

#[test]
fn a_pause_past_the_lease_with_a_fence() {
    insta::assert_snapshot!(told(&pause_past_lease(true), StoryDetail::Brief), @r"
              ...      2 uneventful critical sections by c1 and c2 until 0.603 s
     1.000 s  c1       requests L1
     1.002 s  c1       is granted L1 with token 3 (lease 10 s)
     1.003 s  storage  serves c1's read of L1: version 2
     1.100 s  c1       checks its lock before writing: it still believes it holds L1
     1.100 s  c1       pauses while holding L1, after its check and before its write
     1.300 s  c2       requests L1; c1 has owned it since 1.001 s
    11.001 s  s1       expires c1's lease on L1; c1 is still paused
    11.051 s  c2       is granted L1 with token 4 (lease 10 s, waited 9.8 s) while c1 still believes it holds the lock (c1 paused since 1.100 s)
              ^^^      mutual-exclusion violated: c2 was granted L1 while c1 held it
    11.052 s  storage  serves c2's read of L1: version 2
    11.150 s  c2       checks its lock before writing: it still believes it holds L1
    11.151 s  storage  accepts c2's write to L1 with token 4 as version 3
    11.153 s  c2       calls release on L1
              ...      2 critical sections by c2 until 13.103 s; not shown: 2 more mutual-exclusion violations
    16.100 s  c1       resumes after 15 s and still believes it holds L1 with token 3; its lease expired 5.1 s ago
    16.101 s  storage  rejects c1's write to L1 (stale token 3; highest seen 6, from c2)
    16.102 s  c1       calls release on L1
              ...      1 uneventful critical section by c1 until 17.103 s
    ");
}

#[test]
fn a_pause_past_the_lease_without_a_fence() {
    insta::assert_snapshot!(told(&pause_past_lease(false), StoryDetail::Brief), @r"
              ...      2 uneventful critical sections by c1 and c2 until 0.603 s
     1.000 s  c1       requests L1
     1.002 s  c1       is granted L1 with token 3 (lease 10 s)
     1.003 s  storage  serves c1's read of L1: version 2
     1.100 s  c1       checks its lock before writing: it still believes it holds L1
     1.100 s  c1       pauses while holding L1, after its check and before its write
     1.300 s  c2       requests L1; c1 has owned it since 1.001 s
    11.001 s  s1       expires c1's lease on L1; c1 is still paused
    11.051 s  c2       is granted L1 with token 4 (lease 10 s, waited 9.8 s) while c1 still believes it holds the lock (c1 paused since 1.100 s)
              ^^^      mutual-exclusion violated: c2 was granted L1 while c1 held it
    11.052 s  storage  serves c2's read of L1: version 2
    11.150 s  c2       checks its lock before writing: it still believes it holds L1
    11.151 s  storage  accepts c2's write to L1 with token 4 as version 3
    11.153 s  c2       calls release on L1
              ...      1 critical section by c2 until 12.103 s; not shown: 1 more mutual-exclusion violation
    13.000 s  c2       requests L1
    13.002 s  c2       is granted L1 with token 6 (lease 10 s) while c1 still believes it holds the lock (c1 paused since 1.100 s)
    13.003 s  storage  serves c2's read of L1: version 4
    13.100 s  c2       checks its lock before writing: it still believes it holds L1
    13.101 s  storage  accepts c2's write to L1 with token 6 as version 5
    13.103 s  c2       calls release on L1
    16.100 s  c1       resumes after 15 s and still believes it holds L1 with token 3; its lease expired 5.1 s ago
    16.101 s  storage  accepts c1's write to L1 with token 3 as version 6; c2's write at 13.101 s is lost; the token is stale (highest seen 6, from c2)
              ^^^      no-lost-update violated: c1 overwrote version 5 and had read 2
    ");
}

#[test]
fn everything_folds_nothing() {
    let outcome = pause_past_lease(true);
    let brief = tell(&outcome, StoryDetail::Brief);
    let everything = tell(&outcome, StoryDetail::Everything);
    assert!(everything.len() > 2 * brief.len());
    assert!(!told(&outcome, StoryDetail::Everything).contains("..."));
    assert_eq!(everything, tell(&outcome, StoryDetail::Everything));
}

/// I2 of the incidents: a write is held in the network until another has the lock.
#[test]
fn a_write_that_comes_late() {
    let mut run = Run::default();
    run.asks(1000, 1);
    run.granted(1001, 1, 1);
    run.reads(1003, 1, 1);
    run.fault(1050, vec![client(1), NodeId::Storage], "c1 to storage takes 60s longer");
    run.checks(1100, 1);
    let (from, to, message) = (client(1), NodeId::Storage, "Write".to_owned());
    let fate = Fate::Arrives(Time(61_100_000_000));
    run.happens(1100, TraceEvent::Sent { from, to, message: message.clone(), fate });
    run.lease_ends(11_001, 1);
    run.see(11_010, client(1), LockEvent::Lost { lock: LOCK });
    run.section(11_100, 2, 2);
    run.happens(30_000, TraceEvent::FaultEnds { fault: 0 });
    run.see(30_000, NodeId::Storage, HostEvent::Healed);
    let sent = Time(1_100_000_000);
    run.happens(61_100, TraceEvent::Delivered { from, to, message, sent });
    run.writes(61_100, 1, 1, 0);
    let lost = (Guarantee::NoLostUpdate, 61_100, "c1 overwrote version 1 and had read 0");
    insta::assert_snapshot!(told(&run.outcome("delay", &[lost]), StoryDetail::Brief), @r"
     1.000 s  c1       requests L1
     1.002 s  c1       is granted L1 with token 1 (lease 10 s)
     1.003 s  storage  serves c1's read of L1: version 0
     1.050 s           fault 1 injected: c1 to storage takes 60s longer
     1.100 s  c1       checks its lock before writing: it still believes it holds L1
    11.001 s  s1       expires c1's lease on L1; c1 still believes it holds L1
    11.010 s  c1       learns that it has lost L1, too late to stop its write
    11.100 s  c2       requests L1
    11.102 s  c2       is granted L1 with token 2 (lease 10 s)
    11.103 s  storage  serves c2's read of L1: version 0
    11.200 s  c2       checks its lock before writing: it still believes it holds L1
    11.201 s  storage  accepts c2's write to L1 with token 2 as version 1
    11.203 s  c2       calls release on L1
    30.000 s           fault 1 (delay) ends
    30.000 s           all faults are healed; the progress check begins
    61.100 s  storage  receives a message from c1 (write request) after a delay of 60 s
    61.100 s  storage  accepts c1's write to L1 with token 1 as version 2; c2's write at 11.201 s is lost; the token is stale (highest seen 2, from c2)
              ^^^      no-lost-update violated: c1 overwrote version 1 and had read 0
    ");
}

/// I6 of the incidents, in short: the new primary knows nothing of the lock.
#[test]
fn a_failover_that_forgets() {
    let mut run = Run::default();
    run.see(0, client(1), HostEvent::Started(Incarnation(1)));
    run.asks(1000, 1);
    run.granted(1001, 1, 34);
    run.see(2000, SERVER, HostEvent::Crashed);
    run.see(2000, SERVER, Event::Owners { lock: LOCK, owners: Vec::new() });
    run.asks(2500, 2);
    let (from, message) = (client(2), "Ask(L1)".to_owned());
    run.happens(2500, TraceEvent::Sent { from, to: SERVER, message, fate: Fate::Cut });
    run.see(3000, SERVER, HostEvent::Started(Incarnation(2)));
    run.granted(3100, 2, 34);
    run.see(3500, client(1), HostEvent::Crashed);
    run.see(4000, client(1), HostEvent::Started(Incarnation(2)));
    let exclusion = (Guarantee::MutualExclusion, 3101, "c2 was granted L1 while c1 held it");
    let order = (Guarantee::TokenOrder, 3101, "token 34 was granted twice");
    insta::assert_snapshot!(told(&run.outcome("crash", &[exclusion, order]), StoryDetail::Brief), @r"
    1.000 s  c1       requests L1
    1.002 s  c1       is granted L1 with token 34 (lease 10 s)
    2.000 s  s1       crashes
    2.000 s  c1       still believes it holds L1, but s1, which recorded its grant, is down
    2.500 s  c2       requests L1
    2.500 s  c2       sends a message to s1 (Ask), which is dropped because the link is cut
    3.000 s  s1       restarts after 1 s
    3.101 s  c2       is granted L1 with token 34 (lease 10 s) while c1 still believes it holds the lock (c1 acquired it at 1.002 s); the token has not increased (c1 received token 34 earlier)
             ^^^      mutual-exclusion violated: c2 was granted L1 while c1 held it
             ^^^      token-order violated: token 34 was granted twice
    3.500 s  c1       crashes while holding L1
    4.000 s  c1       restarts after 500 ms as a new incarnation, c1'2
    ");
}

#[test]
fn what_strikes_several_nodes_at_once_is_one_line() {
    let mut run = Run::default();
    for event in [HostEvent::Crashed, HostEvent::Started(Incarnation(2))] {
        for server in [1, 2, 3].map(|number| NodeId::Server(ServerId(number))) {
            run.see(if event == HostEvent::Crashed { 1000 } else { 2500 }, server, event);
        }
    }
    insta::assert_snapshot!(told(&run.outcome("crash", &[]), StoryDetail::Brief), @r"
    1.000 s  s1       crashes (also: s2, s3)
    2.500 s  s1       restarts after 1.5 s (also: s2, s3)
    ");
}

/// The lines of a story in brief that say this.
fn saying(outcome: &RunOutcome, words: &str) -> Vec<String> {
    let lines = tell(outcome, StoryDetail::Brief).into_iter().map(|line| line.to_string());
    lines.filter(|line| line.contains(words)).collect()
}

#[test]
fn the_grant_after_a_lost_lease_is_told() {
    let mut run = Run::default();
    run.section(200, 2, 1);
    run.asks(1000, 1);
    run.granted(1001, 1, 2);
    run.see(1500, client(1), HostEvent::Crashed);
    run.lease_ends(11_001, 1);
    run.section(12_000, 2, 3);
    run.section(13_000, 2, 4);
    let told = saying(&run.outcome("crash", &[]), "is granted");
    let after = "  12.002 s  c2       is granted L1 with token 3 (lease 10 s)";
    assert_eq!(told.last().map(String::as_str), Some(after), "{told:?}");
}

/// Without the inner grant of a reentrant lock the write would carry a token from nowhere.
#[test]
fn an_inner_grant_is_told_where_its_section_is() {
    let mut run = Run::default();
    run.asks(1000, 1);
    run.granted(1001, 1, 1);
    run.see(1100, client(1), HostEvent::Paused);
    run.lease_ends(11_001, 1);
    for (millis, token) in [(11_100, 2), (11_200, 3)] {
        run.asks(millis, 2);
        run.granted(millis + 1, 2, token);
    }
    run.writes(11_300, 2, 3, 0);
    let outcome = run.outcome("pause", &[]);
    assert_eq!(saying(&outcome, "c2       is granted L1 with token").len(), 2);
    assert_eq!(saying(&outcome, "write to L1 with token 3").len(), 1);
}

#[test]
fn the_write_that_is_overwritten_unseen_is_told_too() {
    let mut run = Run::default();
    run.asks(1000, 2);
    run.granted(1001, 2, 1);
    run.reads(1003, 2, 1);
    run.lease_ends(11_001, 2);
    run.section(12_000, 1, 2);
    run.section(13_000, 1, 3);
    // It is in its next section when the old write comes.
    run.asks(15_000, 1);
    run.writes(16_000, 2, 1, 0);
    let outcome = run.outcome("delay", &[]);
    assert_eq!(saying(&outcome, "c1's write at 13.101 s is lost").len(), 1);
    assert_eq!(saying(&outcome, "accepts c1's write to L1 with token 3 as version 2").len(), 1);
}

#[test]
fn a_new_leader_is_told_and_one_that_leads_from_its_start_is_not() {
    let mut run = Run::default();
    let lead = |run: &mut Run, millis, leaders: &[u32]| {
        let leaders = leaders.iter().map(|number| ServerId(*number)).collect();
        run.happens(millis, TraceEvent::Lead { leaders });
    };
    for server in [1, 2, 3].map(|number| NodeId::Server(ServerId(number))) {
        run.see(0, server, HostEvent::Started(Incarnation(1)));
    }
    lead(&mut run, 0, &[1]);
    lead(&mut run, 5000, &[1, 2]);
    lead(&mut run, 6000, &[2]);
    lead(&mut run, 9000, &[]);
    lead(&mut run, 9500, &[3]);
    insta::assert_snapshot!(told(&run.outcome("cut", &[]), StoryDetail::Brief), @r"
    5.000 s  s2       becomes leader while s1 still believes it is the leader
    9.500 s  s3       becomes leader, replacing s2
    ");
}

#[test]
fn a_release_that_is_stuck_or_slow_is_told() {
    let mut run = Run::default();
    for (millis, number) in [(1000, 1), (5000, 2)] {
        run.asks(millis, number);
        run.granted(millis + 1, number, u64::from(number));
        run.see(millis + 100, client(number), WorkEvent::Releases { lock: LOCK });
        if number == 1 {
            run.released(4100, number);
        }
    }
    let told = saying(&run.outcome("cut", &[]), "release");
    assert_eq!(
        told,
        [
            "   1.100 s  c1       calls release on L1",
            "   4.100 s  c1       receives confirmation of its release of L1 after 3 s",
            "   5.100 s  c2       calls release on L1, and has no response when the run ends 69.9 s later",
        ]
    );
}

#[test]
fn messages_that_are_not_told_one_by_one_are_counted() {
    let mut run = Run::default();
    run.asks(1000, 1);
    for millis in [1000, 1500, 2000, 2500, 3000] {
        let (from, message) = (client(1), "Ask(L1)".to_owned());
        run.happens(millis, TraceEvent::Sent { from, to: SERVER, message, fate: Fate::Cut });
    }
    run.see(3500, client(1), LockEvent::Refused { lock: LOCK, definite: false });
    insta::assert_snapshot!(told(&run.outcome("cut", &[]), StoryDetail::Brief), @r"
    1.000 s  c1       requests L1
    1.000 s  c1       sends a message to s1 (Ask), which is dropped because the link is cut
    1.500 s  c1       sends a message to s1 (Ask), which is dropped because the link is cut
             ...      meanwhile, 3 more messages to or from c1 are lost (the last at 3.000 s)
    3.500 s  c1       gets an error or timeout from its acquire of L1, which may have taken effect
    ");
}

/// Answers may be read in the very instant in which the client gives up.
#[test]
fn holders_of_a_semaphore_overlap_only_beyond_its_permits() {
    let scenario = locklab_scenarios::catalogue::find("slow-clock-takes-a-permit").unwrap();
    let lock =
        locklab_scenarios::registry::Registry::builtin().build("semaphore", &scenario).unwrap();
    let outcome = lock.run(&scenario, 1, locklab_sim::Recording::Everything);
    assert!(!saying(&outcome, ", shared with c").is_empty());
    assert!(!saying(&outcome, "still believe they hold the lock").is_empty());
    let overlaps_with_one = saying(&outcome, "still believes it holds the lock (");
    assert!(overlaps_with_one.is_empty(), "{overlaps_with_one:?}");
}

#[test]
fn an_unknown_outcome_is_not_blamed_on_a_missing_reply() {
    let mut run = Run::default();
    run.asks(1000, 1);
    run.see(13_000, client(1), LockEvent::Refused { lock: LOCK, definite: false });
    for _ in 0..5 {
        let (from, to, message, sent) = (SERVER, client(1), "Ok".to_owned(), Time(1_000_000));
        run.happens(13_000, TraceEvent::Delivered { from, to, message, sent });
    }
    let outcome = run.outcome("pause", &[]);
    assert_eq!(saying(&outcome, "which may have taken effect").len(), 1);
    assert_eq!(saying(&outcome, "no answer"), [""; 0]);
}

/// A disk that is wiped takes the versions of the data with it, and the storage counts from the beginning.
#[test]
fn a_storage_that_lost_its_data_says_so() {
    let mut run = Run::default();
    run.section(200, 2, 1);
    run.section(500, 1, 2);
    run.section(800, 2, 3);
    run.asks(1000, 1);
    run.granted(1001, 1, 4);
    run.reads(1003, 1, 4);
    run.see(1010, NodeId::Storage, HostEvent::Crashed);
    run.see(1020, NodeId::Storage, HostEvent::Started(Incarnation(2)));
    run.version = 0;
    run.writes(1100, 1, 4, 3);
    let lost = (Guarantee::NoLostUpdate, 1100, "version 1 was lost");
    let story = told(&run.outcome("crash", &[lost]), StoryDetail::Everything);
    let said = "as version 1, having lost its earlier writes from that version to version 3";
    assert!(story.contains(said), "{story}");
}

#[test]
fn a_progress_violation_names_its_cause() {
    let cause = |events: fn(&mut Run)| {
        let mut run = Run::default();
        run.asks(0, 1);
        events(&mut run);
        let wait = (Guarantee::Progress, 5000, "c1 has waited for L1 since 0.000 s");
        let story = told(&run.outcome("pause", &[wait]), StoryDetail::Brief);
        story.split_once("; cause: ").unwrap().1.lines().next().unwrap().to_owned()
    };
    assert_eq!(
        cause(|run| run.section(4000, 2, 1)),
        "starvation (another client was granted L1 at 4.002 s)"
    );
    assert_eq!(cause(|run| run.granted(100, 2, 1)), "a long hold by c2");
    let crash = |run: &mut Run| {
        run.granted(100, 2, 1);
        run.see(200, client(2), HostEvent::Crashed);
    };
    assert_eq!(cause(crash), "a leaked lock (L1 has an owner but no holder)");
    let free_until_late = |run: &mut Run| {
        run.section(100, 2, 1);
        run.section(6000, 2, 2);
    };
    assert_eq!(cause(free_until_late), "undetermined (a deadlock, a leaked lock or an outage)");
    let cycle = |run: &mut Run| {
        run.see(50, client(1), LockEvent::Granted { lock: LockId(2), token: None });
        run.granted(100, 2, 1);
        run.see(200, client(2), WorkEvent::Acquires { lock: LockId(2) });
    };
    assert_eq!(cause(cycle), "a deadlock between holders");
}
