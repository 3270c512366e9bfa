//! A file that a command writes.

use super::unfinished::Unfinished;
use super::{INTERRUPTED, UNREAD, claims, lost, tell};
use crate::error::CliError;
use locklab_text::visible::visible_path;
use std::ffi::OsStr;
use std::fs::{self, File};
use std::io::{self, ErrorKind, Write};
use std::path::{Path, PathBuf};
use std::sync::atomic::Ordering;
use tempfile::NamedTempFile;

/// Linux's limit on a chain of symbolic links.
const MAX_LINKS: usize = 40;

/// A file that will be written, whole or not at all.
///
/// The text goes to a temporary file, which is then renamed. Symbolic links are followed. A pipe or
/// device is opened before the work begins, and written directly.
///
/// After an interruption the results are partial, so they do not replace those of an earlier command.
/// They go beside them instead, as in `report.json.partial`.
#[derive(Debug)]
pub struct Output {
    /// The path on the command line.
    path: PathBuf,
    place: Place,
    /// True if the command builds on the file's contents, so that even partial results improve it.
    is_update: bool,
}

#[derive(Debug)]
enum Place {
    /// The canonical path of a regular file, which need not exist yet.
    File(PathBuf),
    /// A pipe, a device or an inherited descriptor.
    Open(File),
}

impl Output {
    /// Checks before the work begins that the file is writable, and is neither an input nor another
    /// output.
    pub(crate) fn at(path: &Path) -> Result<Self, CliError> {
        Self::prepared(path, false)
    }

    /// Like [`at`](Self::at), for a file that the command also reads, such as a saved state.
    pub fn updating(path: &Path) -> Result<Self, CliError> {
        Self::prepared(path, true)
    }

    fn prepared(path: &Path, is_update: bool) -> Result<Self, CliError> {
        if path.as_os_str() == "-" {
            let text = "`-` is not supported; use `/dev/stdout` for standard output, or `./-` for a file \
                 named `-`";
            return Err(CliError::Asked(text.to_owned()));
        }
        let unwritable = |error| CliError::unwritable(path, &error);
        if !is_update && !folder_of(path).exists() {
            fs::create_dir_all(folder_of(path)).map_err(unwritable)?;
        }
        let place = match Place::of(path).map_err(unwritable)? {
            Place::File(real) => {
                claims::writes(path, &real, is_update)?;
                Place::checked(real).map_err(unwritable)?
            }
            open => open,
        };
        Ok(Self { path: path.to_owned(), place, is_update })
    }

    /// Writes the file, and returns true if that succeeded. A failure is reported, and the command
    /// continues.
    pub fn write(&self, fill: impl FnOnce(&mut dyn Write) -> io::Result<()>) -> bool {
        self.write_unless(&|| false, fill)
    }

    /// Like [`write`](Self::write), but keeps the old file if the command is interrupted meanwhile.
    pub(crate) fn write_unless(
        &self,
        is_stopped: &dyn Fn() -> bool,
        fill: impl FnOnce(&mut dyn Write) -> io::Result<()>,
    ) -> bool {
        let fill = |file: &mut dyn Write| match fill(file) {
            Ok(()) if is_stopped() => Err(ErrorKind::Interrupted.into()),
            filled => filled,
        };
        let written = match &self.place {
            Place::File(path) if self.would_lose(path) => {
                let partial = path.with_added_extension("partial");
                let (kept, name) = (visible_path(&self.path), visible_path(&partial));
                let text = format!("`{kept}` is unchanged; the partial results are in `{name}`");
                replace(&partial, fill).inspect(|()| tell(&text))
            }
            Place::File(path) => replace(path, fill),
            Place::Open(file) => {
                let mut buffered = io::BufWriter::new(file);
                fill(&mut buffered).and_then(|()| buffered.flush())
            }
        };
        match &written {
            Ok(()) => {}
            Err(error) if error.kind() == ErrorKind::Interrupted => {}
            // A closed pipe is not an error, as on standard output.
            Err(error) if error.kind() == ErrorKind::BrokenPipe => {
                UNREAD.store(true, Ordering::Relaxed);
            }
            Err(error) => lost(&CliError::unwritable(&self.path, error)),
        }
        written.is_ok()
    }

    /// Returns true if writing would replace earlier results with partial ones.
    fn would_lose(&self, path: &Path) -> bool {
        INTERRUPTED.load(Ordering::Relaxed)
            && !self.is_update
            && path.metadata().is_ok_and(|it| it.len() > 0)
    }
}

impl Place {
    /// Follows symbolic links, including dangling ones.
    fn of(path: &Path) -> io::Result<Self> {
        let mut path = path.to_owned();
        for _ in 0..MAX_LINKS {
            let is_folder = path.as_os_str().as_encoded_bytes().ends_with(b"/");
            let Some(name) = path.file_name().filter(|_| !is_folder) else {
                path.metadata()?;
                return Err(ErrorKind::IsADirectory.into());
            };
            let folder = folder_of(&path).canonicalize()?;
            if let Some(file) = open_already(&folder, name) {
                return file.map(Self::Open);
            }
            let real = folder.join(name);
            match real.read_link() {
                Ok(link) => path = folder.join(link),
                Err(_) => return Ok(Self::File(real)),
            }
        }
        Err(io::Error::other("too many levels of symbolic links"))
    }

    /// Checks that the path is writable, and opens it unless it is a regular file.
    fn checked(path: PathBuf) -> io::Result<Self> {
        match path.metadata() {
            Ok(data) if data.is_dir() => Err(ErrorKind::IsADirectory.into()),
            Ok(data) => {
                if is_pipe(&path) {
                    let name = visible_path(&path);
                    tell(&format!("`{name}` is a pipe: waiting for a reader"));
                }
                let file = File::options().write(true).open(&path)?;
                Ok(if data.is_file() { Self::File(path) } else { Self::Open(file) })
            }
            Err(error) if error.kind() == ErrorKind::NotFound => {
                beside(&path)?;
                Ok(Self::File(path))
            }
            Err(error) => Err(error),
        }
    }
}

/// Opens a path that names a descriptor of this process, as `/dev/stdout` does.
#[cfg(unix)]
fn open_already(folder: &Path, name: &OsStr) -> Option<io::Result<File>> {
    use std::os::fd::AsFd;
    let number: u32 = name.to_str()?.parse().ok()?;
    let is_here = |files: &str| Path::new(files).canonicalize().is_ok_and(|files| files == folder);
    if !["/proc/self/fd", "/dev/fd"].into_iter().any(is_here) {
        return None;
    }
    // A duplicate shares the offset, so that printed text does not overwrite the file's.
    let shared = match number {
        1 => io::stdout().as_fd().try_clone_to_owned(),
        2 => io::stderr().as_fd().try_clone_to_owned(),
        _ => return Some(File::options().append(true).open(folder.join(name))),
    };
    Some(shared.map(File::from))
}

#[cfg(not(unix))]
fn open_already(_: &Path, _: &OsStr) -> Option<io::Result<File>> {
    None
}

/// The parent directory, or `.` for a bare name.
pub(super) fn folder_of(path: &Path) -> &Path {
    match path.parent() {
        Some(folder) if !folder.as_os_str().is_empty() => folder,
        _ => Path::new("."),
    }
}

/// Replaces a file atomically where possible, and keeps its permissions.
fn replace(path: &Path, fill: impl FnOnce(&mut dyn Write) -> io::Result<()>) -> io::Result<()> {
    let file = match beside(path) {
        Ok(file) => file,
        // The directory is read-only, but the file may be writable.
        Err(ErrorKind::PermissionDenied | ErrorKind::ReadOnlyFilesystem) if path.exists() => {
            return fill(&mut emptied(path)?);
        }
        Err(kind) => return Err(kind.into()),
    };
    let _unfinished = Unfinished::new(file.path());
    // The errors of the temporary file itself would name it.
    let mut buffered = io::BufWriter::new(file.as_file());
    fill(&mut buffered)?;
    buffered.into_inner().map_err(io::IntoInnerError::into_error)?;
    if let Ok(old) = path.metadata() {
        file.as_file().set_permissions(old.permissions())?;
    }
    file.as_file().sync_all()?;
    match file.persist(path) {
        Ok(_) => Ok(()),
        // A bind-mounted file cannot be replaced, nor can another user's file in a sticky
        // directory.
        Err(refused) => match refused.error.kind() {
            ErrorKind::ResourceBusy | ErrorKind::PermissionDenied if path.exists() => {
                let mut whole = File::open(refused.file.path())?;
                io::copy(&mut whole, &mut emptied(path)?).map(drop)
            }
            _ => Err(refused.error),
        },
    }
}

/// Opens and truncates an existing file.
fn emptied(path: &Path) -> io::Result<File> {
    File::options().write(true).truncate(true).open(path)
}

/// Creates a temporary file in the same directory.
fn beside(path: &Path) -> Result<NamedTempFile, ErrorKind> {
    let mut builder = tempfile::Builder::new();
    builder.prefix(".locklab-");
    #[cfg(unix)]
    {
        use std::os::unix::fs::PermissionsExt;
        builder.permissions(fs::Permissions::from_mode(0o666));
    }
    // The error's message would name the temporary file.
    builder.tempfile_in(folder_of(path)).map_err(|error| error.kind())
}

#[cfg(unix)]
pub(crate) fn is_pipe(path: &Path) -> bool {
    use std::os::unix::fs::FileTypeExt;
    path.metadata().is_ok_and(|data| data.file_type().is_fifo())
}

#[cfg(not(unix))]
pub(crate) fn is_pipe(_: &Path) -> bool {
    false
}
