//! The order of a search's runs: whose turn each one is, and which of them can execute together.

use super::draw::can_be_explored;
use super::explorer::{EPOCH, Explorer, starts_wave};
use crate::registry::RegisteredLock;
use std::iter::Peekable;
use std::ops::Range;

/// The largest number of runs that are distributed to the threads at once.
pub(super) const BLOCK: usize = 64;

/// Returns the number of turns that a lock gets in each round. A slow lock gets fewer, so that it
/// does not take most of the time.
fn turns(entry: &RegisteredLock) -> u64 {
    entry.description().turns as u64
}

/// Returns the index of the lock that makes this run, and the number of its earlier runs.
pub(super) fn turn(entries: &[RegisteredLock], run: u64) -> (usize, u64) {
    let round: u64 = entries.iter().map(turns).sum();
    let mut left = run % round;
    for (place, entry) in entries.iter().enumerate() {
        let turns = turns(entry);
        if left < turns {
            return (place, run / round * turns + left);
        }
        left -= turns;
    }
    unreachable!("a round is made of turns")
}

/// Returns these runs, preceded by the earlier ones that fill their archives.
pub(super) fn runs_to_make(
    entries: &[RegisteredLock],
    runs: Range<u64>,
) -> impl Iterator<Item = u64> {
    let round: u64 = entries.iter().map(turns).sum();
    let runs = if round == 0 { 0..0 } else { runs };
    // The epoch in which each lock has its first run, if it has one and an archive.
    let mut epochs = vec![None; entries.len()];
    let first_round = runs.start..runs.end.min(runs.start.saturating_add(round));
    for run in first_round.rev().filter(|_| runs.start > 0) {
        let (place, number) = turn(entries, run);
        epochs[place] = can_be_explored(&entries[place]).then_some(number / EPOCH);
    }
    let earlier = (runs.start.saturating_sub(EPOCH * round)..runs.start).filter(move |run| {
        let (place, number) = turn(entries, *run);
        epochs[place] == Some(number / EPOCH)
    });
    earlier.chain(runs)
}

/// Takes the next runs that do not depend on each other, and prepares their explorers.
pub(super) fn next_block(
    order: &mut Peekable<impl Iterator<Item = u64>>,
    entries: &[RegisteredLock],
    explorers: &mut [Explorer],
) -> Vec<u64> {
    let mut block = Vec::new();
    let mut has_run = vec![false; entries.len()];
    while let Some(run) = order.peek().filter(|_| block.len() < BLOCK) {
        let (place, number) = turn(entries, *run);
        if has_run[place] && starts_wave(number) {
            break;
        }
        has_run[place] = true;
        explorers[place].prepare(number);
        block.extend(order.next());
    }
    block
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::registry::Registry;
    use locklab_contract::family::Description;
    use locklab_protocols::locks::ttl::Ttl;

    /// Each lock gets consecutive scenario numbers, and Raft gets a quarter as many as the others.
    #[test]
    fn runs_are_distributed_in_proportion_to_turns() {
        // No lock is run here, so only the names and turns matter.
        let locks = [("ttl", 4), ("redlock", 4), ("raft", 1)].into_iter();
        let named = locks.fold(Registry::empty(), |all, (name, turns)| {
            let usual = Description::of_one(&Ttl::default(), "a name");
            let description = Description { name, turns, ..usual };
            all.with_setup(description, |_| Ttl::default())
        });
        let entries = named.entries();
        let mut met = vec![0; entries.len()];
        for run in 0..90 {
            let (place, number) = turn(entries, run);
            assert_eq!(number, met[place], "run {run}");
            met[place] += 1;
        }
        let of = |name: &str| entries.iter().position(|entry| entry.name() == name);
        assert_eq!(met[of("raft").expect("it is there")], 10);
        assert_eq!(met[of("ttl").expect("it is there")], 40);
    }
}
