//! Safely opens a file that is read back and could have been replaced.
//!
//! A pipe would block, a device may do anything, and a symbolic link may lead out of the directory.
//! The file is therefore opened without blocking or following links, and anything but a regular
//! file is rejected. Reads are limited in size.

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
pub fn open(path: &Path, options: &mut OpenOptions) -> io::Result<File> {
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
pub fn read(file: &mut File, most: u64) -> io::Result<Vec<u8>> {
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
