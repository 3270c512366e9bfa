//! What advice takes from product profiles: real timeouts, replicas, and conditions to disclose.

use super::dangers::{Danger, LATE_REPLICA, Needs, SERVER_RESTARTS, rollout};
use locklab_protocols::profiles::{DEPLOYED_ON, Product, TIMEOUTS};
use locklab_protocols::text::parse_duration;
use locklab_scenarios::program;
use locklab_scenarios::registry::{RegisteredLock, Registry};
use locklab_scenarios::scenario::{LockSettings, OwnNumbers, Scenario};
use locklab_scenarios::story::span;
use std::time::Duration;

/// Jobs and pauses are scaled to the longest default lease, up to this one, to bound the run time.
const MAX_SCALED_LEASE: Duration = Duration::from_secs(60);

/// The settings that decide how long a silent holder keeps its lock, and their names in prose.
const TIMEOUT_SETTINGS: [(&str, &str); 3] =
    [("lease", "lease"), ("lock_delay", "lock delay"), ("keepalive", "keep-alive")];

/// Returns the failure scenarios for `locks`. Each product runs with its default timeouts, unless
/// `numbers` has a lease.
pub fn product_dangers(needs: Needs, numbers: &OwnNumbers, locks: &Registry) -> Vec<Danger> {
    let products = || locks.entries().iter().filter_map(RegisteredLock::product);
    let longest = products().filter_map(Product::default_lease).max();
    let scale = numbers.lease.or(longest.map(|lease| lease.min(MAX_SCALED_LEASE)));
    let scaled = OwnNumbers { lease: scale, ..numbers.clone() };
    let all = super::dangers(needs).into_iter().chain(rollout(needs, locks));
    all.filter_map(|mut danger| {
        if danger.scenario.name == LATE_REPLICA {
            danger.scenario = on_replicas(danger.scenario, locks)?;
        }
        if danger.scenario.name == SERVER_RESTARTS {
            // The holder must still be working when the others have reconnected, or a server that
            // forgets its locks passes by luck.
            danger.scenario.workload.hold =
                (Duration::from_secs(3)..=Duration::from_secs(4)).into();
            danger.scenario.heal_at *= 2;
        }
        let mut scenario = scaled.put_into_worst_case(danger.scenario);
        if numbers.lease.is_none() {
            scenario.lock.unset_everywhere("lease");
        }
        if products().next().is_some() {
            scenario.lock.set_of("where-possible", TIMEOUTS, "product");
        }
        Some(Danger { scenario, ..danger })
    })
    .collect()
}

/// Restricts a scenario to the locks that can have a replica, and gives them one.
fn on_replicas(mut scenario: Scenario, locks: &Registry) -> Option<Scenario> {
    scenario.protocols.clear();
    scenario.lock = LockSettings::default();
    for lock in locks.entries() {
        let has = |key| lock.description().has(key);
        let setting = match lock.product() {
            Some(product) => match product.deployment() {
                Some(on) if on.replicated => None,
                None if product.profile().replicated.is_some() => Some((DEPLOYED_ON, "replica")),
                _ => continue,
            },
            None if has("standby") => Some(("standby", "asynchronous")),
            None if has("wait_for_replica") => None,
            None => continue,
        };
        scenario.protocols.insert(lock.name().to_owned());
        if let Some((key, value)) = setting {
            scenario.lock.set_of(lock.name(), key, value);
        }
    }
    (!scenario.protocols.is_empty()).then_some(scenario)
}

/// Returns the value of a timeout setting that a lock runs with, unless it is off.
fn timeout(lock: &RegisteredLock, key: &str, scenario: &Scenario) -> Option<Duration> {
    let built = program::locks().erased(lock.name(), scenario).ok()?;
    let fields = (lock.description().fields)(&built);
    let value = fields.get(key).filter(|_| lock.description().has(key))?;
    parse_duration(value.as_str()?).ok().filter(|time| !time.is_zero())
}

/// States the timeouts that these locks have in the failure scenarios.
pub fn timeouts_used<'a>(locks: impl IntoIterator<Item = &'a str>, dangers: &[Danger]) -> String {
    let Some(Danger { scenario, .. }) = dangers.first() else { return String::new() };
    let mut groups: Vec<(String, Vec<&str>)> = Vec::new();
    for name in locks {
        let Ok(lock) = program::locks().entry(name) else { continue };
        let text = describe_timeouts(lock, scenario);
        match groups.iter_mut().find(|(known, _)| *known == text) {
            Some((_, names)) => names.push(name),
            None => groups.push((text, vec![name])),
        }
    }
    groups.sort_by_key(|(_, names)| names.len());
    let Some((most_common, _)) = groups.pop() else { return String::new() };
    let rest = if groups.is_empty() { most_common } else { format!("otherwise {most_common}") };
    let named = groups.iter().map(|(text, names)| format!("{text} for {}", names.join(", ")));
    format!("Timeouts: {}.", named.chain([rest]).collect::<Vec<_>>().join("; "))
}

fn describe_timeouts(lock: &RegisteredLock, scenario: &Scenario) -> String {
    let settings = scenario.lock.of(lock.description());
    let is_assumed = settings.contains_key(TIMEOUTS)
        && !settings.contains_key("lease")
        && lock.product().is_some_and(|product| product.default_lease().is_none());
    let parts = TIMEOUT_SETTINGS.into_iter().filter_map(|(key, name)| {
        let assumed = if key == "lease" && is_assumed { " (assumed)" } else { "" };
        Some(format!("{name} {}{assumed}", span(timeout(lock, key, scenario)?)))
    });
    let parts: Vec<String> = parts.collect();
    if parts.is_empty() { "none".to_owned() } else { parts.join(" and ") }
}

/// Returns true if the lock's grants carry a fencing token.
pub(super) fn has_token(name: &str) -> bool {
    let lock = program::locks().build(name, &Scenario::default());
    lock.is_ok_and(|lock| lock.semantics().fenced)
}

/// Returns false for a product that only places a long-lived worker.
pub(super) fn is_per_operation(name: &str) -> bool {
    product(name).is_none_or(|product| product.profile().per_operation)
}

pub(super) fn product(name: &str) -> Option<&'static Product> {
    program::locks().entry(name).ok()?.product()
}

/// Returns the conditions that a recommendation of this lock depends on.
pub(super) fn conditions(name: &str, needs: Needs, scenario: &Scenario) -> Vec<String> {
    let Ok(lock) = program::locks().entry(name) else { return Vec::new() };
    let semantics = lock.build(scenario).semantics();
    let is_fenced = needs.fence && semantics.fenced;
    let mut conditions = Vec::new();
    if needs.fence && !semantics.fenced {
        conditions.push("It has no token, so the fence does not protect it.".to_owned());
    }
    if let Some(lease) = timeout(lock, "lease", scenario).map(span) {
        if needs.nothing_lost && !is_fenced {
            conditions.push(format!(
                "This depends on its {lease} lease: a longer or worse-timed pause loses updates."
            ));
        }
        if !semantics.renews {
            conditions.push(format!("It is not renewed, so a job must finish within {lease}."));
        }
    }
    let Some(product) = lock.product() else { return conditions };
    if !product.profile().per_operation {
        conditions.push("It runs one long-lived worker, and cannot be taken per operation.".into());
    }
    if is_fenced && !product.profile().missing.contains("token") {
        conditions.push(format!("Token: {}", product.profile().behavior.token));
    }
    let caveats = product.caveats(&scenario.lock.of(lock.description()));
    conditions.extend(caveats.into_iter().map(str::to_owned));
    conditions
}

/// Returns what the simulation of each of these products omits or assumes, one line per product.
pub fn caveats<'a>(locks: impl IntoIterator<Item = &'a str>) -> Vec<String> {
    let line = |name| {
        let caveats = product(name)?.caveats(&serde_json::Map::new());
        (!caveats.is_empty()).then(|| format!("{name}: {}", caveats.join(" ")))
    };
    locks.into_iter().filter_map(line).collect()
}
