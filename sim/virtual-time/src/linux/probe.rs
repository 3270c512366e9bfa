//! Finds out whether this machine can run guests, by starting the shim.

use super::abi::{ARGUMENTS, EXIT_NO_DISPATCH, EXIT_NO_SHARED_MEMORY, EXIT_NO_TSC_TRAP};
use super::channel::{Guest, Lost};
use super::children::Children;
use super::launch::Launcher;
use crate::{Command, Config, Error, ExitStatus};
use std::io;
use std::path::Path;
use std::sync::OnceLock;

/// Whether two guests got different addresses. It is set when the probe has passed.
static HAS_RANDOM_ADDRESSES: OnceLock<bool> = OnceLock::new();

/// Checks that this machine can run guests.
///
/// # Errors
///
/// [`Error::Unavailable`] explains what is missing.
pub fn probe() -> Result<(), Error> {
    if HAS_RANDOM_ADDRESSES.get().is_none() {
        let differ = start_shim()? != start_shim()?;
        HAS_RANDOM_ADDRESSES.get_or_init(|| differ);
    }
    Ok(())
}

/// Whether address randomization cannot be turned off, as under Docker's default seccomp profile.
/// Guests run, but one whose behavior depends on its addresses differs between worlds.
pub fn addresses_are_random() -> bool {
    probe().is_ok() && HAS_RANDOM_ADDRESSES.get() == Some(&true)
}

/// Returns the address of one of the shim's variables.
fn start_shim() -> Result<u64, Error> {
    let unavailable = |reason| Error::Unavailable { reason };
    let launcher = Launcher::new()
        .map_err(|error| unavailable(format!("cannot create shared memory: {error}")))?;
    let real_pid = launcher
        .launch(Path::new("probe"), &Command::default(), Path::new("/"), 0, false)
        .map_err(|error| unavailable(explain_launch(&error)))?;
    let mut children = Children::default();
    children.adopt(real_pid);
    let mut guest = Guest {
        channel: &launcher.channel,
        children: &mut children,
        spin_timeout: Config::default().spin_timeout,
        real_pid,
        slot: 0,
        running: None,
        writes: Vec::new(),
    };
    guest.await_turn().map_err(|lost| match lost {
        Lost::Interrupted => Error::Interrupted,
        Lost::Died(status) => unavailable(explain_exit(status)),
        _ => unavailable("a test process did not respond".to_owned()),
    })?;
    Ok(launcher.channel.get(ARGUMENTS))
}

fn explain_launch(error: &io::Error) -> String {
    let cause = match error.raw_os_error() {
        Some(libc::EACCES) => {
            "programs in memory cannot be executed; check the sysctl `vm.memfd_noexec` and any \
             SELinux or AppArmor policy"
        }
        Some(libc::ENOENT) => "/proc is not mounted",
        Some(libc::EBADF) => "the limit on open files is too low; raise `ulimit -Hn` to 1024",
        _ => "a test process cannot be started",
    };
    format!("{cause} ({error})")
}

fn explain_exit(status: ExitStatus) -> String {
    let exited_with = |code: u64| status == ExitStatus::Code(code as i32);
    if exited_with(EXIT_NO_DISPATCH) {
        "the kernel has no syscall user dispatch; it needs Linux 5.11 or later, and does not work \
         under gVisor, WSL 1, or x86-64 emulation on arm64"
            .to_owned()
    } else if exited_with(EXIT_NO_TSC_TRAP) {
        "the kernel cannot trap the `rdtsc` instruction (PR_SET_TSC), as under gVisor or x86-64 \
         emulation on arm64; use a native x86-64 kernel"
            .to_owned()
    } else if exited_with(EXIT_NO_SHARED_MEMORY) {
        "a test process cannot map shared memory; check `ulimit -v`".to_owned()
    } else {
        format!("a test process ended with {status}; a seccomp or security policy may forbid it")
    }
}
