//! Runs the command again in a child process, to explain a lack of memory.
//!
//! A process aborts when an allocation fails, and the kernel kills one that exceeds the limit of its
//! container. Only another process can report either.

use nix::sys::resource::{Resource, setrlimit};
use nix::sys::signal::Signal;
use std::env;
use std::os::unix::process::{CommandExt, ExitStatusExt};
use std::process::{self, Command};
use std::sync::Arc;

/// The variable that only the child has.
const IS_CHILD: &str = "LOCKLAB_JUDGE_WORKER";

/// By default, glibc returns the buffers of each lock to the kernel, and faults them in again for the
/// next one. That takes a tenth of the time.
const ALLOCATOR_SETTINGS: [(&str, &str); 2] =
    [("MALLOC_TRIM_THRESHOLD_", "8388608"), ("MALLOC_MMAP_THRESHOLD_", "2097152")];

/// Returns `None` in the process that is to do the work: the child, or this one if no child can be
/// started. The parent exits as the child does, unless that lacked memory; then it returns the cause.
pub(super) fn delegate() -> Option<&'static str> {
    if env::var_os(IS_CHILD).is_some() {
        let _best_effort = setrlimit(Resource::RLIMIT_CORE, 0, 0);
        #[cfg(target_os = "linux")]
        let _best_effort = nix::sys::prctl::set_pdeathsig(Signal::SIGTERM);
        return None;
    }
    let (mut child, mut arguments) = (Command::new(env::current_exe().ok()?), env::args_os());
    child.arg0(arguments.next()?).args(arguments).env(IS_CHILD, "1").envs(ALLOCATOR_SETTINGS);
    // With an ignored SIGCHLD, which is inherited, the child's status would be lost.
    signal_hook::flag::register(Signal::SIGCHLD as i32, Arc::default()).ok()?;
    let status = child.spawn().ok()?.wait();
    let signal = status.as_ref().ok().and_then(ExitStatusExt::signal);
    match signal.and_then(|signal| Signal::try_from(signal).ok()) {
        Some(Signal::SIGABRT) => Some("ran out of memory"),
        Some(Signal::SIGKILL) => Some("was killed, probably for lack of memory"),
        _ => {
            let code = status.ok().and_then(|status| status.code());
            process::exit(code.or(signal.map(|signal| 128 + signal)).unwrap_or(2))
        }
    }
}
