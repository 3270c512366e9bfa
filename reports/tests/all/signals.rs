//! How commands react to signals. These tests read the state of a process from Linux's `/proc`.

use crate::children::{finish, send};
use crate::program::{command, listens, stderr};
use locklab::report::Report;
use nix::sys::signal::Signal::{self, SIGHUP, SIGINT, SIGTERM};
use nix::sys::stat::Mode;
use nix::unistd::mkfifo;
use std::fs;
use std::path::Path;
use std::process::{Child, Command, Output, Stdio};

fn read(folder: &Path, name: &str) -> String {
    fs::read_to_string(folder.join(name)).unwrap_or_else(|why| panic!("{name}: {why}"))
}

/// Returns true if whoever started a process lets it ignore the end of its terminal (SIGHUP).
fn outlives_its_terminal(process: &str) -> bool {
    let status = fs::read_to_string(format!("/proc/{process}/status")).expect("it runs");
    let ignored = status.lines().find_map(|line| line.strip_prefix("SigIgn:")).expect("a mask");
    u64::from_str_radix(ignored.trim(), 16).expect("a mask") & 1 == 1
}

#[test]
fn whoever_asks_for_an_end_gets_an_answer_and_what_there_is() {
    let folder = tempfile::tempdir().expect("a folder");
    for signal in [SIGINT, SIGTERM, SIGHUP] {
        if signal == SIGHUP && outlives_its_terminal("self") {
            // Then what they start does so, too.
            eprintln!("skipped: the tests themselves run under nohup");
            continue;
        }
        let file = format!("{signal}.json");
        let mut long = command(&["compare", "--seeds", "1000000", "--quiet", "--json", &file]);
        long.current_dir(folder.path()).stdout(Stdio::null()).stderr(Stdio::piped());
        let output = ended_by(long.spawn().expect("starts"), signal);
        let answer = stderr(&output);
        assert!(answer.starts_with("stopping and printing partial results"), "{signal}: {answer}");
        assert!(
            answer.contains("partial results; press Ctrl-C again to exit immediately"),
            "{answer}"
        );
        assert_eq!(output.status.code(), Some(130), "{signal}: {answer}");
        let report = Report::from_json(&read(folder.path(), &file)).expect("a report");
        assert!(report.partial.is_some(), "{signal}");
    }
}

/// Sends a process a signal once it has a handler for it, and waits for its end.
fn ended_by(running: Child, signal: Signal) -> Output {
    listens(running.id(), signal as u32);
    send(&running, signal);
    finish(running)
}

/// One run may take for days, and somebody who has seen enough does not wait for it.
#[test]
fn a_run_ends_in_its_middle_when_it_is_asked_to() {
    let folder = tempfile::tempdir().expect("a folder");
    let century = "name = \"century\"\nheal_at = \"1day\"\nsettle = \"36500days\"\n";
    fs::write(folder.path().join("century.toml"), century).expect("written");
    fs::write(folder.path().join("trace"), "of an earlier run").expect("written");
    let outputs = ["--trace", "trace", "--html", "page", "--json", "report"];
    let run = [&["run", "century.toml", "--protocol", "ttl"][..], &outputs].concat();
    let compare = ["compare", "--scenario", "century.toml", "--protocol", "ttl", "--seeds", "2"];
    for (arguments, signal) in [(&run[..], SIGINT), (&compare, SIGTERM)] {
        let mut long = command(arguments);
        long.current_dir(folder.path()).stdout(Stdio::null()).stderr(Stdio::null());
        assert_eq!(
            ended_by(long.spawn().expect("starts"), signal).status.code(),
            Some(130),
            "{arguments:?}"
        );
    }
    let mut names: Vec<_> = fs::read_dir(folder.path())
        .expect("a folder")
        .map(|file| file.expect("a file").file_name())
        .collect();
    names.sort();
    assert_eq!(names, ["century.toml", "report", "trace"], "nothing is half written");
    assert_eq!(read(folder.path(), "trace"), "of an earlier run");
    let report = Report::from_json(&read(folder.path(), "report")).expect("a report");
    assert!(report.sampled().all(|cell| cell.reason.contains("an interrupt was received")));
}

/// A command that has nothing to show before it is through ends at once.
#[test]
fn a_command_that_waits_for_its_input_can_be_stopped() {
    let folder = tempfile::tempdir().expect("a folder");
    let pipe = folder.path().join("pipe");
    mkfifo(&pipe, Mode::S_IRWXU).expect("a pipe");
    let mut waits = command(&["report", "pipe"]);
    waits.current_dir(folder.path()).stdout(Stdio::null()).stderr(Stdio::null());
    assert_eq!(ended_by(waits.spawn().expect("starts"), SIGTERM).status.code(), Some(130));
}

#[test]
fn nohup_is_heard() {
    locklab_conformance::need_programs!("nohup");
    let long = ["compare", "--seeds", "1000000", "--protocol", "ttl", "--scenario", "calm"];
    let mut nohup = Command::new("nohup");
    nohup.arg(env!("CARGO_BIN_EXE_locklab")).args(long).stdin(Stdio::null());
    let mut running = nohup.stdout(Stdio::null()).stderr(Stdio::null()).spawn().expect("starts");
    listens(running.id(), 2);
    let outlives = outlives_its_terminal(&running.id().to_string());
    running.kill().expect("it runs");
    running.wait().expect("it ends");
    assert!(outlives, "the end of the terminal would stop it");
}
