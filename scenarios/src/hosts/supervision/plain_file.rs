//! Files that are read back, opened so that nothing else can stand in their place.
//!
//! A pipe would be waited for, a device may do anything, and a symbolic link leads out of the
//! folder. So a file is opened without waiting and without following a link, and what is no ordinary
//! file is refused. What is read has an end, however long the file is.

use nix::fcntl::OFlag;
use std::fs::{File, OpenOptions};
use std::io::{self, Read};
use std::os::unix::fs::OpenOptionsExt;
use std::path::Path;

/// Opens a file, if it is an ordinary one. A new one is for this user alone.
///
/// # Errors
///
/// If it cannot be opened, or is a folder, a symbolic link, a pipe or a device.
pub(crate) fn open(path: &Path, options: &mut OpenOptions) -> io::Result<File> {
    let careful = OFlag::O_NOFOLLOW | OFlag::O_NONBLOCK;
    let opened = options.mode(0o600).custom_flags(careful.bits()).open(path);
    match opened {
        Ok(file) if file.metadata()?.is_file() => Ok(file),
        // Whatever the system says of a link or a folder, this is the reason.
        Err(error) if !path.symlink_metadata().is_ok_and(|there| !there.is_file()) => Err(error),
        Ok(_) | Err(_) => Err(io::Error::other("not a regular file; move or delete it")),
    }
}

/// The whole content of a file.
///
/// # Errors
///
/// If it cannot be read, or is longer than `most` bytes.
pub(crate) fn read(file: &mut File, most: u64) -> io::Result<Vec<u8>> {
    let mut bytes = Vec::new();
    if file.metadata()?.len() <= most {
        // It may grow meanwhile.
        file.take(most.saturating_add(1)).read_to_end(&mut bytes)?;
        if bytes.len() as u64 <= most {
            return Ok(bytes);
        }
    }
    Err(io::Error::other(format!("it exceeds {most} bytes")))
}
