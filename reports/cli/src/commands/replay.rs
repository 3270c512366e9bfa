//! `locklab replay`: checks whether a recorded failure still reproduces.

use crate::error::CliError;
use crate::options::named;
use crate::options::replay::ReplayOptions;
use crate::output;
use crate::stop::end_on_ctrl_c;
use locklab_core::spec::Verdict;
use locklab_formats::exit::Exit;
use locklab_scenarios::artifact::Artifact;
use locklab_scenarios::recorded_run::RecordedRun;
use locklab_text::visible::visible;

pub(super) fn run(options: &ReplayOptions) -> Result<Exit, CliError> {
    end_on_ctrl_c()?;
    #[cfg(unix)]
    if let Some(exit) = super::test::artifact::replay(options)? {
        return Ok(exit);
    }
    options.reject_variables()?;
    let builtin = options.library.for_artifact(&options.folder)?;
    let known = builtin.known().within(options.run_budget.budget());
    let artifact = Artifact::load(&options.folder, &known).map_err(CliError::asked)?;
    if options.time.is_some() || options.runs.is_some() {
        return Err(CliError::asked(
            "`--time` and `--runs` are for a finding of `test`; limit this one with `--max-events`",
        ));
    }
    let finding = &artifact.finding;
    let entry = builtin.entry(&finding.protocol).map_err(CliError::asked)?;
    let file = options.folder.join("scenario.toml");
    // The recorded run ignored these settings too, so they are no gap in its replay.
    named::warn_of_lacked_settings(&file, &artifact.scenario, [entry]);
    let run = artifact.recorded(entry);
    let mut page = String::new();
    if !options.quiet {
        page = format!("{}\n", locklab_scenarios::story::text(&run));
    }
    let outcome = run.outcome();
    let name = format!("{}: {}", finding.protocol, finding.guarantee);
    let (told, exit) = match outcome.verdicts.get(&finding.guarantee) {
        Some(Verdict::Broken { at, reason, .. }) => {
            (format!("{name} is still violated at {at}: {reason}"), Exit::Broken)
        }
        Some(Verdict::Held) => (format!("{name} now holds"), Exit::Fine),
        Some(Verdict::Unknown { reason } | Verdict::NotExercised { reason }) => {
            (format!("{name} is not violated, but was not exercised: {reason}"), Exit::Undecided)
        }
        None => (format!("{name} was not checked"), Exit::Undecided),
    };
    page += &format!("{told}\n");
    let known = visible(&finding.hash);
    let hash = format!("{:016x}", outcome.hash);
    if !known.is_empty() && hash != known {
        page +=
            &format!("this run differs from the recorded one: its hash is {hash}, not {known}\n");
    }
    output::print(&page);
    Ok(exit)
}
