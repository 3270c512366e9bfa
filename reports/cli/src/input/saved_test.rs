//! A saved report of `locklab test`, as the input of `report` and `gate`.

use crate::error::CliError;
use locklab_test_report::TestReport;
use std::path::Path;

/// The name of this kind of file in errors.
const KIND: &str = "a report of `test`";

/// Returns true if this is the text of such a report, of any version.
pub(crate) fn is_one(text: &str) -> bool {
    locklab_formats::read::declared_schema(text).is_some_and(|it| it.starts_with("locklab/test/"))
}

/// Parses the text of a file.
pub(crate) fn parse(path: &Path, text: &str) -> Result<TestReport, CliError> {
    TestReport::from_json(text).map_err(|why| CliError::unfit(KIND, path, &why))
}
