//! The simulator of one lock, as an object.
//!
//! Generic code is compiled in the crate that names its types, with that crate's optimisation. The simulators of the
//! locks on the shelf are named here: so they are compiled once, and are as fast in a test or a program that is not
//! optimised itself.

use crate::{Plan, Recording, RunOutcome, Schedule};
use locklab_protocols::contract::{Erased, Protocol};
use locklab_protocols::family::Family;
use locklab_protocols::locks::{self, Visitor};

/// Plays runs of one lock. Every [`Protocol`] does.
pub trait Simulator: Send + Sync {
    /// See [`run`](crate::run()).
    fn run(&self, plan: &Plan, seed: u64, record: Recording<'_>) -> RunOutcome;

    /// See [`write_down`](crate::write_down).
    fn write_down(&self, plan: &Plan, seed: u64, record: Recording<'_>) -> (RunOutcome, Schedule);

    /// See [`play`](crate::play).
    fn play(&self, plan: &Plan, schedule: &Schedule, record: Recording<'_>) -> RunOutcome;
}

impl<P: Protocol> Simulator for P {
    fn run(&self, plan: &Plan, seed: u64, record: Recording<'_>) -> RunOutcome {
        crate::run(self, plan, seed, record)
    }

    fn write_down(&self, plan: &Plan, seed: u64, record: Recording<'_>) -> (RunOutcome, Schedule) {
        crate::write_down(self, plan, seed, record)
    }

    fn play(&self, plan: &Plan, schedule: &Schedule, record: Recording<'_>) -> RunOutcome {
        crate::play(self, plan, schedule, record)
    }
}

/// Returns the simulator of a lock. It is the fast one, which knows the lock's types, if the lock is on the shelf and
/// all its nodes have the same settings. The runs are the same either way.
pub fn simulator(lock: &Erased) -> Box<dyn Simulator> {
    struct Lookup<'a>(&'a Erased, Option<Box<dyn Simulator>>);

    impl Visitor for Lookup<'_> {
        fn visit<F: Family>(&mut self, _: &'static str) {
            self.1 = self.1.take().or_else(|| typed::<F::Protocol>(self.0));
        }
    }

    let mut lookup = Lookup(lock, None);
    locks::visit(&mut lookup);
    lookup.1.unwrap_or_else(|| untyped_simulator(lock))
}

/// As [`simulator`], and fast for a `P` that is not on the shelf, too.
pub fn simulator_of<P: Protocol>(lock: &Erased) -> Box<dyn Simulator> {
    typed::<P>(lock).unwrap_or_else(|| simulator(lock))
}

/// Returns the simulator that calls the nodes of a lock through their tables, as the other hosts do.
pub fn untyped_simulator(lock: &Erased) -> Box<dyn Simulator> {
    Box::new(lock.clone())
}

fn typed<P: Protocol>(lock: &Erased) -> Option<Box<dyn Simulator>> {
    Some(Box::new(lock.typed::<P>()?.clone()))
}
