//! Runs the library test of `locklab test`, or one scenario, and turns its result into a verdict.

use super::failure::Failure;
use super::findings::Findings;
use super::process::Caller;
use super::{Test, Verdict};
use locklab_real::campaign::{Settings, TestOptions};
use locklab_real::library_test::{self, TestArtifact};
use locklab_real::{Adapter, Site, VirtualLibrary, recipe};
use locklab_text::accepted::Accepted;
use locklab_text::terminal::Terminal;
use locklab_text::test_report::{self, Outcome};
use locklab_text::visible::{visible_page, visible_path};
use std::fmt::Display;
use std::path::Path;
use std::time::Duration;

/// Captured output has no width and no colours.
pub(super) const PLAIN: Terminal = Terminal { width: 100, colours: false };

fn open(adapter: Adapter, lease: Option<Duration>) -> Result<VirtualLibrary, Failure> {
    VirtualLibrary::check_platform().map_err(|why| {
        Failure::untested(format!(
            "{why}\n  help: on such a machine, mark the test with `#[ignore]`"
        ))
    })?;
    let recipe = recipe(&adapter.about.servers[0]).map_err(Failure::untested)?;
    let site = Site::in_shared_process().map_err(Failure::untested)?;
    let warn = |problem: &str| eprintln!("warning: {problem}");
    library_test::open(site, adapter, recipe, lease, warn).map_err(Failure::untested)
}

pub(super) fn search(test: &Test, caller: &Caller) -> Verdict {
    let accepted = Accepted::new(test.accepted.clone()).map_err(Failure::untested)?;
    let library = open(caller.adapter(test)?, None)?;
    let findings = Findings::new(&library, caller, &accepted);
    findings.replay_saved()?;
    // One thread, because the order in which several finish their cases would affect later ones.
    let settings = Settings::timed(TestOptions {
        time: Duration::MAX,
        max_runs: Some(test.runs),
        seed: test.seed,
        jobs: 1,
        stops_at_first: true,
        ..TestOptions::default()
    });
    let report = library_test::test_in_virtual_time(&library, &settings, &findings);
    let mut report = report.map_err(Failure::untested)?;
    let notes = accepted.apply(&mut report).into_iter().chain(findings.into_notes());
    let text = notes.fold(test_report::text(&report, true, &PLAIN), |all, it| all + &it + "\n");
    match test_report::outcome(&report) {
        Outcome::Passed => Ok(text),
        Outcome::Inconclusive if report.suite.done < report.suite.planned => {
            let report = format!("{text}help: raise `Test::runs`, which is {}", test.runs);
            Err(Failure::NotPassed { report })
        }
        _ => Err(Failure::NotPassed { report: text }),
    }
}

pub(super) fn scenario(test: &Test, caller: &Caller, file: &Path) -> Verdict {
    let name = visible_path(file);
    let invalid = |why: &dyn Display| Failure::untested(format!("cannot run `{name}`: {why}"));
    let text = locklab_scenarios::input::read_toml(file).map_err(|why| invalid(&why))?;
    let scenario = TestArtifact::from_scenario(&text);
    let scenario = scenario.ok_or_else(|| invalid(&"a scripted scenario needs a `[[session]]`"))?;
    let scenario = scenario.map_err(|why| invalid(&why))?;
    let mut adapter = caller.adapter(test)?;
    adapter.about.options.extend(scenario.options.clone());
    locklab_real::secrets::restore_options(&mut adapter.about.options)
        .map_err(|why| invalid(&why))?;
    let library = open(adapter, Some(scenario.test_lease()))?;
    let run = scenario.run_scenario(&library).map_err(|why| invalid(&why))?;
    let notes = String::from_iter(run.notes.iter().map(|note| format!("{note}\n")));
    let notes = visible_page(&notes, false);
    if let Some(mut finding) = run.finding {
        finding.replay = caller.command();
        let report = test_report::finding(&library.programs().library, &finding, &PLAIN) + &notes;
        return Err(Failure::NotPassed { report });
    }
    let story = test_report::story(&run.story, &PLAIN);
    match run.is_exercised {
        true => Ok(format!("{story}\n{notes}`{name}` shows no bug.")),
        false => Err(Failure::NotPassed {
            report: format!("{story}\n{notes}The run of `{name}` is inconclusive."),
        }),
    }
}
