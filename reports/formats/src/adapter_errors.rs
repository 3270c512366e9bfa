//! Failures of adapters and servers, which keep a library from being tested.

use crate::escaped::escaped;
use locklab_text::test_report::error_parts;
use quick_junit::{NonSuccessKind, TestCaseStatus};

pub(crate) fn junit_status(error: &str) -> TestCaseStatus {
    let (cause, details) = error_parts(error);
    let mut status = TestCaseStatus::non_success(NonSuccessKind::Error);
    status.set_message(cause).set_description(details);
    status
}

/// A paragraph, and the details as a code block.
pub(crate) fn markdown(error: &str) -> String {
    let (cause, details) = error_parts(error);
    format!("**Error:** {}\n\n{details}\n", escaped(&cause))
}
