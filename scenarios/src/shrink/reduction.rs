//! The order in which smaller scenarios are tried.

use super::passes::{self, Pass};
use crate::registry::RegisteredLock;
use crate::scenario::{KnownLocks, Scenario};

/// Proposes ever smaller scenarios for a lock. The caller decides which of them still fail.
///
/// A round removes faults, many at once while that works, and then applies each pass until it has
/// nothing more to offer. Rounds repeat until one changes nothing.
#[derive(Clone, Debug)]
pub(crate) struct Reduction {
    entry: RegisteredLock,
    passes: &'static [Pass],
    smallest: Scenario,
    /// The smallest scenario when this round began.
    before: Scenario,
    stage: Stage,
}

#[derive(Clone, Debug)]
enum Stage {
    /// The next candidate lacks `chunk` faults from `position` on.
    Faults {
        chunk: usize,
        position: usize,
    },
    /// The remaining candidates of the pass at this index.
    Pass(usize, std::vec::IntoIter<Scenario>),
    Done,
}

impl Reduction {
    /// With `keep_randomness`, network delays and workload times keep their ranges.
    pub(crate) fn new(entry: &RegisteredLock, scenario: Scenario, keep_randomness: bool) -> Self {
        Self {
            entry: entry.clone(),
            passes: if keep_randomness { passes::WITH_RNG } else { &passes::ALL },
            stage: Stage::Faults { chunk: scenario.faults.len(), position: 0 },
            before: scenario.clone(),
            smallest: scenario,
        }
    }

    /// The last accepted scenario.
    pub(crate) fn smallest(&self) -> &Scenario {
        &self.smallest
    }

    /// Returns the next valid candidate, or `None` if there are no more.
    pub(crate) fn propose(&mut self) -> Option<Scenario> {
        loop {
            let candidate = self.next_edit()?;
            if let Some(candidate) = valid_for(&self.entry, candidate) {
                return Some(candidate);
            }
        }
    }

    /// Continues from the last candidate, which still fails.
    pub(crate) fn accept(&mut self, candidate: Scenario) {
        self.smallest = candidate;
        match &mut self.stage {
            Stage::Faults { chunk, position } => *position -= *chunk,
            // An accepted candidate may make room for another of the same pass.
            Stage::Pass(index, rest) => *rest = self.passes[*index](&self.smallest).into_iter(),
            Stage::Done => {}
        }
    }

    fn next_edit(&mut self) -> Option<Scenario> {
        loop {
            let faults = self.smallest.faults.len();
            self.stage = match &mut self.stage {
                Stage::Faults { chunk: 0, .. } => self.stage_of_pass(0),
                Stage::Faults { chunk, position } if *position >= faults => {
                    Stage::Faults { chunk: *chunk / 2, position: 0 }
                }
                Stage::Faults { chunk, position } => {
                    let mut smaller = self.smallest.clone();
                    smaller.faults.drain(*position..faults.min(*position + *chunk));
                    *position += *chunk;
                    return Some(smaller);
                }
                Stage::Pass(index, rest) => match rest.find(|smaller| *smaller != self.smallest) {
                    Some(smaller) => return Some(smaller),
                    None => {
                        let next = *index + 1;
                        self.stage_of_pass(next)
                    }
                },
                Stage::Done => return None,
            };
        }
    }

    /// The pass at this index, or what follows the last one.
    fn stage_of_pass(&mut self, index: usize) -> Stage {
        match self.passes.get(index) {
            Some(pass) => Stage::Pass(index, pass(&self.smallest).into_iter()),
            None if self.smallest == self.before => Stage::Done,
            None => {
                self.before = self.smallest.clone();
                Stage::Faults { chunk: self.smallest.faults.len(), position: 0 }
            }
        }
    }
}

/// Returns the scenario if it is valid and can run with this lock.
pub(crate) fn valid_for(entry: &RegisteredLock, scenario: Scenario) -> Option<Scenario> {
    let scenario = scenario.checked(&KnownLocks::of(vec![entry.description().clone()])).ok()?;
    scenario.is_for(entry.build(&scenario).as_ref()).then_some(scenario)
}
