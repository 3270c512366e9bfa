//! No command replaces what the user has changed, or announces a file that it did not write.

use crate::evidence::run;
use std::fs;
use std::path::Path;

const KNOWN: &str =
    concat!(env!("CARGO_MANIFEST_DIR"), "/../scenarios/regressions/ttl-gc-pause-mutual-exclusion");

fn append(file: &Path, text: &str) -> String {
    let text = fs::read_to_string(file).unwrap_or_default() + text;
    fs::write(file, &text).unwrap();
    text
}

#[test]
fn shrink_replaces_only_what_locklab_wrote() {
    let directory = tempfile::tempdir().unwrap();
    let directory = directory.path();
    fs::create_dir(directory.join("bug")).unwrap();
    for name in ["finding.json", "scenario.toml", "schedule.json"] {
        fs::copy(Path::new(KNOWN).join(name), directory.join("bug").join(name)).unwrap();
    }
    // Without a manifest, nothing shows who wrote these files.
    assert!(run(directory, 0, "shrink bug/ --runs 3").contains("the result is in `bug-2`"));
    assert!(!directory.join("bug/story.txt").exists());
    assert!(!run(directory, 0, "shrink bug-2 --runs 3").contains("the result is in"));

    let file = directory.join("bug-2/scenario.toml");
    let edited = append(&file, "# mine\n");
    assert!(run(directory, 0, "shrink bug-2 --runs 3").contains("the result is in `bug-2-2`"));
    assert_eq!(fs::read_to_string(file).unwrap(), edited);
    run(directory, 1, "replay bug-2-2");
}

#[cfg(target_os = "linux")]
#[test]
fn a_baseline_that_could_not_be_written_is_not_announced() {
    let directory = tempfile::tempdir().unwrap();
    run(directory.path(), 0, "compare ttl --scenario calm --seeds 1 --json report.json");
    // The limit on the size of a file stands in for a full disk.
    let limited = |line: &str| {
        let script = format!("trap '' XFSZ; ulimit -f 0; exec \"$0\" {line}");
        let mut shell = std::process::Command::new("/bin/sh");
        shell.args(["-c", &script, env!("CARGO_BIN_EXE_locklab")]).current_dir(&directory);
        let output = shell.output().unwrap();
        assert_eq!(output.status.code(), Some(2), "{line}");
        let text = crate::program::stdout(&output) + &crate::program::stderr(&output);
        assert!(text.contains("cannot write") && !text.contains(".locklab-"), "{text}");
        text
    };
    let text = limited("gate --baseline base.json --report report.json --update");
    assert!(text.contains("the baseline was NOT updated"), "{text}");
    assert!(!limited("test app --new").contains("Created"));
}
