//! `locklab test DIR` for a directory with an `app.toml`, and the replay of its findings.

use super::accepted::{self, Accepted};
use super::artifact::replay_within;
use super::reporter::{Reporter, command, save};
use super::{Test, import};
use crate::error::CliError;
use crate::options::named::library::{LibraryOptions, open_application, warn_of_changes};
use crate::options::replay::ReplayOptions;
use crate::output;
use crate::output::FindingDirectory;
use locklab_formats::exit::Exit;
use locklab_real as real;
use locklab_real::application_test::{self, APP_FILE, ApplicationArtifact, Overrides};
use locklab_real::{VirtualLibrary, secrets};
use locklab_scenarios::any_lock::Programs;
use locklab_scenarios::program;
use locklab_test_report::{TestFinding, TestReport};
use locklab_text::terminal::Terminal;
use locklab_text::test_report;
use locklab_text::visible::{visible, visible_path};
use std::path::Path;

const SCAFFOLD: [(&str, &str); 3] = [
    (APP_FILE, include_str!("scaffold/app.toml")),
    ("worker.py", include_str!("scaffold/worker.py")),
    ("check.py", include_str!("scaffold/check.py")),
];

/// The directory of the application that an argument names, if it names one.
pub(super) fn directory(argument: &str) -> Option<&Path> {
    let path = Path::new(argument);
    match path.parent().filter(|_| path.ends_with(APP_FILE) && path.is_file()) {
        Some(parent) if parent.as_os_str().is_empty() => Some(Path::new(".")),
        Some(parent) => Some(parent),
        None => path.join(APP_FILE).exists().then_some(path),
    }
}

/// Fails for a directory that holds neither an application nor an adapter.
pub(super) fn reject_undescribed(argument: &str) -> Result<(), CliError> {
    let path = Path::new(argument);
    if path.join("adapter.toml").exists() || real::adapter(argument).is_ok() {
        return Ok(());
    }
    if let Some(source) = import::source(path) {
        return Err(CliError::asked(format!(
            "`{}` has no {APP_FILE}\n  help: `{} --new` writes one from {}",
            visible_path(import::directory(path)),
            visible(&command("test", path)),
            visible_path(&source)
        )));
    }
    if !path.is_dir() {
        return Ok(());
    }
    Err(CliError::asked(format!(
        "`{}` has no {APP_FILE} and no adapter.toml\n  help: `{} test DIR --new` creates an example \
         of an application",
        visible_path(path),
        program::call()
    )))
}

/// Fails if the test of a library has the flags of an application.
pub(super) fn reject_flags(test: &Test) -> Result<(), CliError> {
    if test.variables.env.is_empty() && test.faults.is_empty() {
        return Ok(());
    }
    reject_undescribed(&test.adapter)?;
    Err(CliError::asked(format!(
        "`--env` and `--faults` are for an application, but `{}` is not a directory with an {APP_FILE}",
        visible(&test.adapter)
    )))
}

/// Describes the project in a directory, or else creates an example.
pub(super) fn create(directory: &Path) -> Result<Exit, CliError> {
    if import::source(directory).is_some() {
        return import::run(directory);
    }
    let shown = visible_path(directory);
    if directory.exists() && !directory.read_dir().is_ok_and(|mut it| it.next().is_none()) {
        return Err(CliError::asked(format!(
            "`{shown}` already exists, and has no Compose file or Procfile; choose a new directory for an example"
        )));
    }
    output::folder_at(directory)?;
    let is_written = output::write_folder(directory, |it| {
        SCAFFOLD.iter().try_for_each(|(name, text)| std::fs::write(it.join(name), text))
    });
    if !is_written {
        return Ok(Exit::BadInput);
    }
    let test = command("test", directory);
    output::print(&format!(
        "Created an application with a bug in {shown}. To find it, run\n  {}\n",
        visible(&test)
    ));
    Ok(Exit::Fine)
}

pub(super) fn test(
    test: &Test,
    directory: &Path,
    accepted: &Accepted,
) -> Result<TestReport, CliError> {
    let flags = [
        ("--server", test.server.is_some()),
        ("--lease", test.lease.is_some()),
        ("--option", !test.options.to_map().is_empty()),
        ("--require", !test.require.for_test()?.is_empty()),
        ("--wall-clock", test.wall_clock),
    ];
    if let Some((flag, _)) = flags.iter().find(|(_, is_given)| *is_given) {
        return Err(CliError::asked(format!(
            "`{flag}` is for a lock library; configure an application in its {APP_FILE}"
        )));
    }
    VirtualLibrary::check_platform().map_err(CliError::asked)?;
    let mut overrides = Overrides::default();
    overrides.env.extend(test.variables.env.clone());
    overrides.faults.clone_from(&test.faults);
    let application = open_application(directory, overrides, test.quiet)?;
    let reporter = Reporter::new(test, accepted, Some(&application));
    application_test::test(&application, &test.settings(), &reporter).map_err(CliError::asked)
}

/// Replays a finding. Returns `None` if it is not one of an application.
pub(super) fn replay(command: &ReplayOptions) -> Result<Option<Exit>, CliError> {
    let ReplayOptions { folder: directory, library: options, quiet, .. } = command;
    let Some(artifact) = ApplicationArtifact::load(directory).map_err(CliError::asked)? else {
        return Ok(None);
    };
    let recorded = Programs::load(directory).map_err(CliError::asked)?;
    let mut overrides = artifact.overrides().clone();
    overrides.env.extend(command.variables.env.clone());
    let env = overrides.env.clone();
    let application = options.recorded_application(recorded.as_ref(), overrides, *quiet);
    let missing = artifact.missing_secrets(application.as_ref().ok()).join(", ");
    if !missing.is_empty() {
        output::tell(&format!(
            "note: the test read secrets from the application's files, which a replay may need too: {}",
            visible(&missing)
        ));
    }
    let application = application?;
    for (key, value) in env.iter().filter(|_| !quiet) {
        let value = if secrets::is_secret(key, value) { "***" } else { value };
        output::tell(&format!("replaying with {}", visible(&format!("{key}={value}"))));
    }
    let accepted = accepted::load(None, application.directory())?;
    let Some(replay) =
        replay_within(command, &accepted, |limits| artifact.replay(&application, limits))?
    else {
        return Ok(Some(Exit::Undecided));
    };
    recorded.iter().for_each(|recorded| warn_of_changes(recorded, &application.programs()));
    if !quiet {
        output::print(&(test_report::story(&replay.story, &Terminal::of_stdout()) + "\n"));
    }
    let check = artifact.check();
    let reason = replay.finding.as_ref().and_then(|it| accepted::reason(&accepted, it));
    let (verdict, exit) = match (replay.finding, replay.doubt) {
        (Some(TestFinding { invariant: Some(name), .. }), doubt)
            if reason.is_some() && (name == check || doubt.is_none()) =>
        {
            let reason = reason.unwrap_or_default();
            (format!("{name:?} is still violated, which is accepted: {reason}"), Exit::Fine)
        }
        (Some(TestFinding { invariant: Some(name), summary, .. }), _) if name != check => {
            (format!("{name:?} is violated instead: {summary}"), Exit::Broken)
        }
        (Some(it), _) => (format!("{check:?} is still violated: {}", it.summary), Exit::Broken),
        (None, Some(why)) => (format!("{check:?} is not violated, but {why}"), Exit::Undecided),
        (None, None) if artifact.is_of_warning() => ("no check is violated".to_owned(), Exit::Fine),
        (None, None) => (format!("{check:?} now holds"), Exit::Fine),
    };
    let lines = [format!("{}: {verdict}", application.name())].into_iter().chain(replay.notes);
    lines.for_each(|line| output::print(&format!("{}\n", visible(&line))));
    Ok(Some(exit))
}

/// Shrinks a finding. Returns `None` if it is not one of an application.
pub(super) fn shrink(
    directory: &Path,
    options: &LibraryOptions,
    max_runs: u64,
) -> Result<Option<Exit>, CliError> {
    let Some(artifact) = ApplicationArtifact::load(directory).map_err(CliError::asked)? else {
        return Ok(None);
    };
    crate::stop::end_on_ctrl_c()?;
    let recorded = Programs::load(directory).map_err(CliError::asked)?;
    let application =
        options.recorded_application(recorded.as_ref(), artifact.overrides().clone(), false)?;
    let gone = || {
        CliError::asked(format!(
            "{:?} is no longer violated, so there is nothing to shrink",
            artifact.check()
        ))
    };
    let (shrunk, finding) =
        artifact.shrink(&application, max_runs).map_err(CliError::asked)?.ok_or_else(gone)?;
    let finding = save(&application, &FindingDirectory::replacing(directory), &shrunk, &finding);
    output::print(&test_report::finding(
        &visible(&application.name()),
        &finding,
        &Terminal::of_stdout(),
    ));
    Ok(Some(Exit::Fine))
}
