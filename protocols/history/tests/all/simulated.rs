//! Logs of a simulated lease lock, whose true overlaps are known.
//!
//! The server is correct. Clients renew, pause, crash and restart, and their clocks are skewed.

use crate::verdicts;
use proptest::prelude::*;
use proptest::test_runner::{Config, RngAlgorithm, TestRng, TestRunner};
use std::cell::RefCell;
use std::collections::BTreeSet;

const CLIENTS: usize = 3;
const LEASE: usize = 10;
const SKEW: usize = 3;

#[derive(Default)]
struct World {
    /// The owner of the lease and its expiry.
    lease: Option<(usize, usize)>,
    is_working: [bool; CLIENTS],
    has_overlap: bool,
    /// The true time, the client, the action and whether it succeeded.
    log: Vec<(usize, usize, &'static str, bool)>,
}

impl World {
    fn step(&mut self, now: usize, client: usize, dice: u8) {
        self.lease = self.lease.filter(|(_, expiry)| now < *expiry);
        let owns = self.lease.is_some_and(|(owner, _)| owner == client);
        let (action, is_ok) = match (self.is_working[client], dice % 8) {
            (false, _) => ("acquire", self.lease.is_none()),
            (true, 0) => {
                self.is_working[client] = false;
                return;
            }
            (true, 1..=3) => ("renew", owns),
            (true, _) => ("release", owns),
        };
        let holds = is_ok && action != "release";
        self.has_overlap |= is_ok && action == "acquire" && self.is_working.contains(&true);
        self.is_working[client] = holds;
        if is_ok {
            self.lease = holds.then_some((client, now + LEASE));
        }
        self.log.push((now, client, action, is_ok));
    }

    /// Writes the log as calls and as events.
    fn logs(&self, offsets: [usize; CLIENTS]) -> [String; 2] {
        let mut calls = "start_s,end_s,client,action,ok\n".to_owned();
        let mut events = "time_s,client,event\n".to_owned();
        for (now, client, action, is_ok) in &self.log {
            let time = now + offsets[*client];
            let event = match (*action, is_ok) {
                ("acquire", true) => "acquired",
                ("acquire", false) => "busy",
                ("renew", true) => "renewed",
                ("renew", false) => "lost",
                _ => "released",
            };
            calls += &format!("{time},{time}.1,{client},{action},{is_ok}\n");
            events += &format!("{time},{client},{event}\n");
        }
        [calls, events]
    }
}

#[test]
fn no_overlap_is_called_safe_and_no_safe_log_is_called_broken() {
    let steps = prop::collection::vec((1..9_usize, 0..CLIENTS, any::<u8>()), 1..16);
    let config = Config { cases: 400, failure_persistence: None, ..Config::default() };
    let mut runner =
        TestRunner::new_with_rng(config, TestRng::deterministic_rng(RngAlgorithm::ChaCha));
    let seen = RefCell::new(BTreeSet::new());
    let result = runner.run(&(steps, [0..=SKEW, 0..=SKEW, 0..=SKEW]), |(steps, offsets)| {
        let mut world = World::default();
        let mut now = 0;
        for (wait, client, dice) in steps {
            now += wait;
            world.step(now, client, dice);
        }
        for (offsets, skew) in [([0; CLIENTS], 0), (offsets, SKEW)] {
            for log in world.logs(offsets) {
                for lease in [format!("lease {LEASE}s"), String::new()] {
                    let found = verdicts(&log, &format!("skew {skew}s; {lease}"));
                    let (linearizable, exclusion) =
                        found.split_once(' ').unwrap_or((&found, "held"));
                    let wrong = if world.has_overlap { "held" } else { "broken" };
                    prop_assert_ne!(exclusion, wrong, "skew {}, {}\n{}", skew, lease, log);
                    prop_assert!(
                        lease.is_empty() || linearizable != "broken",
                        "skew {skew}\n{log}"
                    );
                    seen.borrow_mut().insert((skew, exclusion.to_owned()));
                }
            }
        }
        Ok(())
    });
    result.unwrap_or_else(|failure| panic!("{failure}"));
    assert_eq!(seen.borrow().len(), 2 * 3, "each verdict occurs with and without skew: {seen:?}");
}
