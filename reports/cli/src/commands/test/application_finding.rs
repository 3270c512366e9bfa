//! Saves the finding of an application, and runs its editable case.

use super::reporter::Subject;
use crate::error::CliError;
use crate::options::named::library::LibraryOptions;
use crate::output;
use crate::output::FindingDirectory;
use locklab_formats::exit::Exit;
use locklab_formats::markdown::finding_markdown;
use locklab_real::application_test::{Application, ApplicationArtifact, ApplicationScenario};
use locklab_test_report::TestFinding;
use locklab_text::terminal::Terminal;
use locklab_text::test_report;
use locklab_text::visible::visible;

const HEADER: &str = "\
# Edit this file, and run it with `locklab run FILE --adapter DIR`, where DIR has the app.toml.
# A fault hits the message of its `request` or `reply` that is closest to the time `near`. A `#` is any value.
# `locklab replay` runs the recorded application-case.json instead.
";

impl Subject for Application {
    type Artifact = ApplicationArtifact;

    fn save(
        &self,
        directory: &FindingDirectory,
        artifact: &ApplicationArtifact,
        finding: &TestFinding,
    ) -> bool {
        let name = self.name();
        let text = test_report::finding(&visible(&name), finding, &Terminal::plain(100));
        let issue =
            finding_markdown(finding, &name, &self.programs().server, &artifact.scenario(self));
        write(directory, self, artifact, &[("report.txt", &text), ("issue.md", &issue)])
    }

    fn note_name(artifact: &ApplicationArtifact, _: &TestFinding, _: usize) -> String {
        let name = match artifact {
            _ if artifact.is_of_worker_failure() => "worker-failure",
            _ if artifact.is_of_warning() => artifact.check(),
            _ => "check-did-not-run",
        };
        name.to_owned()
    }

    fn save_note(
        &self,
        directory: &FindingDirectory,
        artifact: &ApplicationArtifact,
        _: &TestFinding,
    ) -> bool {
        write(directory, self, artifact, &[])
    }
}

/// Writes the artifact, its scenario file, its trace, and these other files.
fn write(
    directory: &FindingDirectory,
    application: &Application,
    artifact: &ApplicationArtifact,
    files: &[(&str, &str)],
) -> bool {
    let scenario = format!("{HEADER}\n{}", artifact.scenario(application));
    let trace = test_report::story(artifact.trace(), &Terminal::plain(100));
    directory.write(|directory| {
        artifact.save(directory, application)?;
        let all = [("scenario.toml", &*scenario), ("trace.txt", &*trace)];
        all.iter()
            .chain(files)
            .try_for_each(|(name, text)| std::fs::write(directory.join(name), text))
    })
}

/// `locklab run` with the scenario file of an application.
pub(super) fn run(
    scenario: &ApplicationScenario,
    options: &LibraryOptions,
    quiet: bool,
    terminal: &Terminal,
) -> Result<Exit, CliError> {
    let overrides = scenario.overrides().map_err(CliError::asked)?;
    let application = options.recorded_application(None, overrides, quiet)?;
    let run = scenario.run(&application).map_err(CliError::asked)?;
    if !quiet {
        output::print(&(test_report::story(&run.story, terminal) + "\n"));
    }
    let (verdict, exit) = match (run.finding, run.doubt) {
        (Some(TestFinding { invariant, summary, .. }), _) => {
            (format!("{:?} is violated: {summary}", invariant.unwrap_or_default()), Exit::Broken)
        }
        (None, Some(why)) => (format!("the run is inconclusive: {why}"), Exit::Undecided),
        (None, None) => ("no check is violated in this run".to_owned(), Exit::Fine),
    };
    for line in [format!("{}: {verdict}", application.name())].iter().chain(&run.notes) {
        output::print(&format!("{}\n", visible(line)));
    }
    Ok(exit)
}
