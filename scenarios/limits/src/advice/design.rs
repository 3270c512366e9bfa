//! Violations that follow from a product's design, and that its simulation cannot show.
//!
//! Each rule names a behaviour of a real client or server that its profile does not imitate.

use super::lock_limits::LockLimits;
use crate::wording::{duration, millis};
use locklab_scenarios::questions::Question;
use std::time::Duration;

/// The products whose holder stops working when it loses contact with the servers.
const STOP_IN_AN_OUTAGE: [&str; 7] = [
    "client-go",
    "consul",
    "curator",
    "curator-read-write",
    "etcd",
    "kubernetes-lease",
    "node-redlock-using",
];

/// A fault that gives a product two holders.
pub(super) struct Weakness {
    pub(super) row: Question,
    /// How long the fault must last, in milliseconds; zero if it is permanent.
    pub(super) size_ms: u64,
    /// The fault, in a clause.
    pub(super) fault: String,
}

/// Returns the weaknesses of the profile with this name, under the timeouts and the job of `limits`.
pub(super) fn weaknesses(
    profile: &str,
    round_trip: Option<Duration>,
    limits: &LockLimits,
) -> Vec<Weakness> {
    use Question::{
        HolderPartitioned as Partition, HolderPauses as Pause, ServerLost as Failover,
        ServerRestarts as Restart,
    };
    let (mut found, job) = (Vec::new(), limits.job_ms);
    let mut add = |applies: bool, row, size_ms, fault: &str| {
        let fault = fault.replace("{}", &duration(size_ms));
        found.extend(applies.then_some(Weakness { row, size_ms, fault }));
    };
    let is = |names: &[&str]| names.contains(&profile);
    // A Deployment's "lease" is the delay before Kubernetes replaces a pod. No client renews it.
    if let Some(&lease) = limits.timeouts_ms.get("lease").filter(|_| profile != "deployment") {
        // A read of go-redis can begin until redsync's own timeout, a twentieth of the lease.
        let is_outlasted = job.saturating_add(5_000 + lease / 20) >= lease;
        let asleep = "the client is still backing off after an outage of {}, and its lease expires";
        let works_on = !limits.lease_is_fixed && !is(&STOP_IN_AN_OUTAGE);
        add(works_on && job >= lease, Restart, lease, asleep);
        let slow = "one server vanishes, and the acquire waits for it while the lease runs";
        add(is_outlasted && profile == "redsync", Failover, 0, slow);
        let cleanup = "the delayed cleanup of a failed attempt deletes the next attempt's keys";
        add(profile == "redsync", Partition, lease, cleanup);
        let stuck = "a server vanishes, and the client waits for it until its lease expires";
        let waits = profile == "hazelcast" || profile == "kazoo" && job >= lease / 3;
        add(waits, Failover, 0, stuck);
        // To its clients, a server without power looks like a partition, which TCP's backoff can double.
        let shortest = limits.tolerated_pause_ms().unwrap_or(0).min(lease).saturating_sub(200) / 2;
        let powerless = "the holder's server loses power for over {}, and the client waits for it";
        add(waits, Restart, shortest, powerless);
        // A session gives up if no keep-alive is answered within 5 s. The first is sent after 0.5 s.
        let first =
            "the holder pauses for over {} before its first keep-alive, which ends all renewals";
        add(is(&["etcd-mutex", "etcdctl"]), Pause, 4_400, first);
        // The backoff of gRPC or TCP can double a fault.
        let lost =
            "a fault of a few seconds delays a session's first keep-alive, which ends all renewals";
        add(is(&["etcd-mutex", "etcdctl"]), Restart, 2_100, lost);
        add(is(&["etcd-mutex", "etcdctl"]), Partition, 2_100, lost);
        // These share the watchdog of `RLock`, whose measured limit is this much below its closed form.
        let shares_watchdog = is(&["rfencedlock", "rreadwritelock"]) && job >= lease / 3;
        let renewal = "the holder pauses for over {} just before a renewal";
        add(shares_watchdog, Pause, (lease * 2 / 3).saturating_sub(1_000), renewal);
        // The first renewal needs `EVALSHA`, `SCRIPT LOAD` and `EVALSHA` again.
        let loading = round_trip.map_or(0, millis).saturating_mul(3);
        let cold = "the holder pauses for over {} before a renewal whose script is not loaded yet";
        let loads = profile == "python-redis-lock" && loading > 0 && job >= lease * 2 / 3;
        add(loads, Pause, (lease / 3).saturating_sub(loading), cold);
    }
    if let Some(&delay) = limits.timeouts_ms.get("lock_delay").filter(|_| profile == "consul") {
        let check =
            "the holder's machine pauses for over {}, and its health check ends the session";
        add(true, Pause, delay, check);
    }
    found
}

/// Returns the shortest lease that a server accepts by default, and the setting that lowers it.
pub(super) fn shortest_lease(algorithm: &str) -> Option<(Duration, &'static str)> {
    (algorithm == "consul").then_some((Duration::from_secs(10), "session_ttl_min"))
}

/// Returns a condition of a profile's results that the profile itself does not state.
pub(super) fn caveat(profile: &str) -> Option<&'static str> {
    match profile {
        "etcd" | "etcd-mutex" => Some(
            "Results assume that you use `Mutex`: `Election.Campaign` can succeed after its lease \
             has expired, which gives two leaders.",
        ),
        "redis-py" | "python-redis-lock" => Some(
            "Results assume that `socket_timeout` is at most 5 s, as in redis-py 8.2.1: version 7.0.1 \
             has none, so a partition can give two holders with any job.",
        ),
        _ => None,
    }
}
