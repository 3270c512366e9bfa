//! `compare`, `lease` and `choose` give the same amounts in any deployment.

use super::formulas::Drawn;
use super::*;

#[test]
fn three_commands_give_the_same_amounts() {
    let project = Project::new();
    for (seed, lock) in [(1, "ttl"), (2, "ttl"), (3, "two-phase"), (4, "raft")] {
        let drawn = Drawn { lease_ms: 2_000 * seed, ..Drawn::from_seed(seed) };
        let drawn = Drawn {
            job_ms: drawn.lease_ms / 3,
            round_trip_ms: drawn.round_trip_ms.min(20),
            ..drawn
        };
        let (lock, options) = (drawn.name(lock), drawn.options());
        let results = project.compare(&format!("{lock} {options}"));
        let lease = project.lease(&format!("{lock} {options}"));
        let choice = project.page(&format!("choose --impact waste --have {lock} {options} --json"));
        let choice = &serde_json::from_str::<Value>(&choice).unwrap()["candidates"][0];
        let tolerated = |row| cell(&results, &lock, row).unfenced.limit().map(|it| it.tolerated);
        let pause = tolerated(HolderPauses);
        assert!(pause.is_some(), "{drawn:?}");
        assert_eq!(
            [lease.tolerates.millis(), choice["pause"]["pause_ms"].as_u64()],
            [pause; 2],
            "{drawn:?}"
        );
        assert_eq!(
            choice["partition"]["run"]["tolerated_ms"].as_u64(),
            tolerated(HolderPartitioned),
            "{drawn:?}"
        );
        let wait = cell(&results, &lock, HolderCrashes).stall.map(|it| it.result);
        let others = [lease.wait.millis(), choice["takeover_ms"].as_u64()];
        assert_eq!(others.map(|it| it.map(Stall::Millis)), [wait; 2], "{drawn:?}");
    }
}
