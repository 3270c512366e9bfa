//! Deadlines for child processes, without an outside program such as `timeout`.

use nix::sys::signal::{Signal, kill, killpg};
use nix::unistd::Pid;
use std::process::{Child, Command, Output, Stdio};
use std::sync::mpsc;
use std::time::Duration;

/// The longest time that a test waits for anything. An unoptimised build on a busy machine is slow.
pub(crate) const DEADLINE: Duration = Duration::from_secs(300);

/// Starts work on another thread. The returned function waits for its result, or returns `None` at
/// the deadline.
pub(crate) fn in_background<T: Send + 'static>(
    work: impl FnOnce() -> T + Send + 'static,
) -> impl FnOnce() -> Option<T> {
    let (sender, result) = mpsc::channel();
    std::thread::spawn(move || sender.send(work()));
    move || result.recv_timeout(DEADLINE).ok()
}

/// Waits for a process and collects its output. At the deadline, kills it and fails the test.
pub(crate) fn finish(process: Child) -> Output {
    let id = Pid::from_raw(process.id().cast_signed());
    let Some(output) = in_background(|| process.wait_with_output())() else {
        // A shell leads a process group, which includes the programs that it started.
        let _ = killpg(id, Signal::SIGKILL).or_else(|_| kill(id, Signal::SIGKILL));
        panic!("the process still ran after {DEADLINE:?}");
    };
    output.expect("its output can be read")
}

/// Runs a command without input, and with the deadline of [`finish`].
pub(crate) fn output_of(command: &mut Command) -> Output {
    let command = command.stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::piped());
    finish(command.spawn().expect("it starts"))
}
