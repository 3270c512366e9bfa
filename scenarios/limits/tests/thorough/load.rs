//! The effects of load and distance on the latency of a lock.

use locklab_contract::application::{Arrivals, Workload};
use locklab_limits::load::{LoadCurve, LoadPoint, default_scenario};
use locklab_scenarios::registry::Registry;
use locklab_scenarios::scenario::{Scenario, at, pause};
use locklab_sim::Recording;
use locklab_sim::fault::Target;
use locklab_sim::network::Topology;
use std::time::Duration;

fn latencies(scenario: &Scenario) -> Vec<(u64, u64)> {
    let builtin = Registry::builtin();
    let lock = builtin.entry("ttl").expect("it is built in").build(scenario);
    let outcome = lock.run(scenario, 1, Recording::Nothing);
    outcome.measures.acquire_latencies.by_length().into_iter().collect()
}

/// A round trip to the server, and nothing else: the sync of the grant takes no time here.
#[test]
fn a_far_client_pays_a_round_trip_for_each_lock() {
    let taken = |place: &str| {
        let topology = Topology::with_place("america").and_then(|all| all.with_clients_in(place));
        let mut scenario = Scenario::new("far").clients(1).sync_time(Duration::ZERO);
        scenario.network.topology = Some(topology.expect("there is such a place"));
        let latencies = latencies(&scenario);
        let (sum, count) = latencies
            .iter()
            .fold((0, 0), |(sum, all), (nanos, count)| (sum + nanos * count, all + count));
        sum / count / 1_000
    };
    assert!((85..=95).contains(&taken("america")), "{} us", taken("america"));
    assert!((162_000..=166_000).contains(&taken("asia")), "{} us", taken("asia"));
}

/// The server stands still for five seconds. Closed clients ask once each and wait; what they would have asked
/// for meanwhile is never missed. Sections that arrive all the same all wait.
#[test]
fn what_a_slow_lock_holds_back_counts_as_late() {
    let late = |arrivals: Arrivals| {
        let second = Duration::from_secs(1);
        let locks = Workload { locks: 100, hold: Duration::ZERO.into(), ..Workload::default() };
        let workload = Workload { arrivals, think: (second / 10).into(), ..locks };
        let scenario = Scenario::new("standstill")
            .clients(10)
            .workload(workload)
            .fault(at(5 * second), pause(Target::Servers, 5 * second));
        let latencies = latencies(&scenario);
        let late = latencies.iter().filter(|(nanos, _)| *nanos > 1_000_000_000);
        late.map(|(_, count)| count).sum::<u64>()
    };
    assert!(late(Arrivals::Closed) <= 20, "{}", late(Arrivals::Closed));
    let open = late(Arrivals::Poisson(Duration::from_millis(200)));
    assert!(open > 150, "{open}");
}

/// A grant costs the server a message, a sync of a millisecond, and the same again when the lock comes back: so it
/// serves fewer than five hundred a second.
#[test]
fn a_lock_on_one_server_keeps_up_until_that_is_busy() {
    let builtin = Registry::builtin();
    let ttl = builtin.entry("ttl").expect("it is built in");
    let scenario = default_scenario().heal_at(Duration::from_secs(3));
    let curve = LoadCurve::find(50, |offered| LoadPoint::of(ttl, &scenario, offered, 1..2));
    let curve = curve.expect("nobody stops it");
    let knee = curve.knee.expect("it keeps up with fifty");
    assert!((300..500).contains(&knee), "{knee}");
    let busy: Vec<u64> = curve.points.iter().map(|point| point.busy_permille).collect();
    assert!(busy.is_sorted() && busy[0] < 150, "{busy:?}");
}

fn under_load(lock: &str, scenario: &Scenario, offered: u32) -> LoadPoint {
    let builtin = Registry::builtin();
    let entry = builtin.entry(lock).expect("it is built in");
    LoadPoint::of(entry, scenario, offered, 1..2).expect("nobody stops it")
}

/// The server is busy with its two messages for each lock alone, and a grant waits for one sync or two.
#[test]
fn group_commit_serves_more_than_the_disk_syncs() {
    let scenario = default_scenario().heal_at(Duration::from_secs(2));
    assert!(under_load("ticket", &scenario, 1_500).served_permille < 400);
    let grouped = under_load("ticket", &scenario.group_commit(true), 1_500);
    assert!(grouped.served_permille > 990, "{grouped:?}");
    assert!((285..315).contains(&grouped.busy_permille), "{grouped:?}");
    let median = grouped.latency.expect("it serves").p50;
    assert!((1_200..2_200).contains(&median.as_micros()), "{median:?}");
}

#[test]
fn a_line_that_grows_shows_over_time() {
    let point = under_load("ticket", &default_scenario().heal_at(Duration::from_secs(2)), 800);
    assert_eq!(point.seconds.len(), 4);
    let waits: Vec<_> = point.seconds.iter().map(|one| one.latency.map(|all| all.p50)).collect();
    assert!(waits.is_sorted() && waits[3] > Some(Duration::from_secs(1)), "{waits:?}");
    let served: u64 = point.seconds.iter().map(|second| second.served_milli).sum();
    assert_eq!(served / 4, point.served_milli);
    assert_eq!(point.seconds[3].busy_permille, 1_000);
}

/// A round trip to the leader, and one from there to the nearest follower: from Asia to Europe and on to America
/// 243 + 75 ms, from Asia to America 164 ms.
#[test]
fn a_leader_near_its_clients_saves_their_way_to_it() {
    for (name, millis) in [("leader-far-from-clients", 318), ("leader-near-clients", 164)] {
        let scenario = locklab_scenarios::catalogue::find(name).expect("it is in the catalogue");
        let median = under_load("etcd", &scenario, 1).latency.expect("it serves").p50;
        assert!(median.as_millis().abs_diff(millis) < 15, "{name}: {median:?}");
    }
}
