//! Replays the saved findings, and looks for new ones.

use std::process::Command;

fn locklab(arguments: &[&str]) {
    let status = Command::new("locklab").args(arguments).status();
    assert!(status.expect("`locklab` is on the path").success(), "locklab {arguments:?} failed");
}

#[test]
fn the_lock_has_no_bugs() {
    for finding in std::fs::read_dir("findings").into_iter().flatten().flatten() {
        if finding.path().join("case.json").exists() {
            locklab(&["replay", &finding.path().to_string_lossy(), "--adapter", "."]);
        }
    }
    locklab(&["test", "."]);
}
