//! Cases that were the worst for some lock in a long search.
//!
//! Every search runs those that belong to its space, whichever lock they came from. They are only
//! inputs: no result is stored with them. `CONTRIBUTING.md` says how to add more.

use super::case::Case;
use super::setup::SCALE_MS;
use super::space::Space;
use super::step::Action;
use std::sync::LazyLock;

/// Times below this depend on message delays rather than on the lease, so they are not scaled.
const FIXED_BELOW_MS: u64 = 200;

/// Each line has a seed and the name of a case. A short search runs only the first of each row.
static POINTS: LazyLock<Vec<(Case, u64)>> = LazyLock::new(|| {
    let point = |line: &str| {
        let (seed, name) = line.split_once(' ')?;
        Some((Case::named(name)?, seed.parse().ok()?))
    };
    let lines = include_str!("starting_points.txt").lines();
    lines.map(|line| point(line).expect("a seed and the name of a case")).collect()
});

/// Returns the starting points of a space, each with its seed. For another lease, each point is
/// also scaled to that lease, and tried with the longest job.
pub(super) fn of(space: &Space<'_>) -> Vec<(Case, u64)> {
    let fits =
        |case: &Case| case.question == space.question && space.slots_of(&case.steps).is_some();
    let lease_ms = space.subject.lease_ms;
    let mut points = Vec::new();
    for (case, seed) in POINTS.iter().filter(|(case, _)| fits(case)) {
        let mut variants = vec![scaled(case.clone(), lease_ms)];
        if lease_ms != SCALE_MS {
            let original = scaled(case.clone(), SCALE_MS);
            let job_ms = space.subject.max_job_ms.min(lease_ms * 3 / 4);
            variants.extend([original.with_job_of(job_ms), original]);
        }
        points.extend(variants.into_iter().map(|variant| (space.confine(variant), *seed)));
    }
    points
}

/// Scales a case from the default lease to this one.
fn scaled(mut case: Case, lease_ms: u64) -> Case {
    let load = &mut case.load;
    let mut times = vec![&mut load.idle_ms, &mut load.job_ms, &mut load.rival_idle_ms];
    times.extend([&mut load.rival_job_ms, &mut case.watch_ms]);
    for step in &mut case.steps {
        let is_time = !matches!(step.shape.action, Action::Fast | Action::Slow);
        times.extend(is_time.then_some(&mut step.size));
        times.push(&mut step.moment.after_ms);
    }
    for time in times.into_iter().filter(|time| **time >= FIXED_BELOW_MS) {
        *time = time.saturating_mul(lease_ms) / SCALE_MS;
    }
    // The search extends a run for as long as this lock needs.
    case.watch_ms = case.watch_ms.min(SCALE_MS * 3 / 2);
    case
}
