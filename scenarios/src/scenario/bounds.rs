//! The bounds of the numbers and durations in a scenario file.

use locklab_sim::bounds::{NETWORK_AND_FAULTS, NumberBounds};

const fn up_to(path: &'static str, most: u64, about: &'static str) -> NumberBounds {
    NumberBounds { path, about, least: 1, most }
}

pub(super) const SERVERS: NumberBounds =
    up_to("servers", 100, "The number of servers, for locks that can choose.");
pub(super) const CLIENTS: NumberBounds = up_to("clients", 10_000, "The number of clients.");
pub(super) const MOST_EVENTS: NumberBounds = up_to(
    "most_events",
    1_000_000_000_000,
    "The number of events after which a run is given up, and what did not break in it is unknown.",
);
pub(super) const MOST_MEMORY: NumberBounds = up_to(
    "most_memory",
    1_000_000,
    "The memory in MiB, roughly counted, beyond which a run is given up in the same way.",
);
pub(super) const LOCKS: NumberBounds = up_to("workload.locks", 100_000, "The number of locks.");
pub(super) const LOCKS_AT_ONCE: NumberBounds =
    up_to("workload.locks_at_once", 100, "The number of locks that a client holds at once.");
pub(super) const DEPTH: NumberBounds =
    up_to("workload.depth", 1_000, "The number of times that a client takes each of them.");
pub(super) const READS: NumberBounds = NumberBounds {
    path: "workload.reads",
    about: "The share of sections, in percent, that only read: they take a read-write lock to read.",
    least: 0,
    most: 100,
};
pub(super) const UPGRADES: NumberBounds = NumberBounds {
    path: "workload.upgrades",
    about: "The share of these, in percent, that write after all: they ask for the lock that they have to read once more.",
    least: 0,
    most: 100,
};
pub(super) const SECTIONS: NumberBounds = up_to(
    "workload.sections",
    1_000_000_000,
    "The number of critical sections of each client; without end if left out.",
);

/// Those at the top of a file and in `[workload]`.
const OWN: [NumberBounds; 10] = [
    SERVERS,
    CLIENTS,
    MOST_EVENTS,
    MOST_MEMORY,
    LOCKS,
    LOCKS_AT_ONCE,
    DEPTH,
    READS,
    UPGRADES,
    SECTIONS,
];

/// The bounds of all numbers of a scenario file, but for those of locks, which are among their
/// settings.
pub fn numbers() -> impl Iterator<Item = NumberBounds> {
    OWN.into_iter().chain(NETWORK_AND_FAULTS)
}

/// A duration in a scenario file, and its bounds.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct DurationBounds {
    /// The key, after the tables in which it stands.
    pub path: &'static str,
    /// The meaning, in a sentence.
    pub about: &'static str,
    /// The shortest value.
    pub least: &'static str,
    /// The longest value.
    pub most: &'static str,
}

const fn lasts(path: &'static str, least: &'static str, about: &'static str) -> DurationBounds {
    DurationBounds { path, about, least, most: "36500days" }
}

/// The bounds of all durations of a scenario file, but for those of locks.
pub const DURATIONS: [DurationBounds; 23] = [
    lasts("heal_at", "1ns", "The moment at which all faults end."),
    lasts("settle", "1ns", "The time for which a run goes on after that."),
    lasts(
        "progress_within",
        "0s",
        "The time after the heal within which a waiting client must be granted; shorter than `settle`.",
    ),
    lasts("sync_time", "0s", "The duration of a sync."),
    lasts(
        "storage_sync_time",
        "0s",
        "The duration of a sync of the storage, which the locks guard; usually the same.",
    ),
    lasts(
        "service_time",
        "0s",
        "The time that a message takes a server, which serves one after the other; a delay like `network.delay`.",
    ),
    lasts(
        "workload.arrivals.fixed",
        "1ns",
        "The time from one section of a client to the next, however long the last one takes.",
    ),
    lasts(
        "workload.arrivals.poisson",
        "1ns",
        "The mean of this time, if sections come at random and independently of each other.",
    ),
    lasts(
        "workload.arrivals.scheduled",
        "1ns",
        "The time from one moment to the next at which a scheduled job is due, by the wall clock of each client.",
    ),
    lasts(
        "workload.think",
        "0s",
        "The wait of a client before each critical section; this and the next two may be `{ least, most }`.",
    ),
    lasts("workload.hold", "0s", "The duration of the work in a critical section."),
    lasts("workload.retry", "0s", "The wait after a refusal before a client asks again."),
    lasts(
        "workload.storage_timeout",
        "1ns",
        "The time without an answer after which a request to the storage is repeated.",
    ),
    lasts(
        "workload.works_on",
        "0s",
        "The time for which an application works on after it was told that its lock is lost.",
    ),
    lasts(
        "network.topology.round_trips.PLACE.PLACE",
        "0s",
        "The time of a round trip between two places, if none of the known topologies has them.",
    ),
    lasts("network.delay", "0s", "The time that a message takes; for a `[[network.link]]`, too."),
    lasts("fault.when", "0s", "The moment at which a fault strikes; before `heal_at`."),
    lasts("fault.when.after", "0s", "The time between an event and the fault that waits for it."),
    lasts("fault.when.every", "10ms", "The time from one strike of a fault to the next."),
    lasts("fault.KIND.for", "0s", "The time for which a fault lasts; it is over by `heal_at`."),
    lasts("fault.KIND.by", "0s", "The size of a delay, or of the jump of a clock."),
    lasts("fault.clock-strobe.every", "1ns", "The time between two jumps."),
    lasts("fault.slow.step", "0s", "The time that each step of a slow node takes."),
];
