//! Failures of adapters and servers, which keep a library from being tested.

use crate::escaped::escaped;
use crate::visible::visible;
use quick_junit::{NonSuccessKind, TestCaseStatus};

/// Splits an error into its cause and its details, such as a story or standard error.
pub(crate) fn parts(error: &str) -> (String, String) {
    let (cause, details) = error.split_once('\n').unwrap_or((error, ""));
    let details = details.lines().map(|line| format!("    {}\n", visible(line)));
    (visible(cause).into_owned(), details.collect())
}

pub(crate) fn junit_status(error: &str) -> TestCaseStatus {
    let (cause, details) = parts(error);
    let mut status = TestCaseStatus::non_success(NonSuccessKind::Error);
    status.set_message(cause).set_description(details);
    status
}

/// A paragraph, and the details as a code block.
pub(crate) fn markdown(error: &str) -> String {
    let (cause, details) = parts(error);
    format!("**Error:** {}\n\n{details}\n", escaped(&cause))
}
