//! `locklab merge`: merges the shards of a comparison, search or test.

#[cfg(unix)]
mod test_reports;

use crate::error::CliError;
use crate::input::{parse_report, read_text};
use crate::output::report_files::{OpenOutputFiles, OutputFiles};
use crate::output::{self, Format, Output, note};
use crate::stop::end_on_ctrl_c;
use clap::{Args, value_parser};
use locklab_formats::exit::Exit;
use locklab_formats::merge::{ReportPart, has_comparable_hashes, merge};
use locklab_formats::summary::{self, Summary};
use locklab_text::terminal::{Terminal, many};
use locklab_text::visible::{visible_path, visible_record};
use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

/// The prefix of the schema of every summary of a search.
const OF_A_SEARCH: &str = "locklab/search/";

/// Merges the shards of a comparison or search into the report that an unsharded run would produce.
/// Also sums complete searches with different first seeds.
#[derive(Args, Debug)]
pub(crate) struct Merge {
    /// Reports or search summaries of all shards, in any order, or the summaries of several
    /// complete searches
    #[arg(value_name = "REPORT", required = true)]
    parts: Vec<PathBuf>,
    /// Write the merged report to FILE
    #[arg(long, short = 'o', value_name = "FILE")]
    output: PathBuf,
    /// Fail unless there are exactly N files, so that a lost search is noticed
    #[arg(long, value_name = "N", value_parser = value_parser!(u64).range(1..))]
    expect: Option<u64>,
    /// Fail if a file starts before seed K, as one from an earlier night does
    #[arg(long, value_name = "K")]
    min_seed: Option<u64>,
    #[command(flatten)]
    outputs: OutputFiles,
    /// Do not print notes
    #[arg(long, short)]
    quiet: bool,
}

/// A file and its text. Each is read once, because it may be a pipe, and only when it is parsed.
type Part<'a> = Result<(&'a Path, String), CliError>;

impl Merge {
    pub(super) fn run(&self, terminal: &Terminal) -> Result<Exit, CliError> {
        end_on_ctrl_c()?;
        self.check_paths()?;
        let json = Output::at(&self.output)?;
        let outputs = self.outputs.open()?;
        let mut parts = self.parts.iter().map(|path| Ok((&**path, read_text(path)?))).peekable();
        let first = parts.peek().and_then(|part: &Part<'_>| part.as_ref().ok());
        let first = first.map_or("", |(_, text)| text);
        let schema = locklab_formats::read::declared_schema(first);
        #[cfg(unix)]
        if crate::input::saved_test::is_one(first) {
            if self.min_seed.is_some() {
                return Err(CliError::asked(
                    "`--min-seed` does not apply to reports of `test`\n  help: remove the option",
                ));
            }
            return test_reports::merge(parts, &json, &outputs, terminal);
        }
        let is_of_a_search = match schema {
            Some(schema) => schema.starts_with(OF_A_SEARCH),
            // A truncated file still shows its kind.
            None => first.contains(&format!("\"{OF_A_SEARCH}")),
        };
        match is_of_a_search {
            true => self.merge_searches(parts, &json, &outputs, terminal),
            false => self.merge_reports(parts, &json, &outputs, terminal),
        }
    }

    /// Checks that no file is given twice, and that there are as many as expected.
    fn check_paths(&self) -> Result<(), CliError> {
        let mut seen = BTreeSet::new();
        if let Some(path) = self.parts.iter().find(|path| !seen.insert(*path)) {
            return Err(CliError::Asked(format!("`{}` was given twice", visible_path(path))));
        }
        let count = self.parts.len() as u64;
        let Some(expected) = self.expect.filter(|expected| *expected != count) else {
            return Ok(());
        };
        let names = self.parts.iter().map(|path| format!("`{}`", visible_path(path)));
        let help = match count < expected {
            true => "run the missing shards again",
            false => "pass only the files of this run",
        };
        Err(CliError::Asked(format!(
            "expected {}, but got {count}: {}\n  help: {help}, or correct `--expect`",
            many(expected, "file"),
            Vec::from_iter(names).join(", ")
        )))
    }

    fn check_seed(&self, path: &Path, first_seed: u64) -> Result<(), CliError> {
        match self.min_seed.filter(|min| first_seed < *min) {
            None => Ok(()),
            Some(min) => Err(CliError::Asked(format!(
                "`{}` is stale: it starts at seed {first_seed}, before `--min-seed {min}`\n  \
                 help: run that shard again",
                visible_path(path)
            ))),
        }
    }

    fn merge_reports<'a>(
        &self,
        parts: impl Iterator<Item = Part<'a>>,
        json: &Output,
        outputs: &OpenOutputFiles,
        terminal: &Terminal,
    ) -> Result<Exit, CliError> {
        let parse = |part: Part<'_>| {
            let (path, text) = part?;
            let shard = parse_report(path, &text)?;
            if shard.is_of_processes() {
                let why = "it was recorded with real processes, so its runs are not reproducible";
                return Err(CliError::unfit("a simulator report", path, &why));
            }
            self.check_seed(path, shard.seeds.first)?;
            Ok((visible_path(path), shard))
        };
        let shards: Vec<ReportPart> = parts.map(parse).collect::<Result<_, CliError>>()?;
        let is_verified = shards.windows(2).all(|it| has_comparable_hashes(&it[0].1, &it[1].1));
        let merged = merge(shards).map_err(CliError::asked)?;
        if !is_verified {
            output::tell(
                "warning: the shards are from different releases, so their scenarios are matched by name",
            );
        }
        let is_written = json.write(|file| file.write_all(merged.to_json().as_bytes()));
        outputs.write(&merged, &[]);
        note(self.quiet || !is_written, &format!("merged {} shards", self.parts.len()));
        output::print(&Format::Table.render(&merged, terminal));
        Ok(Exit::of(&merged))
    }

    fn merge_searches<'a>(
        &self,
        parts: impl Iterator<Item = Part<'a>>,
        json: &Output,
        outputs: &OpenOutputFiles,
        terminal: &Terminal,
    ) -> Result<Exit, CliError> {
        let parse = |part: Part<'_>| {
            let (path, text) = part?;
            let unfit = |why| CliError::unfit("a search summary", path, &why);
            let summary = Summary::from_json(&text).map_err(unfit)?;
            self.check_seed(path, summary.first_seed)?;
            Ok((visible_path(path), summary))
        };
        let summaries = parts.map(parse).collect::<Result<_, CliError>>()?;
        let whole = summary::merge(summaries).map_err(CliError::asked)?;
        let is_written = json.write(|file| file.write_all(whole.to_json().as_bytes()));
        outputs.write_search(&whole);
        note(self.quiet || !is_written, &format!("merged {} shards", self.parts.len()));
        let whole = &*visible_record(&whole);
        let findings = whole.findings.iter().map(|finding| finding.sentence(whole.runs) + "\n");
        output::print(&(findings.collect::<String>() + &whole.conclusion(terminal)));
        Ok(whole.exit())
    }
}
