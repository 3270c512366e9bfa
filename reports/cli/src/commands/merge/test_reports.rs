//! Merges the JSON reports of the shards of `locklab test`.

use super::Part;
use crate::error::CliError;
use crate::output::report_files::OpenOutputFiles;
use crate::output::{self, Output};
use locklab_formats::exit::Exit;
use locklab_test_report::TestReport;
use locklab_text::terminal::Terminal;
use locklab_text::test_report;

pub(super) fn merge<'a>(
    parts: impl Iterator<Item = Part<'a>>,
    json: &Output,
    outputs: &OpenOutputFiles,
    terminal: &Terminal,
) -> Result<Exit, CliError> {
    let mut whole: Option<TestReport> = None;
    for part in parts {
        let (path, text) = part?;
        let unfit =
            |why: &dyn std::fmt::Display| CliError::unfit("a shard of this test", path, why);
        let part = TestReport::from_json(&text).map_err(|error| unfit(&error))?;
        match &mut whole {
            Some(whole) => whole.merge(part).map_err(|why| unfit(&why))?,
            None => whole = Some(part),
        }
    }
    let whole = whole.unwrap_or_default();
    if let Some(missing) = (1..=whole.shard_count).find(|shard| !whole.shards.contains(shard)) {
        return Err(CliError::asked(format!("shard {missing}/{} is missing", whole.shard_count)));
    }
    json.write(|file| file.write_all(whole.to_json().as_bytes()));
    outputs.write_test(&whole);
    output::print(&test_report::text(&whole, false, terminal));
    Ok(locklab_formats::test_report::exit(&whole))
}
