//! An adapter's `build` and `probe` commands.

use super::{Adapter, AdapterFiles};
use crate::adapter_process::MISSING_PACKAGE;
use crate::commands::inherited_paths;
use crate::secrets::{mask_inherited, mask_report};
use crate::supervision::clocks::Epoch;
use crate::supervision::control::ProcessControl;
use locklab_driver::RealError;
use std::io::{self, Read, Seek};
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::time::Duration;

/// The time that it may take to find out whether a library is installed.
const PROBED_WITHIN: Duration = Duration::from_secs(30);

/// The current script for each `kit/build.sh` that was released with a cache that could be stale,
/// by the [`fingerprint`] of that script. Projects keep the copy that they were created with.
const REPLACED_SCRIPTS: [(u64, &str); 2] = [
    (0x7490_144c_d849_4689, locklab_kits::GO_BUILD_SCRIPT),
    (0x827a_46b2_4ad5_543a, locklab_kits::JAVA_BUILD_SCRIPT),
];

/// FNV-1a.
fn fingerprint(bytes: &[u8]) -> u64 {
    let mix = |hash: u64, byte: &u8| (hash ^ u64::from(*byte)).wrapping_mul(0x100_0000_01b3);
    bytes.iter().fold(0xcbf2_9ce4_8422_2325, mix)
}

impl Adapter {
    /// Runs its `build` command in its directory.
    pub(crate) fn build(&self, directory: &Path) -> Result<(), RealError> {
        let Some(mut command) = self.build_command(directory) else { return Ok(()) };
        let why = match command.current_dir(directory).stdin(Stdio::null()).output() {
            Ok(built) if built.status.success() => return Ok(()),
            Ok(built) => {
                mask_inherited(&String::from_utf8_lossy(&[built.stdout, built.stderr].concat()))
            }
            Err(error) => error.to_string(),
        };
        let name = self.about.name.clone();
        Err(RealError::Adapter { name, how: format!("cannot be built: {why}") })
    }

    fn build_command(&self, directory: &Path) -> Option<Command> {
        let (program, arguments) = self.about.build.split_first()?;
        let mut command = Command::new(program);
        let script = std::fs::read(directory.join("kit/build.sh")).map(|it| fingerprint(&it)).ok();
        match REPLACED_SCRIPTS.iter().find(|(released, _)| Some(*released) == script) {
            Some((_, current)) if self.about.build == ["sh", "kit/build.sh"] => {
                command.args(["-c", current])
            }
            _ => command.args(arguments),
        };
        if matches!(self.files, AdapterFiles::Shipped(_)) {
            command.env("LOCKLAB_SHIPPED", "1");
        } else if arguments.iter().any(|word| word.contains("/locklab/rslock\"")) {
            // Cargo cannot tell two copies of the Rust adapter apart in one target directory.
            command.env("XDG_CACHE_HOME", directory.join("target"));
        }
        Some(command)
    }

    /// Runs its `probe` command, and returns why it failed.
    pub(crate) fn probe(&self) -> Option<String> {
        let (probe, install) =
            (mask_report(&self.about.probe.join(" ")).into_owned(), &self.about.install);
        let error = match self.run_probe() {
            Ok(None) => return None,
            Ok(Some(error)) => error,
            Err(error) if error.kind() == io::ErrorKind::TimedOut => {
                let seconds = PROBED_WITHIN.as_secs();
                return Some(format!("its probe `{probe}` did not end within {seconds} s"));
            }
            Err(error) if error.kind() == io::ErrorKind::NotFound => String::new(),
            Err(error) => error.to_string(),
        };
        let is_missing = error.is_empty() || MISSING_PACKAGE.iter().any(|it| error.contains(it.0));
        let is_shipped = matches!(self.files, AdapterFiles::Shipped(_));
        Some(match (is_missing && !install.is_empty(), &*error) {
            (true, _) if is_shipped || error.is_empty() => format!("not installed: `{install}`"),
            (true, _) => format!("its probe `{probe}` fails: {error}; `install` is `{install}`"),
            (false, "") => format!("its probe `{probe}` fails"),
            (false, _) => format!("its probe `{probe}` fails: {error}"),
        })
    }

    /// Returns the probe's error if it fails.
    fn run_probe(&self) -> io::Result<Option<String>> {
        let Some((program, arguments)) = self.about.probe.split_first() else { return Ok(None) };
        let (mut command, mut log) = (Command::new(program), tempfile::tempfile()?);
        command.args(arguments).stdin(Stdio::null()).stdout(Stdio::null()).stderr(log.try_clone()?);
        for name in ["PYTHONPATH", "NODE_PATH"] {
            command.envs(inherited_paths(name).map(|paths| (name, paths)));
        }
        if let AdapterFiles::Folder(directory) = &self.files {
            command.current_dir(directory);
        }
        if succeeds(command.spawn()?)? {
            return Ok(None);
        }
        let mut output = Vec::new();
        log.rewind().and_then(|()| log.take(1 << 16).read_to_end(&mut output))?;
        let output = mask_inherited(&String::from_utf8_lossy(&output));
        // Python prints its error last, and Node.js before a stack trace.
        let lines = || output.lines().rev().filter(|line| !line.trim().is_empty());
        let error = lines().find(|line| line.contains("Error") && !line.starts_with(' '));
        Ok(Some(error.or(lines().next()).unwrap_or_default().trim().chars().take(300).collect()))
    }
}

/// Waits for a probe, and kills it if it takes too long.
fn succeeds(mut process: Child) -> io::Result<bool> {
    let begun = Epoch::now();
    while begun.elapsed() < PROBED_WITHIN {
        match process.try_wait()? {
            Some(status) => return Ok(status.success()),
            None => std::thread::sleep(Duration::from_millis(5)),
        }
    }
    ProcessControl::of_all(process.id())?.kill();
    Err(io::ErrorKind::TimedOut.into())
}
