//! The scenarios of the built-in Raft lock, for any cluster that a user writes.
//!
//! Their faults name roles, so they fit any number of servers. A lock that reports no leader runs
//! one variant for each server that could lead.

use crate::registry::RegisteredLock;
use crate::scenario::{Scenario, granted, pause};
use locklab_contract::id::ServerId;
use locklab_sim::Recording;
use locklab_sim::fault::{Target, Targets};
use serde_json::Value;
use std::time::Duration;

/// The smallest number of servers that has a majority and a minority.
const MIN_SERVERS: usize = 3;

/// Separates the name of a scenario from the leader of its variant, as in `NAME-led-by-2-of-3`.
const VARIANT: &str = "-led-by-";

macro_rules! files {
    ($($name:literal)*) => {
        /// The name and text of each scenario. These are copies, for a build without the built-in locks.
        pub(super) const FILES: &[(&str, &str)] = &[
            $(($name, include_str!(concat!("../../catalogue-cluster/", $name, ".toml"))),)*
        ];
    };
}

files! {
    "four-servers-change"
    "holder-gone-then-leader"
    "raft-alone-with-holder-at-the-margin"
    "raft-clocks-beyond-margin"
    "raft-clocks-within-margin"
    "raft-duplicate-commands"
    "raft-duplicate-votes"
    "raft-figure-8"
    "raft-flapping-links"
    "raft-holder-with-minority"
    "raft-interrupted-snapshot"
    "raft-last-write-late"
    "raft-leader-alone-with-holder"
    "raft-leader-cannot-receive"
    "raft-leader-cannot-send"
    "raft-leader-crash-at-session-expiry"
    "raft-leader-cut-off"
    "raft-leader-paused-past-election"
    "raft-leader-paused-past-lease"
    "raft-leader-reelected-within-lease"
    "raft-majority-loses-power"
    "raft-majority-wiped"
    "raft-membership-under-faults"
    "raft-minority-cut-off"
    "raft-minority-loses-power"
    "raft-new-leaders-crash"
    "raft-old-leader-alone"
    "raft-old-leader"
    "raft-power-loss-during-elections"
    "raft-read-after-election"
    "raft-seven-servers"
    "raft-slow-clock-and-late-messages"
    "raft-slow-disk-leader"
    "raft-snapshot-under-faults"
    "raft-stale-votes"
    "raft-three-servers"
    "raft-transfer-under-faults"
    "two-changes-at-once"
}

/// Returns true for the name of one of these scenarios, or of a variant.
pub(crate) fn contains(name: &str) -> bool {
    let name = super::current_name(original_name(name));
    FILES.iter().any(|(known, _)| *known == name)
}

pub(super) fn original_name(name: &str) -> &str {
    name.split_once(VARIANT).map_or(name, |(original, _)| original)
}

/// Returns the number by which the fault tests divide a guest's seed count. The cluster scenarios
/// get fewer seeds because they are numerous and overlap.
pub(crate) fn seed_share(name: &str) -> u64 {
    match contains(name) {
        true if name.contains(VARIANT) => 8,
        true => 2,
        false => 1,
    }
}

/// Returns true for a lock that runs these scenarios as a guest.
pub(crate) fn is_own_cluster(lock: &RegisteredLock) -> bool {
    lock.is_own() && lock.build(&Scenario::default()).servers() >= MIN_SERVERS
}

/// Returns true if some server reports that it leads, once the lock has been granted.
pub(crate) fn reports_leader(entry: &RegisteredLock) -> bool {
    let probe = Scenario::new("probe")
        .fault(granted(), pause(Target::Leader, Duration::from_millis(1)))
        .heal_at(Duration::from_secs(15))
        .settle(Duration::ZERO);
    let lock = entry.build(&probe);
    probe.is_for(&*lock)
        && lock.run(&probe, 1, Recording::Nothing).hits.iter().any(|it| it.injected.is_some())
}

/// Returns the variant with this name.
pub(super) fn find_variant(name: &str) -> Option<Scenario> {
    let (_, servers) = name.rsplit_once("-of-").filter(|_| contains(name))?;
    let original = super::find(original_name(name)).ok()?;
    variants(&original, servers.parse::<u8>().ok()?.into()).find(|variant| variant.name == name)
}

/// Returns one variant for each server; none if no fault names the leader.
pub(super) fn variants(scenario: &Scenario, servers: usize) -> impl Iterator<Item = Scenario> {
    (0..servers).filter_map(move |leader| {
        let order = Vec::from_iter(
            (leader..servers).chain(0..leader).map(|it| Target::Server(ServerId::at(it))),
        );
        let mut faults = serde_json::to_value(&scenario.faults).ok()?;
        assign_roles(&mut faults, "", &order);
        let faults = serde_json::from_value(faults).ok().filter(|it| *it != scenario.faults)?;
        let name = format!("{}{VARIANT}{}-of-{servers}", scenario.name, leader + 1);
        Some(Scenario {
            name,
            faults,
            expect: Default::default(),
            sometimes_of: Default::default(),
            ..scenario.clone()
        })
    })
}

/// Replaces the roles in serialized faults with servers. The first in `order` leads.
fn assign_roles(value: &mut Value, key: &str, order: &[Target]) {
    let targets = serde_json::from_value::<Targets>(value.clone()).ok().filter(|_| key != "sides");
    match (value, targets) {
        (value, Some(Targets(targets))) => {
            let servers = targets.iter().flat_map(|target| members(target, order)).copied();
            *value = serde_json::json!(Targets(servers.collect()));
        }
        (Value::Object(fields), _) => {
            fields.iter_mut().for_each(|(key, it)| assign_roles(it, key, order))
        }
        (Value::Array(items), _) => items.iter_mut().for_each(|it| assign_roles(it, "", order)),
        _ => {}
    }
}

fn members<'a>(target: &'a Target, order: &'a [Target]) -> &'a [Target] {
    let majority = order.len() / 2 + 1;
    let minority = order.len() - majority;
    match target {
        Target::Leader => &order[..1],
        Target::Followers => &order[1..],
        Target::LeaderMinority => &order[..minority],
        Target::OtherMajority => &order[minority..],
        Target::LeaderMajority => &order[..majority],
        Target::OtherMinority => &order[majority..],
        other => std::slice::from_ref(other),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn all_scenarios_of_raft_are_copied_and_listed() {
        let of_raft = crate::catalogue::files().into_iter().filter(|it| it.path.contains("/raft/"));
        assert!(
            of_raft.map(|it| (it.name, it.text)).eq(FILES.iter().copied()),
            "copy Raft's scenarios to scenarios/catalogue-cluster, and list them in this file"
        );
    }

    #[test]
    fn a_variant_names_servers_in_place_of_roles() {
        let variant = find_variant("raft-leader-alone-with-holder-led-by-2-of-3").unwrap();
        let sides = variant.faults[0].kind.targets().into_iter();
        let servers = |side: &Targets| {
            Vec::from_iter((1..=3).filter(|it| side.0.contains(&Target::Server(ServerId(*it)))))
        };
        assert_eq!(Vec::from_iter(sides.map(servers)), [vec![2], vec![1, 3]]);
        assert_eq!(find_variant("raft-duplicate-commands-led-by-2-of-3"), None);
    }
}
