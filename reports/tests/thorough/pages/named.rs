//! The commands that pages name in `sh` blocks, without showing their output.
//!
//! A command must exit with 0, or with 1 in a block marked `sh exit=1`. A block marked `sh needs=WHAT`
//! needs something that only its reader has, so its commands are only parsed.

use super::markdown::code_blocks;
use super::shown::{arguments, called, replayed, save_file};
use super::{Page, all};
use crate::program::stderr;
use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use std::fs::File;
use std::path::Path;
use std::process::{Child, ExitStatus, Stdio};
use std::time::{Duration, Instant};

/// The time that a command has to stop after Ctrl-C.
const TIME_TO_STOP: Duration = Duration::from_secs(60);

/// Returns the time after which a command gets Ctrl-C. Some are meant to run for an hour, or forever.
fn time_limit() -> Duration {
    let seconds = std::env::var("LOCKLAB_COMMAND_SECONDS");
    Duration::from_secs(seconds.map_or(120, |it| it.parse().expect("a number of seconds")))
}

fn is_shell(info: &str) -> bool {
    info.split(' ').next() == Some("sh")
}

/// Returns the calls of Locklab in a script.
fn calls(script: &str) -> impl Iterator<Item = &str> {
    let lines = script.lines().map(|line| line.split(" #").next().unwrap_or_default());
    let lines = lines.map(|line| line.split(" || ").next().unwrap_or_default());
    lines.flat_map(|line| line.split("&& ").map(str::trim)).filter(|it| arguments(it).is_some())
}

#[expect(clippy::disallowed_methods, reason = "it waits for a real process")]
fn wait(child: &mut Child, limit: Duration) -> Option<ExitStatus> {
    let start = Instant::now();
    while child.try_wait().unwrap().is_none() && start.elapsed() < limit {
        std::thread::sleep(Duration::from_millis(20));
    }
    child.try_wait().unwrap()
}

/// Runs a command, and returns its output if it ends with another code than these.
fn run(line: &str, directory: &Path, codes: &[i32], limit: Duration) -> Result<(), String> {
    let log = tempfile::NamedTempFile::new().unwrap();
    let output = File::options().append(true).open(log.path()).unwrap();
    let mut command = called(line);
    command.current_dir(directory).stdin(Stdio::null());
    let mut child = command.stdout(output.try_clone().unwrap()).stderr(output).spawn().unwrap();
    let mut codes = codes.to_vec();
    let status = wait(&mut child, limit).or_else(|| {
        kill(Pid::from_raw(child.id().try_into().unwrap()), Signal::SIGINT).unwrap();
        codes.extend([3, 130]);
        wait(&mut child, TIME_TO_STOP)
    });
    let end = match status {
        Some(status) if status.code().is_some_and(|code| codes.contains(&code)) => return Ok(()),
        Some(status) => status.to_string(),
        None => child.kill().map(|()| "it ignored Ctrl-C".to_owned()).unwrap(),
    };
    Err(format!("`{line}`: {end}\n{}", std::fs::read_to_string(log.path()).unwrap()))
}

/// Runs a page in one directory, up to its last `sh` block that calls Locklab, and returns the failures.
fn follow(page: &Page, limit: Duration) -> Vec<String> {
    let directory = tempfile::tempdir().unwrap();
    let is_run = |info: &str| is_shell(info) && !info.contains(" needs=");
    let blocks = code_blocks(&page.text);
    let last = blocks
        .iter()
        .rposition(|it| is_run(&it.info) && calls(&page.text[it.place.clone()]).next().is_some());
    let mut failures = Vec::new();
    for block in &blocks[..last.map_or(0, |index| index + 1)] {
        let code = &page.text[block.place.clone()];
        save_file(&block.info, code, directory.path());
        if block.info == "console" {
            // A later command may read the files that these write.
            replayed(code, directory.path());
        } else if is_run(&block.info) {
            let codes: &[i32] = if block.info.contains(" exit=1") { &[0, 1] } else { &[0] };
            let failed = calls(code).filter_map(|it| run(it, directory.path(), codes, limit).err());
            failures.extend(failed.map(|why| format!("{}: {why}", page.path)));
        }
    }
    failures
}

#[test]
fn every_command_is_understood() {
    let mut count = 0;
    for page in all() {
        for block in code_blocks(&page.text).into_iter().filter(|block| is_shell(&block.info)) {
            for line in calls(&page.text[block.place]) {
                // A wrong argument is reported before the help is printed.
                let output = called(line).arg("--help").output().expect("the binary runs");
                assert!(output.status.success(), "{}: `{line}`: {}", page.path, stderr(&output));
                count += 1;
            }
        }
    }
    assert!(count > 20, "only {count} commands were tried");
}

/// `LOCKLAB_PAGES=docs/how-to/ci` selects the pages whose paths begin like this.
#[test]
#[ignore = "needs real servers, and takes an hour; `.ci/release manual` runs it"]
fn every_command_runs() {
    let prefix = std::env::var("LOCKLAB_PAGES").unwrap_or_default();
    let pages = Vec::from_iter(all().into_iter().filter(|page| page.path.starts_with(&prefix)));
    assert!(!pages.is_empty(), "no page begins with {prefix}");
    let failures = pages.iter().flat_map(|page| follow(page, time_limit()));
    assert_eq!(failures.inspect(|failure| eprintln!("{failure}")).count(), 0);
}

#[test]
fn a_command_fails_unless_its_block_allows_the_exit_code() {
    let failures = |info: &str, line: &str| {
        let page = Page { path: "page.md".to_owned(), text: format!("```{info}\n{line}\n```\n") };
        follow(&page, time_limit()).len()
    };
    let violation = "locklab run gc-pause-past-lease-unfenced ttl --require no-lost-update";
    assert_eq!(failures("sh", "locklab list faults    # a comment"), 0);
    assert_eq!([failures("sh", violation), failures("sh exit=1", violation)], [1, 0]);
    let missing = "locklab judge missing.csv";
    assert_eq!([failures("sh exit=1", missing), failures("sh needs=log", missing)], [1, 0]);
}
