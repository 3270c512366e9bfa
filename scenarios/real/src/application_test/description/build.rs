//! Runs `build`, the one command of an application that runs on the real machine.

mod environment;

use super::config::{AppFile, Words};
use super::error::ApplicationError;
use crate::secrets::{self, Secrets};
use crate::supervision::clocks::Epoch;
use locklab_sim::runs_are_stopped;
use std::io::{self, BufRead, BufReader, Write};
use std::os::unix::process::CommandExt;
use std::path::Path;
use std::process::{Child, Command, ExitStatus, Stdio};
use std::sync::mpsc::{RecvTimeoutError, sync_channel};
use std::time::Duration;

const POLL_INTERVAL: Duration = Duration::from_millis(10);

/// Progress is told at the first interval while there is new output, and otherwise at the second.
const INTERVALS: (Duration, Duration) = (Duration::from_secs(2), Duration::from_secs(30));

/// The number of bytes that are kept from the end of the output.
const MAX_OUTPUT: usize = 64 << 10;

/// Reads the id of the build, and a second line when that has ended. If its input closes before, as it
/// does however this process ends, it kills the build's descendants and its own process group.
///
/// It first lets this process finish its exit. If the build were stopped by then, the kernel would hang up
/// its orphaned group, and a descendant in another session would escape.
const WATCHDOG: &str = r#"trap '' HUP INT TERM
end() {
    kill -STOP "$1"
    for child in $(cat /proc/"$1"/task/*/children); do end "$child"; done
    kill -KILL "$1"
}
if read -r build; then read -r _ && exit; sleep 0.1; end "$build"; fi
kill -KILL 0"#;

struct Watchdog(Child);

impl Watchdog {
    fn start() -> io::Result<Self> {
        let mut command = Command::new("/bin/sh");
        command.args(["-c", WATCHDOG]).process_group(0).stdin(Stdio::piped());
        command.stdout(Stdio::null()).stderr(Stdio::null()).spawn().map(Self)
    }

    fn send(&mut self, line: &str) {
        // A build that signals its whole group may have killed it.
        self.0.stdin.iter_mut().for_each(|input| _ = writeln!(input, "{line}"));
    }
}

impl Drop for Watchdog {
    fn drop(&mut self) {
        let _closes_its_input = self.0.wait();
    }
}

/// `tell` gets lines of progress.
pub(crate) fn run(
    file: &AppFile,
    directory: &Path,
    tell: &dyn Fn(&str),
) -> Result<(), ApplicationError> {
    let Some(Words(words)) = &file.build else { return Ok(()) };
    let (mut command, mut own) = (Command::new(&words[0]), Secrets::new());
    match &words[1..] {
        // Other users can read the arguments of a process, but not its variables.
        [flag, script] if words[0] == "sh" && flag == "-c" && secrets::mask(script) != *script => {
            command.args(["-c", r#"eval "unset LOCKLAB_BUILD; $LOCKLAB_BUILD""#]);
            command.env("LOCKLAB_BUILD", script)
        }
        arguments => command.args(arguments),
    };
    command.current_dir(directory).stdin(Stdio::null());
    let mut withheld = Vec::new();
    for (key, value) in std::env::vars_os() {
        let (name, value) = (key.to_string_lossy(), value.to_string_lossy());
        if environment::is_inherited(file, &name, &value) {
            own.add_variable(&name, &value);
        } else {
            command.env_remove(&key);
            withheld.push(name.into_owned());
        }
    }
    tell("running `build`");
    let mask = |text: &str| own.mask(&secrets::mask(text)).into_owned();
    // Only the terminal's own process group can ask for a passphrase.
    let may_prompt = std::fs::File::open("/dev/tty").is_ok();
    let why = match supervise(command, may_prompt, &mask, tell) {
        Ok((status, _)) if status.success() => return Ok(()),
        Ok((status, output)) => format!("{status}\n{}", String::from_utf8_lossy(&output)),
        Err(error) => error.to_string(),
    };
    Err(ApplicationError::Build {
        command: words.clone(),
        outcome: why.trim_end().to_owned(),
        withheld,
        has_build_env: file.build_env.is_some(),
    })
}

/// Returns how a command ended, and the end of its output.
fn supervise(
    mut command: Command,
    may_prompt: bool,
    mask: &dyn Fn(&str) -> String,
    tell: &dyn Fn(&str),
) -> io::Result<(ExitStatus, Vec<u8>)> {
    let (mut watchdog, (reader, writer)) = (Watchdog::start()?, io::pipe()?);
    if !may_prompt {
        command.process_group(watchdog.0.id() as i32);
    }
    let mut child = command.stdout(writer.try_clone()?).stderr(writer).spawn()?;
    drop(command);
    watchdog.send(&child.id().to_string());
    let (sender, lines) = sync_channel(64);
    std::thread::spawn(move || {
        BufReader::new(reader).split(b'\n').map_while(Result::ok).try_for_each(|it| sender.send(it))
    });
    let (start, mut told, mut news, mut output) = (Epoch::now(), Epoch::now(), None, Vec::new());
    while !runs_are_stopped() {
        match lines.recv_timeout(POLL_INTERVAL) {
            Ok(line) => {
                let line = mask(&String::from_utf8_lossy(&line));
                writeln!(output, "{line}")?;
                output.drain(..output.len().saturating_sub(MAX_OUTPUT));
                news =
                    line.rsplit('\r').find(|it| !it.trim().is_empty()).map(str::to_owned).or(news);
            }
            Err(RecvTimeoutError::Timeout) => {}
            Err(RecvTimeoutError::Disconnected) => match child.try_wait()? {
                Some(status) => {
                    watchdog.send("ended");
                    return Ok((status, output));
                }
                None => std::thread::sleep(POLL_INTERVAL),
            },
        }
        if told.elapsed() >= if news.is_some() { INTERVALS.0 } else { INTERVALS.1 } {
            let line = news.take().unwrap_or("still running".to_owned());
            tell(&format!("{} s: build: {line:.200}", start.elapsed().as_secs()));
            told = Epoch::now();
        }
    }
    drop(watchdog);
    child.kill()?;
    Ok((child.wait()?, output))
}
