//! A lock does not promise progress with settings and faults that are known to stall it.

use locklab_protocols::contract::Guarantee;
use locklab_scenarios::judge::Expectations;
use locklab_scenarios::registry::Registry;
use locklab_scenarios::scenario::Scenario;

fn is_promised(lock: &str, tables: &str) -> bool {
    let text = format!("name = 'some'\n[lock.{lock}]\n{tables}");
    let scenario = Scenario::from_toml("some.toml", &text).expect("it is valid");
    let lock = Registry::shelf().build(lock, &scenario).expect("a built-in lock");
    let expected = Expectations::of(lock.as_ref(), &scenario).guarantees;
    expected.get(&Guarantee::Progress).is_some_and(|expectation| expectation.promised)
}

#[test]
fn a_duplicate_leaves_a_key_that_only_cleanup_removes() {
    let duplicates = "[network]\nduplicate_percent = 100";
    assert!(is_promised("ttl-watchdog", duplicates));
    assert!(is_promised("ttl-watchdog", "deletes_orphans = false"));
    assert!(!is_promised("ttl-watchdog", &format!("deletes_orphans = false\n{duplicates}")));
}

#[test]
fn a_read_timeout_must_outlast_the_sleep_before_a_reconnection() {
    assert!(is_promised("zookeeper", "read_timeout_percent = 67"));
    assert!(!is_promised("zookeeper", "read_timeout_percent = 1"));
}

#[test]
fn redlock_tolerates_lost_deletions_only_if_it_waits_between_attempts() {
    let loss = "[network]\nloss_percent = 1";
    assert!(is_promised("redlock", loss));
    assert!(!is_promised("redlock", &format!("acquire_attempts = 1\n{loss}")));
}
