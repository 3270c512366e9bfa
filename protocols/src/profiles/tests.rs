use super::*;
use locklab_contract::contract::Protocol;
use serde_json::{Map, json};
use std::collections::BTreeSet;

fn build(
    product: &'static Product,
    settings: serde_json::Value,
) -> locklab_contract::contract::Erased {
    let settings: Map<_, _> = serde_json::from_value(settings).expect("a table");
    let lock = product.description();
    let built = lock.build.expect("products can be built")(lock, &settings, None);
    built.unwrap_or_else(|invalid| panic!("{}: {invalid}", product.name()))
}

#[test]
fn every_product_builds_under_its_own_name_with_both_kinds_of_timeouts() {
    for product in products() {
        for timeouts in ["common", "product"] {
            assert_eq!(build(product, json!({ TIMEOUTS: timeouts })).name(), product.name());
        }
    }
}

#[test]
fn a_profile_with_a_builtin_name_does_not_change_the_lock() {
    for product in products().iter().filter(|product| product.is_builtin()) {
        assert!(product.settings().is_empty(), "{}", product.name());
    }
}

#[test]
fn names_are_unique_and_resolve() {
    let mut seen = BTreeSet::new();
    for name in names() {
        assert!(seen.insert(name), "`{name}` is used twice");
        let product = find(name).unwrap_or_else(|| panic!("`{name}` does not resolve"));
        let shadowed = ALGORITHMS.iter().any(|lock| lock.name == name);
        assert!(!shadowed || product.is_builtin(), "`{name}` is also a built-in lock");
    }
    for name in PROFILES.iter().flat_map(|profile| profile.closest_to.keys()) {
        assert!(find(name).is_none(), "`{name}` is modelled after all");
    }
}

#[test]
fn shared_differences_name_algorithms_that_products_use() {
    for name in shared::DIFFERENCES.iter().flat_map(|difference| &difference.algorithms) {
        assert!(products().iter().any(|product| product.algorithm() == name), "{name}");
    }
}

#[test]
fn the_token_setting_agrees_with_the_stated_behavior() {
    for product in products() {
        let fenced = build(product, json!({})).semantics().fenced;
        let profile = product.profile();
        let has_none = profile.behavior.token.starts_with("None");
        // A simulated token that the library does not provide must be disclosed.
        let mut notes = [&profile.missing].into_iter().chain(&profile.differences);
        let disclosed = notes.any(|note| note.contains("token"));
        assert!(fenced != has_none || (fenced && disclosed), "{}", product.name());
    }
}

#[test]
fn product_timeouts_apply_only_on_request_and_explicit_settings_win() {
    let redisson = find("redisson").expect("a profile");
    let lease =
        |settings| (redisson.description().fields)(&build(redisson, settings))["lease"].clone();
    assert_eq!(lease(json!({})), "10s");
    assert_eq!(lease(json!({ TIMEOUTS: "product" })), "30s");
    assert_eq!(lease(json!({ TIMEOUTS: "product", "lease": "7s" })), "7s");
}

#[test]
fn deployments_are_selected_by_name_by_setting_or_by_a_replica_setting() {
    let servers = |name, settings| build(find(name).expect("a product"), settings).servers();
    assert_eq!(servers("redisson", json!({})), 1);
    assert_eq!(servers("redisson", json!({ "wait_for_replica": true })), 2);
    assert_eq!(servers("redis-py", json!({ DEPLOYED_ON: "elasticache" })), 2);
    for name in ["ElastiCache", "RDS", "Aurora", "MariaDB on RDS", "mssql-on-replica"] {
        assert_eq!(servers(name, json!({})), 2, "{name}");
    }
    assert_eq!(servers("MemoryDB", json!({})), 1);
}

#[test]
fn unmodelled_names_point_to_the_closest_profile() {
    let why = |name| why_not_modelled(name).unwrap_or_default();
    assert!(why("Chubby").contains("the closest profile is `consul`"));
    assert!(why("redisson-on-rds").contains("`redisson-on-elasticache`"));
    assert_eq!(why_not_modelled("no-such-lock"), None);
}

#[test]
fn invalid_profiles_are_rejected_with_their_file_name() {
    let error = |files: &[(&str, &str)]| file::read_profiles(files).unwrap_err().to_string();
    assert!(error(&[("a", "based_on = 'a'")]).contains("a.toml: `based_on` forms a cycle"));
    assert!(error(&[("a", "based_on = 'b'")]).contains("there is no profile `b`"));
    assert!(error(&[("a", "algorithm = 'ttl'")]).contains("missing field"));
    let omits = [("a", "based_on = 'b'\nomits = ['Clocks']"), ("b", "differences = ['Disks: x']")];
    assert!(error(&omits).contains("no inherited difference has the topic `Clocks`"));
}
