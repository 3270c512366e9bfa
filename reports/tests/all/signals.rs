//! How commands react to signals. These tests read the state of a process from Linux's `/proc`.

use crate::children::{DEADLINE, finish};
use crate::cli::names;
use crate::program::{command, locklab, stderr, stdout};
use locklab_formats::report::Report;
use nix::sys::signal::Signal::{self, SIGHUP, SIGINT, SIGKILL, SIGTERM};
use nix::sys::signal::kill;
use nix::sys::stat::Mode;
use nix::unistd::{Pid, mkfifo};
use std::fs;
use std::path::Path;
use std::process::{Child, Command, Output, Stdio};
use std::thread::sleep;
use std::time::Duration;

/// The time in which a comparison finishes some runs.
const SOME_RUNS: Duration = Duration::from_millis(700);

fn send(process: &Child, signal: Signal) {
    kill(Pid::from_raw(process.id().cast_signed()), signal).expect("it runs");
}

/// Waits until a process handles a signal, or has ended.
fn wait_for_handler(process: &Child, signal: Signal) {
    for _ in 0..DEADLINE.as_millis() / 10 {
        let status = fs::read_to_string(format!("/proc/{}/status", process.id())).expect("a child");
        let caught = status.lines().find_map(|line| line.strip_prefix("SigCgt:")).expect("a mask");
        let caught = u64::from_str_radix(caught.trim(), 16).expect("a mask");
        if caught & (1 << (signal as u32 - 1)) != 0 || status.contains("(zombie)") {
            return;
        }
        sleep(Duration::from_millis(10));
    }
}

fn read(folder: &Path, name: &str) -> String {
    fs::read_to_string(folder.join(name)).unwrap_or_else(|why| panic!("{name}: {why}"))
}

/// Returns true if a process ignores SIGHUP, as it does under `nohup`.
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
        let mut long = command(&["compare", "ttl", "--scenario", "calm", "--seeds", "1000000"]);
        long.args(["--quiet", "--json", &file]);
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

#[test]
fn an_interrupted_search_replaces_no_summary_and_cannot_pass() {
    let folder = tempfile::tempdir().expect("a folder");
    fs::write(folder.path().join("night.json"), "earlier").expect("written");
    let mut long = command(&["search", "ttl", "--time", "1h", "--json", "night.json"]);
    long.current_dir(folder.path()).stdout(Stdio::null()).stderr(Stdio::piped());
    let output = ended_by(long.spawn().expect("starts"), SIGTERM);
    assert_eq!(output.status.code(), Some(130));
    assert!(stderr(&output).contains("night.json.partial"), "{}", stderr(&output));
    assert_eq!(read(folder.path(), "night.json"), "earlier");
    let merge = "merge night.json.partial --expect 1 -o all.json --junit all.xml";
    assert!(crate::evidence::run(folder.path(), 3, merge).contains("was interrupted"));
    assert!(read(folder.path(), "all.xml").contains("<error message=\"a search was interrupted"));
}

/// Sends a process a signal once it has a handler for it, and waits for its end.
fn ended_by(running: Child, signal: Signal) -> Output {
    wait_for_handler(&running, signal);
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
    assert_eq!(
        names(folder.path()),
        ["century.toml", "report", "trace"],
        "nothing is half written"
    );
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
    wait_for_handler(&running, SIGINT);
    let outlives = outlives_its_terminal(&running.id().to_string());
    running.kill().expect("it runs");
    running.wait().expect("it ends");
    assert!(outlives, "the end of the terminal would stop it");
}

#[test]
fn what_is_stopped_leaves_a_marked_report_or_none() {
    let folder = tempfile::tempdir().expect("a folder");
    let file = folder.path().join("report.json").display().to_string();
    for (signal, code) in [(SIGKILL, None), (SIGINT, Some(130))] {
        let long = ["compare", "--seeds", "1000000", "--protocol", "ttl", "--json", &file];
        let running =
            command(&long).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().expect("starts");
        wait_for_handler(&running, SIGINT);
        sleep(SOME_RUNS);
        send(&running, signal);
        assert_eq!(finish(running).status.code(), code);
        let left: &[&str] = if code.is_some() { &["report.json"] } else { &[] };
        assert_eq!(names(folder.path()), left, "no half a file");
    }
    let report = fs::read_to_string(&file).expect("a report");
    let partial = Report::from_json(&report).expect("a report").partial.expect("it is marked");
    assert!(partial.runs < partial.of_runs);
    let later = locklab(&["report", &file]);
    assert_eq!(later.status.code(), Some(3), "nobody can say that all is well");
    assert!(stdout(&later).starts_with("PARTIAL: interrupted after "), "{}", stdout(&later));
}

#[test]
fn a_stopped_comparison_shows_what_is_there() {
    let long = ["compare", "--seeds", "1000000", "--protocol", "ttl", "--scenario", "calm"];
    let running =
        command(&long).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().expect("starts");
    wait_for_handler(&running, SIGINT);
    sleep(SOME_RUNS);
    send(&running, SIGINT);
    let output = finish(running);
    assert_eq!(output.status.code(), Some(130));
    let page = stdout(&output);
    assert!(page.starts_with("PARTIAL: interrupted after "), "{page}");
    assert!(page.contains("Guarantees") && !page.contains("UNEXPECTED"), "{page}");
    let runs =
        page.split("after ").nth(1).and_then(|rest| rest.split(' ').next()).expect("a count");
    assert!(page.contains(&format!("\nA guarantee that held in {runs} run")), "{page}");
    assert!(stderr(&output).contains("runs remaining"), "{}", stderr(&output));
}
