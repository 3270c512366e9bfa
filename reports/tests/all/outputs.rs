//! Where results go: pipes, devices, links, full disks, and two outputs at one place.

use crate::children::{in_background, output_of};
use crate::program::{command, locklab_in, stderr, stdout};
use nix::sys::stat::Mode;
use nix::unistd::mkfifo;
use std::fs;
use std::os::unix::fs::{MetadataExt, PermissionsExt, symlink};
use std::os::unix::process::CommandExt;
use std::path::Path;
use std::process::{Command, Output};

/// A folder with a small report, `r.json`.
fn folder() -> tempfile::TempDir {
    let folder = tempfile::tempdir().expect("a folder");
    let run = ["run", "calm", "--protocol", "ttl", "--quiet", "--json", "r.json"];
    let output = locklab_in(folder.path(), &run);
    assert_eq!(output.status.code(), Some(0), "{}", stderr(&output));
    folder
}

fn read(folder: &Path, name: &str) -> String {
    fs::read_to_string(folder.join(name)).unwrap_or_else(|why| panic!("{name}: {why}"))
}

/// Runs a shell's command in a directory, with `locklab` as the binary. Every Unix has `/bin/sh`, and
/// the command can use only its built-in commands.
fn shell(folder: &Path, line: &str) -> Output {
    let line = format!("locklab() {{ \"$0\" \"$@\"; }}; {line}");
    let mut shell = Command::new("/bin/sh");
    shell.args(["-c", &line, env!("CARGO_BIN_EXE_locklab")]).env("PATH", "/nonexistent");
    output_of(shell.current_dir(folder).process_group(0))
}

#[test]
fn a_pipe_gets_the_whole_report() {
    let folder = folder();
    let pipe = folder.path().join("pipe");
    mkfifo(&pipe, Mode::S_IRWXU).expect("a pipe");
    let copy = in_background(|| fs::read_to_string(pipe).expect("text"));
    // The runs separate the check of the pipe from the writing of the report.
    for file in ["pipe", "r.json"] {
        let run = ["run", "calm", "--protocol", "ttl", "--seeds", "20", "--quiet", "--json", file];
        let output = output_of(command(&run).current_dir(folder.path()));
        assert_eq!(output.status.code(), Some(0), "{}", stderr(&output));
    }
    assert_eq!(copy(), Some(read(folder.path(), "r.json")));
}

#[test]
fn standard_output_and_open_files_get_theirs_one_after_the_other() {
    let folder = folder();
    let report = read(folder.path(), "r.json");
    let tables = stdout(&locklab_in(folder.path(), &["report", "r.json"]));
    let both = format!("{report}{tables}");
    shell(folder.path(), "locklab report r.json --json /dev/stdout > both.txt");
    assert_eq!(read(folder.path(), "both.txt"), both);
    let piped = shell(folder.path(), "locklab report r.json --json /dev/fd/1");
    assert_eq!(stdout(&piped), both);
    let third = "echo first > third; locklab report r.json --json /dev/fd/3 3>> third";
    assert_eq!(stdout(&shell(folder.path(), third)), tables);
    assert_eq!(read(folder.path(), "third"), format!("first\n{report}"));
    // Any number of outputs may go to nowhere.
    let nowhere = ["report", "r.json", "--json", "/dev/null", "--html", "/dev/null"];
    assert_eq!(locklab_in(folder.path(), &nowhere).status.code(), Some(0));
    assert!(Path::new("/dev/stdout").is_symlink(), "the link is still there");
}

#[test]
fn two_outputs_at_one_place_are_refused() {
    let folder = folder();
    let path = |name: &str| folder.path().join(name);
    symlink("a", path("link")).expect("a link");
    symlink("r.json", path("link.json")).expect("a link");
    fs::write(path("b"), "as it was").expect("written");
    fs::hard_link(path("b"), path("hard")).expect("a link");
    fs::write(path("mine.toml"), "name = \"mine\"\n").expect("written");
    let report = read(folder.path(), "r.json");
    for outputs in [
        "report r.json --json a --html a",
        "report r.json --json a --html ./a",
        "report r.json --html a --junit link",
        "report r.json --html b --markdown hard",
        "report r.json --html b > b",
        "report r.json --json b 2>> b",
        "report r.json --json r.json",
        "report r.json --html link.json",
        "merge r.json -o r.json",
        "run mine.toml --protocol ttl --json mine.toml",
        "run calm --protocol ttl --trace a --json a",
        "search --runs 1 --protocol ttl --out a --json a",
        "search --runs 1 --protocol ttl --out a --corpus ./a",
    ] {
        fs::write(path("b"), "as it was").expect("written");
        let output = shell(folder.path(), &format!("locklab {outputs}"));
        assert_eq!(output.status.code(), Some(2), "{outputs}: {output:?}");
        let said = format!("{}{}", stderr(&output), read(folder.path(), "b"));
        assert!(said.contains("refer to the same file"), "{outputs}: {said}");
        assert!(!path("a").exists() && read(folder.path(), "r.json") == report, "{outputs}");
    }
}

#[test]
fn a_link_stays_and_its_file_is_written() {
    let folder = folder();
    let path = |name: &str| folder.path().join(name);
    fs::create_dir(path("there")).expect("a folder");
    fs::write(path("there/old"), "old").expect("written");
    fs::set_permissions(path("there/old"), fs::Permissions::from_mode(0o640)).expect("set");
    symlink("there/old", path("one")).expect("a link");
    symlink("there/new", path("other")).expect("a link");
    let files = ["report", "r.json", "--json", "one", "--junit", "other"];
    let output = locklab_in(folder.path(), &files);
    assert_eq!(output.status.code(), Some(0), "{}", stderr(&output));
    assert!(path("one").is_symlink() && path("other").is_symlink());
    assert_eq!(read(folder.path(), "there/old"), read(folder.path(), "r.json"));
    assert_eq!(path("there/old").metadata().expect("it is there").mode() & 0o777, 0o640);
    assert!(read(folder.path(), "there/new").contains("<testsuites"));
}

#[test]
fn what_cannot_be_written_is_told_before_the_work_begins() {
    let folder = folder();
    let long = "x".repeat(300);
    for place in [".", "..", "/", "new/", "r.json/new", &long] {
        let run = ["run", "calm", "--protocol", "ttl", "--json", place];
        let output = locklab_in(folder.path(), &run);
        assert_eq!((output.status.code(), stdout(&output)), (Some(2), String::new()), "{place}");
        assert!(stderr(&output).starts_with("error: cannot write `"), "{place}: {output:?}");
    }
    for place in ["r.json", "r.json/new"] {
        let output = locklab_in(folder.path(), &["search", "--runs", "1", "--out", place]);
        assert_eq!(output.status.code(), Some(2), "{output:?}");
        assert!(stderr(&output).starts_with("error: cannot write `r.json"), "{output:?}");
    }
}

#[test]
fn the_directory_of_an_output_is_created() {
    let folder = folder();
    let output = locklab_in(folder.path(), &["report", "r.json", "--junit", "new/dir/x.xml"]);
    assert_eq!(output.status.code(), Some(0), "{}", stderr(&output));
    assert!(read(folder.path(), "new/dir/x.xml").contains("<testsuites"));
}

/// An output that fails takes no other one with it.
#[cfg(target_os = "linux")]
#[test]
fn a_full_disk_costs_only_what_was_to_be_on_it() {
    let folder = folder();
    let tables = stdout(&locklab_in(folder.path(), &["report", "r.json"]));
    let full = "cannot write `/dev/full`: No space left on device";
    let files = ["report", "r.json", "--json", "/dev/full", "--html", "/dev/full"];
    let output = locklab_in(folder.path(), &[&files[..], &["--junit", "tests.xml"]].concat());
    assert_eq!(output.status.code(), Some(2));
    assert_eq!((stdout(&output), stderr(&output).matches(full).count()), (tables, 1));
    assert!(read(folder.path(), "tests.xml").contains("<testsuites"));
    let check = shell(folder.path(), "locklab check ttl-naive -q --json check.json > /dev/full");
    assert_eq!(check.status.code(), Some(2));
    assert!(stderr(&check).contains("cannot write to standard output: No space"), "{check:?}");
    assert!(read(folder.path(), "check.json").contains("locklab/check/1"));
    // Notes are no results.
    let notes = "locklab run calm --protocol ttl --seeds 1 --json seen.json 2> /dev/full";
    assert_eq!(shell(folder.path(), notes).status.code(), Some(0));
    assert!(locklab_formats::report::Report::from_json(&read(folder.path(), "seen.json")).is_ok());
    for help in ["--help", "--version", "list goals"] {
        let output = shell(folder.path(), &format!("locklab {help} > /dev/full"));
        assert_eq!(output.status.code(), Some(2), "{help}");
    }
}

/// A failure is one thing: its scenario means nothing without its schedule.
#[test]
fn an_artifact_that_cannot_be_written_is_as_it_was() {
    let kept = Path::new(env!("CARGO_MANIFEST_DIR")).join("../scenarios/regressions");
    let kept = kept.join("ttl-gc-pause-mutual-exclusion");
    let folder = tempfile::tempdir().expect("a folder");
    let found = folder.path().join("found");
    fs::create_dir(&found).expect("a folder");
    for entry in fs::read_dir(kept).expect("it is kept") {
        let from = entry.expect("a file").path();
        fs::copy(&from, found.join(from.file_name().expect("a name"))).expect("copied");
    }
    // Only a finding that Locklab has written is replaced. A further shrink restores its story.
    assert!(shell(folder.path(), "locklab shrink found --runs 1 -q").status.success());
    fs::remove_dir_all(&found).expect("removed");
    fs::rename(folder.path().join("found-2"), &found).expect("renamed");
    fs::remove_file(found.join("story.txt")).expect("removed");
    let files = || {
        let entries = fs::read_dir(&found).expect("a folder").map(|entry| entry.expect("a file"));
        let mut files: Vec<(String, String)> = entries
            .map(|entry| entry.file_name().display().to_string())
            .map(|name| (name.clone(), read(&found, &name)))
            .collect();
        files.sort();
        files
    };
    let (before, node) = (files(), found.metadata().expect("it is there").ino());
    // No file may grow beyond some kilobytes, as on a disk with little room.
    let cramped =
        shell(folder.path(), "trap '' XFSZ; ulimit -f 8; locklab shrink found --runs 50 --quiet");
    assert_eq!(cramped.status.code(), Some(2), "{cramped:?}");
    assert!(stderr(&cramped).contains("cannot write `found`"), "{cramped:?}");
    assert_eq!(files(), before);
    let inside = r#"cd found && locklab shrink . --runs 50 -q && test -f story.txt && printf mine"#;
    let output = shell(folder.path(), inside);
    assert_eq!(output.status.code(), Some(0), "{output:?}");
    assert!(stdout(&output).ends_with("mine"), "whoever stands in the folder still does");
    assert_eq!(files().len(), before.len() + 1);
    assert_eq!(found.metadata().expect("it is there").ino(), node);
    assert_eq!(fs::read_dir(folder.path()).expect("a folder").count(), 1, "nothing else is left");
}

#[test]
fn results_that_nobody_reads_to_their_end_are_not_fine() {
    let folder = tempfile::tempdir().expect("a folder");
    let (reader, writer) = std::io::pipe().expect("a pipe");
    drop(reader);
    let mut unread = command(&["check", "ttl-naive", "--json", "check.json"]);
    let output = unread.current_dir(folder.path()).stdout(writer).output().expect("it runs");
    assert_eq!((output.status.code(), stderr(&output)), (Some(141), String::new()));
    let report = read(folder.path(), "check.json");
    assert!(report.contains("locklab/check/1"), "files are written nonetheless");
}
