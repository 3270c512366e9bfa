//! The bounds of the numbers and durations in a scenario file.

use locklab_sim::bounds::{NETWORK_AND_FAULTS, NumberBounds};

const fn up_to(path: &'static str, max: u64, about: &'static str) -> NumberBounds {
    NumberBounds { path, about, min: 1, max }
}

pub(super) const SERVERS: NumberBounds =
    up_to("servers", 100, "Number of servers, for locks with a configurable cluster size.");
pub(super) const CLIENTS: NumberBounds = up_to("clients", 10_000, "Number of clients.");
pub(super) const MAX_EVENTS: NumberBounds = up_to(
    "max_events",
    1_000_000_000_000,
    "Event limit per run. A run stops at the limit, and guarantees not yet violated are unknown.",
);
pub(super) const MAX_MEMORY: NumberBounds = up_to(
    "max_memory",
    1_000_000,
    "Estimated memory limit per run, in MiB. A run stops at the limit, as for `max_events`.",
);
pub(super) const LOCKS: NumberBounds =
    up_to("workload.locks", 100_000, "Number of distinct locks.");
pub(super) const LOCKS_AT_ONCE: NumberBounds =
    up_to("workload.locks_at_once", 100, "Number of locks that a client holds at once.");
pub(super) const DEPTH: NumberBounds = up_to(
    "workload.depth",
    1_000,
    "Number of times that a client acquires each of its locks (reentrancy depth).",
);
pub(super) const READS: NumberBounds = NumberBounds {
    path: "workload.reads",
    about: "Percentage of critical sections that are read-only and acquire the lock in read mode.",
    min: 0,
    max: 100,
};
pub(super) const UPGRADES: NumberBounds = NumberBounds {
    path: "workload.upgrades",
    about: "Percentage of read-only critical sections that then upgrade the lock and write.",
    min: 0,
    max: 100,
};
pub(super) const SECTIONS: NumberBounds = up_to(
    "workload.sections",
    1_000_000_000,
    "Number of critical sections per client; unlimited if omitted.",
);

/// The bounds of the top-level and `[workload]` numbers.
const OWN: [NumberBounds; 10] = [
    SERVERS,
    CLIENTS,
    MAX_EVENTS,
    MAX_MEMORY,
    LOCKS,
    LOCKS_AT_ONCE,
    DEPTH,
    READS,
    UPGRADES,
    SECTIONS,
];

/// Returns the bounds of all numbers in a scenario file, except lock settings.
pub fn numbers() -> impl Iterator<Item = NumberBounds> {
    OWN.into_iter().chain(NETWORK_AND_FAULTS)
}

/// A duration in a scenario file, and its bounds.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct DurationBounds {
    /// The dotted path of the key.
    pub path: &'static str,
    /// A one-sentence description.
    pub about: &'static str,
    /// The shortest value.
    pub min: &'static str,
    /// The longest value.
    pub max: &'static str,
}

const fn lasts(path: &'static str, min: &'static str, about: &'static str) -> DurationBounds {
    DurationBounds { path, about, min, max: "36500days" }
}

/// The bounds of all durations in a scenario file, except lock settings.
pub const DURATIONS: [DurationBounds; 23] = [
    lasts("heal_at", "1ns", "Time at which all faults are healed."),
    lasts("settle", "1ns", "How long the run continues after faults are healed."),
    lasts(
        "progress_within",
        "0s",
        "Progress bound: after faults are healed, a waiting client must be granted the lock \
         within this time. Must be less than `settle`.",
    ),
    lasts("sync_time", "0s", "Duration of a disk sync."),
    lasts(
        "storage_sync_time",
        "0s",
        "Duration of a sync on the storage that the locks protect; defaults to `sync_time`.",
    ),
    lasts(
        "service_time",
        "0s",
        "Time for a server to process one message; messages are processed serially. Same format \
         as `network.delay`.",
    ),
    lasts(
        "workload.arrivals.fixed",
        "1ns",
        "Fixed interval between a client's critical sections, regardless of how long each takes.",
    ),
    lasts(
        "workload.arrivals.poisson",
        "1ns",
        "Mean interval between a client's critical sections, with Poisson arrivals.",
    ),
    lasts(
        "workload.arrivals.scheduled",
        "1ns",
        "Period of a scheduled job, measured on each client's wall clock.",
    ),
    lasts(
        "workload.think",
        "0s",
        "Think time before each critical section. Like `hold` and the retry delay, it may be a \
         range: `{ min, max }`.",
    ),
    lasts("workload.hold", "0s", "Duration of the work in a critical section."),
    lasts("workload.retry", "0s", "Delay before a client retries a denied request."),
    lasts("workload.storage_timeout", "1ns", "Timeout after which a storage request is retried."),
    lasts(
        "workload.works_on",
        "0s",
        "How long an application keeps working after it is notified that it lost the lock.",
    ),
    lasts(
        "network.topology.round_trips.PLACE.PLACE",
        "0s",
        "Round-trip time between two locations of a custom topology.",
    ),
    lasts("network.delay", "0s", "One-way message delay. Also valid in `[[network.link]]`."),
    lasts("fault.when", "0s", "Time at which a fault is injected; must be before `heal_at`."),
    lasts("fault.when.after", "0s", "Delay between a trigger event and its fault."),
    lasts("fault.when.every", "10ms", "Interval between injections of a recurring fault."),
    lasts("fault.KIND.for", "0s", "Duration of a fault; it must end by `heal_at`."),
    lasts("fault.KIND.by", "0s", "Size of a message delay or clock jump."),
    lasts("fault.clock-strobe.every", "1ns", "Interval between clock jumps."),
    lasts("fault.slow.step", "0s", "Duration of each step of a slow node."),
];
