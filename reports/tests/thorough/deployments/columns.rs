//! Locks with settings in their names, and sweeps.

use super::*;
use locklab::Registry;
use locklab_scenarios::scenario::Scenario;

#[test]
fn a_longer_lease_survives_a_longer_pause_and_takes_over_later() {
    let results = Project::new().compare("ttl:lease=10s ttl:lease=60s --seeds 3");
    let of = |lock| {
        (
            cell(&results, lock, HolderPauses).unfenced.limit().unwrap().tolerated / 1000,
            stall(&results, lock, HolderCrashes),
        )
    };
    assert!(matches!(of("ttl:lease=10s"), (1..=2, Some(10..=11))));
    assert!(matches!(of("ttl:lease=60s"), (11..=12, Some(60..=61))));
}

#[test]
fn the_settings_in_a_name_override_those_of_a_scenario() {
    let locks = Registry::builtin();
    let scenario = Scenario::default().set_of("raft", "servers", 7).set("participants", 6);
    let servers = |name| locks.build(name, &scenario).unwrap().servers();
    assert_eq!(["raft", "Raft:servers=3", "two-phase:servers=3"].map(servers), [7, 3, 3]);
    let conflicting = Scenario::default().set("first_leader", 5);
    let lock = locks.build("raft:servers=3", &conflicting).unwrap();
    assert!(
        conflicting.why_not_for(&*lock).unwrap().contains("`first_leader` is not one of the 3")
    );
}

#[test]
fn a_longer_election_timeout_is_a_longer_stall_with_less_traffic() {
    let slow = "raft:election_timeout=20s,heartbeat=2s";
    let results = Project::new().compare(&format!("raft {slow} --servers-in zone-1 --seeds 2"));
    assert!(stall(&results, "raft", ServerLost).unwrap() < 5);
    assert!(stall(&results, slow, ServerLost).unwrap() >= 20);
    assert!(results.searches.unwrap().costs[slow].idle_messages_per_minute.unwrap() < 400);
}

#[test]
fn a_name_with_settings_works_in_replays_baselines_and_searches() {
    let project = Project::new();
    project.page("compare ttl ttl:persist=never --scenario server-crash --json r.json");
    let report = Report::from_json(&project.read("r.json")).unwrap();
    let broken = report.cells.iter().find(|it| it.guarantee == "token-order" && it.broken_runs > 0);
    assert_eq!(broken.unwrap().protocol, "ttl:persist=never");
    assert!(
        project.replay(broken.unwrap().replay.as_ref().unwrap()).contains("token-order violated")
    );
    project.page("gate --baseline b.json --report r.json --update");
    assert!(project.page("gate --baseline b.json").contains("the gate is green"));
    let changed = project.read("b.json").replace("\"ttl\"", "\"ttl:lease=10s,persist=never\"");
    let project = project.with("b.json", &changed);
    assert_eq!(project.run("gate --baseline b.json").status.code(), Some(1));
    let page = stdout(&project.run("search raft:servers=3,lease=4s --runs 100"));
    assert!(
        page.contains("raft:servers=3,lease=4s") && page.contains("100 runs, 0 findings"),
        "{page}"
    );
}

#[test]
fn a_failure_of_a_lock_with_settings_shrinks() {
    use locklab_scenarios::shrink::{RngSource, shrink};
    let locks = locklab::Registry::builtin();
    let lock = locks.entry("ttl:persist=never").unwrap();
    let scenario = locklab_scenarios::catalogue::find("server-crash").unwrap();
    let guarantee = locklab_contract::contract::Guarantee::TokenOrder;
    let go_on = &mut |_| std::ops::ControlFlow::Continue(());
    let small = shrink(lock, &scenario, &RngSource::Seed(1), guarantee, 200, go_on).unwrap();
    assert!(small.after.steps < small.before.steps / 2, "{:?}", small.after);
}

#[test]
fn a_sweep_has_a_column_for_each_value_and_shades_the_unsafe_values() {
    let project = Project::new();
    let page =
        project.page("compare ttl --vary lease=5s,10s,30s --hold 1s --json r.json --html r.html");
    assert!(page.contains("holder-pauses 3.9 s 8.9 s 28.9 s"), "{page}");
    assert!(page.contains("server-lost forever forever forever"), "{page}");
    assert_eq!(project.page("report r.json"), page);
    assert_eq!(project.read("r.html").matches("<tr class=\"shaded\">").count(), 2);
}

#[test]
fn each_value_of_an_option_has_its_own_runs_and_replay_commands() {
    let project = Project::new();
    let page = project.page("compare ttl --vary rtt=2ms,200ms --seeds 1 --json r.json");
    assert!(page.contains("uncontended latency 3.0 ms 201 ms"), "{page}");
    let searches = Report::from_json(&project.read("r.json")).unwrap().searches.unwrap();
    let mut runs = searches.witnesses.iter().map(|witness| &witness.run);
    let run = runs.find(|it| it.protocol == "ttl --rtt 200ms" && !it.breaks.is_empty()).unwrap();
    let story = project.page(run.replay.split_once(" -- ").unwrap().1);
    assert!(story.contains(&run.breaks[0].reason), "{story}");
}
