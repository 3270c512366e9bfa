//! Keeps single cases from using up a test's time.
//!
//! Forty leases of five minutes cost little on one Redis, and many minutes of CPU time on a cluster
//! that exchanges heartbeats. Such cases wait until the test has run for long enough.

use crate::library_test::case::{Case, LEASE, Session};
use crate::library_test::history::History;
use locklab_contract::time::Time;

/// The steps that any case may take, and the part of all steps so far that it may take besides.
const ALWAYS_AFFORDABLE: f64 = 50_000.0;
const SHARE: f64 = 0.05;

/// What the runs so far have cost.
#[derive(Default)]
pub(super) struct Cost {
    steps: u64,
    /// The fewest steps that a simulated second has taken, which is close to the idle rate.
    rate: Option<f64>,
}

impl Cost {
    pub(super) fn record(&mut self, history: &History) {
        let rate = history.steps as f64 / history.end.since(Time::ZERO).as_secs_f64().max(1.0);
        self.rate = Some(self.rate.map_or(rate, |least| least.min(rate)));
        self.steps += history.steps;
    }

    /// The expected steps of a case beyond those that it may take now.
    pub(super) fn excess(&self, case: &Case) -> u64 {
        let end = |session: &Session| {
            let faults = session.faults.iter().map(|fault| fault.action.duration());
            session.start + faults.fold(session.hold, u32::max)
        };
        let ticks = case.sessions.iter().map(end).max().unwrap_or(0) + case.quiet + LEASE;
        let seconds = case.lease().as_secs_f64() * f64::from(ticks) / f64::from(LEASE);
        let affordable = ALWAYS_AFFORDABLE + self.steps as f64 * SHARE;
        (seconds * self.rate.unwrap_or(0.0) - affordable) as u64
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::time::Duration;

    #[test]
    fn a_long_case_waits_only_on_busy_servers_and_only_until_the_test_is_long() {
        let long = Case::new(Duration::from_secs(100), vec![Session::new(0, 0, 9 * LEASE)]);
        let excess = |steps, runs| {
            let (mut cost, end) = (Cost::default(), Time::ZERO + Duration::from_secs(10));
            (0..runs).for_each(|_| cost.record(&History { steps, end, ..History::default() }));
            cost.excess(&long)
        };
        assert_eq!([excess(200, 10), excess(10_000, 100), excess(10_000, 2000)], [0, 900_000, 0]);
    }
}
