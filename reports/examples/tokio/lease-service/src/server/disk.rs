//! Durable files in the working directory. For brevity, these calls block the runtime.

use std::fs::{self, File};
use std::io::{self, ErrorKind, Write};

/// Returns the contents of a file, or nothing if it does not exist.
pub fn read(name: &str) -> io::Result<Vec<u8>> {
    match fs::read(name) {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(Vec::new()),
        result => result,
    }
}

pub fn append(file: &mut File, bytes: &[u8]) -> io::Result<()> {
    file.write_all(bytes)?;
    file.sync_data()
}

/// Replaces a file atomically, and returns it for appending.
pub fn replace(name: &str, bytes: &[u8]) -> io::Result<File> {
    let temporary = format!("{name}.new");
    let mut file = File::create(&temporary)?;
    file.write_all(bytes)?;
    file.sync_all()?;
    fs::rename(temporary, name)?;
    File::open(".")?.sync_all()?;
    Ok(file)
}
