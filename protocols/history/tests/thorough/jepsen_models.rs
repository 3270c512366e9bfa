//! Histories as Jepsen writes them, judged by Locklab and by Jepsen's own models of locks.
//!
//! The models are those of Knossos (`mutex`) and of Jepsen's tests of Hazelcast's CP subsystem:
//! what a step does is written down here once more, and all orders are tried. Nothing is shared with
//! the checker.

use locklab_core::spec::linearizable::{Budget, HistoryVerdict, LockSemantics, check};
use locklab_history::read_edn;
use std::fmt::Write;

/// The histories that are drawn for each model.
const HISTORIES: u64 = 4_000;

/// The models, with the names that Locklab knows them by. Hazelcast's locks are taken at most twice
/// there, and its semaphore has two permits.
const MODELS: [(&str, Model); 6] = [
    ("mutex", Model::Mutex),
    ("owner-aware-mutex", Model::OwnerAwareMutex),
    ("reentrant-mutex:2", Model::ReentrantMutex),
    ("fenced-mutex", Model::FencedMutex),
    ("reentrant-fenced-mutex:2", Model::ReentrantFencedMutex),
    ("semaphore:2", Model::AcquiredPermits),
];

#[derive(Clone, Copy, PartialEq)]
enum Model {
    Mutex,
    OwnerAwareMutex,
    ReentrantMutex,
    FencedMutex,
    ReentrantFencedMutex,
    AcquiredPermits,
}

/// The state of all models: each uses what it needs.
#[derive(Clone, Default)]
struct State {
    owner: Option<usize>,
    count: u32,
    fence: u64,
    highest: u64,
    permits: [u32; 4],
}

#[derive(Clone, Copy, PartialEq, Debug)]
enum End {
    Ok,
    Fail,
    Info,
}

/// An operation, with the numbers of the events at which it begins and ends.
#[derive(Clone, Copy, Debug)]
struct Op {
    client: usize,
    acquire: bool,
    fence: u64,
    begun: usize,
    ended: usize,
    end: End,
}

impl Model {
    /// Jepsen's `step`; no state if it is inconsistent.
    fn step(self, state: &State, op: &Op) -> Option<State> {
        let State { owner, count, fence, highest, mut permits } = state.clone();
        let client = if self == Self::Mutex { 0 } else { op.client };
        let mine = owner == Some(client);
        if self == Self::AcquiredPermits {
            if op.acquire && permits.iter().sum::<u32>() < 2 {
                permits[client] += 1;
            } else if !op.acquire && permits[client] > 0 {
                permits[client] -= 1;
            } else {
                return None;
            }
            return Some(State { permits, ..state.clone() });
        }
        if !op.acquire {
            let owner = owner.filter(|_| count > 1);
            let fence = if count > 1 { fence } else { 0 };
            return mine.then(|| State { owner, count: count - 1, fence, highest, permits });
        }
        let reentrant = matches!(self, Self::ReentrantMutex | Self::ReentrantFencedMutex);
        if owner.is_some() && !(reentrant && mine && count < 2) {
            return None;
        }
        let fenced = matches!(self, Self::FencedMutex | Self::ReentrantFencedMutex);
        let new = if fenced { op.fence } else { 0 };
        let fits = if fence == 0 { new == 0 || new > highest } else { new == 0 || new == fence };
        let fence = if fence == 0 { new } else { fence };
        let next = State { owner: Some(client), count: count + 1, fence, ..state.clone() };
        fits.then_some(State { highest: highest.max(new), ..next })
    }

    /// Whether some order of the operations explains the events before this one.
    fn explains(self, ops: &[Op], events: usize) -> bool {
        let seen = |op: &&Op| op.begun < events && op.end != End::Fail;
        let cut = |op: &Op| match op.ended < events {
            true => *op,
            false => Op { end: End::Info, fence: 0, ..*op },
        };
        let ops: Vec<Op> = ops.iter().filter(seen).map(cut).collect();
        self.tries(&State::default(), &ops)
    }

    fn tries(self, state: &State, left: &[Op]) -> bool {
        let must = |op: &&Op| op.end == End::Ok;
        let first = left.iter().filter(must).map(|op| op.ended).min();
        first.is_none_or(|first| {
            (0..left.len()).filter(|index| left[*index].begun < first).any(|index| {
                let rest = || [&left[..index], &left[index + 1..]].concat();
                self.step(state, &left[index]).is_some_and(|next| self.tries(&next, &rest()))
            })
        })
    }
}

/// Splitmix64.
struct Random(u64);

impl Random {
    fn below(&mut self, limit: u64) -> u64 {
        self.0 = self.0.wrapping_add(0x9E37_79B9_7F4A_7C15);
        let mixed = (self.0 ^ (self.0 >> 30)).wrapping_mul(0xBF58_476D_1CE4_E5B9);
        let mixed = (mixed ^ (mixed >> 27)).wrapping_mul(0x94D0_49BB_1331_11EB);
        (mixed ^ (mixed >> 31)) % limit
    }
}

/// Draws a history: a lock of this model is used, and now and then it errs.
fn draw(model: Model, random: &mut Random) -> Vec<Op> {
    let threads = 2 + random.below(2) as usize;
    let (most, errs, lost) = (3 + random.below(5) as usize, random.below(20), random.below(40));
    let mut state = State::default();
    let mut ops: Vec<Op> = Vec::new();
    let mut open: Vec<Option<(usize, bool)>> = vec![None; threads];
    for event in 0.. {
        if ops.len() == most && open.iter().all(Option::is_none) {
            break;
        }
        let client = random.below(threads as u64) as usize;
        match open[client] {
            None if ops.len() < most => {
                let holds = state.owner == Some(client) || state.permits[client] > 0;
                let acquire = random.below(100) < if holds { 25 } else { 85 };
                open[client] = Some((ops.len(), false));
                let (ended, end) = (usize::MAX, End::Fail);
                ops.push(Op { client, acquire, fence: 0, begun: event, ended, end });
            }
            None => {}
            Some((index, false)) => {
                let op = &mut ops[index];
                let nested = state.owner == Some(client) && state.fence > 0;
                op.fence = if nested { state.fence } else { state.highest + 1 + random.below(2) };
                if let Some(next) = model.step(&state, op) {
                    (state, op.end) = (next, End::Ok);
                }
                if random.below(100) < errs {
                    op.end = if op.end == End::Ok { End::Fail } else { End::Ok };
                    op.fence = 1 + random.below(4);
                }
                open[client] = Some((index, true));
            }
            Some((index, true)) => {
                let op = &mut ops[index];
                op.ended = event;
                if random.below(100) < lost {
                    (op.end, op.fence) = (End::Info, 0);
                }
                open[client] = None;
            }
        }
    }
    ops
}

/// Writes a history as Jepsen's tests do: a thread whose operation ended as `:info` gets a new
/// process number. At first, all threads ask in vain.
fn write(model: Model, ops: &[Op]) -> String {
    let mut text = String::new();
    let mut event = |kind: &str, op: &Op, process: usize, at: usize, value: &str| {
        let f = if op.acquire { "acquire" } else { "release" };
        let line = format!(":type :{kind}, :f :{f}, :process {process}, :time {at}");
        writeln!(text, "{{{line}, :value {value}}}").expect("a string");
    };
    let threads = ops.iter().map(|op| op.client + 1).max().unwrap_or_default();
    let none = Op { client: 0, acquire: true, fence: 0, begun: 0, ended: 0, end: End::Fail };
    for client in 0..threads {
        event("invoke", &none, client, 2 * client, "nil");
        event("fail", &none, client, 2 * client + 1, "nil");
    }
    let mut processes: Vec<usize> = (0..threads).collect();
    let last = ops.iter().map(|op| op.ended).max().unwrap_or_default();
    for at in 0..=last {
        for (index, op) in ops.iter().enumerate() {
            let process = &mut processes[op.client];
            let uid = if model == Model::Mutex { "nil".into() } else { format!("\"u{index}\"") };
            if op.begun == at {
                event("invoke", op, *process, 100 + at, &uid);
            } else if op.ended == at {
                let fenced = op.acquire && model != Model::AcquiredPermits;
                let fence = if fenced { op.fence } else { 0 };
                let answer = format!("{{:client \"n{}\", :fence {fence}, :uid {uid}}}", op.client);
                match op.end {
                    End::Ok if model == Model::Mutex => event("ok", op, *process, 100 + at, "nil"),
                    End::Ok => event("ok", op, *process, 100 + at, &answer),
                    End::Fail => event("fail", op, *process, 100 + at, &uid),
                    End::Info => {
                        event("info", op, *process, 100 + at, &uid);
                        *process += threads;
                    }
                }
            }
        }
    }
    text
}

#[test]
fn agrees_with_jepsens_models() {
    for (name, model) in MODELS {
        let mut broken = 0;
        for seed in 0..HISTORIES {
            let ops = draw(model, &mut Random(seed));
            let text = write(model, &ops);
            let history = read_edn(&text).expect("what Jepsen writes is read");
            let semantics: LockSemantics = name.parse().expect("a kind of lock");
            let verdict = check(&history, semantics, Budget::default());
            let told = || format!("{name}, seed {seed}: {verdict:?}\n{text}");
            match &verdict {
                HistoryVerdict::Fits => assert!(model.explains(&ops, usize::MAX), "{}", told()),
                HistoryVerdict::Broken { at, .. } => {
                    let event = *at as usize - 100;
                    assert!(!model.explains(&ops, event + 1), "too early: {}", told());
                    assert!(model.explains(&ops, event), "too late: {}", told());
                    broken += 1;
                }
                HistoryVerdict::Unknown { .. } => panic!("{}", told()),
            }
        }
        assert!((HISTORIES / 10..HISTORIES * 9 / 10).contains(&broken), "{name}: {broken} broken");
    }
}
