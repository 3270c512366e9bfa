//! `locklab run` with the scenario file of a finding, whose calls and faults are scripted.

use crate::error::CliError;
use crate::input::read_toml;
use crate::options::named::library::LibraryOptions;
use crate::output;
use crate::stop::end_on_ctrl_c;
use locklab_formats::exit::Exit;
use locklab_real::application_test::ApplicationScenario;
use locklab_real::library_test::TestArtifact;
use locklab_text::terminal::Terminal;
use locklab_text::test_report;
use locklab_text::visible::visible;
use std::path::Path;

pub(crate) enum ScriptedFile {
    Library(Box<TestArtifact>),
    Application(ApplicationScenario),
}

impl ScriptedFile {
    /// Returns `None` if the argument names another kind of scenario.
    pub(crate) fn load(argument: &str) -> Result<Option<Self>, CliError> {
        let path = Path::new(argument);
        // A pipe can be read only once.
        let text = path.is_file().then(|| read_toml(path).ok()).flatten();
        let Some(text) = text else { return Ok(None) };
        let file = match TestArtifact::from_scenario(&text) {
            Some(artifact) => artifact.map(|it| Some(Self::Library(Box::new(it)))),
            None => ApplicationScenario::parse(&text).map(|it| it.map(Self::Application)),
        };
        file.map_err(|why| CliError::unfit("a scripted scenario", path, &why))
    }

    pub(crate) fn run(
        &self,
        options: &LibraryOptions,
        quiet: bool,
        terminal: &Terminal,
    ) -> Result<Exit, CliError> {
        end_on_ctrl_c()?;
        let artifact = match self {
            Self::Library(artifact) => &**artifact,
            Self::Application(it) => {
                return super::application_finding::run(it, options, quiet, terminal);
            }
        };
        let library = options.open(artifact)?;
        let run = artifact.run_scenario(&library).map_err(CliError::asked)?;
        if !quiet {
            output::print(&(test_report::story(&run.story, terminal) + "\n"));
        }
        let (verdict, exit) = match run.finding {
            Some(it) => {
                (format!("{} is violated: {}", it.guarantee, it.description()), Exit::Broken)
            }
            None if run.is_exercised => ("no bug".to_owned(), Exit::Fine),
            None => ("the run is inconclusive".to_owned(), Exit::Undecided),
        };
        for line in [format!("{}: {verdict}", library.name())].iter().chain(&run.notes) {
            output::print(&format!("{}\n", visible(line)));
        }
        Ok(exit)
    }
}
