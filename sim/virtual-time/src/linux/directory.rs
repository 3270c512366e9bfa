//! A world's private directory, and the paths that guests see instead of real ones.

use super::abi::{EPOCH_SECONDS, STAMP_SHIFT};
use super::timer::SECOND;
use crate::GUEST_ROOT;
use nix::sys::time::TimeSpec;
use nix::unistd::geteuid;
use std::ffi::OsStr;
use std::fs::{self, File, Permissions};
use std::io;
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::{MetadataExt, PermissionsExt, fchown};
use std::path::{Path, PathBuf};
use std::sync::Once;

const PREFIX: &str = "locklab-world-";

/// The supplementary group that lets the guests of root into their directory, whichever user they
/// become. Debian, Fedora and systemd give this id to no account.
pub(super) const GUEST_GROUP: u32 = 65_531;

/// Files that replace the machine's own. Name lookup knows `localhost` and the nodes.
const REPLACED_FILES: [(&str, &str); 4] = [
    ("/etc/hosts", "127.0.0.1 localhost\n"),
    ("/etc/host.conf", "multi on\n"),
    ("/etc/resolv.conf", ""),
    ("/etc/nsswitch.conf", "passwd: files\ngroup: files\nhosts: files\nservices: files\n"),
];

/// The paths that the host makes up or hides. A final `*` stands for the rest of a name. The JVM
/// would look for other JVMs in `/tmp`.
const GENERATED: [&str; 6] =
    ["/proc", "/sys", "/etc/hostname", "/etc/machine-id", "/tmp/hsperfdata_*", "/tmp/.java_pid*"];

/// Where the nodes' own files are stored, in a directory for each node.
pub(super) const NODES: &str = "/virtual/.nodes";

/// The directory whose files are only in memory.
pub(super) const VOLATILE: &str = "/dev/shm";

/// Where that is stored.
const SHARED_MEMORY: &str = "/virtual/.shm";

/// Whether a directory holds files that guests know by other paths, and so is not listed.
pub(super) fn is_internal(path: &Path) -> bool {
    [NODES, SHARED_MEMORY].iter().any(|it| path.as_os_str() == *it)
}

pub(super) fn is_generated(seen: &Path) -> bool {
    GENERATED.iter().any(|pattern| match pattern.strip_suffix('*') {
        Some(start) => seen.as_os_str().as_bytes().starts_with(start.as_bytes()),
        None => seen.starts_with(pattern),
    })
}

/// Where a file is stored until a node changes it.
pub(super) fn stored_default(seen: &Path) -> PathBuf {
    if let Some((original, _)) = REPLACED_FILES.iter().find(|it| seen.as_os_str() == it.0) {
        return Path::new(GUEST_ROOT).join(".replaced").join(original.replace('/', "_"));
    }
    seen.strip_prefix(VOLATILE)
        .map_or_else(|_| seen.into(), |rest| below(SHARED_MEMORY, rest.iter()))
}

/// What guests call a stored file.
pub(super) fn seen_path(stored: &Path) -> PathBuf {
    match (stored.strip_prefix(NODES), stored.strip_prefix(SHARED_MEMORY)) {
        (Ok(rest), _) => below("/", rest.iter().skip(1)),
        (_, Ok(rest)) => below(VOLATILE, rest.iter()),
        _ => stored.into(),
    }
}

fn below<'a>(start: &'a str, rest: impl Iterator<Item = &'a OsStr>) -> PathBuf {
    std::iter::once(OsStr::new(start)).chain(rest).collect()
}

/// How a modification time on a node's wall clock is stored. The shim reads it back. A time that
/// file systems cannot hold when shifted is long before the world, and needs no shift.
pub(super) fn stamp(nanos: u64) -> TimeSpec {
    const EARLIEST: u64 = STAMP_SHIFT - i32::MAX as u64;
    const _: () = assert!(EARLIEST < EPOCH_SECONDS);
    let seconds = (nanos / SECOND).min(STAMP_SHIFT - 1);
    let shift = if seconds < EARLIEST { 0 } else { STAMP_SHIFT };
    TimeSpec::new(seconds as i64 - shift as i64, (nanos % SECOND / 1_000 * 1_000) as i64)
}

/// A directory that only this user and the guests can enter. It is removed on drop or, if the host is
/// killed, by the next host.
#[derive(Debug)]
pub(super) struct Directory {
    root: PathBuf,
    /// Held open with an exclusive lock, which marks the directory as in use.
    _lock: File,
    created: u64,
}

impl Directory {
    /// Creates a directory with the files that every world has.
    pub(super) fn new() -> io::Result<Self> {
        let directory = Self::empty()?;
        for (name, mode) in
            [("tmp", 0o1777), (".shm", 0o1777), (".replaced", 0o755), (".nodes", 0o755)]
        {
            fs::create_dir(directory.root.join(name))?;
            fs::set_permissions(directory.root.join(name), Permissions::from_mode(mode))?;
        }
        for (original, text) in REPLACED_FILES {
            let path = directory.replacement(original);
            fs::write(&path, text)?;
            fs::set_permissions(path, Permissions::from_mode(0o644))?;
        }
        Ok(directory)
    }

    pub(super) fn empty() -> io::Result<Self> {
        static SWEEP: Once = Once::new();
        let parent = std::env::temp_dir().canonicalize()?;
        SWEEP.call_once(|| remove_abandoned(&parent));
        loop {
            let mut builder = tempfile::Builder::new();
            builder.prefix(PREFIX).permissions(Permissions::from_mode(0o700));
            let root = builder.tempdir_in(&parent)?.keep();
            // Another host may sweep the directory away before it is locked.
            let lock = match File::open(&root) {
                Err(error) if error.kind() == io::ErrorKind::NotFound => continue,
                opened => opened?,
            };
            lock.lock()?;
            if root.exists() {
                // This fails in a user namespace that has no other users.
                if geteuid().is_root() && fchown(&lock, None, Some(GUEST_GROUP)).is_ok() {
                    lock.set_permissions(Permissions::from_mode(0o750))?;
                }
                let status = lock.metadata()?;
                let created = (status.mtime() * 1_000_000_000 + status.mtime_nsec()) as u64;
                return Ok(Self { root, _lock: lock, created });
            }
        }
    }

    /// When it was created, in nanoseconds on the file system's own clock.
    pub(super) fn created(&self) -> u64 {
        self.created
    }

    pub(super) fn root(&self) -> &Path {
        &self.root
    }

    pub(super) fn host_path(&self, guest: &Path) -> PathBuf {
        guest
            .strip_prefix(GUEST_ROOT)
            .map_or_else(|_| guest.into(), |rest| self.root.iter().chain(rest).collect())
    }

    pub(super) fn guest_path(&self, host: &Path) -> PathBuf {
        match host.strip_prefix(&self.root) {
            Ok(rest) => Path::new(GUEST_ROOT).components().chain(rest.components()).collect(),
            Err(_) => host.into(),
        }
    }

    /// Appends to the file that replaces `original`.
    pub(super) fn append(&self, original: &str, text: &str) -> io::Result<()> {
        let mut file = File::options().append(true).open(self.replacement(original))?;
        io::Write::write_all(&mut file, text.as_bytes())
    }

    fn replacement(&self, original: &str) -> PathBuf {
        self.host_path(&stored_default(Path::new(original)))
    }

    /// The rules by which the shim translates paths, encoded for `PATH_RULES`.
    pub(super) fn path_rules(&self) -> Vec<u8> {
        let mut rules = Vec::new();
        let mut add = |prefix: &str, replacement: &Path| {
            for text in [prefix.as_bytes(), replacement.as_os_str().as_bytes()] {
                rules.extend(text.iter().chain(b"\0"));
            }
        };
        add(GUEST_ROOT, &self.root);
        add("/dev/shm", &self.root.join(".shm"));
        for (original, _) in REPLACED_FILES {
            add(original, &self.replacement(original));
        }
        for generated in GENERATED {
            add(generated, Path::new(""));
        }
        rules.push(0);
        rules
    }
}

impl Drop for Directory {
    fn drop(&mut self) {
        let _ = fs::remove_dir_all(&self.root);
    }
}

/// Removes this user's world directories that no running host has locked.
fn remove_abandoned(parent: &Path) {
    for entry in fs::read_dir(parent).into_iter().flatten().flatten() {
        if entry.file_name().as_bytes().starts_with(PREFIX.as_bytes())
            && entry.metadata().is_ok_and(|it| it.is_dir() && it.uid() == geteuid().as_raw())
            && let Ok(directory) = File::open(entry.path())
            && directory.try_lock().is_ok()
        {
            let _ = fs::remove_dir_all(entry.path());
        }
    }
}
