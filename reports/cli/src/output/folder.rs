//! An output directory, such as an artifact.

use super::file::folder_of;
use super::unfinished::Unfinished;
use super::{claims, lost};
use crate::error::CliError;
use std::fs::{self, File};
use std::io::{self, ErrorKind};
use std::path::Path;
use tempfile::TempDir;

/// Checks before the work begins that a directory can be written, and is not another output.
pub(crate) fn folder_at(folder: &Path) -> Result<(), CliError> {
    claims::writes_below(folder)?;
    let there = folder.ancestors().find(|folder| folder.exists());
    let there = there.unwrap_or_else(|| Path::new("."));
    let tried = match there.is_dir() {
        true => tempfile::tempfile_in(there).map(drop),
        false => Err(ErrorKind::NotADirectory.into()),
    };
    tried.map_err(|error| CliError::unwritable(folder, &error))
}

/// Writes a directory with `fill`, atomically even if the process is killed or the power fails.
/// Returns true if that succeeded. A failure is reported, and the command continues.
pub(crate) fn write_folder(folder: &Path, fill: impl Fn(&Path) -> io::Result<()>) -> bool {
    let written = match folder.canonicalize() {
        Ok(old) if old.is_dir() => rewritten(&old, &fill),
        Ok(_) => Err(ErrorKind::NotADirectory.into()),
        Err(_) => made(folder, &fill),
    };
    written.inspect_err(|error| lost(&CliError::unwritable(folder, error))).is_ok()
}

type Fill<'a> = &'a dyn Fn(&Path) -> io::Result<()>;

fn made(folder: &Path, fill: Fill<'_>) -> io::Result<()> {
    let parent = folder_of(folder);
    fs::create_dir_all(parent)?;
    let new = filled(parent, fill)?;
    fs::rename(new.path(), folder)?;
    let _ = new.keep();
    File::open(parent)?.sync_all()
}

fn rewritten(old: &Path, fill: Fill<'_>) -> io::Result<()> {
    let parent = folder_of(old);
    let swapped = filled(parent, fill).and_then(|new| swap(new.path(), old).map(|()| new));
    let new = match swapped {
        Ok(new) => new,
        // A mount point cannot be swapped, nor can a directory whose parent is read-only.
        Err(error) if is_refusal(error.kind()) => return fill(old).and_then(|()| synced(old)),
        Err(error) => return Err(error),
    };
    // Update the old directory and swap it back. It may be a shell's working directory, or contain
    // other files.
    match taken_in(old, new.path()).and_then(|()| swap(new.path(), old)) {
        Ok(()) => File::open(parent)?.sync_all(),
        Err(error) => {
            let rest = new.keep();
            let what = format!("{error}; its other contents are in `{}`", rest.display());
            Err(io::Error::new(error.kind(), what))
        }
    }
}

/// Creates and fills a temporary directory in `parent`.
fn filled(parent: &Path, fill: Fill<'_>) -> io::Result<TempDir> {
    let mut builder = tempfile::Builder::new();
    builder.prefix(".locklab-");
    #[cfg(unix)]
    {
        use std::os::unix::fs::PermissionsExt;
        builder.permissions(fs::Permissions::from_mode(0o777));
    }
    // The error's message would name the temporary directory.
    let new = builder.tempdir_in(parent).map_err(|error| error.kind())?;
    let _unfinished = Unfinished::new(new.path());
    fill(new.path())?;
    synced(new.path())?;
    Ok(new)
}

/// Syncs a directory and its files to the disk.
fn synced(folder: &Path) -> io::Result<()> {
    for entry in folder.read_dir()? {
        File::open(entry?.path())?.sync_all()?;
    }
    File::open(folder)?.sync_all()
}

/// Links or copies the files of one directory into another.
fn taken_in(from: &Path, to: &Path) -> io::Result<()> {
    for entry in from.read_dir()? {
        let entry = entry?;
        let passing = to.join(".locklab-new");
        fs::hard_link(entry.path(), &passing)
            .or_else(|_| fs::copy(entry.path(), &passing).map(drop))?;
        fs::rename(&passing, to.join(entry.file_name()))?;
    }
    synced(to)
}

fn is_refusal(kind: ErrorKind) -> bool {
    use ErrorKind::{CrossesDevices, PermissionDenied, ReadOnlyFilesystem, ResourceBusy};
    matches!(kind, CrossesDevices | PermissionDenied | ReadOnlyFilesystem | ResourceBusy)
}

/// Exchanges two directories, atomically if the file system supports that.
fn swap(one: &Path, other: &Path) -> io::Result<()> {
    #[cfg(target_os = "linux")]
    {
        use rustix::fs::{CWD, RenameFlags, renameat_with};
        use rustix::io::Errno;
        match renameat_with(CWD, one, CWD, other, RenameFlags::EXCHANGE) {
            Err(Errno::INVAL | Errno::NOSYS | Errno::NOTSUP) => {}
            swapped => return Ok(swapped?),
        }
    }
    let aside = one.with_extension("aside");
    fs::rename(other, &aside)?;
    if let Err(error) = fs::rename(one, other) {
        fs::rename(&aside, other)?;
        return Err(error);
    }
    fs::rename(&aside, one)
}
