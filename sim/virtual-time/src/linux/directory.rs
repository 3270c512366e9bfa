//! A world's private directory, and the paths that guests see instead of real ones.

use crate::GUEST_ROOT;
use nix::unistd::geteuid;
use std::fs::{self, File, Permissions};
use std::io;
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::{MetadataExt, PermissionsExt};
use std::path::{Path, PathBuf};
use std::sync::Once;

const PREFIX: &str = "locklab-world-";

/// Files that replace the machine's own. Name lookup knows `localhost` and the nodes.
const REPLACED_FILES: [(&str, &str); 5] = [
    ("/etc/hosts", "127.0.0.1 localhost\n"),
    ("/etc/host.conf", "multi on\n"),
    ("/etc/resolv.conf", ""),
    ("/etc/nsswitch.conf", "passwd: files\ngroup: files\nhosts: files\nservices: files\n"),
    // Node's `process.memoryUsage()` throws without this. It shows 64 MiB.
    ("/proc/self/stat", "1 (guest) R 0 0 0 0 0 0 0 0 0 0 0 0 0 0 20 0 1 0 0 67108864 16384 0\n"),
];

/// A directory that is removed on drop or, if the host is killed, by the next host.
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
        for (name, mode) in [("tmp", 0o1777), (".shm", 0o1777), (".replaced", 0o755)] {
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
            let root = tempfile::Builder::new().prefix(PREFIX).tempdir_in(&parent)?.keep();
            // Another host may sweep the directory away before it is locked.
            let lock = match File::open(&root) {
                Err(error) if error.kind() == io::ErrorKind::NotFound => continue,
                opened => opened?,
            };
            lock.lock()?;
            if root.exists() {
                // The guests of root may run as other users.
                let mode = if geteuid().is_root() { 0o755 } else { 0o700 };
                lock.set_permissions(Permissions::from_mode(mode))?;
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
        guest.strip_prefix(GUEST_ROOT).map_or_else(|_| guest.into(), |rest| self.root.join(rest))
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
        self.root.join(".replaced").join(original.replace('/', "_"))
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
        // glibc finds the main thread's stack in `maps`.
        for visible in ["/proc/self/maps", "/proc/self/fd"] {
            add(visible, Path::new(visible));
        }
        // The JVM names its files in /tmp by process id, which would collide between worlds.
        for hidden in ["/proc", "/sys", "/tmp/hsperfdata_*", "/tmp/.java_pid*"] {
            add(hidden, &self.root.join(".missing/"));
        }
        // Programs that ignore `TMPDIR`, such as the JVM, would create equal names in each world.
        add("/tmp?", &self.root.join("tmp"));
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
