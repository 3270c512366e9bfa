//! Starts, pauses, resumes and kills a node's process.
//!
//! A node exits with its host. On Linux the kernel enforces this, even while the node is paused;
//! elsewhere the node exits when its input closes. It has its own process group, so Ctrl-C in the
//! terminal reaches only the host.

use super::journal::{read_bytes, say};
use locklab_real::supervision::control::{End, ProcessControl};
use serde::Serialize;
use std::fs::File;
use std::io;
use std::os::unix::process::CommandExt;
use std::path::Path;
use std::process::{ChildStdin, Command, Stdio};

/// A node's process.
#[derive(Debug)]
pub(super) struct Process {
    control: ProcessControl,
    stdin: ChildStdin,
}

impl Process {
    /// Starts a node. `hear` gets each thing that it says, on a thread of its own, and `None` when
    /// nothing more comes.
    pub(super) fn start(
        program: &Path,
        arguments: &[&str],
        config: &impl Serialize,
        errors: File,
        hear: impl Fn(Option<Vec<u8>>) + Send + 'static,
    ) -> io::Result<Self> {
        let mut child = Command::new(program)
            .args(arguments)
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(errors)
            .process_group(0)
            .spawn()?;
        let control = ProcessControl::of_one(child.id())?;
        let (stdin, stdout) = (child.stdin.take(), child.stdout.take());
        let (Some(mut stdin), Some(mut stdout)) = (stdin, stdout) else {
            return Err(io::Error::other("a process has no pipes"));
        };
        match say(&mut stdin, config) {
            // Something killed it at once: the end of its output says so.
            Err(error) if error.kind() == io::ErrorKind::BrokenPipe => {}
            said => said?,
        }
        std::thread::spawn(move || {
            while let Some(said) = read_bytes(&mut stdout) {
                hear(Some(said));
            }
            hear(None);
        });
        Ok(Self { control, stdin })
    }

    /// Says something to it. If it is dead, nobody hears it.
    pub(super) fn say(&mut self, what: &impl Serialize) {
        let _dead = say(&mut self.stdin, what);
    }

    /// Stops it, and returns when it stands still; false if it is dead.
    pub(super) fn stop(&mut self) -> bool {
        self.control.stop()
    }

    /// Lets it go on.
    pub(super) fn go_on(&mut self) {
        self.control.go_on();
    }

    /// Returns true if it stands still, whoever stopped it.
    pub(super) fn stands(&mut self) -> bool {
        self.control.stands()
    }

    /// Kills it, and returns when it is dead.
    pub(super) fn kill(&mut self) {
        self.control.kill();
    }

    /// The way in which it ended, once it has said its last word.
    pub(super) fn end(&mut self) -> End {
        self.control.end()
    }
}

/// Does the first duty of a node: makes sure that it does not outlive its host.
pub(super) fn die_with(host: u32) {
    #[cfg(target_os = "linux")]
    {
        // If this fails the end of its input still ends the node, unless it is stopped then.
        let _best_effort = nix::sys::prctl::set_pdeathsig(nix::sys::signal::Signal::SIGKILL);
    }
    let parent = nix::unistd::getppid().as_raw();
    if u32::try_from(parent).is_ok_and(|parent| parent != host) {
        std::process::exit(0);
    }
}
