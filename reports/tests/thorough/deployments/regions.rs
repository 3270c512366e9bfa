//! Faults of a whole region.

use super::*;

#[test]
fn three_regions_survive_the_loss_of_one_and_two_do_not() {
    let stalls = |lock: &str, regions: &str| {
        let results =
            Project::new().compare(&format!("{lock} --servers-in {regions} --rtt 40ms --seeds 2"));
        [ServerLost, RegionLost, RegionPartitioned].map(|row| stall(&results, lock, row))
    };
    assert!(matches!(stalls("raft:servers=5", "east,west"), [Some(..8), None, None]));
    assert!(matches!(stalls("raft", "east,west,north"), [Some(..8), Some(..15), Some(..30)]));
    assert!(!Project::new().page("compare ttl --servers-in america --seeds 1").contains("region"));
}

#[test]
fn a_fault_on_a_region_hits_every_node_in_it() {
    let fault = |fault: &str| format!("name = 'outage'\n[[fault]]\nwhen = '5s'\n{fault}");
    let project = Project::new()
        .with("crash.toml", &fault("crash = { target = 'region b', for = '5s' }"))
        .with(
            "split.toml",
            &fault("partition = { sides = ['region a', ['region b', 'region c']] }"),
        );
    let regions = "--servers-in a,b,c --clients-in a,b --rtt 10ms --seeds 1";
    let text = |run: &str| {
        project.compare(&format!("{run} {regions}")).scenarios[0].faults[0].text.clone()
    };
    for (run, nodes) in [
        ("raft:servers=3 --scenario crash.toml", "{s2, c2}"),
        ("raft --scenario crash.toml", "{s2, s5, c2}"),
        ("raft --scenario split.toml", "{s1, s4, c1, c3, the storage}"),
        ("raft --scenario split.toml", "{s2, s5, c2, s3}"),
    ] {
        assert!(text(run).contains(nodes), "{}", text(run));
    }
    let mixed =
        project.run(&format!("compare raft raft:servers=3 --scenario crash.toml {regions}"));
    assert!(stderr(&mixed).contains("have different servers in `b`"), "{}", stderr(&mixed));
}

#[test]
fn the_latency_is_that_of_the_farthest_region() {
    let results =
        Project::new().compare("raft --servers-in a,b,c --clients-in a,b,c --rtt 70ms --seeds 1");
    assert_eq!(latency_us(&results, "raft").unwrap() / 10_000, 14);
}

#[test]
fn choose_can_require_that_the_lock_survives_a_loss() {
    let recommended = |options: &str| {
        let page = Project::new()
            .page(&format!("choose --impact waste --have redisson,kazoo --json {options}"));
        serde_json::from_str::<Value>(&page).unwrap()["recommended"].to_string()
    };
    let regions = "--servers-in a,b,c --rtt 20ms --replicas no";
    assert_eq!(recommended(regions), r#"["kazoo","redisson"]"#);
    assert_eq!(recommended(&format!("{regions} --survive region")), r#"["kazoo"]"#);
    assert_eq!(recommended("--replicas no --survive server"), r#"["kazoo"]"#);
    let output = Project::new().run("choose --impact waste --survive region");
    assert!(output.status.code() == Some(2) && stderr(&output).contains("needs several regions"));
}
