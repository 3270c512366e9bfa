//! Calls that open or return paths. The shim translates the paths that guests pass to the kernel.

use super::super::channel::SCRATCH_BYTES;
use super::super::file::FileKind;
use super::{Outcome, Stop, Turn, fail};
use crate::GUEST_ROOT;
use libc::*;
use std::ffi::OsStr;
use std::os::unix::ffi::OsStrExt;
use std::path::{Path, PathBuf};

/// Flags that only make real I/O slower: a crash here never loses what the kernel has cached.
const DURABILITY_FLAGS: i32 = O_SYNC | O_DSYNC | O_DIRECT;

impl Turn<'_> {
    pub(super) fn path_call(&mut self, number: c_long) -> Option<Outcome> {
        Some(match number {
            SYS_open => self.open_path(0),
            SYS_openat => self.open_path(1),
            SYS_readlink => self.return_link(AT_FDCWD, 0),
            SYS_readlinkat => self.return_link(self.int(0), 1),
            SYS_getcwd => self.working_directory().and_then(|path| {
                let text = [path.as_os_str().as_bytes(), b"\0"].concat();
                if text.len() as u64 > self.arg(1) {
                    return fail(ERANGE);
                }
                self.write(self.arg(0), &text);
                Ok(text.len() as i64)
            }),
            _ => return None,
        })
    }

    /// Handles an `open` whose path is argument `index`.
    fn open_path(&mut self, index: usize) -> Outcome {
        let (path, flags) = (self.read_path(self.arg(index))?, self.int(index + 1));
        self.request.traced = path.as_os_str().as_bytes().to_vec();
        if path == Path::new("/dev/urandom") || path == Path::new("/dev/random") {
            return self.open(FileKind::Random, flags);
        }
        if let Some(file) = named_descriptor(&path).and_then(|fd| self.lookup(fd)) {
            self.kernel.file(file).references += 1;
            return self.install(file, flags);
        }
        let is_outside =
            ![GUEST_ROOT, "/proc", "/sys", "/dev"].iter().any(|it| path.starts_with(it));
        if flags & (O_ACCMODE | O_DIRECTORY) == O_RDONLY && is_outside {
            if path.is_absolute() {
                self.kernel.files_read.insert(path);
            } else if index == 0 || self.int(0) == AT_FDCWD {
                let path = self.working_directory()?.join(path);
                self.kernel.files_read.extend(Some(path).filter(|it| !it.starts_with(GUEST_ROOT)));
            }
        }
        self.request.args[index + 1] &= !(DURABILITY_FLAGS as u64);
        Err(Stop::Native)
    }

    /// Handles a `readlink` whose path is argument `index`.
    fn return_link(&mut self, directory: i32, index: usize) -> Outcome {
        let path = self.read_path(self.arg(index))?;
        let target = if path == Path::new("/proc/self/exe") {
            let program = self.kernel.process(self.pid).program.clone();
            let real = self.directory.host_path(&program).canonicalize().or(fail(ENOENT))?;
            self.directory.guest_path(&real)
        } else {
            self.read_link(directory, &path)?
        };
        let text = target.as_os_str().as_bytes();
        let length = text.len().min(self.int(index + 2).max(0) as usize);
        self.write(self.arg(index + 1), &text[..length]);
        Ok(length as i64)
    }

    /// Puts a path where the guest's real system calls can use it.
    pub(crate) fn scratch_path(&self, path: &Path) -> u64 {
        self.guest.scratch(&[path.as_os_str().as_bytes(), b"\0"].concat())
    }

    /// Makes the guest open a real descriptor.
    pub(crate) fn open_for_real(&mut self, path: &Path, flags: i32) -> Outcome<u64> {
        Ok(self.execute(SYS_open, &[self.scratch_path(path), flags as u64, 0o600])? as u64)
    }

    pub(crate) fn read_link(&mut self, directory: i32, path: &Path) -> Outcome<PathBuf> {
        let buffer = self.scratch_path(path);
        let arguments = [directory as u64, buffer, buffer, SCRATCH_BYTES as u64];
        let length = self.execute(SYS_readlinkat, &arguments)?;
        Ok(self.returned_path(length))
    }

    pub(crate) fn working_directory(&mut self) -> Outcome<PathBuf> {
        let size = self.execute(SYS_getcwd, &[self.guest.scratch(&[]), SCRATCH_BYTES as u64])?;
        Ok(self.returned_path(size.saturating_sub(1)))
    }

    /// The real path in the scratch buffer, as the guest should see it.
    fn returned_path(&self, length: i64) -> PathBuf {
        let bytes = self.guest.read_scratch(length as usize);
        self.directory.guest_path(Path::new(OsStr::from_bytes(&bytes)))
    }
}

/// The descriptor that a path such as `/dev/stderr` stands for.
fn named_descriptor(path: &Path) -> Option<i32> {
    match path.to_str()? {
        "/dev/stdin" => Some(0),
        "/dev/stdout" => Some(1),
        "/dev/stderr" => Some(2),
        path => path.strip_prefix("/dev/fd/").or(path.strip_prefix("/proc/self/fd/"))?.parse().ok(),
    }
}
