//! Every kind of fault has the same effect on a library and on an application.
//!
//! Both run `examples/fault-probe.rs` from a saved case. The lease is a second, so that the sizes of
//! the faults are milliseconds in both.

#![cfg(all(target_os = "linux", target_arch = "x86_64"))]

use serde_json::{Value, json};
use std::path::Path;
use std::process::Command;

/// Each fault, and everything that the probe must feel. Cancelling or ending a call needs a library.
const FAULTS: [(&str, &str); 28] = [
    (r#"{"jump-clock": 0}"#, ""),
    (r#""crash""#, "second-client"),
    (r#""power-off""#, "second-client"),
    (r#""reset""#, "broken-connection"),
    (r#"{"pause": 400}"#, "pause"),
    (r#"{"delay": 400}"#, "slow-reply"),
    (r#"{"slow": 400}"#, "slow-reply"),
    (r#"{"cut": 400}"#, "slow-reply"),
    (r#"{"cut-replies": 400}"#, "slow-reply"),
    (r#"{"loss": [90, 400]}"#, "slow-reply"),
    (r#"{"reorder": 900}"#, "slow-reply"),
    (r#"{"jump-clock": -400}"#, "skew wall-clock"),
    (r#"{"strobe-clock": [50, 800]}"#, "skew wall-clock"),
    (r#"{"freeze-clock": 400}"#, "skew wall-clock"),
    (r#"{"clock-rate": [50, 400]}"#, "skew"),
    (r#"{"restart-server": [0, 200]}"#, "broken-connection server-restart"),
    (r#"{"power-off-server": [0, 200]}"#, "broken-connection server-restart slow-reply"),
    (r#"{"pause-server": ["follower", 400]}"#, "slow-peer slow-reply"),
    (r#"{"stall-disk": ["leader", 400]}"#, "slow-disk slow-reply"),
    (r#"{"isolate-server": [0, 400]}"#, "slow-peer slow-reply"),
    (r#"{"partition-server": [0, "all", 400]}"#, "slow-reply"),
    (r#"{"partition-server": [0, "peers", 400]}"#, "slow-peer slow-reply"),
    (r#"{"partition-server": [0, "to-peers", 400]}"#, "slow-peer slow-reply"),
    (r#"{"partition-server": [0, "from-peers", 400]}"#, "slow-peer slow-reply"),
    (r#"{"partition-server": [0, "bridge", 400]}"#, "slow-peer slow-reply"),
    (r#"{"jump-server-clock": [0, 400]}"#, "skew"),
    (r#"{"flush": 0}"#, "flush"),
    (r#"{"maintain": 0}"#, "maintenance"),
];

fn write(root: &Path, name: &str, text: &str) {
    std::fs::create_dir_all(root.join(name).parent().unwrap()).unwrap();
    std::fs::write(root.join(name), text).unwrap();
}

fn project() -> tempfile::TempDir {
    let (root, probe) = (tempfile::tempdir().unwrap(), crate::small_lock::example("fault-probe"));
    let servers = format!(
        r#"name = "two"
        maintenance = {{ ask = "maintenance\n", hears = "[" }}
        [[process]]
        name = "probe"
        count = 2
        version = ["true"]
        start = [{probe:?}, "server", "{{port}}", "{{2.host}}:{{2.port}}"]
        ready = {{ ask = "ping\n", hears = "[" }}
        flush = {{ ask = "flush\n", hears = "[" }}"#
    );
    write(root.path(), "servers.toml", &servers);
    let servers = format!("servers = [{:?}]", root.path().join("servers.toml"));
    let adapter = format!("name = 'probe'\ncommand = [{probe:?}, 'adapter']\n{servers}");
    write(root.path(), "library/adapter.toml", &adapter);
    let application = format!(
        r#"{servers}
        [[worker]]
        command = '{probe:?} worker $PROBE_HOST:$PROBE_PORT > $SHARED_DIR/felt'
        restart = "on-failure"
        [[invariant]]
        name = "nothing is felt"
        command = '! grep -v "\[]" $SHARED_DIR/felt'"#
    );
    write(root.path(), "application/app.toml", &application);
    root
}

/// Replays a case, and returns the first list of what the probe felt.
fn felt(root: &Path, (subject, file): (&str, &str), case: &Value) -> String {
    write(root, &format!("{subject}-case/{file}"), &case.to_string());
    let mut command = Command::new(env!("CARGO_BIN_EXE_locklab"));
    command.args(["replay", &format!("{subject}-case"), "--adapter", subject, "--runs", "1"]);
    let output = command.current_dir(root).env("XDG_CACHE_HOME", root).output().unwrap();
    assert!(matches!(output.status.code(), Some(0 | 1 | 3)), "{output:?}");
    let text = String::from_utf8(output.stdout).unwrap();
    let list = text.split_once("felt [").and_then(|(_, rest)| rest.split_once(']'));
    list.unwrap_or_default().0.to_owned()
}

#[test]
fn every_fault_takes_effect_in_both_workloads() {
    let (root, mut wrong) = (project(), Vec::new());
    for (action, expected) in FAULTS {
        let action: Value = serde_json::from_str(action).unwrap();
        // The probe sleeps at this time. A delay needs a message, which an application's replay finds.
        let trigger =
            action.get("delay").map_or(json!({ "after": 250 }), |_| json!({ "request": 3 }));
        let faults = json!([{ "phase": "acquire", "trigger": trigger, "action": action }]);
        let sessions = json!([{ "lock": "probe", "faults": faults }, { "lock": "probe" }]);
        let case = json!({ "lease_ms": 1000, "seed": 1, "patience": 1, "start": "warm", "sessions": sessions });
        let library = json!({ "guarantee": "no-leak", "case": case });
        let faults = json!([{
            "sent_ns": 250_000_000, "worker": 0, "peer": 0, "is_request": true, "message": "state",
            "action": action,
        }]);
        let case = json!({
            "seed": 1, "jitter": false, "length_ms": 0, "settle_ms": 5000, "recovery_ms": 1000,
            "faults": faults,
        });
        let application = json!({ "check": "nothing is felt", "hash": "", "case": case });
        let both = [
            felt(root.path(), ("library", "case.json"), &library),
            felt(root.path(), ("application", "application-case.json"), &application),
        ];
        wrong.extend((both != [expected; 2]).then(|| format!("{action}: {both:?}")));
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}
