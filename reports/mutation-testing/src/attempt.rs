//! Runs one trial in a separate process, with time and memory limits.
//!
//! A mutant may hang, overflow the stack or exhaust memory. The trial is then [cut off](CutOff),
//! which counts as a result. Its earlier findings also count, because it reports each stage as it
//! completes. A trial that is killed externally has no result and counts as missing.

use super::tree::VARIABLE;
use super::trial::{CutOff, Trial, TrialTask};
use std::fs::File;
use std::io::{Read, Seek, SeekFrom, Write};
use std::path::Path;
use std::process::{Child, Command, ExitStatus, Stdio};
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

/// The interval at which a trial is looked after.
const LOOK: Duration = Duration::from_millis(50);

/// So much of what a trial says is read, in bytes.
const MAX_OUTPUT: u64 = 16 * 1024 * 1024;

/// The exit code of a trial that cannot be made.
const BAD_TASK: i32 = 2;

/// The reason why there is no trial.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum TrialError {
    /// Somebody asked to stop.
    Stopped,
    /// Something else killed its process; another attempt may succeed.
    Killed(String),
    /// No attempt will ever succeed.
    Impossible(String),
}

/// Makes a trial in a process of its own, with this mistake planted or none.
///
/// # Errors
///
/// If it was stopped or killed, or the program makes no trials.
pub fn attempt(
    program: &Path,
    planted: Option<&str>,
    task: &TrialTask,
    stop: &AtomicBool,
) -> Result<Trial, TrialError> {
    let name = planted.unwrap_or("unmodified source");
    let impossible = |what: String| TrialError::Impossible(format!("{name}: {what}"));
    // Files and not pipes: a trial that says much would wait for somebody to read it.
    let file = || tempfile::tempfile().and_then(|file| Ok((file.try_clone()?, file)));
    let unwritable = |error| impossible(format!("cannot create a temporary file: {error}"));
    let (output, mut said) = file().map_err(unwritable)?;
    let (errors, mut complained) = file().map_err(unwritable)?;
    let mut command = Command::new(program);
    command.arg("trial").env(VARIABLE, planted.unwrap_or_default());
    // As many trials as there are cores run beside each other.
    command.env("RAYON_NUM_THREADS", "1");
    // The last line that it says is to be the reason for its end.
    command.env("RUST_BACKTRACE", "0");
    command.stdin(Stdio::piped()).stdout(output).stderr(errors);
    #[cfg(unix)]
    {
        // A Ctrl-C on the terminal is for us alone, or it would look like a trial that was killed.
        std::os::unix::process::CommandExt::process_group(&mut command, 0);
    }
    let mut child = command
        .spawn()
        .map_err(|error| impossible(format!("cannot run `{}`: {error}", program.display())))?;
    let text = serde_json::to_string(task).expect("a task has a form in JSON");
    if let Some(mut input) = child.stdin.take() {
        // One that ends before it has read this says so by how it ends.
        let _ = input.write_all(text.as_bytes());
    }
    let in_time = ends(&mut child, task.seconds, stop);
    // It is dead, or is to be.
    let _ = child.kill();
    let status = child.wait().map_err(|error| impossible(error.to_string()))?;
    if stop.load(Ordering::Relaxed) && !(in_time && status.success()) {
        return Err(TrialError::Stopped);
    }
    let trial = last_told(&mut said);
    let cut_off = if in_time { how(status, &mut complained) } else { Some(End::Late) };
    match (cut_off, trial) {
        (None, Some(trial)) => Ok(trial),
        (None, None) => Err(impossible("its trial produced no result".to_owned())),
        (Some(End::Refused(why)), _) => Err(impossible(why)),
        (Some(End::Killed(signal)), _) => {
            Err(TrialError::Killed(format!("{name}: its trial was killed externally by {signal}")))
        }
        (Some(End::Late), trial) => {
            let cut_off = Some(CutOff::TimedOut);
            Ok(Trial { cut_off, ..trial.unwrap_or_default() })
        }
        (Some(End::Aborted(why)), trial) => {
            let cut_off = Some(CutOff::Aborted(why));
            Ok(Trial { cut_off, ..trial.unwrap_or_default() })
        }
    }
}

/// The end of a process that did not come to the end of its trial.
enum End {
    /// It took too long.
    Late,
    /// It aborted, for this reason.
    Aborted(String),
    /// Something else killed it, by this signal.
    #[cfg_attr(not(unix), expect(dead_code, reason = "only Unix has signals"))]
    Killed(String),
    /// It cannot make the trial.
    Refused(String),
}

/// Waits until a process ends by itself; says whether it did within so many seconds.
fn ends(child: &mut Child, seconds: u64, stop: &AtomicBool) -> bool {
    let watch = indicatif::ProgressBar::hidden();
    while watch.elapsed() < Duration::from_secs(seconds) && !stop.load(Ordering::Relaxed) {
        if !matches!(child.try_wait(), Ok(None)) {
            return true;
        }
        std::thread::sleep(LOOK);
    }
    false
}

/// The last trial that was told in full.
fn last_told(said: &mut File) -> Option<Trial> {
    let text = text_of(said);
    text.lines().rev().find_map(|line| serde_json::from_str(line).ok())
}

/// The beginning of what a process wrote to a file.
fn text_of(file: &mut File) -> String {
    let mut bytes = Vec::new();
    let read =
        file.seek(SeekFrom::Start(0)).and_then(|_| file.take(MAX_OUTPUT).read_to_end(&mut bytes));
    // What cannot be read was not said.
    read.map(|_| String::from_utf8_lossy(&bytes).into_owned()).unwrap_or_default()
}

/// The way in which a process ended before its time; nothing if it was done.
fn how(status: ExitStatus, complained: &mut File) -> Option<End> {
    if status.success() {
        return None;
    }
    let text = text_of(complained);
    // Rust follows the reason for an abort with advice on backtraces.
    let is_reason = |line: &&str| !line.is_empty() && !line.contains("`RUST_BACKTRACE=");
    let last = text.lines().map(str::trim).rfind(is_reason).unwrap_or_default();
    let why = if last.is_empty() { status.to_string() } else { last.to_owned() };
    #[cfg(unix)]
    if let Some(signal) = std::os::unix::process::ExitStatusExt::signal(&status) {
        use nix::sys::signal::Signal;
        return Some(match Signal::try_from(signal) {
            Ok(Signal::SIGXCPU) => End::Late,
            Ok(
                by @ (Signal::SIGKILL
                | Signal::SIGTERM
                | Signal::SIGINT
                | Signal::SIGHUP
                | Signal::SIGQUIT),
            ) => End::Killed(by.to_string()),
            _ => End::Aborted(why),
        });
    }
    Some(if status.code() == Some(BAD_TASK) { End::Refused(why) } else { End::Aborted(why) })
}

#[cfg(all(test, unix))]
mod tests {
    use super::*;

    fn task(seconds: u64) -> TrialTask {
        let none = Vec::new;
        TrialTask {
            protocols: none(),
            models: none(),
            known: none(),
            seeds: 1,
            searches: 1,
            runs: 1,
            states: 1,
            seconds,
            mebibytes: 64,
        }
    }

    /// An attempt with a program that does this after it has told of a catalogue of 7 runs.
    fn after_seven_runs(does: &str, seconds: u64) -> Result<Trial, TrialError> {
        let folder = tempfile::tempdir().expect("a folder");
        let program = folder.path().join("program");
        let mut trial = Trial::default();
        trial.catalogue.runs = 7;
        let told = serde_json::to_string(&trial).expect("JSON");
        let text = format!("#!/bin/sh\ncat > /dev/null\necho '{told}'\n{does}\n");
        // Another process writes it: nobody can run what this one has open, or a child of it.
        let mut writer = Command::new("sh")
            .args(["-c", "cat > \"$0\" && chmod 700 \"$0\""])
            .arg(&program)
            .stdin(Stdio::piped())
            .spawn()
            .expect("there is a shell");
        writer.stdin.take().expect("a pipe").write_all(text.as_bytes()).expect("it reads");
        assert!(writer.wait().expect("it ends").success());
        attempt(&program, Some("T1"), &task(seconds), &AtomicBool::new(false))
    }

    #[test]
    fn a_trial_that_is_cut_off_keeps_what_it_found_and_says_how_it_ended() {
        locklab_conformance::need_programs!("sh cat chmod head sleep");
        let cut_off = |does: &str, seconds| {
            let trial = after_seven_runs(does, seconds).expect("it counts");
            assert_eq!(trial.catalogue.runs, 7);
            trial.cut_off
        };
        assert_eq!(cut_off("exit 0", 100), None);
        assert_eq!(cut_off("exec sleep 1000", 1), Some(CutOff::TimedOut));
        let overflows = "echo 'it has overflowed its stack' >&2; kill -ABRT $$";
        let why = "it has overflowed its stack".to_owned();
        assert_eq!(cut_off(overflows, 100), Some(CutOff::Aborted(why)));
        let advises = "printf 'no memory\\nnote: run with `RUST_BACKTRACE=1`\\n' >&2; exit 101";
        assert_eq!(cut_off(advises, 100), Some(CutOff::Aborted("no memory".to_owned())));
        assert!(matches!(cut_off("exit 101", 100), Some(CutOff::Aborted(_))));
        // More than a pipe holds.
        let talks = "head -c 1000000 /dev/zero >&2; exit 0";
        assert_eq!(cut_off(talks, 100), None);
    }

    #[test]
    fn one_that_was_killed_or_cannot_be_made_is_no_trial() {
        locklab_conformance::need_programs!("sh cat chmod");
        assert!(matches!(after_seven_runs("kill -KILL $$", 100), Err(TrialError::Killed(_))));
        let refused = after_seven_runs("echo 'no such lock' >&2; exit 2", 100);
        assert_eq!(refused, Err(TrialError::Impossible("T1: no such lock".to_owned())));
        let go_on = AtomicBool::new(false);
        let wrong = attempt(Path::new("/nowhere/locklab"), Some("T1"), &task(1), &go_on);
        let Err(TrialError::Impossible(wrong)) = wrong else { panic!("{wrong:?}") };
        assert!(wrong.starts_with("T1: cannot run `/nowhere/locklab`"), "{wrong}");
    }
}
