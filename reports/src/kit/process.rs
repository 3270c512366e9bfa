//! Makes the test's program its own adapter.
//!
//! A client is this program, started with the name of the calling test and with [`ROLE`] set. When
//! it reaches the same call, it serves requests instead of starting another campaign.

use super::failure::Failure;
use super::{Lock, Test};
use locklab_kits::rust::serve_on;
use locklab_real::Adapter;
use std::cell::Cell;
use std::collections::BTreeMap;
use std::fs::File;
use std::path::PathBuf;
use std::{env, io, process, thread};

/// In a client: the position of the call that it serves.
const ROLE: &str = "LOCKLAB_KIT_CALL";

/// The test harness writes to standard output, so the responses use descriptor 3.
const LAUNCH: &str = r#"exec "$0" "$@" 3>&1 >/dev/null"#;
const RESPONSES: &str = "/dev/fd/3";

thread_local! {
    /// The number of tests that this thread has run. One `#[test]` may run several.
    static CALLS: Cell<u32> = const { Cell::new(0) };
}

/// In the test itself, returns the position of this call, from 1. In a client, it returns `None`
/// for an earlier call, and does not return from the client's own.
pub(super) fn host_or_serve<L: Lock>() -> Option<u32> {
    CALLS.set(CALLS.get() + 1);
    let Ok(role) = env::var(ROLE) else { return Some(CALLS.get()) };
    if role != CALLS.get().to_string() {
        return None;
    }
    let name = env::var("CARGO_PKG_NAME").unwrap_or_else(|_| "the lock".to_owned());
    let version = env::var("CARGO_PKG_VERSION").unwrap_or_else(|_| "under test".to_owned());
    let served = File::options().write(true).open(RESPONSES).and_then(|output| {
        nix::unistd::dup2_stdout(io::stderr())?;
        serve_on::<L>((&name, &version), io::stdin(), output)
    });
    process::exit(served.map_err(|error| eprintln!("locklab adapter: {error}")).is_err().into())
}

/// The `#[test]` that has called the kit.
pub(super) struct Caller {
    program: PathBuf,
    name: String,
    position: u32,
}

impl Caller {
    pub(super) fn new(position: u32) -> Result<Self, Failure> {
        let thread = thread::current();
        // The test harness names a test's thread after it.
        let name = thread.name().filter(|name| *name != "main").ok_or(Failure::UnknownTest)?;
        let program = env::current_exe().map_err(Failure::Program)?;
        Ok(Self { program, name: name.to_owned(), position })
    }

    /// The test's name as a file name.
    fn label(&self) -> String {
        let suffix = if self.position > 1 { format!("-{}", self.position) } else { String::new() };
        self.name.replace("::", ".") + &suffix
    }

    pub(super) fn adapter(&self, test: &Test) -> Result<Adapter, Failure> {
        let (program, name) = (self.program.to_string_lossy(), &self.name);
        let flags = ["--exact", "--include-ignored", "--nocapture"];
        let command = Vec::from_iter(["sh", "-c", LAUNCH, &program, name].into_iter().chain(flags));
        let keys = toml::Table::from_iter([
            ("name".to_owned(), self.label().into()),
            ("command".to_owned(), command.into()),
            ("servers".to_owned(), vec![&*test.server].into()),
        ]);
        let directory = env::current_dir();
        let directory = directory
            .map_err(|error| Failure::untested(format!("no working directory: {error}")))?;
        let text = format!("{keys}{}", test.adapter_toml);
        let help = "these are the arguments of `Test::new` and `Test::adapter_toml`";
        let adapter = Adapter::parse("adapter.toml", &text, directory, help);
        Ok(adapter.map_err(Failure::untested)?.with_environment(self.environment()))
    }

    fn environment(&self) -> BTreeMap<String, String> {
        let all = env::vars_os().map(|(name, value)| (name.into_string(), value.into_string()));
        let mut all =
            BTreeMap::from_iter(all.filter_map(|(name, value)| name.ok().zip(value.ok())));
        // A backtrace would fill the story, and would take longer than the run.
        all.insert("RUST_BACKTRACE".to_owned(), "0".to_owned());
        all.insert(ROLE.to_owned(), self.position.to_string());
        all
    }

    /// The directory of the failures that this test has saved.
    pub(super) fn regressions(&self) -> PathBuf {
        let package = PathBuf::from(env::var_os("CARGO_MANIFEST_DIR").unwrap_or_default());
        let stem = self.program.file_stem().unwrap_or_default().to_string_lossy();
        // Cargo appends a hash to the name of the target.
        let target = stem.rsplit_once('-').map_or(&*stem, |(target, _)| target);
        package.join("locklab-regressions").join(format!("{target}.{}", self.label()))
    }

    /// The command that runs this test again.
    pub(super) fn command(&self) -> String {
        let package = env::var("CARGO_PKG_NAME").map(|name| format!(" -p {name}"));
        let package = package.unwrap_or_default();
        format!("cargo test{package} -- --exact --include-ignored {}", self.name)
    }
}
