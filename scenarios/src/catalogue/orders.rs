//! Scenarios that reverse the order of two durations in a lock's settings.
//!
//! Defaults can hide a bug. A client that accepts an expired grant never gets one while its timeout
//! is shorter than the lease. For each pair of durations that the lock accepts in either order, one of
//! these scenarios therefore changes a setting, and delays messages until the shorter of the two has
//! passed. A duration that is zero or unset turns a feature off, and has no order.
//!
//! The name `order-KEY-VALUE-DELAY`, with both times in milliseconds, is enough to rebuild a scenario.

use crate::registry::RegisteredLock;
use crate::scenario::{KnownLocks, Scenario};
use locklab_contract::family::Values;
use locklab_contract::text::parse_duration;
use std::collections::BTreeMap;

const PREFIX: &str = "order-";

/// How many times longer one duration becomes than the other.
const RATIO: u64 = 3;

/// A duration is raised above one of up to this length. A longer one is lowered, to keep runs short.
const LONG_MS: u64 = 60_000;

/// The longest delay that is worth simulating.
const MAX_DELAY_MS: u64 = 3_600_000;

/// A setting's new value, and the delay that falls between it and another setting.
#[derive(Clone, Copy)]
struct Change<'a> {
    key: &'a str,
    value_ms: u64,
    delay_ms: u64,
}

impl<'a> Change<'a> {
    fn new(key: &'a str, value_ms: u64, other_ms: u64) -> Self {
        let shorter = value_ms.min(other_ms);
        Self { key, value_ms, delay_ms: shorter + shorter.div_ceil(10) }
    }

    fn named(name: &'a str) -> Option<Self> {
        let (rest, delay) = name.strip_prefix(PREFIX)?.rsplit_once('-')?;
        let (key, value) = rest.rsplit_once('-')?;
        Some(Self { key, value_ms: value.parse().ok()?, delay_ms: delay.parse().ok()? })
    }

    /// Delays the messages to one client, and then those from another.
    fn scenario(self) -> Option<Scenario> {
        let Self { key, value_ms, delay_ms } = self;
        if !(1..=MAX_DELAY_MS).contains(&delay_ms) {
            return None;
        }
        let word = dashed(key);
        let lasting = delay_ms.max(1_000) * 3 / 2;
        let (second, heal) = (lasting * 2, lasting * 4);
        let text = format!(
            r#"name = "{PREFIX}{word}-{value_ms}-{delay_ms}"
            heal_at = "{heal}ms"
            [[fault]]
            when = "0s"
            delay = {{ from = "all", to = "client 1", by = "{delay_ms}ms", for = "{lasting}ms" }}
            [[fault]]
            when = "{second}ms"
            delay = {{ from = "client 2", to = "all", by = "{delay_ms}ms", for = "{lasting}ms" }}"#
        );
        let scenario = Scenario::from_toml_for(PREFIX, &text, &KnownLocks::builtin());
        let about = format!(
            "`{key}` is {value_ms} ms, which reverses its default order with another setting. \
             Messages arrive between the two."
        );
        Some(scenario.expect("a valid scenario").about(about).set(key, format!("{value_ms}ms")))
    }
}

/// Returns a key in the characters that the name of a scenario may have.
fn dashed(key: &str) -> String {
    key.replace(|it: char| !it.is_ascii_alphanumeric(), "-").to_ascii_lowercase()
}

/// Returns true for the name of one of these scenarios.
pub(crate) fn contains(name: &str) -> bool {
    Change::named(name).is_some()
}

pub(super) fn find(name: &str) -> Option<Scenario> {
    let (change, locks) = (Change::named(name)?, KnownLocks::of_program());
    let mut keys = locks.all().flat_map(|lock| &lock.settings).map(|setting| &setting.key);
    // A test's own locks are not among those of the program.
    let key = keys.find(|key| dashed(key) == change.key).cloned();
    let key = &key.unwrap_or_else(|| change.key.replace('-', "_"));
    Change { key, ..change }.scenario().filter(|scenario| scenario.name == name)
}

/// Returns the durations that a lock has in a scenario, in milliseconds; none if it rejects them.
fn durations<'a>(lock: &'a RegisteredLock, scenario: &Scenario) -> BTreeMap<&'a str, u64> {
    let fields = lock.settings(scenario).unwrap_or_default();
    let settings = lock.description().settings.iter();
    let settings = settings.filter(|it| matches!(it.values, Values::Duration { .. }));
    let millis = settings.filter_map(|setting| {
        let time = parse_duration(fields.get(&setting.key)?.as_str()?).ok()?;
        Some((setting.key.as_str(), u64::try_from(time.as_millis()).ok()?))
    });
    millis.filter(|(_, millis)| *millis > 0).collect()
}

/// Returns scenarios in which each pair of a lock's durations has the order that it lacks by default.
fn of_lock(lock: &RegisteredLock) -> Vec<Scenario> {
    let mut defaults = Vec::from_iter(durations(lock, &Scenario::default()));
    // A duration that is raised above the longest passes all others too.
    defaults.sort_by_key(|(_, millis)| std::cmp::Reverse(*millis));
    let pairs = defaults.iter().flat_map(|long| defaults.iter().map(move |short| (*short, *long)));
    let mut chosen: Vec<(Scenario, BTreeMap<&str, u64>)> = Vec::new();
    for ((short, short_ms), (long, long_ms)) in pairs.filter(|(a, b)| a.0 != b.0 && a.1 <= b.1) {
        let is_reversed = |all: &BTreeMap<&str, u64>| {
            all.get(short).zip(all.get(long)).is_some_and(|(short, long)| short > long)
        };
        if chosen.iter().any(|(_, all)| is_reversed(all)) {
            continue;
        }
        let mut changes = [
            Change::new(short, long_ms.saturating_mul(RATIO), long_ms),
            Change::new(long, short_ms / RATIO, short_ms),
        ];
        if long_ms > LONG_MS {
            changes.reverse();
        }
        let tried = changes.into_iter().filter_map(Change::scenario).map(|scenario| {
            let all = durations(lock, &scenario);
            (scenario, all)
        });
        chosen.extend(tried.filter(|(_, all)| is_reversed(all)).take(1));
    }
    chosen.into_iter().map(|(scenario, _)| scenario).collect()
}

/// Returns the scenarios of these locks. Each lists the locks that need it.
pub(super) fn of_locks<'a>(locks: impl Iterator<Item = &'a RegisteredLock>) -> Vec<Scenario> {
    let mut all = BTreeMap::new();
    for lock in locks {
        for scenario in of_lock(lock) {
            let shared = all.entry(scenario.name.clone()).or_insert(scenario);
            shared.protocols.insert(lock.description().name.to_owned());
        }
    }
    all.into_values().collect()
}

#[cfg(all(test, feature = "builtin-locks"))]
mod tests {
    use super::*;
    use crate::registry::Registry;

    #[test]
    fn a_timeout_is_raised_above_the_lease_and_replies_arrive_between_them() {
        let locks = Registry::builtin();
        let scenarios = of_lock(locks.entry("two-phase").expect("a built-in lock"));
        let names = Vec::from_iter(scenarios.iter().map(|it| it.name.as_str()));
        assert_eq!(names, ["order-acquire-timeout-30000-11000"]);
        assert_eq!(crate::catalogue::find(names[0]).as_ref(), Ok(&scenarios[0]));
    }

    #[test]
    fn every_order_is_tried_unless_the_lock_rejects_it() {
        let locks = Registry::builtin();
        let raft = locks.entry("raft").expect("a built-in lock");
        let tried = Vec::from_iter(of_lock(raft).iter().map(|it| durations(raft, it)));
        let is_tried = |long: &str, short: &str| tried.iter().any(|all| all[long] > all[short]);
        // The first two are equal by default.
        assert!(is_tried("acquire_timeout", "lease") && is_tried("lease", "acquire_timeout"));
        assert!(is_tried("query_every", "lease") && is_tried("election_timeout", "query_every"));
        assert!(!is_tried("heartbeat", "election_timeout"));
    }
}
