//! Guards the tests that need programs besides the Rust toolchain and a C compiler.

use std::io::Write;

/// Ends the calling test with a note unless all these programs are on the `PATH`.
#[macro_export]
macro_rules! need_programs {
    ($names:expr) => {
        if !$crate::programs::are_installed($names, concat!(file!(), ":", line!())) {
            return;
        }
    };
}

/// Returns true if all programs in a space-separated list are on the `PATH`.
#[doc(hidden)]
pub fn are_installed(names: &str, test: &str) -> bool {
    let missing = names.split_whitespace().find(|name| which::which(name).is_err());
    if let Some(name) = missing {
        // The test harness would hide the output of `eprintln!`, because the test passes.
        let _ =
            writeln!(std::io::stderr(), "skipped the test at {test}: `{name}` is not installed");
    }
    missing.is_none()
}
