//! Tracks input and output paths, so that no output overwrites an input or another output.

use crate::error::CliError;
use locklab_text::visible::visible_path;
use std::fs::Metadata;
use std::path::{Path, PathBuf};
use std::sync::{LazyLock, Mutex, PoisonError};

/// A file that the command reads or writes.
struct Claim {
    /// Its name on the command line.
    name: String,
    /// Its canonical path; `None` for a standard stream.
    path: Option<PathBuf>,
    /// Its device and inode, which hard links share.
    node: Option<(u64, u64)>,
    written: bool,
}

/// This can be global, because a process runs one command.
static CLAIMS: LazyLock<Mutex<Vec<Claim>>> = LazyLock::new(|| Mutex::new(streams()));

/// Registers an input.
///
/// # Errors
///
/// If it is also an output.
pub(crate) fn reads(path: &Path) -> Result<(), CliError> {
    // A missing file is reported when it is opened.
    path.canonicalize().map_or(Ok(()), |real| claim(path, real, false, false))
}

/// Registers an output directory, which need not exist yet.
///
/// # Errors
///
/// If it is also another output.
pub(super) fn writes_below(folder: &Path) -> Result<(), CliError> {
    let real = folder.canonicalize().or_else(|_| std::path::absolute(folder));
    real.map_or(Ok(()), |real| claim(folder, real, true, false))
}

/// Registers an output with the canonical path `real`. With `is_update`, it may also be an input.
///
/// # Errors
///
/// If it is also another output, or an input.
pub(super) fn writes(path: &Path, real: &Path, is_update: bool) -> Result<(), CliError> {
    claim(path, real.to_owned(), true, is_update)
}

fn claim(path: &Path, real: PathBuf, written: bool, is_update: bool) -> Result<(), CliError> {
    let data = real.metadata().ok();
    if data.as_ref().is_some_and(keeps_nothing) {
        return Ok(());
    }
    let node = data.as_ref().and_then(node);
    let name = format!("`{}`", visible_path(path));
    let mut claims = CLAIMS.lock().unwrap_or_else(PoisonError::into_inner);
    let is_same = |claim: &&Claim| {
        claim.path.as_ref() == Some(&real) || (node.is_some() && claim.node == node)
    };
    let in_the_way = |claim: &&Claim| claim.written || (written && !is_update);
    if let Some(other) = claims.iter().filter(is_same).find(in_the_way) {
        let other_name = &other.name;
        return Err(CliError::Asked(match written && other.written {
            true => format!(
                "{name} and {other_name} refer to the same file and would overwrite each other; \
                 use a different path for each output"
            ),
            false => format!(
                "{name} and {other_name} refer to the same file, so an input would be \
                 overwritten; use a different output path"
            ),
        }));
    }
    claims.push(Claim { name, path: Some(real), node, written });
    Ok(())
}

/// Standard output and standard error, where they go to ordinary files.
#[cfg(unix)]
fn streams() -> Vec<Claim> {
    use std::fs::File;
    use std::os::fd::{AsFd, BorrowedFd};
    let claim = |name: &str, stream: BorrowedFd<'_>| {
        let data = File::from(stream.try_clone_to_owned().ok()?).metadata().ok()?;
        let node = node(&data).filter(|_| data.is_file());
        node.map(|node| Claim {
            name: name.to_owned(),
            path: None,
            node: Some(node),
            written: true,
        })
    };
    let out = claim("standard output", std::io::stdout().as_fd());
    out.into_iter().chain(claim("standard error", std::io::stderr().as_fd())).collect()
}

#[cfg(not(unix))]
fn streams() -> Vec<Claim> {
    Vec::new()
}

/// Returns true for a device such as `/dev/null` or a terminal: any number of outputs may go there.
#[cfg(unix)]
fn keeps_nothing(data: &Metadata) -> bool {
    use std::os::unix::fs::FileTypeExt;
    data.file_type().is_char_device()
}

#[cfg(not(unix))]
fn keeps_nothing(_: &Metadata) -> bool {
    false
}

#[cfg(unix)]
fn node(data: &Metadata) -> Option<(u64, u64)> {
    use std::os::unix::fs::MetadataExt;
    Some((data.dev(), data.ino()))
}

#[cfg(not(unix))]
fn node(_: &Metadata) -> Option<(u64, u64)> {
    None
}
