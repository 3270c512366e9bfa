//! The comparison of every lock in every scenario, and the baseline that it is held against.

use crate::program::{command, stderr, stdout};
use locklab_formats::gate::{Baseline, changes};
use locklab_formats::report::Report;
use std::path::{Path, PathBuf};
use std::process::{Command, Output};
use std::sync::OnceLock;

/// A comparison that takes minutes, and that the tests therefore share.
pub(crate) struct Comparison {
    /// The output of `locklab compare`.
    pub(crate) output: Output,
    /// The report that it wrote for programs.
    pub(crate) report: PathBuf,
}

/// Compares all locks in all scenarios when it is first asked.
pub(crate) fn comparison() -> &'static Comparison {
    static COMPARISON: OnceLock<Comparison> = OnceLock::new();
    COMPARISON.get_or_init(|| compare(command(&["compare"]), "comparison.json"))
}

/// The README's first command.
pub(crate) const README_COMMAND: [&str; 4] = ["compare", "ttl", "two-phase", "raft"];

/// The result of [`README_COMMAND`].
pub(crate) fn readme_comparison() -> &'static Comparison {
    static COMPARISON: OnceLock<Comparison> = OnceLock::new();
    COMPARISON.get_or_init(|| {
        let mut command = command(&README_COMMAND);
        #[cfg(unix)]
        std::os::unix::process::CommandExt::arg0(&mut command, "locklab");
        command.env_remove("CARGO_PKG_NAME");
        compare(command, "readme-comparison.json")
    })
}

fn compare(mut command: Command, file: &str) -> Comparison {
    let report = Path::new(env!("CARGO_TARGET_TMPDIR")).join(file);
    let output = command.arg("--json").arg(&report).output().expect("the binary runs");
    Comparison { output, report }
}

/// This is stricter than the gate: even an undecided difference fails. If it is intended, set
/// `LOCKLAB_REWRITE=1` and review the diff of the baseline.
#[test]
fn all_locks_match_the_committed_baseline() {
    let Comparison { output, report } = comparison();
    assert_eq!(output.status.code(), Some(0), "{}{}", stdout(output), stderr(output));
    let read = |path: &Path| std::fs::read_to_string(path).expect("a readable file");
    let file = Path::new(env!("CARGO_MANIFEST_DIR")).join("baseline.json");
    let baseline = Baseline::from_json(&read(&file)).expect("a baseline");
    let report = Report::from_json(&read(report)).expect("a report");
    let mut changes = changes(&baseline, &report).expect("they are comparable");
    if std::env::var_os("LOCKLAB_REWRITE").is_some() {
        changes.retain(|change| change.why.is_regression());
        if changes.is_empty() {
            std::fs::write(file, Baseline::of(&report, baseline.tolerances).to_json())
                .expect("writable");
        }
    }
    assert_eq!(Vec::from_iter(changes.iter().map(ToString::to_string)), [""; 0]);
}
