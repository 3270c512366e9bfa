//! The working directory of a run, which the last process to exit removes.
//!
//! A janitor process waits for the host to exit (its input then closes, however the host died) and
//! for the last node to exit (each node holds a shared lock on a file in the directory). It then
//! removes the directory. If the janitor is killed too, the host removes it, or the next run
//! removes any directory that is no longer locked.
//!
//! Third-party programs hold no lock and do not exit with the host. The host therefore registers
//! them with the janitor, which terminates any that remain.
//!
//! Run directories are in a world-writable location, so a name proves nothing. A directory is
//! removed only if it belongs to this user, is inaccessible to others, and contains a run's lock
//! file with the expected content.

use super::clocks::Epoch;
use super::{control, plain_file};
use locklab_contract::time::Time;
use nix::unistd::geteuid;
use std::fs::{DirBuilder, File, Permissions};
use std::io::{self, Write};
use std::os::unix::fs::{DirBuilderExt, MetadataExt, OpenOptionsExt, PermissionsExt};
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::Duration;

/// The beginning of the names of the folders of runs.
const PREFIX: &str = "locklab-live-";

/// The file that is locked while anybody uses the folder.
const IN_USE: &str = "in-use";

/// The content of that file.
const MARK: &str = "The folder of a live run of Locklab, which removes it.\n";

/// The time that the janitor may take for its work.
const PATIENCE: Duration = Duration::from_secs(10);

/// The folder of a run.
#[derive(Debug)]
pub struct Folder {
    path: PathBuf,
    janitor: Option<Child>,
    in_use: File,
}

impl Folder {
    /// Makes the folder, and has it watched.
    pub fn new(program: &Path) -> io::Result<Self> {
        Self::with_janitor(Some(program))
    }

    /// Like [`new`](Self::new), for a program that cannot act as a janitor. If it is killed, the next
    /// run removes the directory.
    pub(crate) fn unwatched() -> io::Result<Self> {
        Self::with_janitor(None)
    }

    fn with_janitor(program: Option<&Path>) -> io::Result<Self> {
        sweep(&std::env::temp_dir());
        let mut builder = tempfile::Builder::new();
        let folder = builder.prefix(PREFIX).permissions(Permissions::from_mode(0o700)).tempdir()?;
        let mut in_use = lock(folder.path())?;
        // Not before it is locked: with the mark in it, the folder is one that may be left behind.
        in_use.write_all(MARK.as_bytes())?;
        let start = |program| {
            Command::new(program)
                .arg("live-janitor")
                .arg(folder.path())
                .stdin(Stdio::piped())
                .stdout(Stdio::null())
                .stderr(Stdio::null())
                .process_group(0)
                .spawn()
        };
        let janitor = program.map(start).transpose()?;
        Ok(Self { path: folder.keep(), janitor, in_use })
    }

    /// The path of the directory.
    pub fn path(&self) -> &Path {
        &self.path
    }

    /// The number of the janitor's process.
    pub(crate) fn janitor(&self) -> Option<u32> {
        self.janitor.as_ref().map(Child::id)
    }

    /// Has the janitor end this process if it is still there when the host is gone.
    pub(crate) fn watch(&self, process: i32) {
        let Some(mut janitor) = self.janitor.as_ref().and_then(|it| it.stdin.as_ref()) else {
            return;
        };
        if let Some(begun) = begun(process) {
            // If the janitor is dead, nobody can help.
            let _unheard = writeln!(janitor, "{process} {begun}");
        }
    }

    /// Waits until the folder is gone. All nodes must be dead.
    pub fn remove(self) {
        drop(self.in_use);
        if let Some(mut janitor) = self.janitor {
            drop(janitor.stdin.take());
            let begun = Epoch::now();
            while matches!(janitor.try_wait(), Ok(None)) && begun.time() < Time::ZERO + PATIENCE {
                std::thread::sleep(Duration::from_millis(1));
            }
            // Somebody may have stopped it, or killed it before it was done.
            let _dead = janitor.kill();
            let _dead = janitor.wait();
        }
        let _gone = std::fs::remove_dir_all(&self.path);
    }
}

/// Creates a directory that no other user can enter, with its missing parents.
pub(crate) fn create_private(directory: &Path) -> io::Result<()> {
    DirBuilder::new().recursive(true).mode(0o700).create(directory)
}

/// Opens a log that no other user can read.
pub(crate) fn private_log(file: &Path) -> io::Result<File> {
    File::options().create(true).append(true).mode(0o600).open(file)
}

/// Says that the folder is in use for as long as the file is open.
///
/// # Errors
///
/// If the file cannot be made or locked.
pub fn lock(folder: &Path) -> io::Result<File> {
    let file = plain_file::open(
        &folder.join(IN_USE),
        File::options().create(true).read(true).append(true),
    )?;
    file.lock_shared()?;
    Ok(file)
}

/// The file in a folder that is locked while anybody uses it, if this is the folder of a run of this
/// user.
fn of_a_run(folder: &Path) -> io::Result<File> {
    let named = folder.file_name().is_some_and(|name| name.to_string_lossy().starts_with(PREFIX));
    let there = folder.symlink_metadata()?;
    let is_ours = there.is_dir() && there.uid() == geteuid().as_raw() && there.mode() & 0o022 == 0;
    if named && is_ours {
        let path = folder.join(IN_USE);
        let mut file = plain_file::open(&path, File::options().read(true).append(true))?;
        if plain_file::read(&mut file, MARK.len() as u64).is_ok_and(|said| said == MARK.as_bytes())
        {
            return Ok(file);
        }
    }
    Err(io::Error::other("not the working directory of one of this user's live runs"))
}

/// Does the work of the janitor: waits until nobody needs the folder, and removes it.
///
/// # Errors
///
/// If this is no folder of a run, or it cannot be removed.
pub fn janitor(folder: &Path) -> io::Result<()> {
    let in_use = of_a_run(folder)?;
    let watched = io::read_to_string(io::stdin())?;
    let watched = watched.lines().filter_map(|line| line.split_once(' '));
    let left: Vec<i32> = watched
        .filter_map(|(process, since)| Some((process.parse().ok()?, since)))
        .filter(|(process, since)| begun(*process).as_deref() == Some(since))
        .map(|(process, _)| process)
        .collect();
    control::end_all(&left);
    in_use.lock()?;
    std::fs::remove_dir_all(folder)
}

/// The moment at which a process began, as the kernel counts it: a number that its successor by the same
/// number does not have.
fn begun(process: i32) -> Option<String> {
    let stat = std::fs::read_to_string(format!("/proc/{process}/stat")).ok()?;
    // The name of the program may have blanks in it, and ends with the last parenthesis.
    stat.rsplit_once(')')?.1.split_whitespace().nth(19).map(str::to_owned)
}

/// Removes folders of runs whose everybody was killed at once, the janitor too.
fn sweep(place: &Path) {
    let Ok(entries) = std::fs::read_dir(place) else { return };
    for folder in entries.flatten().map(|entry| entry.path()) {
        // A run that begins has no mark yet, and one that goes on holds the lock.
        if of_a_run(&folder).is_ok_and(|in_use| in_use.try_lock().is_ok()) {
            let _next_time = std::fs::remove_dir_all(folder);
        }
    }
}
