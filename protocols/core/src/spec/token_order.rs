//! `token-order`: every grant's token is unique, and larger than that of every grant that returned
//! before its acquire began.
//!
//! Overlapping acquires may receive their tokens in either order. When an acquire begins, it
//! therefore records the largest token granted so far for its lock: its floor. The guarantee
//! applies across restarts and failovers.
//!
//! Reusing a token at or below the floor of every outstanding acquire would already violate the
//! order. The uniqueness check therefore keeps only tokens above the lowest floor, and at most the
//! latest [`REMEMBERED`] per lock, even if a client starves.
//!
//! A reentrant grant may increase the token (Redisson) or keep it (Hazelcast), but must not
//! decrease it.
//!
//! The storage cannot fence an operation without a token. An exclusive lock that issues tokens
//! therefore violates the guarantee if it omits one.

use super::at::At;
use super::monitor::{FirstViolation, Monitor, MonitorSettings, Watches};
use super::run_state::RunState;
use super::table::Table;
use super::verdict::Verdict;
use locklab_contract::contract::{Event, HostEvent, LockEvent, Observation, Sharing, WorkEvent};
use locklab_contract::id::{ClientId, LockId, NodeId, Token};
use locklab_contract::time::Time;
use std::collections::BTreeMap;

/// The largest number of tokens of a lock that are remembered.
const REMEMBERED: usize = 64;

/// Watches `token-order`.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
pub(super) struct TokenOrder {
    broken: FirstViolation,
    locks: Table<Tokens>,
    grants: Grants,
    /// True if the lock declares that all its grants carry a token.
    always_fenced: bool,
}

/// The kind of grants so far, in the order of what they say about tokens.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
enum Grants {
    #[default]
    None,
    Bare,
    /// Grants with a token, but no two for one lock.
    Tokens,
    Ordered,
}

/// A token with the client that was granted it, and the time of the grant.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
struct GrantedToken {
    token: Token,
    to: ClientId,
    at: Time,
}

/// The tokens of one lock.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
struct Tokens {
    /// The largest token that was granted.
    newest: Option<GrantedToken>,
    /// The floor of each outstanding acquire: the largest token when it began.
    floors: BTreeMap<ClientId, Option<GrantedToken>>,
    /// The tokens above the lowest floor.
    handed: BTreeMap<Token, (ClientId, Time)>,
}

impl Tokens {
    fn hand(&mut self, handed: GrantedToken) {
        if self.newest.is_none_or(|newest| newest.token < handed.token) {
            self.newest = Some(handed);
        }
        self.handed.insert(handed.token, (handed.to, handed.at));
    }

    /// Ends an acquire and returns its floor.
    fn end(&mut self, client: ClientId) -> Option<GrantedToken> {
        self.floors.remove(&client)?
    }

    /// Forgets the tokens that can no longer matter.
    fn forget(&mut self) {
        // Among many waiters, finding the lowest floor would cost more than it saves.
        if self.floors.len() <= REMEMBERED
            && let Some(lowest) = self.floors.values().min().copied().unwrap_or(self.newest)
        {
            while let Some(first) = self.handed.first_entry()
                && *first.key() <= lowest.token
            {
                first.remove();
            }
        }
        while self.handed.len() > REMEMBERED {
            self.handed.pop_first();
        }
    }
}

impl TokenOrder {
    fn granted(&mut self, handed: GrantedToken, lock: LockId, held: Option<Token>) {
        let GrantedToken { token, to, at } = handed;
        let tokens = self.locks.at(lock.index());
        let floor = tokens.end(to);
        if let Some(held) = held {
            if held > token {
                self.broken.set(
                    at,
                    format!(
                        "{to} held {lock} with token {held} and was granted it again with the \
                         smaller token {token}"
                    ),
                );
            }
        } else {
            self.grants = match tokens.newest {
                Some(_) => Grants::Ordered,
                None => self.grants.max(Grants::Tokens),
            };
            if let Some(floor) = floor.filter(|floor| floor.token >= token) {
                let (known, other, then) = (floor.token, floor.to, floor.at);
                self.broken.set(
                    at,
                    format!(
                        "{to} was granted {lock} with token {token}, although {other} had been \
                         granted token {known}{then}, before {to}'s request",
                        then = At(at).earlier(then)
                    ),
                );
            } else if let Some((other, then)) = tokens.handed.get(&token) {
                self.broken.set(
                    at,
                    format!(
                        "{to} was granted {lock} with token {token}, which had already been \
                         granted to {other}{then}",
                        then = At(at).earlier(*then)
                    ),
                );
            }
        }
        tokens.hand(handed);
        tokens.forget();
    }

    fn ends(&mut self, client: ClientId, lock: LockId) {
        let tokens = self.locks.at(lock.index());
        if tokens.floors.remove(&client).is_some() {
            tokens.forget();
        }
    }
}

impl Watches for TokenOrder {
    fn new(MonitorSettings { semantics, .. }: MonitorSettings) -> Self {
        let always_fenced = semantics.fenced && semantics.sharing == Sharing::Alone;
        Self { always_fenced, ..Self::default() }
    }
}

impl Monitor for TokenOrder {
    fn observe(&mut self, at: Time, seen: &Observation, run: &RunState) {
        let NodeId::Client(client) = seen.node else {
            return;
        };
        match seen.event {
            Event::Work(WorkEvent::Acquires { lock }) => {
                let tokens = self.locks.at(lock.index());
                tokens.floors.insert(client, tokens.newest);
            }
            Event::Lock(LockEvent::Granted { lock, token: Some(token) })
                if !run.is_shared(client, lock) =>
            {
                let to = client;
                // Who goes on from reading to writing had none before.
                let held = run.holder(client, lock).and_then(|holder| holder.token);
                self.granted(GrantedToken { token, to, at }, lock, held);
            }
            Event::Lock(LockEvent::Granted { lock, .. }) => {
                if self.always_fenced && self.grants >= Grants::Tokens {
                    let reason = format!(
                        "{client} was granted {lock} without a token, although earlier grants had one"
                    );
                    self.broken.set(at, reason);
                }
                self.grants = self.grants.max(Grants::Bare);
                self.ends(client, lock);
            }
            Event::Lock(LockEvent::Refused { lock, .. }) => self.ends(client, lock),
            Event::Host(HostEvent::Crashed) => {
                for tokens in self.locks.iter_mut() {
                    tokens.floors.remove(&client);
                    tokens.forget();
                }
            }
            _ => {}
        }
    }

    fn is_broken(&self) -> bool {
        self.broken.is_set()
    }

    fn verdict(&self, _: Time, _: &RunState) -> Verdict {
        self.broken.verdict_unless(match self.grants {
            Grants::None => Some("no client received a grant"),
            Grants::Bare => Some("this lock issues no fencing tokens"),
            Grants::Tokens => Some("no lock had a second grant to compare with its first"),
            Grants::Ordered => None,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::super::testing::{History, is_idle, millis};
    use super::*;
    use locklab_contract::contract::{Mode, Sharing};
    use proptest::prelude::*;

    #[test]
    fn a_token_that_restarts_breaks_it() {
        let history = History::new().at(1).takes(1, 1, 34).at(31_000).takes(2, 1, 34);
        assert_eq!(
            history.violation_of(TokenOrder::default()),
            "31.000 s: c2 was granted L1 with token 34, although c1 had been granted token 34 at \
             0.001 s, before c2's request"
        );
        let smaller = History::new().takes(1, 1, 34).crashes(1).takes(2, 1, 1);
        assert!(smaller.judge(TokenOrder::default()).is_broken());
    }

    #[test]
    fn readers_may_share_a_token_and_writers_may_not() {
        let two = |mode| {
            let shared = History::shared(Sharing::Modes);
            let one =
                |history: History, client| history.chooses(client, 1, mode).takes(client, 1, 5);
            one(one(shared, 1), 2).judge(TokenOrder::default())
        };
        assert!(is_idle(&two(Mode::ProtectedRead)));
        assert!(two(Mode::ProtectedWrite).is_broken());
    }

    #[test]
    fn who_reads_and_then_writes_has_a_new_token() {
        let upgraded = |history: History, client: u32, token: u64| {
            let reads = history.chooses(client, 1, Mode::ProtectedRead).takes(client, 1, None);
            let writes = reads.chooses(client, 1, Mode::Exclusive).takes(client, 1, token);
            writes.releases(client, 1)
        };
        let two = |second| upgraded(upgraded(History::shared(Sharing::Modes), 1, 5), 2, second);
        assert_eq!(two(6).judge(TokenOrder::default()), Verdict::Held);
        assert!(two(5).judge(TokenOrder::default()).is_broken());
    }

    #[test]
    fn a_token_counts_from_its_first_grant() {
        let nested = History::new().at(1).takes(1, 1, 5).at(2).takes(1, 1, 5).at(3).takes(2, 1, 5);
        assert_eq!(
            nested.violation_of(TokenOrder::default()),
            "0.003 s: c2 was granted L1 with token 5, although c1 had been granted token 5 at \
             0.001 s, before c2's request"
        );
    }

    #[test]
    fn overlapping_acquires_may_get_any_order_but_no_token_twice() {
        let swapped = History::new()
            .acquires(1, 1)
            .acquires(2, 1)
            .acquires(3, 1)
            .granted(1, 1, 9)
            .releases(1, 1)
            .granted(2, 1, 7)
            .releases(2, 1);
        let fine = swapped.judge(TokenOrder::default());
        assert_eq!(fine, Verdict::Held);
        let twice = swapped.at(4).granted(3, 1, 7);
        assert_eq!(
            twice.violation_of(TokenOrder::default()),
            "0.004 s: c3 was granted L1 with token 7, which had already been granted to c2 at \
             0.000 s"
        );
    }

    #[test]
    fn an_acquire_is_bound_by_what_had_returned_when_it_began() {
        let history = History::new()
            .acquires(1, 1)
            .acquires(2, 1)
            .granted(1, 1, 9)
            .releases(1, 1)
            .acquires(3, 1)
            .granted(2, 1, 8)
            .releases(2, 1)
            .granted(3, 1, 6);
        let reason = history.violation_of(TokenOrder::default());
        assert!(reason.contains("token 6, although c1"), "{reason}");
    }

    #[test]
    fn a_token_above_the_lowest_floor_is_remembered() {
        let history = History::new()
            .acquires(1, 1)
            .takes(2, 1, 5)
            .releases(2, 1)
            .acquires(3, 1)
            .takes(2, 1, 6)
            .releases(2, 1)
            .granted(1, 1, 5);
        let reason = history.violation_of(TokenOrder::default());
        assert!(reason.contains("already been granted to c2"), "{reason}");
    }

    #[test]
    fn a_refused_acquire_is_over_and_the_next_one_begins_anew() {
        let history = History::new()
            .acquires(2, 1)
            .takes(1, 1, 9)
            .refused(2, 1)
            .releases(1, 1)
            .takes(2, 1, 8);
        assert!(history.judge(TokenOrder::default()).is_broken());
    }

    #[test]
    fn a_nested_grant_keeps_its_token_or_bumps_it() {
        let nested = |second| History::new().takes(1, 1, 5).takes(1, 1, second);
        let next = |second, third| nested(second).releases(1, 1).releases(1, 1).takes(2, 1, third);
        assert_eq!(next(5, 6).judge(TokenOrder::default()), Verdict::Held);
        assert_eq!(next(6, 7).judge(TokenOrder::default()), Verdict::Held);
        assert!(next(6, 6).judge(TokenOrder::default()).is_broken());
        let reason = nested(4).violation_of(TokenOrder::default());
        assert!(reason.contains("the smaller token 4"), "{reason}");
    }

    #[test]
    fn each_lock_has_its_own_tokens() {
        let history = History::new().takes(1, 1, 5).takes(2, 2, 5).releases(2, 2).takes(3, 2, 6);
        assert_eq!(history.judge(TokenOrder::default()), Verdict::Held);
    }

    #[test]
    fn without_tokens_or_a_second_grant_nothing_is_proved() {
        let bare = History::new().takes(1, 1, None).takes(2, 1, None);
        assert_eq!(
            bare.judge(TokenOrder::default()),
            Verdict::not_exercised("this lock issues no fencing tokens")
        );
        let alone = History::new().takes(1, 1, 5).takes(2, 2, 5);
        assert!(is_idle(&alone.judge(TokenOrder::default())));
        assert!(is_idle(&History::new().judge(TokenOrder::default())));
    }

    fn remembered(history: &History) -> usize {
        let (mut monitor, mut run) = (TokenOrder::default(), RunState::default());
        let mut max = 0;
        for (at, seen) in history.seen() {
            monitor.observe(*at, seen, &run);
            run.observe(*at, seen);
            max = max.max(monitor.locks.at(0).handed.len());
        }
        assert_eq!(monitor.verdict(millis(0), &run), Verdict::Held);
        max
    }

    #[test]
    fn ten_thousand_grants_need_little_memory_even_while_a_client_starves() {
        let grants = |history: History| {
            (1..=10_000).fold(history, |history, token| history.takes(1, 1, token).releases(1, 1))
        };
        assert!(remembered(&grants(History::new())) <= 1);
        let starving = remembered(&grants(History::new().acquires(3, 1)));
        assert_eq!(starving, REMEMBERED);
    }

    proptest! {
        /// Compares the monitor with the rule taken literally, over all grants.
        #[test]
        fn it_agrees_with_the_rule_word_for_word(
            moves in prop::collection::vec((1_u32..=3, 1_u64..=8), 0..20),
        ) {
            let mut history = History::new();
            let mut began: [Option<usize>; 4] = [None; 4];
            let mut granted: Vec<u64> = Vec::new();
            let mut broken = false;
            for (client, token) in moves {
                history = if let Some(known) = began[client as usize].take() {
                    broken |= granted.contains(&token)
                        || granted[..known].iter().any(|other| *other >= token);
                    granted.push(token);
                    history.granted(client, 1, token).releases(client, 1)
                } else {
                    began[client as usize] = Some(granted.len());
                    history.acquires(client, 1)
                };
            }
            prop_assert_eq!(history.judge(TokenOrder::default()).is_broken(), broken);
        }
    }

    #[test]
    fn a_fenced_lock_must_not_omit_a_token() {
        let history = History::new().takes(1, 1, 1).releases(1, 1).takes(2, 1, None);
        assert!(!history.judge(TokenOrder::default()).is_broken());
        let fenced = TokenOrder { always_fenced: true, ..TokenOrder::default() };
        assert!(history.violation_of(fenced).contains("c2 was granted L1 without a token"));
    }
}
