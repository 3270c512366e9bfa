//! Laws that hold in any deployment. `LOCKLAB_DEPLOYMENTS` sets the number that each lock draws.

use super::*;
use locklab_scenarios::questions::JobOutcome;
use locklab_sim::rng::SimRng;

/// A deployment. All times are in milliseconds.
#[derive(Clone, Copy, Debug)]
struct Numbers {
    lease: f64,
    round_trip: f64,
    job: f64,
    pauses: [f64; 2],
}

impl Numbers {
    fn draw(seed: u64) -> Self {
        let mut rng = SimRng::new(seed, &"deployment");
        let mut between = |least: f64, most: f64| least * (most / least).powf(rng.unit());
        let lease = between(200.0, 7_200_000.0).round();
        let round_trip = (between(0.2, 300.0) * 10.0).round() / 10.0;
        let job = (lease * between(0.01, 3.0)).round();
        let pause = lease * between(0.2, 1.0);
        Self { lease, round_trip, job, pauses: [pause, pause * between(1.0, 3.0)].map(f64::round) }
    }

    fn options(self) -> String {
        format!(
            "--lease {}ms --rtt {:.0}us --hold {}ms",
            self.lease,
            self.round_trip * 1e3,
            self.job
        )
    }
}

fn check_laws(lock: &str, count: u64, check: fn(Numbers, &Report)) {
    let count = std::env::var("LOCKLAB_DEPLOYMENTS").map_or(count, |it| it.parse().unwrap());
    let project = Project::new();
    for numbers in (1..=count).map(Numbers::draw) {
        let arguments = format!("{lock} {}", numbers.options());
        println!("{arguments}");
        let lease = project.lease(&arguments);
        let is_unsafe = numbers.pauses.map(|pause| {
            let arguments = format!("{arguments} --pause {pause}ms --seeds 1");
            let results = project.compare(&arguments);
            let column = column(&results, lock);
            assert_eq!(
                (column.tolerated_pause, column.takeover),
                (lease.tolerates, lease.wait),
                "{arguments}"
            );
            let is_unsafe = cell(&results, lock, HolderPauses).unfenced.harm().is_some();
            if let LeaseTime::Millis(limit @ 1..) = lease.tolerates {
                assert_eq!(is_unsafe, pause > limit as f64, "{arguments}");
            }
            check(numbers, &results);
            is_unsafe
        });
        assert!(is_unsafe.is_sorted(), "a longer pause is safer: {numbers:?}");
    }
}

/// The server syncs a grant in 1 ms. Its client uses 80% of the lease from its request on, reads,
/// works and writes. A waiter polls at least twice per second.
fn check_formulas(numbers: Numbers, results: &Report) {
    let Numbers { lease, round_trip, job, .. } = numbers;
    let column = column(results, "ttl");
    let outcome = column.job.as_ref().unwrap().outcome;
    let spare = 0.8 * lease - (2.0 * round_trip + job);
    assert!(spare.abs() < 5.0 || (outcome == JobOutcome::Finishes) == (spare > 0.0), "{numbers:?}");
    if outcome == JobOutcome::NeverStarts {
        assert!(round_trip + 5.0 > 0.8 * lease, "{numbers:?}");
        return;
    }
    let assert_within = |found: Option<f64>, least: f64, most: f64| {
        assert!(
            found.is_some_and(|it| (least..=most).contains(&it)),
            "{found:?} is not {least} to {most}: {numbers:?}"
        );
    };
    let millis = |time: LeaseTime| time.millis().map(|it| it as f64);
    assert_within(
        latency_us(results, "ttl").map(|it| it as f64 / 1e3),
        round_trip + 0.99,
        round_trip + 1.01,
    );
    // A long trial polls less often, which adds up to 0.2%.
    assert_within(millis(column.takeover), lease - 2.0, lease * 1.002 + round_trip + 500.0);
    // The lease starts half a round trip before the grant, and must last until the write is acknowledged.
    let limit = if outcome == JobOutcome::Finishes {
        (lease - job - 2.5 * round_trip).max(0.0)
    } else {
        0.0
    };
    assert_within(millis(column.tolerated_pause), limit - 6.0, limit);
}

#[test]
fn ttl_keeps_the_laws_and_matches_its_formulas() {
    check_laws("ttl", 5, check_formulas);
}

#[test]
fn two_phase_keeps_the_laws() {
    check_laws("two-phase", 2, |_, _| {});
}

#[test]
fn raft_keeps_the_laws() {
    check_laws("raft", 1, |_, _| {});
}
