//! Envelopes: how much of a fault a lock tolerates.
//!
//! A scenario shows what happens with a 15 s pause; an envelope finds the shortest pause at which
//! it happens. Each [kind](ScalableFault) of fault has one scenario with a variable magnitude. The
//! scenario is run on many seeds (a [`Probe`]), first on a grid of magnitudes and then by bisection
//! between the last that holds and the first that fails. The resulting threshold is a
//! [`FaultBorder`]. It is compared with the [promised] limit: the largest magnitude that
//! still satisfies the promise's assumptions.
//!
//! Monotonicity is not assumed: a magnitude beyond the threshold that holds again is reported. The
//! threshold is an empirical result for the tested magnitudes and seeds, not a proof. For
//! faults that begin at a chosen moment, [`limits`](crate::limits) finds the worst timing.
//!
//! # Design
//!
//! The scenarios are designed for a 10 s lease and are scaled with the user's lease
//! (`Overrides::put_into_worst_case`), so that a longer lease does not make the test easier.
//! Scenario files are never scaled.

mod border;
mod lease;
mod lease_row;
mod probe;
mod scalable_fault;

pub use border::{FaultBorder, ToleranceSearch, border};
pub(crate) use lease::MeasuredLease;
pub use lease::{LeaseCost, LeaseTradeOff};
pub use lease_row::{LeaseRow, LeaseTime};
pub use probe::{GuaranteeCount, Measure, Probe, ProbeVerdict};
pub use scalable_fault::{AmountUnit, ScalableFault};

use locklab_contract::contract::Guarantee;
use locklab_scenarios::promise;
use locklab_scenarios::registry::RegisteredLock;
use locklab_scenarios::scenario::Overrides;

/// The promise of a guarantee under a fault.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum PromiseExtent {
    /// It is promised up to this magnitude.
    UpTo(u64),
    /// It is not promised even without the fault. Contains the violated assumption, if the lock has
    /// a promise for the guarantee.
    Not(Option<String>),
}

/// The promise of a guarantee under a fault, with the user's overrides.
pub fn promised(
    entry: &RegisteredLock,
    over: ScalableFault,
    guarantee: Guarantee,
    numbers: &Overrides,
) -> PromiseExtent {
    let inside = |amount: u64| {
        let scenario = numbers.put_into_worst_case(over.scenario(amount));
        let promises = entry.build(&scenario).promises();
        let of_it = promises.iter().filter(|promise| promise.guarantee == guarantee);
        let mut against = None;
        for promise in of_it {
            match promise::inside(promise, &scenario) {
                Ok(()) => return Ok(()),
                Err(why) => against = against.or_else(|| Some(why.to_string())),
            }
        }
        Err(against)
    };
    if let Err(against) = inside(0) {
        return PromiseExtent::Not(against);
    }
    let (mut keeps, mut breaks) = (0, over.most_with(numbers.lease) + 1);
    while breaks - keeps > 1 {
        let middle = keeps + (breaks - keeps) / 2;
        if inside(middle).is_ok() { keeps = middle } else { breaks = middle }
    }
    PromiseExtent::UpTo(keeps)
}
