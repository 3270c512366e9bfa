//! Saves the failures of a test, and replays them the next time.

use super::campaign::PLAIN;
use super::failure::Failure;
use super::process::Caller;
use locklab_real::VirtualLibrary;
use locklab_real::campaign::{Observer, ReplayLimits};
use locklab_real::library_test::TestArtifact;
use locklab_scenarios::input::free_path;
use locklab_test_report::{TestFinding, TestReport};
use locklab_text::accepted::Accepted;
use locklab_text::test_report;
use locklab_text::visible::visible_path;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, PoisonError};
use std::{fs, io};

pub(super) struct Findings<'a> {
    library: &'a VirtualLibrary,
    caller: &'a Caller,
    accepted: &'a Accepted,
    /// Where each failure was saved, or why it was not.
    notes: Mutex<Vec<String>>,
}

impl<'a> Findings<'a> {
    pub(super) fn new(
        library: &'a VirtualLibrary,
        caller: &'a Caller,
        accepted: &'a Accepted,
    ) -> Self {
        Self { library, caller, accepted, notes: Mutex::default() }
    }

    pub(super) fn into_notes(self) -> Vec<String> {
        self.notes.into_inner().unwrap_or_else(PoisonError::into_inner)
    }

    /// Fails with the story of the first saved failure that still occurs.
    pub(super) fn replay_saved(&self) -> Result<(), Failure> {
        let root = self.caller.regressions();
        let entries = match fs::read_dir(&root) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(()),
            other => other.and_then(|all| all.map(|it| Ok(it?.path())).collect()),
        };
        let mut directories: Vec<PathBuf> =
            entries.map_err(|error| Failure::Regressions { directory: root, error })?;
        directories.sort();
        directories.iter().try_for_each(|directory| self.replay(directory))
    }

    fn replay(&self, directory: &Path) -> Result<(), Failure> {
        let name = visible_path(directory);
        let unusable = |error| Failure::Replay { directory: directory.to_owned(), error };
        let Some(artifact) = TestArtifact::load(directory).map_err(|why| unusable(why.into()))?
        else {
            return Ok(());
        };
        let is_accepted = |finding: &TestFinding| self.is_accepted(finding);
        let limits = ReplayLimits::new(None, None, &|_, _| {}).accepting(&is_accepted);
        let replay = artifact.replay(self.library, &limits).map_err(|why| unusable(why.into()))?;
        match replay.finding {
            Some(finding) if self.is_accepted(&finding) => Ok(()),
            Some(mut finding) => {
                finding.replay = self.caller.command();
                let text = test_report::finding(&self.library.programs().library, &finding, &PLAIN);
                Err(Failure::NotPassed {
                    report: format!("{text}\nThis is the saved failure `{name}`."),
                })
            }
            None if replay.is_exercised => Ok(()),
            None => Err(unusable(format!("it no longer exercises {}", artifact.guarantee).into())),
        }
    }

    /// Writes a new directory, so that an earlier bug with the same name stays a regression test.
    fn write(&self, finding: &TestFinding, artifact: &TestArtifact) -> io::Result<PathBuf> {
        let root = self.caller.regressions();
        let directory = free_path(&root.join(finding.id()), |it| !it.exists());
        fs::create_dir_all(&directory)?;
        fs::write(directory.join("scenario.toml"), artifact.scenario())?;
        artifact.save(&directory, self.library).map(|()| directory)
    }
}

impl Observer<TestArtifact> for Findings<'_> {
    fn ran(&self, _: &TestReport) {}

    fn save(&self, report: &TestReport, position: usize, artifact: &TestArtifact) -> String {
        let finding = &report.findings[position];
        if !self.is_accepted(finding) {
            let note = match self.write(finding, artifact) {
                Ok(directory) => format!(
                    "The failure is saved in `{}`, and will run first from now on.",
                    visible_path(&directory)
                ),
                Err(error) => format!(
                    "warning: cannot save the failure in `{}`: {error}",
                    visible_path(&self.caller.regressions())
                ),
            };
            self.notes.lock().unwrap_or_else(PoisonError::into_inner).push(note);
        }
        self.caller.command()
    }

    /// A test that passes writes nothing into the project.
    fn save_note(&self, _: &TestReport, _: &TestFinding, _: &TestArtifact) -> Option<String> {
        None
    }

    fn is_accepted(&self, finding: &TestFinding) -> bool {
        self.accepted.reason_for(finding).is_some()
    }
}
