//! Error messages for JSON files that cannot be read.

use serde_json::error::Category;

/// Explains why a file is not in the expected JSON format.
pub(crate) fn describe(error: &serde_json::Error) -> String {
    match error.classify() {
        Category::Eof => format!("the file is truncated: {error}"),
        Category::Syntax => format!(
            "unrecognized format: invalid JSON at line {} column {}",
            error.line(),
            error.column()
        ),
        Category::Data | Category::Io => format!("unrecognized format: {error}"),
    }
}
