//! Long histories of clients that time out, clean up and go on, on a lock with leases: most of
//! their operations have an unknown outcome somewhere before them, and all must be decided quickly.

use locklab_contract::contract::{Mode, Sharing};
use locklab_contract::id::{ClientId, Incarnation, LockId, Owner, Token};
use locklab_core::spec::linearizable::{
    Budget, History, HistoryVerdict, LockAction, LockOperation, MutexSemantics, OperationOutcome,
    check,
};
use std::collections::BTreeMap;

/// How a history is made.
#[derive(Clone, Copy, Debug)]
struct Play {
    seed: u64,
    clients: u32,
    operations: usize,
    /// How many answers of a hundred get lost.
    lost: u64,
    /// Whether an acquire that finds the lock taken is refused at once, instead of waiting.
    refuses: bool,
}

#[derive(Clone, Copy)]
enum Step {
    Calls,
    Arrives(usize),
    Returns(usize, OperationOutcome),
    GivesUp(usize),
    LeaseEnds(u64),
}

/// A lock and its clients.
struct World {
    play: Play,
    random: u64,
    now: u64,
    steps: BTreeMap<(u64, u64), (u32, Step)>,
    operations: Vec<LockOperation>,
    /// The next action of each client.
    next: BTreeMap<u32, LockAction>,
    holder: Option<u32>,
    token: u64,
    count: u64,
}

impl World {
    fn below(&mut self, limit: u64) -> u64 {
        self.random = self.random.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1);
        (self.random >> 33) % limit
    }

    fn later(&mut self, delay: u64, client: u32, step: Step) {
        self.count += 1;
        self.steps.insert((self.now + delay, self.count), (client, step));
    }

    fn operation(&mut self, client: u32, action: LockAction) -> usize {
        let process = Owner { client: ClientId(client), incarnation: Incarnation(1) };
        let (called, returned, outcome) = (self.now, None, OperationOutcome::Unknown);
        let lock = LockId(1);
        let operation = LockOperation { process, lock, action, called, returned, outcome };
        self.operations.push(operation);
        self.operations.len() - 1
    }

    fn answer(&mut self, client: u32, index: usize, outcome: OperationOutcome) {
        if self.below(100) >= self.play.lost {
            let delay = 1 + self.below(5);
            self.later(delay, client, Step::Returns(index, outcome));
        }
    }

    fn step(&mut self, client: u32, step: Step) {
        match step {
            Step::Calls => {
                let action = self.next.get(&client).copied().unwrap_or(LockAction::Acquire);
                let index = self.operation(client, action);
                let late = if self.below(10) == 0 { 30 } else { 0 };
                let delay = 1 + self.below(8) + late;
                self.later(delay, client, Step::Arrives(index));
                self.later(25, client, Step::GivesUp(index));
            }
            Step::Arrives(index) => self.arrives(client, index),
            Step::Returns(index, outcome) => {
                if self.operations[index].returned.is_none() {
                    self.operations[index].outcome = outcome;
                    self.ends(client, index);
                }
            }
            Step::GivesUp(index) => {
                if self.operations[index].returned.is_none() {
                    self.ends(client, index);
                }
            }
            Step::LeaseEnds(token) if self.holder == Some(client) && self.token == token => {
                self.holder = None;
                let index = self.operation(client, LockAction::LeaseEnded);
                self.operations[index].returned = Some(self.now);
                self.operations[index].outcome = OperationOutcome::Ok(None);
            }
            Step::LeaseEnds(_) => {}
        }
    }

    fn arrives(&mut self, client: u32, index: usize) {
        let LockOperation { action, returned, .. } = self.operations[index];
        match (action, self.holder) {
            (LockAction::Acquire, None) => {
                self.token += 1;
                self.holder = Some(client);
                self.later(60, client, Step::LeaseEnds(self.token));
                self.answer(client, index, OperationOutcome::Ok(Some(Token(self.token))));
            }
            (LockAction::Acquire, _) if self.play.refuses => {
                self.answer(client, index, OperationOutcome::Fail);
            }
            (LockAction::Acquire, _) if returned.is_none() => {
                self.later(3, client, Step::Arrives(index));
            }
            (LockAction::Acquire, _) => {}
            (_, holder) if holder == Some(client) => {
                self.holder = None;
                self.answer(client, index, OperationOutcome::Ok(None));
            }
            _ => self.answer(client, index, OperationOutcome::Fail),
        }
    }

    /// After a grant, and after an acquire whose outcome it does not know, a client releases.
    fn ends(&mut self, client: u32, index: usize) {
        let operation = &mut self.operations[index];
        operation.returned = Some(self.now);
        let refused = operation.outcome == OperationOutcome::Fail;
        let releases = operation.action == LockAction::Acquire && !refused;
        let next = if releases { LockAction::Release } else { LockAction::Acquire };
        self.next.insert(client, next);
        let delay = 1 + self.below(10);
        self.later(delay, client, Step::Calls);
    }
}

/// Plays until there are enough operations.
fn play(play: Play) -> History {
    let mut world = World {
        play,
        random: play.seed,
        now: 0,
        steps: BTreeMap::new(),
        operations: Vec::new(),
        next: BTreeMap::new(),
        holder: None,
        token: 0,
        count: 0,
    };
    for client in 1..=play.clients {
        world.later(u64::from(client), client, Step::Calls);
    }
    while world.operations.len() < play.operations {
        let ((now, _), (client, step)) = world.steps.pop_first().expect("clients go on for ever");
        world.now = now;
        world.step(client, step);
    }
    History::new(world.operations)
}

/// Lets two strangers get the lock at a moment and keep it.
fn spoil(history: &mut History, at: u64) {
    for client in [98, 99] {
        let process = Owner { client: ClientId(client), incarnation: Incarnation(1) };
        let (called, returned) = (at + u64::from(client), Some(at + u64::from(client)));
        let outcome = OperationOutcome::Ok(Some(Token(1_000_000 + u64::from(client))));
        let (lock, action) = (LockId(1), LockAction::Acquire);
        let operation = LockOperation { process, lock, action, called, returned, outcome };
        history.operations.push(operation);
    }
}

/// The budget of a search that meets hardly any dead ends.
const SMALL: Budget = Budget { steps: 100_000 };

#[test]
fn what_was_played_fits_and_what_was_spoiled_does_not() {
    for (seed, clients) in (1..=8).flat_map(|seed| [3, 5, 10, 30].map(|clients| (seed, clients))) {
        for refuses in [false, true] {
            let played = Play { seed, clients, operations: 400, lost: 5 * seed, refuses };
            let history = play(played);
            let end = history.operations.iter().map(|one| one.called).max().expect("some");
            for semantics in [MutexSemantics::PLAIN, MutexSemantics::FENCED] {
                let told = |verdict| format!("{played:?} {semantics:?}: {verdict:?}");
                let strict = MutexSemantics { busy_means_held: refuses, ..semantics };
                for semantics in [semantics, strict] {
                    let verdict = check(&history, semantics, SMALL);
                    assert_eq!(verdict, HistoryVerdict::Fits, "{}", told(&verdict));
                }
                let mut spoiled = history.clone();
                spoil(&mut spoiled, end / 2);
                let verdict = check(&spoiled, semantics, Budget::default());
                assert!(matches!(verdict, HistoryVerdict::Broken { .. }), "{}", told(&verdict));
            }
        }
    }
}

/// Thirty clients that read and now and then write, or take a permit each, one operation after the other: each
/// waits until the lock is granted.
fn shared(semantics: MutexSemantics, operations: usize) -> History {
    let mut random = 7_u64;
    let mut below = |limit: u64| {
        random = random.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1);
        (random >> 33) % limit
    };
    let mut history = History::default();
    let mut holders: Vec<(u32, Mode)> = Vec::new();
    for at in 0..operations as u64 {
        let client = below(30) as u32;
        let mode = if below(20) == 0 { Mode::Exclusive } else { Mode::READ };
        let place = holders.iter().position(|(holder, _)| *holder == client);
        let fits = semantics.sharing.admits(mode, holders.iter().map(|(_, held)| *held));
        let (client, action) = match place {
            None if fits => {
                holders.push((client, mode));
                (client, LockAction::acquire_in(mode))
            }
            // Whoever is in the way gives the lock back.
            place => (holders.remove(place.unwrap_or(0)).0, LockAction::Release),
        };
        let process = Owner { client: ClientId(client), incarnation: Incarnation(1) };
        let (called, returned) = (at * 10, Some(at * 10 + 5));
        let outcome = OperationOutcome::Ok(None);
        let lock = LockId(1);
        let operation = LockOperation { process, lock, action, called, returned, outcome };
        history.operations.push(operation);
    }
    history
}

/// A search would need a step, and has none: these histories take the time to sort them.
#[test]
fn a_lock_that_is_shared_is_judged_without_a_search_too() {
    let permits = MutexSemantics { sharing: Sharing::Permits(5), ..MutexSemantics::REENTRANT };
    for semantics in [MutexSemantics::READ_WRITE, permits] {
        let mut history = shared(semantics, 200_000);
        let none = Budget { steps: 0 };
        assert_eq!(check(&history, semantics, none), HistoryVerdict::Fits, "{semantics:?}");
        let mut strangers = semantics;
        strangers.sharing = Sharing::Alone;
        assert_ne!(check(&history, strangers, none), HistoryVerdict::Fits, "{semantics:?}");
        spoil(&mut history, 1_000_000);
        let verdict = check(&history, semantics, none);
        assert!(matches!(verdict, HistoryVerdict::Broken { .. }), "{semantics:?}: {verdict:?}");
    }
}
