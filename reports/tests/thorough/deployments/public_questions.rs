//! Questions about sizing from public sources. The expected answers are model-labelled.

use super::*;

#[test]
fn lease_gives_the_known_answers() {
    let project = Project::new();
    for (arguments, answer) in [
        // https://github.com/hashicorp/consul/issues/4508
        ("consul --leases 25s", " 65.1 s"),
        ("consul --pause 3s", "a lease of 10 s is enough"),
        // https://curator.apache.org/docs/tech-note-10
        ("interprocessmutex --leases 3s,15s,20s --pause 10s", "a lease of 20 s is enough"),
        // https://github.com/lukas-krecan/ShedLock/issues/1502
        ("shedlock --hold 10m --pause 30s", "a lease of 15 min is enough"),
        ("shedlock --hold 10m --pause 30s --leases 630s,631s", "a lease of 631 s is enough"),
        // https://github.com/samcook/RedLock.net/issues/75
        ("redlock:renews=true,renew_percent=50 --hold 5m --leases 30s", "30 s 14.9 s"),
        // https://github.com/criticalstack/e2d/issues/13
        ("etcd --leases 5s", " 5.2 s"),
    ] {
        let page = project.page(&format!("lease {arguments}"));
        assert!(page.contains(answer), "{page}");
    }
}

#[test]
fn a_lease_that_the_servers_reject_or_replace_is_reported() {
    let warnings = |arguments| stderr(&Project::new().run(&format!("lease {arguments}")));
    assert!(warnings("consul --leases 5s").contains("reject a lease under 10 s"));
    assert!(
        warnings("curator --leases 60s")
            .contains("40 s instead of 60 s, unless you raise `max_session`")
    );
    assert!(warnings("etcd:election_timeout=5s --leases 2s").contains("grant 8 s instead of 2 s"));
    assert!(!warnings("curator:max_session=2m --leases 60s").contains("warning"));
}

// https://github.com/openshift/cluster-config-operator/pull/213
#[test]
fn a_candidate_that_loses_every_election_is_not_an_outage() {
    let project = Project::new();
    let lock = "client-go:lease=137s,renew_deadline=107s,retry_period=26s";
    let page = project.page(&format!("compare {lock} --pause 60s --json r.json"));
    assert!(page.contains("keeps its job through an outage of 60 s"), "{page}");
    let lease = project.lease("client-go:renew_deadline=107s,retry_period=26s --leases 137s");
    assert!((160..200).contains(&seconds(lease.wait)), "{lease:?}");
    let results = Report::from_json(&project.read("r.json")).unwrap();
    let stops = [HolderPauses, HolderPartitioned, ServerLost]
        .map(|row| stall(&results, lock, row).is_none());
    assert_eq!(stops, [false, false, true]);
}

// https://github.com/mike-marcacci/node-redlock/issues/88
#[test]
fn a_client_that_waits_out_a_dead_server_stalls_but_does_not_stop() {
    // By default, a split vote waits 15 minutes for a silent server, which counts as an outage.
    let line = "run server-lost-stall node-redlock:servers=3,reply_timeout=70s";
    let notes = stderr(&Project::new().run(line));
    assert!(notes.contains("no waiting client is served for"), "{notes}");
    let notes = stderr(&Project::new().run("run server-lost-stall node-redlock:servers=2"));
    assert!(notes.contains("still waiting when the faults are healed: c"), "{notes}");
}

// https://github.com/etcd-io/etcd/issues/656
#[test]
fn an_election_timeout_must_suit_the_round_trip() {
    let page = Project::new().page(
        "compare etcd --servers-in a,b,c --rtt 500ms --vary election_timeout=500ms,5s --seeds 1",
    );
    let is_too_slow = |value| {
        page.contains(&format!("too slow for the timeouts of etcd:election_timeout={value},"))
    };
    assert_eq!(["500ms", "5s"].map(is_too_slow), [true, false], "{page}");
    assert!(page.contains("Raise `election_timeout` to "), "{page}");
}

#[test]
fn if_no_lock_tolerates_the_pause_the_closest_is_recommended() {
    let choice =
        Project::new().page("choose --impact waste --have redis --hold 10m --pause 30s --json");
    assert_eq!(serde_json::from_str::<Value>(&choice).unwrap()["recommended"][0], "redisson");
}
