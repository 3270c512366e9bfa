//! The former names of built-in scenarios, which stored baselines and reports contain, and saved
//! scenarios that have no `transport`.
//!
//! The former keys `least`, `most`, `most_events` and `most_memory` are serde aliases of their fields.

use toml::de::DeTable;

/// Returns true if a scenario has the keys that every release writes when it saves one. If such a
/// file has no `transport`, its run was on datagrams.
pub(super) fn has_every_key(scenario: &DeTable<'_>) -> bool {
    let keys =
        "about source clients fencing sync_time heal_at settle progress_within workload network";
    keys.split(' ').all(|key| scenario.contains_key(key))
}

/// Each alias with the scenario's current name.
pub(crate) const ALIASES: &[(&str, &str)] = &[
    ("answer-late", "renewal-reply-3s-late"),
    ("answer-later", "renewal-reply-4s-late"),
    ("answer-to-a-dead-life", "reply-to-previous-incarnation"),
    ("asks-then-stands-still", "check-then-pause"),
    ("backoff-none-but-a-queue", "server-queue-instead-of-backoff"),
    ("coordinator-lost-while-telling", "coordinator-lost-during-commit"),
    ("crowd-at-one-server", "hot-server"),
    ("crowd-without-relief", "hot-server-without-rebalancing"),
    ("dead-node-left-out", "dead-node-evicted"),
    ("elections-without-power", "raft-power-loss-during-elections"),
    ("etcd-answer-late", "etcd-late-renewal-reply"),
    ("etcd-requests-come-again-late", "etcd-late-duplicates"),
    ("failover-waited", "failover-with-synchronous-replica"),
    ("free-after-lost-answers", "free-after-lost-replies"),
    ("galera-keeps-locks-apart", "galera-locks-not-replicated"),
    ("half-open-for-a-moment", "half-open-connection-brief"),
    ("hand-over-interrupted", "shard-transfer-interrupted"),
    ("hand-over-unanswered", "shard-transfer-unacknowledged"),
    ("holders-that-die", "permit-holders-crash"),
    ("leader-cut-off", "elected-leader-paused"),
    ("leader-dies-as-a-session-ends", "raft-leader-crash-at-session-expiry"),
    ("leaders-die-as-they-begin", "raft-new-leaders-crash"),
    ("leads-again-within-a-lease", "raft-leader-reelected-within-lease"),
    ("machine-of-the-holder-gone", "holder-host-lost"),
    ("owner-asked-from-afar", "ownership-check-across-regions"),
    ("raft-doubled-commands", "raft-duplicate-commands"),
    ("raft-leader-deaf", "raft-leader-cannot-receive"),
    ("raft-leader-unheard", "raft-leader-cannot-send"),
    ("readers-keep-a-writer-out", "conversions-starve-writer"),
    ("readers-let-a-writer-in", "conversions-queue-behind-writer"),
    ("readers-that-may-write", "conversion-deadlock-resolved"),
    ("readers-that-restart", "restart-during-conversion"),
    ("readers-that-want-to-write", "conversion-deadlock"),
    ("readers-that-write-after-all", "concurrent-upgrades"),
    ("slot-comes-back", "shard-moves-back"),
    ("slots-move", "shards-move"),
    ("slots-move-under-faults", "shards-move-under-faults"),
    ("slow-clock-hears-late", "raft-slow-clock-and-late-messages"),
    ("stands-still-and-never-asks", "pause-without-check"),
    ("stands-still-then-asks", "pause-then-check"),
    ("tokens-begin-anew", "token-counter-reset"),
    ("two-phase-late-copies", "two-phase-late-duplicates"),
    ("votes-of-the-last-election", "raft-stale-votes"),
    ("votes-that-come-twice", "raft-duplicate-votes"),
    ("woken-after-its-view", "stale-membership-view"),
];

/// Returns the current name for an alias of a built-in scenario, and any other name unchanged.
pub fn current_name(name: &str) -> &str {
    ALIASES.iter().find(|(alias, _)| *alias == name).map_or(name, |(_, current)| current)
}
