//! The file from which a finding in an application is replayed.

use super::story::trace;
use crate::application_test::description::application::Application;
use crate::application_test::description::config::RECOVERY;
use crate::application_test::description::context::Overrides;
use crate::application_test::running::{Case, Run};
use crate::campaign::{ArtifactError, artifact};
use crate::secrets::mask;
use locklab_test_report::{StoryLine, TestFinding};
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;
use std::io;
use std::path::Path;
use std::sync::Arc;

const FILE: &str = "application-case.json";

/// The case of a finding in an application.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ApplicationArtifact {
    /// The name of the invariant or assertion.
    pub(crate) check: String,
    pub(crate) hash: String,
    pub(crate) case: Case,
    /// The step in its signature.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) step: Option<String>,
    /// Whether its story needs the signs of its run, and therefore a survey.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) follows_sign: bool,
    /// Whether its run violates no check, and [`check`](Self::check) is the name of a sign's warning.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    is_of_warning: bool,
    /// The name and the output of each worker, if a worker has failed.
    #[serde(skip)]
    logs: Option<Vec<(String, String)>>,
    #[serde(skip)]
    trace: Arc<[StoryLine]>,
    /// Those of the application when the artifact was saved.
    #[serde(default, skip_serializing_if = "Overrides::is_empty")]
    overrides: Overrides,
    /// The variables that took secrets from the application's files.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    secrets: BTreeSet<String>,
}

/// The result of replaying a finding in an application.
#[derive(Clone, Debug)]
pub struct ApplicationReplay {
    /// The violation that the case shows now, if any.
    pub finding: Option<TestFinding>,
    /// What happened.
    pub story: Vec<StoryLine>,
    /// Why the absence of a violation proves nothing, if that is so.
    pub doubt: Option<String>,
    /// How the run relates to the recorded one.
    pub notes: Vec<String>,
}

pub(crate) fn hash(run: &Run) -> String {
    format!("{:016x}", run.history.hash)
}

impl ApplicationArtifact {
    pub(crate) fn new(application: &Application, run: &Run, check: &str) -> Self {
        let trace = trace(application, &run.history).into();
        let (overrides, secrets, logs) = Default::default();
        Self {
            check: check.to_owned(),
            hash: hash(run),
            case: run.case.clone(),
            step: run.case.step().map(str::to_owned),
            follows_sign: run.explanation(check).is_some(),
            is_of_warning: false,
            logs,
            trace,
            overrides,
            secrets,
        }
    }

    /// The artifact of a run that has passed, and has shown the sign with this warning.
    pub(crate) fn of_warning(application: &Application, run: &Run, name: &str) -> Self {
        Self { follows_sign: true, is_of_warning: true, ..Self::new(application, run, name) }
    }

    /// Returns true if its run has only led to a warning.
    pub fn is_of_warning(&self) -> bool {
        self.is_of_warning
    }

    /// The artifact of a run in which a worker has failed to start, or that has ended early.
    pub(crate) fn of_worker_failure(application: &Application, run: &Run) -> Self {
        let workers = application.workers.iter().zip(&run.history.workers);
        let logs = workers.map(|((name, _), it)| (name.clone(), mask(&it.log.text()).into_owned()));
        let logs = Some(logs.filter(|it| !it.1.is_empty()).collect());
        Self { logs, ..Self::new(application, run, RECOVERY) }
    }

    /// Returns true if its run did not reach the checks, because of a worker.
    pub fn is_of_worker_failure(&self) -> bool {
        self.logs.is_some()
    }

    /// Every message, line of output and event of the run. It is empty after [`load`](Self::load).
    pub fn trace(&self) -> &[StoryLine] {
        &self.trace
    }

    /// The case as a file that users can edit, and run as an [`ApplicationScenario`](super::scenario::ApplicationScenario).
    pub fn scenario(&self, application: &Application) -> String {
        super::scenario::write(application, &self.case)
    }

    /// The variables and faults that the command line gave to the test that saved it.
    pub fn overrides(&self) -> &Overrides {
        &self.overrides
    }

    /// The secrets that its test took from files, and that this application does not have.
    pub fn missing_secrets(&self, application: Option<&Application>) -> Vec<&str> {
        let is_set = |name: &String, it: &Application| {
            it.overrides.env.contains_key(name) || it.file.all_variables().any(|it| it.0 == name)
        };
        let missing =
            self.secrets.iter().filter(|name| !application.is_some_and(|it| is_set(name, it)));
        missing.map(String::as_str).collect()
    }

    /// The name of the invariant or assertion.
    pub fn check(&self) -> &str {
        &self.check
    }

    /// Reads the artifact in a directory. Returns `None` if it is not that of an application.
    ///
    /// # Errors
    ///
    /// If the file is unreadable or invalid.
    pub fn load(directory: &Path) -> Result<Option<Self>, ArtifactError> {
        artifact::load(&directory.join(FILE), super::upgrade::parse)
    }

    /// Writes the artifact, and the hashes of the application's programs, into a directory.
    ///
    /// # Errors
    ///
    /// If a file cannot be written.
    pub fn save(&self, directory: &Path, application: &Application) -> io::Result<()> {
        let saved = Self {
            overrides: application.overrides.without_secrets(),
            secrets: application.secret_names(),
            ..self.clone()
        };
        for (name, log) in self.logs.iter().flatten() {
            std::fs::write(directory.join(format!("{name}.log")), log)?;
        }
        artifact::save(&directory.join(FILE), &saved, &application.programs())
    }
}
