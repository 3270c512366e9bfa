//! Starts real guest processes.

use super::abi::{self, HOST_PID, SHIM_FD, SLOT, TURN};
use super::channel::Channel;
use super::directory::{Directory, GUEST_GROUP};
use super::{os, routes};
use crate::{Command, GUEST_ROOT};
use nix::sys::memfd::{MFdFlags, memfd_create};
use nix::unistd::Pid;
use std::ffi::OsString;
use std::fs::File;
use std::io::{self, Write};
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::process::Stdio;

const SHIM: &[u8] = include_bytes!(concat!(env!("OUT_DIR"), "/shim"));

const DEFAULT_ENVIRONMENT: [(&str, &str); 5] = [
    ("TZ", "UTC"),
    ("LC_ALL", "C.UTF-8"),
    ("HOME", "/virtual/tmp"),
    ("TMPDIR", "/virtual/tmp"),
    // A run that writes a cache would differ from the next one, which reads it.
    ("PYTHONDONTWRITEBYTECODE", "1"),
];

/// What the guests of a world inherit. A snapshot shares it with its forks.
#[derive(Debug)]
pub(super) struct Launcher {
    pub(super) channel: Channel,
    shim: File,
    null: File,
}

impl Launcher {
    pub(super) fn new() -> io::Result<Self> {
        let mut shim = File::from(memfd_create("locklab-shim", MFdFlags::MFD_CLOEXEC)?);
        shim.write_all(SHIM)?;
        let null = File::options().read(true).write(true).open("/dev/null")?;
        let channel = Channel::new()?;
        channel.set(HOST_PID, std::process::id().into());
        routes::publish(&channel);
        Ok(Self { channel, shim, null })
    }

    /// Makes guests see `directory` as their private one.
    pub(super) fn use_directory(&self, directory: &Directory) -> io::Result<()> {
        let rules = directory.path_rules();
        if rules.len() as u64 > (abi::SCRATCH - abi::PATH_RULES) * 8 {
            return Err(io::Error::other("its path is too long; set TMPDIR to a shorter one"));
        }
        self.channel.set_bytes(abi::PATH_RULES, &rules);
        Ok(())
    }

    /// Starts the shim for `program`. The new process has the turn, and will wait in `slot`.
    pub(super) fn launch(
        &self,
        program: &Path,
        command: &Command,
        working_directory: &Path,
        slot: u64,
        ignores_permissions: bool,
    ) -> io::Result<Pid> {
        let shim = format!("/proc/self/fd/{SHIM_FD}");
        let mut real = std::process::Command::new(&shim);
        real.current_dir(working_directory);
        real.env_clear().envs(DEFAULT_ENVIRONMENT).env("PATH", search_path(command));
        real.envs(&command.env).stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null());
        os::set_group(&mut real, GUEST_GROUP);
        if let Some((user, group)) = command.user {
            os::change_user(&mut real, user, group, ignores_permissions && user != 0);
        }
        os::prepare_guest(&mut real, &self.channel.file, &self.shim, &self.null);
        // The shim takes the program's arguments from its environment, which other users cannot read.
        let variables =
            real.get_envs().filter_map(|(name, value)| Some([name, value?].join("=".as_ref())));
        let arguments = command.args.iter().map(OsString::from);
        let strings =
            Vec::from_iter([program.into()].into_iter().chain(arguments).chain(variables));
        let count = format!("{:07}", command.args.len() + 1);
        os::execute(&mut real, &shim, vec![program.into(), count.into()], strings)?;
        self.channel.set(abi::WAKE + slot, 0);
        self.channel.set(SLOT, slot);
        self.channel.set(TURN, 1);
        Ok(Pid::from_raw(real.spawn()?.id() as i32))
    }
}

fn search_path(command: &Command) -> OsString {
    let own = command.env.get("PATH").map(OsString::from);
    own.or_else(|| std::env::var_os("PATH")).unwrap_or_else(|| "/usr/bin:/bin".into())
}

/// A command's working directory, as the guest sees it.
pub(super) fn working_directory(command: &Command) -> &Path {
    command.directory.as_deref().unwrap_or(Path::new(GUEST_ROOT))
}

/// Why a command's program is not found.
#[derive(Debug, thiserror::Error)]
pub(super) enum NotFound {
    #[error("its working directory {} does not exist", .0.display())]
    Directory(PathBuf),
    #[error("it does not exist or is not executable")]
    Executable,
    #[error("it is not in PATH ({})", .0.display())]
    InPath(OsString),
}

/// Finds a command's program, and returns the path by which the guest reaches it.
pub(super) fn find_program(
    command: &Command,
    host_path: impl Fn(&Path) -> PathBuf,
) -> Result<PathBuf, NotFound> {
    let start = working_directory(command);
    if !host_path(start).is_dir() {
        return Err(NotFound::Directory(start.to_owned()));
    }
    let is_executable = |path: &PathBuf| {
        let status = host_path(&start.join(path)).metadata();
        status.is_ok_and(|status| status.is_file() && status.permissions().mode() & 0o111 != 0)
    };
    if command.program.components().count() > 1 {
        let found = Some(command.program.clone()).filter(is_executable);
        return found.ok_or(NotFound::Executable);
    }
    let path = search_path(command);
    let found =
        std::env::split_paths(&path).map(|it| it.join(&command.program)).find(is_executable);
    found.ok_or(NotFound::InPath(path))
}
