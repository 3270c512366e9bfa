//! The GitHub action tests an application in a user's repository.

use super::{Project, WORK};
use std::fs;
use std::process::Command;

const ACTION: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/ci/action");

#[test]
fn the_input_can_have_several_lines_and_quotes() {
    let work = r#"'[ "$NOTE" != "two \$words" ] || bash http.sh POST /charge'"#;
    let project = Project::new(&[(WORK, work)]);
    let run = |input: &str| {
        let mut command = Command::new(format!("{ACTION}/run.sh"));
        command.envs([("RUN", "test"), ("ARGUMENTS", input), ("BASELINE", "")]);
        command.envs([("RUNNER_TEMP", "."), ("GITHUB_OUTPUT", "outputs")]);
        command.env("LOCKLAB", env!("CARGO_BIN_EXE_locklab")).current_dir(project.0.path());
        command.output().unwrap()
    };
    assert_eq!(run("shop --env 'NOTE").status.code(), Some(2));
    let output = run("shop \\\n  --first --jobs 1\n--faults crash --env \"NOTE=two $words\"\n");
    assert_eq!(output.status.code(), Some(1), "{output:?}");
    let outputs = project.read("outputs");
    let folder = outputs.lines().find_map(|it| it.strip_prefix("folder=")).unwrap();
    assert!(project.read(&format!("{folder}/comment.md")).contains("2 charges"));
}

#[test]
fn the_cache_key_changes_with_every_source_but_not_with_a_build() {
    let directory = tempfile::tempdir().unwrap();
    let key_after = |name: &str, text: &str| {
        let file = directory.path().join(name);
        fs::create_dir_all(file.parent().unwrap()).unwrap();
        fs::write(file, text).unwrap();
        let script = directory.path().join("reports/ci/action/sources.sh");
        Command::new("bash").arg(script).output().unwrap().stdout
    };
    let script = fs::read_to_string(format!("{ACTION}/sources.sh")).unwrap();
    let first = key_after("reports/ci/action/sources.sh", &script);
    assert_eq!(first, key_after("target/a.rs", ""));
    for name in ["sim/virtual-time/shim/trap.c", "scenarios/kits/python/locklab_adapter.py"] {
        assert_ne!(key_after(name, "old"), key_after(name, "new"));
    }
}
