//! The running program: its registered locks and how it is invoked.
//!
//! Users can build their own binary with all Locklab commands and their own locks. Printed commands
//! then name that binary, and scenario files can refer to its locks.

use crate::registry::{RegisteredLock, Registry};
use crate::scenario::KnownLocks;
use std::collections::BTreeMap;
use std::env;
use std::ffi::OsStr;
use std::path::Path;
use std::sync::{LazyLock, Mutex, OnceLock, PoisonError};

static LOCKS: OnceLock<Registry> = OnceLock::new();

static ARGUMENTS: Mutex<BTreeMap<String, String>> = Mutex::new(BTreeMap::new());

static NAME: LazyLock<String> = LazyLock::new(|| {
    let called = env::args().next().unwrap_or_default();
    let path = Path::new(&called);
    if is_test(path) { "locklab".to_owned() } else { stem(path) }
});

static CALL: LazyLock<String> = LazyLock::new(|| {
    let called = env::args().next().unwrap_or_default();
    called_by(&called, env::var("CARGO_PKG_NAME").ok().as_deref())
});

/// Registers the program's locks. Call it once, before any other function of this module.
///
/// # Panics
///
/// Panics if the locks were already registered or read.
pub fn knows(locks: Registry) {
    KnownLocks::add_to_program(locks.descriptions());
    let known = LOCKS.set(locks);
    assert!(known.is_ok(), "a program's locks must be registered once, before any other call");
}

/// Returns the program's locks: the built-in ones, unless it registered others.
pub fn locks() -> &'static Registry {
    LOCKS.get_or_init(Registry::builtin)
}

/// Records the command-line arguments that select a lock whose name is not enough, such as an
/// adapter in a directory. They must be quoted for a shell.
pub fn set_lock_arguments(lock: &str, arguments: String) {
    ARGUMENTS.lock().unwrap_or_else(PoisonError::into_inner).insert(lock.to_owned(), arguments);
}

/// Returns the arguments recorded by [`set_lock_arguments`].
pub fn lock_arguments(lock: &str) -> Option<String> {
    ARGUMENTS.lock().unwrap_or_else(PoisonError::into_inner).get(lock).cloned()
}

/// Returns the program's name, for its help text.
pub fn name() -> &'static str {
    &NAME
}

/// Returns the command that invokes this program from the same directory: `locklab`, or
/// `cargo run --release --` if cargo started it.
pub fn call() -> &'static str {
    &CALL
}

fn stem(path: &Path) -> String {
    path.file_stem().unwrap_or_default().to_string_lossy().into_owned()
}

fn folder(path: &Path) -> &OsStr {
    path.parent().and_then(Path::file_name).unwrap_or_default()
}

/// Cargo runs tests from `build/PACKAGE/HASH/out`, and users do not invoke them by name.
fn is_test(path: &Path) -> bool {
    folder(path) == "out" && path.ancestors().nth(4).is_some_and(|path| path.ends_with("build"))
}

/// Returns the command for a program that was invoked as `called`. `package` is set if Cargo
/// started it.
fn called_by(called: &str, package: Option<&str>) -> String {
    let path = Path::new(called);
    let (name, folder) = (stem(path), folder(path));
    let Some(package) = package else { return called.to_owned() };
    // Locklab's own packages build as quickly in release mode. A user's package keeps the debug
    // profile if it was started with it.
    let is_debug = path.ancestors().any(|path| path.ends_with("debug"));
    let run = if is_debug && !package.starts_with("locklab") {
        "cargo run"
    } else {
        "cargo run --release"
    };
    match package {
        _ if folder == "examples" => format!("{run} --example {name} --"),
        package if is_test(path) || name == package => format!("{run} --"),
        _ => format!("{run} --bin {name} --"),
    }
}

impl RegisteredLock {
    /// Returns another lock of the program, with the settings and the deployment of this one.
    pub fn sibling(&self, name: &str) -> Option<Self> {
        let plain = locks().entry(name).ok()?;
        let lock = self.preset().map_or(Ok(plain), |text| plain.configured(text)).ok()?;
        Some(lock.deployed(self.deployment()))
    }
}

#[cfg(test)]
mod tests {
    use super::called_by;

    #[test]
    fn the_printed_command_matches_how_the_program_was_invoked() {
        assert_eq!(called_by("locklab", None), "locklab");
        assert_eq!(called_by("target/release/locklab", None), "target/release/locklab");
        let by_cargo = |path| called_by(path, Some("mine"));
        assert_eq!(by_cargo("target/release/mine"), "cargo run --release --");
        assert_eq!(by_cargo("target/release/lab"), "cargo run --release --bin lab --");
        assert_eq!(by_cargo("target/debug/examples/lab"), "cargo run --example lab --");
        assert_eq!(by_cargo("target/debug/build/mine/0123/out/all-0123"), "cargo run --");
        assert_eq!(by_cargo("out/lab"), "cargo run --release --bin lab --");
        let own = called_by("target/debug/locklab", Some("locklab"));
        assert_eq!(own, "cargo run --release --");
    }
}
