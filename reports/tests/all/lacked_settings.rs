//! Settings that some lock at hand runs without: no command drops one in silence.

use crate::program::{locklab, stderr};
use tempfile::TempDir;

/// Writes a scenario whose fourth line is the first of `rest`, and returns its path.
fn scenario(folder: &TempDir, rest: &str) -> String {
    let file = folder.path().join("mine.toml").display().to_string();
    let text = format!("name = \"mine\"\nabout = \"lease = 4s\"\n\n{rest}");
    std::fs::write(&file, text).expect("written");
    file
}

/// Runs a command that ends with this code, and returns what it tells though no notes are wanted.
fn told(code: i32, arguments: &[&str]) -> String {
    let output = locklab(&[arguments, &["--quiet"]].concat());
    assert_eq!(output.status.code(), Some(code), "{arguments:?}: {}", stderr(&output));
    stderr(&output)
}

const BOTH: [&str; 6] = ["--protocol", "ttl", "--protocol", "ticket", "--seeds", "1"];

#[test]
fn a_lock_does_not_run_without_a_setting_in_silence() {
    let folder = tempfile::tempdir().expect("a folder");
    let file = scenario(&folder, "[lock.raft]\nlease = \"5s\"\n[lock]\nlease = \"4s\"\n");
    let path = |name| folder.path().join(name).display().to_string();
    let (report, baseline) = (path("report.json"), path("baseline.json"));
    let warning = format!(
        "warning: {file}:7: `lease` has no effect on `ticket`; locks that have it: ttl-naive, "
    );
    assert!(told(3, &["run", &file, "ticket"]).contains(&warning));
    assert!(!told(0, &["run", &file, "ttl"]).contains("warning"));
    let compare = [&["compare", "--scenario", &file, "--json", &report], &BOTH[..]].concat();
    assert_eq!(told(3, &compare).matches(&warning).count(), 1);
    told(3, &["gate", "--baseline", &baseline, "--report", &report, "--update"]);
    assert!(told(3, &["gate", "--baseline", &baseline]).contains(&warning));
}

#[test]
fn a_lock_does_not_run_without_your_lease_in_silence() {
    let compare = [&["compare", "--scenario", "calm", "--lease", "3s"], &BOTH[..]].concat();
    assert_eq!(told(0, &compare), "warning: the lease has no effect on `ticket`\n");
    let folder = tempfile::tempdir().expect("a folder");
    let file = scenario(&folder, "[lock.two-phase]\nwithout_lease = true\n");
    assert_eq!(told(0, &["run", &file, "ttl", "--lease", "3s"]), "");
    let warning = format!("warning: {file}: the lease has no effect on `two-phase` here\n");
    assert_eq!(told(0, &["run", &file, "two-phase", "--lease", "3s"]), warning);
}

#[cfg(unix)]
#[test]
fn a_real_lock_is_not_run_with_settings_that_it_cannot_have() {
    let folder = tempfile::tempdir().expect("a folder");
    for (rest, line, key) in [
        ("servers = 5", 4, "servers"),
        ("[lock]\nlease = \"4s\"\nstale_reads = true", 6, "stale_reads"),
    ] {
        let file = scenario(&folder, rest);
        let error = format!("error: {file}:{line}: `{key}` has no effect on a real lock\n");
        let told = told(2, &["real", "etcd", "--scenario", &file]);
        assert!(told.starts_with(&error), "{told}");
    }
}
