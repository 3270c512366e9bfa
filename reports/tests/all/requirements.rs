//! `locklab adapter requirements` on Debian 12.

use crate::program::{command, stdout};
use std::fs::File;
use std::os::unix::fs::OpenOptionsExt;

/// Returns the script for a machine that has only these programs.
fn script(adapters: &[&str], programs: &[&str]) -> String {
    let directory = tempfile::tempdir().expect("a directory");
    for program in programs {
        let mut executable = File::options();
        executable.write(true).create_new(true).mode(0o755);
        executable.open(directory.path().join(program)).expect("created");
    }
    let mut command = command(&["adapter", "requirements", "--manager", "apt"]);
    command.args(adapters).env_clear().env("PATH", directory.path()).env("HOME", directory.path());
    stdout(&command.output().expect("it runs"))
}

fn apt_packages(script: &str) -> &str {
    let install = "apt-get install --yes --no-install-recommends ";
    script.lines().find_map(|line| line.strip_prefix(install)).expect("a command for apt")
}

#[test]
fn a_named_adapter_needs_only_its_default_server() {
    let script = script(&["redis-py"], &[]);
    assert_eq!(apt_packages(&script), "python3-venv redis-server");
    assert!(!script.contains("valkey"), "{script}");
}

#[test]
fn apt_is_given_only_packages_that_debian_12_has() {
    let bare = script(&[], &[]);
    assert_eq!(
        apt_packages(&bare),
        "etcd-server mariadb-server memcached npm patroni pgbouncer postgresql python3-venv \
         redis-server zookeeper"
    );
    assert!(bare.contains("# Debian 12 lacks `valkey-server`. Install micromamba"), "{bare}");
    assert!(bare.contains("# Locklab installs `hazelcast@5.4.0` on first use."), "{bare}");

    let with_conda = script(&["consul"], &["mamba"]);
    let install = with_conda.lines().find(|line| line.starts_with("mamba create"));
    assert!(install.is_some_and(|line| line.ends_with("conda-forge consul")), "{with_conda}");
}
