//! The Slurm template of a search, with a stand-in for `sbatch`.

use crate::program::stderr;
use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::Path;
use std::process::{Command, Output};

/// Runs a wrapped command, or the array's tasks except the one in `LOST`, and prints the job's id.
const SBATCH: &str = r#"#!/bin/sh
for last; do :; done
case "$*" in *--wrap*) exec sh -c "$last" ;; esac
for task in 1 2 3 4 5 6 7 8; do
    [ "$task" = "$LOST" ] || SLURM_ARRAY_JOB_ID=$JOB SLURM_ARRAY_TASK_ID=$task bash "$last" > /dev/null
done
echo "$JOB;cluster"
"#;

/// Keeps a search short.
const LOCKLAB: &str = r#"#!/bin/sh
[ "$1" != search ] || { shift 3; set -- search ttl --runs 1 "$@"; }
exec "$PROGRAM" "$@"
"#;

fn night(directory: &Path, job: &str, lost: &str) -> Output {
    let path = format!("{}:{}", directory.display(), std::env::var("PATH").expect("a path"));
    let mut night = Command::new("bash");
    night.arg(concat!(env!("CARGO_MANIFEST_DIR"), "/ci/search.sbatch")).current_dir(directory);
    night.env("PATH", path).env("PROGRAM", env!("CARGO_BIN_EXE_locklab"));
    night.env("JOB", job).env("LOST", lost).env_remove("SLURM_ARRAY_TASK_ID");
    night.output().expect("it runs")
}

#[test]
fn an_earlier_night_does_not_replace_a_lost_shard() {
    // The template needs bash, which the path may lack.
    if Command::new("bash").args(["-c", ":"]).output().is_err() {
        return;
    }
    let directory = tempfile::tempdir().expect("a directory");
    let directory = directory.path();
    for (name, script) in [("sbatch", SBATCH), ("locklab", LOCKLAB)] {
        fs::write(directory.join(name), script).expect("written");
        fs::set_permissions(directory.join(name), fs::Permissions::from_mode(0o755)).expect("set");
    }
    let complete = night(directory, "41", "none");
    assert!(stderr(&complete).contains("merged 8 shards"), "{}", stderr(&complete));
    assert!(directory.join("search-41/junit.xml").exists());

    let incomplete = night(directory, "42", "5");
    assert_eq!(incomplete.status.code(), Some(2));
    assert!(stderr(&incomplete).contains("expected 8 files, but got 7"), "{}", stderr(&incomplete));
}
