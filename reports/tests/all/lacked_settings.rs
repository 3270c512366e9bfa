//! A setting that a scenario file has for all locks, run with a lock that has no such setting.

use crate::program::{locklab, stderr};

#[test]
fn a_lock_does_not_run_without_a_setting_in_silence() {
    let folder = tempfile::tempdir().expect("a folder");
    let file = folder.path().join("mine.toml").display().to_string();
    std::fs::write(&file, "name = \"mine\"\n[lock]\nlease = \"4s\"\n").expect("written");
    let told = |arguments: &[&str]| {
        let output = locklab(&[arguments, &["--quiet"]].concat());
        assert_eq!(output.status.code(), Some(0), "{}", stderr(&output));
        stderr(&output)
    };
    let warning =
        format!("warning: {file}: `lease` does nothing for `ticket`, which has no such setting; ");
    assert!(told(&["run", &file, "ticket"]).contains(&warning));
    let compare = ["compare", "--scenario", &file, "--seeds", "1"];
    let locks = ["--protocol", "ttl", "--protocol", "ticket"];
    assert!(told(&[&compare[..], &locks].concat()).contains(&warning));
    assert!(!told(&["run", &file, "ttl"]).contains("warning"));
}
