//! The action for GitHub, without GitHub: it gates, leaves the report in every form, and keeps one
//! comment on a pull request.

use crate::program::locklab_in;
use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::Path;
use std::process::Command;

const ACTION: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/ci/action");

const QUIET: &str = "name = \"quiet\"\nclients = 2\n";

const PAUSE: &str = "name = \"quiet\"\nclients = 2\n\n[[fault]]\nwhen = { event = \"checked\" }\n\
                     pause = { target = \"subject\", for = \"15s\" }\n";

/// Stands for `gh`: writes down how it was called, and has one comment once it was given one.
const GH: &str = "#!/bin/sh
case \"$*\" in
    *--paginate*) if [ -e comment ]; then echo 77; fi ;;
    *) echo \"$2 $3 $4\" >> calls
       for word; do case $word in body=*) printf '%s' \"${word#body=}\" > comment ;; esac; done ;;
esac
";

/// Gates against a baseline in a folder, and returns the exit code.
fn gate(folder: &Path) -> Option<i32> {
    let mut gate = Command::new(format!("{ACTION}/gate.sh"));
    let arguments = ["baseline.json", "out", "--protocol", "ttl", "--scenario", "quiet.toml"];
    let gate = gate.args(arguments).env("LOCKLAB", env!("CARGO_BIN_EXE_locklab"));
    gate.current_dir(folder).output().expect("it runs").status.code()
}

fn comment(folder: &Path) {
    let path = std::env::var("PATH").expect("a path");
    let mut comment = Command::new(format!("{ACTION}/comment.sh"));
    let comment = comment.arg("out/comment.md").current_dir(folder);
    let comment = comment.env("PATH", format!("{}:{path}", folder.display()));
    let comment = comment.env("PULL_REQUEST", "7").env("GITHUB_REPOSITORY", "owner/name");
    assert!(comment.status().expect("it runs").success());
}

#[test]
fn the_action_gates_and_keeps_one_comment() {
    locklab_conformance::need_programs!("bash cat cksum head mkdir rm sed tee");
    let folder = tempfile::tempdir().expect("a folder");
    let folder = folder.path();
    let write = |name: &str, text: &str| fs::write(folder.join(name), text).expect("written");
    write("gh", GH);
    fs::set_permissions(folder.join("gh"), fs::Permissions::from_mode(0o755)).expect("set");
    write("quiet.toml", QUIET);
    let compared = ["compare", "--protocol", "ttl", "--scenario", "quiet.toml", "--json", "r.json"];
    locklab_in(folder, &compared);
    locklab_in(folder, &["gate", "--baseline", "baseline.json", "--report", "r.json", "--update"]);

    assert_eq!(gate(folder), Some(0));
    for form in ["report.json", "report.html", "junit.xml"] {
        assert!(folder.join("out").join(form).exists(), "there is no {form}");
    }
    comment(folder);
    let text = fs::read_to_string(folder.join("comment")).expect("it commented");
    assert!(text.contains("the gate is green") && text.contains("| **ttl** |"), "{text}");

    write("quiet.toml", PAUSE);
    assert_eq!(gate(folder), Some(1));
    comment(folder);
    let text = fs::read_to_string(folder.join("comment")).expect("it commented");
    assert!(text.contains("the gate is RED") && text.contains("mutual-exclusion"), "{text}");
    assert!(!text.contains('\u{2705}'), "{text}");
    let junit = folder.join("out/junit.xml");
    assert!(fs::read_to_string(&junit).expect("it was written").contains("<failure"));
    let calls = fs::read_to_string(folder.join("calls")).expect("it was called");
    let calls: Vec<&str> = calls.lines().collect();
    let posted = "--method POST repos/owner/name/issues/7/comments";
    assert_eq!(calls, [posted, "--method PATCH repos/owner/name/issues/comments/77"]);

    write("quiet.toml", "no scenario");
    assert_eq!(gate(folder), Some(2));
    let text = fs::read_to_string(folder.join("out/comment.md")).expect("it was written");
    assert!(text.contains("the gate could not run") && !junit.exists(), "{text}");
}
