//! The files that a report can be written to.

use super::error::CliError;
use super::output::Output;
use clap::Args;
use locklab_formats::report::Report;
use locklab_formats::{html, junit, markdown};
use std::path::PathBuf;

/// The files that a report can be written to.
#[derive(Args, Debug)]
pub(super) struct OutputFiles {
    /// Write a page for people to this file: one HTML file that needs no network
    #[arg(long, value_name = "FILE")]
    html: Option<PathBuf>,
    /// Write a report for the test page of a CI to this file, in JUnit's XML
    #[arg(long, value_name = "FILE")]
    junit: Option<PathBuf>,
    /// Write a comment for a pull request to this file, in Markdown
    #[arg(long, value_name = "FILE")]
    markdown: Option<PathBuf>,
}

/// The same, made sure of before the work begins.
#[derive(Debug)]
pub(super) struct OpenOutputFiles {
    html: Option<Output>,
    junit: Option<Output>,
    markdown: Option<Output>,
}

impl OutputFiles {
    /// Makes sure that the files can be written.
    pub(super) fn open(&self) -> Result<OpenOutputFiles, CliError> {
        let at = |path: &Option<PathBuf>| path.as_deref().map(Output::at).transpose();
        Ok(OpenOutputFiles {
            html: at(&self.html)?,
            junit: at(&self.junit)?,
            markdown: at(&self.markdown)?,
        })
    }
}

/// Makes the text of a file.
type Renderer = fn(&Report) -> String;

impl OpenOutputFiles {
    /// Returns two flags: some file needs a report, and it needs the stories of failures.
    pub(super) fn wants(&self) -> (bool, bool) {
        let stories = self.html.is_some();
        (stories || self.junit.is_some() || self.markdown.is_some(), stories)
    }

    /// Writes them.
    pub(super) fn write(&self, report: &Report) {
        let files: [(&Option<Output>, Renderer); 3] = [
            (&self.html, html::report),
            (&self.junit, junit::junit),
            (&self.markdown, markdown::markdown),
        ];
        for (file, render) in files {
            if let Some(file) = file {
                let text = render(report);
                file.write(|out| out.write_all(text.as_bytes()));
            }
        }
    }
}
