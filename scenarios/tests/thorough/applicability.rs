//! A fault that cannot apply to a lock is rejected before the run.

use locklab_scenarios::registry::Registry;
use locklab_scenarios::scenario::Scenario;
use locklab_scenarios::search::draw;

fn rejection(lock: &str, fault: &str) -> Option<String> {
    let text = format!("name = 'one-fault'\n[[fault]]\nwhen = '1s'\n{fault}");
    let scenario = Scenario::from_toml("one-fault.toml", &text).expect("a valid scenario");
    let lock = Registry::builtin().build(lock, &scenario).expect("a built-in lock");
    scenario.why_not_for(lock.as_ref())
}

#[test]
fn a_fault_is_rejected_only_where_it_cannot_apply() {
    let cases = [
        ("delete-lock = { target = 'holder' }", "etcd", "postgres", "not a record"),
        ("end-session = { target = 'holder' }", "postgres", "ttl", "no session"),
        (
            "renewal-loss = { from = 'holder', to = 'servers' }",
            "ttl-watchdog",
            "ttl",
            "no renewals",
        ),
        ("partition = { shape = 'halves' }", "raft", "ttl-replicated", "needs 3 servers"),
        ("crash = { target = 'servers' }", "ttl", "dlm", "has no servers"),
        ("pause = { target = 'server 4' }", "raft", "etcd", "`server 4`"),
        ("pause = { target = 'followers' }", "ttl-replicated", "ttl", "`followers`"),
        ("cut = { from = 'minority', to = 'clients' }", "redlock", "ttl", "`minority`"),
    ];
    for (fault, applies_to, rejected_for, reason) in cases {
        assert_eq!(rejection(applies_to, fault), None, "{fault}");
        let why = rejection(rejected_for, fault).unwrap_or_default();
        assert!(why.starts_with("fault 1 (") && why.contains(reason), "{fault}: {why}");
    }
}

#[test]
fn a_fault_that_a_lock_may_be_immune_to_is_not_rejected() {
    assert_eq!(rejection("raft", "clock-jump = { target = 'servers', by = '+1m' }"), None);
    let sides = "partition = { sides = [['majority', 'client 1'], ['minority', 'client 2']] }";
    assert_eq!(rejection("ttl", sides), None);
}

#[test]
fn a_search_generates_only_faults_that_apply() {
    for entry in Registry::builtin().entries() {
        for number in 1..=60 {
            let scenario = draw(entry, number);
            let why = scenario.why_not_for(entry.build(&scenario).as_ref());
            assert_eq!(why, None, "{}:\n{}", entry.name(), scenario.to_toml());
        }
    }
}
