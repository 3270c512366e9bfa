//! Answers for the user's own numbers, settings and regions.

mod columns;
pub(crate) mod formulas;
mod input;
mod properties;
mod public_questions;
mod regions;

use crate::outcomes::cell;
use crate::program::{locklab_in, stderr, stdout};
use locklab_formats::leases::LeaseReport;
use locklab_formats::load::LoadReport;
use locklab_formats::report::Report;
use locklab_limits::advice::Column;
use locklab_limits::advice::{LeaseRow, LeaseTime};
use locklab_scenarios::questions::Question::*;
use locklab_scenarios::questions::{Objective, Question, Stall};
use serde_json::Value;
use std::process::Output;

/// A directory in which commands run.
struct Project(tempfile::TempDir);

impl Project {
    fn new() -> Self {
        Self(tempfile::tempdir().unwrap())
    }

    fn with(self, file: &str, text: &str) -> Self {
        std::fs::write(self.0.path().join(file), text).unwrap();
        self
    }

    fn read(&self, file: &str) -> String {
        std::fs::read_to_string(self.0.path().join(file)).unwrap()
    }

    fn run(&self, line: &str) -> Output {
        locklab_in(self.0.path(), &Vec::from_iter(line.split_whitespace()))
    }

    /// The output of a command that must succeed, with single spaces.
    fn page(&self, line: &str) -> String {
        let output = self.run(line);
        assert_eq!(output.status.code(), Some(0), "{line}\n{}{}", stdout(&output), stderr(&output));
        Vec::from_iter(stdout(&output).split_whitespace()).join(" ")
    }

    fn replay(&self, command: &str) -> String {
        stdout(&self.run(command.split_once(" -- ").unwrap().1))
    }

    fn compare(&self, arguments: &str) -> Report {
        let output = self.run(&format!("compare {arguments} --format json"));
        assert_eq!(output.status.code(), Some(0), "compare {arguments}\n{}", stderr(&output));
        Report::from_json(&stdout(&output)).unwrap()
    }

    fn lease(&self, arguments: &str) -> LeaseRow {
        let arguments = arguments.replace("--lease ", "--leases ");
        let output = self.run(&format!("lease {arguments} --json lease.json"));
        assert!(matches!(output.status.code(), Some(0 | 3)), "{}", stderr(&output));
        serde_json::from_str::<LeaseReport>(&self.read("lease.json")).unwrap().rows.remove(0)
    }
}

fn column<'a>(results: &'a Report, lock: &str) -> &'a Column {
    &results.searches.as_ref().unwrap().columns[lock]
}

fn latency_us(results: &Report, lock: &str) -> Option<u64> {
    results.searches.as_ref().unwrap().costs[lock].latency_us
}

/// The stall of a cell in whole seconds; `None` if it never ends.
fn stall(results: &Report, lock: &str, row: Question) -> Option<u64> {
    match cell(results, lock, row).stall.expect("a stall").result {
        Stall::Millis(millis) => Some(millis / 1000),
        Stall::UntilHealed | Stall::Endless => None,
    }
}

fn seconds(time: LeaseTime) -> u64 {
    time.millis().unwrap() / 1000
}

#[test]
fn a_job_that_outlasts_the_lease_is_reported_first_and_is_never_safe() {
    let project = Project::new();
    let page = project.page("compare ttl ttl-watchdog redis-py --hold 30s --seeds 8 --json r.json");
    assert!(
        page.starts_with(
            "A job of 30 s does not fit the lease of ttl. Without any fault, the client gives up"
        ),
        "{page}"
    );
    assert!(page.contains("redis-py. Without any fault, a second client is granted"), "{page}");
    let results = Report::from_json(&project.read("r.json")).unwrap();
    let words = |lock| cell(&results, lock, NoFault).fenced.words();
    assert_eq!(words("ttl"), "no work done");
    assert_ne!(words("ttl-watchdog"), "no work done");
    assert!(latency_us(&results, "ttl").unwrap() < 20_000);
}

#[test]
fn a_crashed_holder_blocks_the_others_for_one_lease() {
    let results = Project::new().compare("ttl ttl-watchdog --lease 30s --rtt 80ms --hold 20s");
    for lock in ["ttl", "ttl-watchdog"] {
        assert_eq!(
            [NoFault, HolderCrashes].map(|row| stall(&results, lock, row)),
            [Some(0), Some(30)]
        );
    }
    assert_eq!(cell(&results, "ttl", HolderPauses).unfenced.words(), "lost update");
    // With a partition, the holder stops renewing while its write is late.
    assert_eq!(
        cell(&results, "ttl-watchdog", WriteDelayed).text(Objective::Unfenced),
        "9.7 s + a partition"
    );
}

#[test]
fn promises_apply_under_other_numbers_but_expectations_do_not() {
    let project = Project::new();
    project.page("compare raft --rtt 80ms --seeds 1");
    project.page("compare ttl --lease 500ms --seeds 1");
    let results = project.compare("ttl --lease 500ms --scenario calm");
    assert!(results.cells.iter().any(|it| it.guarantee == "token-order" && it.promised));
    let status = |line| project.run(line).status.code();
    assert_eq!(
        status("compare ttl --lease 5s --scenario gc-pause-past-lease --require mutual-exclusion"),
        Some(1)
    );
    // The job is aborted before the event at which this scenario injects its fault.
    assert_eq!(status("compare ttl --hold 30s --scenario pause-within-lease"), Some(3));
}

#[test]
fn a_lease_can_last_for_hours_and_the_table_says_what_it_shortened() {
    let project = Project::new();
    assert_eq!(seconds(project.lease("ttl --leases 5m").tolerates), 298);
    assert_eq!(seconds(project.lease("shedlock --leases 6h --hold 1h").wait) / 60, 360);
    let page = project.page("compare ttl-watchdog --lease 1h --hold 30days --seeds 1");
    assert!(
        page.contains("built-in scenarios that") && page.contains("holder-pauses 39 min"),
        "{page}"
    );
}

#[test]
fn an_election_is_judged_by_its_time_without_a_leader() {
    let project = Project::new();
    let command = "compare postgres kubernetes-lease --scenario elected-leader-paused";
    let page = project.page(&format!("{command} --json whole.json"));
    assert!(page.contains("postgres in elected-leader-paused: 25 s in the median run"), "{page}");
    assert!(!page.contains("100.0 %"), "{page}");
    let searches = Report::from_json(&project.read("whole.json")).unwrap().searches.unwrap();
    let gaps = &searches.elections[0].longest_gaps_ms;
    assert!(gaps.len() == 20 && gaps.iter().all(|gap| (8_000..20_000).contains(gap)), "{gaps:?}");
    (1..=2).for_each(|shard| {
        drop(project.page(&format!("{command} --shard {shard}/2 --json {shard}.json")))
    });
    project.page("merge 2.json 1.json -o merged.json");
    assert!(project.read("merged.json") == project.read("whole.json"));
}

#[test]
fn a_lock_without_servers_is_tried_on_a_cluster_that_survives_the_holder() {
    let project = Project::new();
    assert!(project.page("about gfs2").contains("Takeover from a dead machine: 19.5 s"));
    assert!(
        project.page("about gfs2:dead_after=0s").contains("Takeover from a dead machine: never")
    );
    let results = project.compare("gfs2:timeouts=product --servers-in zone-1 --seeds 2");
    assert!(stall(&results, "linux-dlm:timeouts=product", HolderCrashes).is_some());
}

#[test]
fn load_leaves_out_the_first_election_and_batches_the_syncs_of_a_product() {
    let project = Project::new().with("serial.toml", "group_commit = false");
    let measure = |options: &str| {
        let page =
            project.page(&format!("load etcd --rate 640 --seeds 1 --json load.json {options}"));
        (
            page,
            LoadReport::from_json(&project.read("load.json"))
                .unwrap()
                .curves
                .remove(0)
                .points
                .remove(0),
        )
    };
    let (page, point) = measure("");
    assert!(point.p99.unwrap() < 20_000_000 && point.busy_permille < 500, "{point:?}");
    assert!(point.served_milli.abs_diff(640_000) < 30_000, "{point:?}");
    assert!(
        page.contains(
            "100 µs per message, on one core, and 1 ms per disk sync. Syncs are batched."
        )
    );
    let (page, point) = measure("--system serial.toml");
    assert!(point.busy_permille > 800 && page.contains("Syncs are not batched."), "{point:?}");
}

#[test]
fn all_commands_start_from_the_same_file() {
    let file = "sync_time = '8ms'\nlock.lease = '30s'\nworkload.hold = '20s'\n\
        network.topology = { round_trips = 'three-continents', servers = ['europe'], clients = ['europe', 'asia'], storage = 'europe' }";
    let project = Project::new().with("prod.toml", file);
    for lock in ["ttl", "redisson"] {
        let results = project.compare(&format!("{lock} --system prod.toml --seeds 1"));
        let column = column(&results, lock);
        let lease = project.lease(&format!("{lock} --system prod.toml --leases 30s"));
        let choice =
            project.page(&format!("choose --impact waste --have {lock} --system prod.toml --json"));
        let choice = &serde_json::from_str::<Value>(&choice).unwrap()["candidates"][0];
        assert_eq!((column.tolerated_pause, column.takeover), (lease.tolerates, lease.wait));
        assert_eq!(choice["pause"]["pause_ms"].as_u64(), lease.tolerates.millis(), "{lock}");
        assert_eq!(choice["takeover_ms"].as_u64(), lease.wait.millis(), "{lock}");
        assert!(latency_us(&results, lock).unwrap() > 230_000, "the farthest client counts");
    }
    let (about, usual) = (project.page("about redisson"), project.lease("redisson --leases 30s"));
    assert!([usual.tolerates, usual.wait].iter().all(|it| about.contains(&it.words())), "{about}");
    let lease = project.lease("ttl --system prod.toml --leases 30s");
    assert_eq!(seconds(lease.tolerates), 9);
    let story = project.replay(&lease.replay.unwrap());
    assert!(story.contains("prod.toml") && story.contains("violated"), "{story}");
    let takeover = |lock: &str, options: &str| {
        seconds(
            column(
                &project.compare(&format!("{lock} --system prod.toml --seeds 1 {options}")),
                lock,
            )
            .takeover,
        )
    };
    assert_eq!(
        [takeover("ttl", "--lease 40s"), takeover("ttl:lease=50s", "--lease 40s")],
        [40, 50]
    );
}

#[test]
fn the_next_holder_does_not_overtake_the_last_write_of_a_raft_client() {
    let project = Project::new();
    // Both clients renew every 10 s, and let the lease run out if they cannot.
    for lock in ["raft", "ttl-watchdog"] {
        let lease = project.lease(&format!("{lock} --leases 30s"));
        assert_eq!(seconds(lease.tolerates), 19, "{lock}");
        assert!(project.replay(&lease.replay.unwrap()).contains("no-lost-update violated"));
    }
}
