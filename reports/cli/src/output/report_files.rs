//! The files that a report can be written to.

use crate::error::CliError;
use crate::output::Output;
use clap::Args;
use locklab_formats::report::Report;
use locklab_formats::summary::Summary;
use locklab_formats::{html, junit, markdown, test_report};
use locklab_test_report::TestReport;
use std::path::PathBuf;

/// Output files for a report.
#[derive(Args, Debug)]
pub(crate) struct OutputFiles {
    /// Write a self-contained HTML report to FILE
    #[arg(long, value_name = "FILE")]
    html: Option<PathBuf>,
    /// Write a JUnit XML report to FILE
    #[arg(long, value_name = "FILE")]
    junit: Option<PathBuf>,
    /// Write a Markdown summary, suitable for a pull request comment, to FILE
    #[arg(long, value_name = "FILE")]
    markdown: Option<PathBuf>,
}

/// The output files, once they are known to be writable.
#[derive(Debug)]
pub(crate) struct OpenOutputFiles {
    html: Option<Output>,
    junit: Option<Output>,
    markdown: Option<Output>,
}

impl OutputFiles {
    /// Checks that the files can be written.
    pub(crate) fn open(&self) -> Result<OpenOutputFiles, CliError> {
        let at = |path: &Option<PathBuf>| path.as_deref().map(Output::at).transpose();
        Ok(OpenOutputFiles {
            html: at(&self.html)?,
            junit: at(&self.junit)?,
            markdown: at(&self.markdown)?,
        })
    }
}

impl OpenOutputFiles {
    /// Returns whether any file is requested, and whether one needs the stories of failures.
    pub(crate) fn wants(&self) -> (bool, bool) {
        let stories = self.html.is_some();
        (stories || self.junit.is_some() || self.markdown.is_some(), stories)
    }

    /// Writes a comparison, with the errors of failed runs.
    pub(crate) fn write(&self, report: &Report, errors: &[String]) {
        let junit = |report: &Report| junit::junit(report, errors);
        let markdown = |report: &Report| markdown::markdown(report, errors);
        self.render(report, [&html::report, &junit, &markdown]);
    }

    /// Writes a report of `locklab test`.
    pub(crate) fn write_test(&self, report: &TestReport) {
        self.render(report, [&html::test_report, &test_report::junit, &markdown::test_markdown]);
    }

    /// Writes the summary of a search.
    pub(crate) fn write_search(&self, summary: &Summary) {
        self.render(summary, [&html::search, &junit::search_junit, &markdown::search_markdown]);
    }

    /// The renderers make HTML, JUnit XML and Markdown.
    fn render<T>(&self, report: &T, renderers: [&dyn Fn(&T) -> String; 3]) {
        for (file, render) in [&self.html, &self.junit, &self.markdown].into_iter().zip(renderers) {
            if let Some(file) = file {
                let text = render(report);
                file.write(|out| out.write_all(text.as_bytes()));
            }
        }
    }
}
