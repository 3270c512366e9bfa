//! Saves, replays and shrinks the findings of `locklab test`.

use super::accepted::{self, Accepted};
use super::reporter::{Status, Subject, save};
use crate::error::CliError;
use crate::options::named::library::{LibraryOptions, SHRINK_RUNS};
use crate::options::replay::ReplayOptions;
use crate::output;
use crate::output::FindingDirectory;
use locklab_driver::RealError;
use locklab_formats::exit::Exit;
use locklab_formats::markdown::finding_markdown;
use locklab_real::VirtualLibrary;
use locklab_real::campaign::ReplayLimits;
use locklab_real::library_test::TestArtifact;
use locklab_test_report::{StoryLine, StoryLineKind, TestFinding};
use locklab_text::terminal::Terminal;
use locklab_text::test_report;
use locklab_text::visible::visible;
use std::path::Path;

impl Subject for VirtualLibrary {
    type Artifact = TestArtifact;

    fn save(
        &self,
        directory: &FindingDirectory,
        artifact: &TestArtifact,
        finding: &TestFinding,
    ) -> bool {
        let library = &self.programs().library;
        let text = test_report::finding(&visible(library), finding, &Terminal::plain(100));
        let issue = finding_markdown(finding, library, &self.versions().1, &artifact.scenario());
        write(directory, self, artifact, &[("report.txt", &text), ("issue.md", &issue)])
    }

    fn note_name(_: &TestArtifact, finding: &TestFinding, number: usize) -> String {
        format!("{number}-{}", finding.guarantee)
    }

    fn save_note(
        &self,
        directory: &FindingDirectory,
        artifact: &TestArtifact,
        finding: &TestFinding,
    ) -> bool {
        let reason = match artifact.assumption() {
            Some(assumption) => format!("{} assumes that {assumption}", finding.guarantee),
            None => "it did not recur with a longer lease".to_owned(),
        };
        let at = finding.story.last().map_or(0, |line| line.at);
        let harms = finding.harms.iter().map(|it| StoryLine {
            at,
            node: String::new(),
            kind: StoryLineKind::Detail,
            text: format!("harm: {}", it.harm),
        });
        let lines = Vec::from_iter(finding.story.iter().cloned().chain(harms));
        let story = test_report::story(&lines, &Terminal::plain(100));
        let text =
            format!("{}\nThis is not a bug: {reason}.\n\n{story}", visible(&finding.description()));
        write(directory, self, artifact, &[("report.txt", &text)])
    }
}

/// Writes the artifact, its scenario file, and these other files.
fn write(
    directory: &FindingDirectory,
    library: &VirtualLibrary,
    artifact: &TestArtifact,
    files: &[(&str, &str)],
) -> bool {
    let server = visible(library.name().rsplit('@').next().unwrap_or_default());
    let scenario = format!(
        "# Run this file with `locklab run FILE --adapter PATH --server {server}`.\n\
         # `locklab replay` runs the recorded case.json instead.\n\n{}",
        artifact.scenario()
    );
    directory.write(|directory| {
        artifact.save(directory, library)?;
        std::fs::write(directory.join("scenario.toml"), &scenario)?;
        files.iter().try_for_each(|(name, text)| std::fs::write(directory.join(name), text))
    })
}

/// Calls `replay` with the command's budget, and shows its progress. Returns `None` if the time ends
/// before the recorded case does.
pub(super) fn replay_within<T>(
    command: &ReplayOptions,
    accepted: &Accepted,
    replay: impl FnOnce(&ReplayLimits<'_>) -> Result<T, RealError>,
) -> Result<Option<T>, CliError> {
    let status = Status::new(command.quiet, "running the recorded case");
    let progress = |passed, total| {
        status.set(format!(
            "the recorded case passes; running similar case {} of {total}",
            passed + 1
        ));
    };
    let is_accepted = |finding: &TestFinding| accepted.reason_for(finding).is_some();
    let result =
        replay(&ReplayLimits::new(command.time, command.runs, &progress).accepting(&is_accepted));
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
    let accepted = accepted::load(None, &library.sources().0)?;
    let Some(replay) =
        replay_within(command, &accepted, |limits| artifact.replay(&library, limits))?
    else {
        return Ok(Some(Exit::Undecided));
    };
    if !quiet {
        output::print(&(test_report::story(&replay.story, &Terminal::of_stdout()) + "\n"));
    }
    let guarantee = artifact.guarantee;
    let reason = replay.finding.as_ref().and_then(|it| accepted::reason(&accepted, it));
    let (verdict, exit) = match replay.finding {
        Some(TestFinding { guarantee, .. }) if reason.is_some() => {
            let reason = visible(reason.as_deref().unwrap_or_default());
            (format!("{guarantee} is still violated, which is accepted: {reason}"), Exit::Fine)
        }
        Some(it) if it.guarantee == guarantee => {
            (format!("{guarantee} is still violated: {}", it.description()), Exit::Broken)
        }
        Some(it) => {
            (format!("{} is violated instead: {}", it.guarantee, it.description()), Exit::Broken)
        }
        None if artifact.assumption().is_some() => ("no bug".to_owned(), Exit::Fine),
        None if replay.is_exercised => (format!("{guarantee} now holds"), Exit::Fine),
        None => (format!("{guarantee} is not violated, but was not exercised"), Exit::Undecided),
    };
    output::print(&format!("{}: {verdict}\n", library.name()));
    replay.notes.iter().for_each(|note| output::print(&format!("{}\n", visible(note))));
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
    let finding = save(&library, &FindingDirectory::replacing(directory), &artifact, &finding);
    output::print(&test_report::finding(
        &visible(&library.programs().library),
        &finding,
        &Terminal::of_stdout(),
    ));
    Ok(Some(Exit::Fine))
}
