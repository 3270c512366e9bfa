//! Saves, replays and shrinks the findings of `locklab test`.

use super::accepted;
use super::reporter::{Status, Subject, save};
use crate::error::CliError;
use crate::options::named::library::{LibraryOptions, SHRINK_RUNS};
use crate::options::replay::ReplayOptions;
use crate::output;
use locklab_formats::exit::Exit;
use locklab_formats::markdown::finding_markdown;
use locklab_formats::terminal::Terminal;
use locklab_formats::test_report;
use locklab_formats::visible::visible;
use locklab_scenarios::real::campaign::ReplayLimits;
use locklab_scenarios::real::library_test::TestArtifact;
use locklab_scenarios::real::{RealError, VirtualLibrary};
use locklab_scenarios::test_report::TestFinding;
use std::path::Path;

impl Subject for VirtualLibrary {
    type Artifact = TestArtifact;

    fn save(&self, directory: &Path, artifact: &TestArtifact, finding: &TestFinding) {
        let versions = (&*self.programs().library, &*self.versions().1);
        let text = test_report::finding(&visible(versions.0), finding, &Terminal::plain(100));
        let issue = finding_markdown(finding, versions, &artifact.scenario());
        write(directory, self, artifact, &[("report.txt", &text), ("issue.md", &issue)]);
    }

    fn save_note(&self, directory: &Path, artifact: &TestArtifact, finding: &TestFinding) {
        let reason = match artifact.assumption() {
            Some(assumption) => format!("{} assumes that {assumption}", finding.guarantee),
            None => "it did not recur with a longer lease".to_owned(),
        };
        let story = test_report::story(&finding.story, &Terminal::plain(100));
        let text =
            format!("{}\nThis is not a bug: {reason}.\n\n{story}", visible(&finding.summary));
        write(directory, self, artifact, &[("report.txt", &text)]);
    }
}

/// Writes the artifact, its scenario file, and these other files.
fn write(
    directory: &Path,
    library: &VirtualLibrary,
    artifact: &TestArtifact,
    files: &[(&str, &str)],
) {
    let server = visible(library.name().rsplit('@').next().unwrap_or_default());
    let scenario = format!(
        "# Run this file with `locklab run FILE --adapter PATH --server {server}`.\n\
         # `locklab replay` runs the recorded case.json instead.\n\n{}",
        artifact.scenario()
    );
    output::write_folder(directory, |directory| {
        artifact.save(directory, library)?;
        std::fs::write(directory.join("scenario.toml"), &scenario)?;
        files.iter().try_for_each(|(name, text)| std::fs::write(directory.join(name), text))
    });
}

/// Calls `replay` with the command's budget, and shows its progress. Returns `None` if the time ends
/// before the recorded case does.
pub(super) fn replay_within<T>(
    command: &ReplayOptions,
    replay: impl FnOnce(&ReplayLimits<'_>) -> Result<T, RealError>,
) -> Result<Option<T>, CliError> {
    let status = Status::new(command.quiet, "running the recorded case");
    let progress = |passed, total| {
        status.set(format!(
            "the recorded case passes; running similar case {} of {total}",
            passed + 1
        ));
    };
    let result = replay(&ReplayLimits::new(command.time, command.runs, &progress));
    drop(status);
    if let Err(RealError::Stopped) = result {
        output::print("the replay is inconclusive, because it did not finish within `--time`\n");
        return Ok(None);
    }
    result.map(Some).map_err(CliError::asked)
}

/// Replays the finding in a directory. Returns `None` if it is not one of `locklab test`.
pub(crate) fn replay(command: &ReplayOptions) -> Result<Option<Exit>, CliError> {
    let ReplayOptions { folder: directory, library: options, quiet, .. } = command;
    let Some(artifact) = TestArtifact::load(directory).map_err(CliError::asked)? else {
        return super::application::replay(command);
    };
    command.reject_variables()?;
    let library = options.open_recorded(directory, &artifact)?;
    let Some((replay, notes)) =
        replay_within(command, |limits| artifact.replay_within(&library, limits))?
    else {
        return Ok(Some(Exit::Undecided));
    };
    if !quiet {
        output::print(&(test_report::story(&replay.story, &Terminal::of_stdout()) + "\n"));
    }
    let guarantee = artifact.guarantee;
    let accepted = accepted::load(None, &library.sources().0)?;
    let reason = replay.finding.as_ref().and_then(|it| accepted.reason_for(it));
    let (verdict, exit) = match replay.finding {
        Some(TestFinding { guarantee, .. }) if reason.is_some() => {
            let reason = visible(reason.as_deref().unwrap_or_default());
            (format!("{guarantee} is still violated, which is accepted: {reason}"), Exit::Fine)
        }
        Some(it) if it.guarantee == guarantee => {
            (format!("{guarantee} is still violated: {}", it.summary), Exit::Broken)
        }
        Some(it) => (format!("{} is violated instead: {}", it.guarantee, it.summary), Exit::Broken),
        None if artifact.assumption().is_some() => ("no bug".to_owned(), Exit::Fine),
        None if replay.is_exercised => (format!("{guarantee} now holds"), Exit::Fine),
        None => (format!("{guarantee} is not violated, but was not exercised"), Exit::Undecided),
    };
    output::print(&format!("{}: {verdict}\n", library.name()));
    notes.iter().for_each(|note| output::print(&format!("{}\n", visible(note))));
    Ok(Some(exit))
}

/// Shrinks the finding in a directory. Returns `None` if it is not one of `locklab test`.
pub(crate) fn shrink(
    directory: &Path,
    options: &LibraryOptions,
    max_runs: Option<u64>,
) -> Result<Option<Exit>, CliError> {
    let Some(artifact) = TestArtifact::load(directory).map_err(CliError::asked)? else {
        return super::application::shrink(directory, options, max_runs.unwrap_or(SHRINK_RUNS));
    };
    crate::stop::end_on_ctrl_c()?;
    let library = options.open_recorded(directory, &artifact)?;
    let shrunk =
        artifact.shrink(&library, max_runs.unwrap_or(SHRINK_RUNS)).map_err(CliError::asked)?;
    let gone = || {
        CliError::asked(format!(
            "{} is no longer violated, so there is nothing to shrink",
            artifact.guarantee
        ))
    };
    let (artifact, finding) = shrunk.ok_or_else(gone)?;
    let finding = save(&library, directory, &artifact, &finding);
    output::print(&test_report::finding(
        &visible(&library.programs().library),
        &finding,
        &Terminal::of_stdout(),
    ));
    Ok(Some(Exit::Fine))
}
