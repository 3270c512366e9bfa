//! Runs the library test of `locklab test`, or one scenario, and turns its result into a verdict.

use super::failure::Failure;
use super::findings::Findings;
use super::process::Caller;
use super::{Test, Verdict};
use locklab_real::campaign::{Settings, TestOptions};
use locklab_real::library_test::{self, TestArtifact};
use locklab_real::{Adapter, Recipe, Site, VirtualLibrary, recipe};
use locklab_scenarios::registry::Registry;
use locklab_scenarios::scenario::Scenario;
use locklab_scenarios::single_run;
use locklab_sim::names::unknown;
use locklab_test_report::{GuaranteeName, Unmet};
use locklab_text::accepted::Accepted;
use locklab_text::terminal::Terminal;
use locklab_text::test_report::{self, Outcome};
use locklab_text::visible::{visible, visible_page, visible_path};
use std::fmt::Display;
use std::path::Path;
use std::time::Duration;

/// Captured output has no width and no colours.
pub(super) const PLAIN: Terminal = Terminal { width: 100, colours: false };

/// The seeds of a scenario that has no script.
const SEEDS: u64 = 5;

fn warn(problem: &str) {
    eprintln!("warning: {problem}");
}

fn servers(test: &Test, adapter: &Adapter) -> Result<(Site, Recipe), Failure> {
    VirtualLibrary::check_platform().map_err(|why| {
        Failure::untested(format!(
            "{why}\n  help: on such a machine, mark the test with `#[ignore]`"
        ))
    })?;
    let recipe = match &test.cluster {
        Some(cluster) => cluster.recipe()?,
        None => recipe(&adapter.about.servers[0]).map_err(Failure::untested)?,
    };
    Ok((Site::in_shared_process().map_err(Failure::untested)?, recipe))
}

fn open(test: &Test, adapter: Adapter, lease: Option<Duration>) -> Result<VirtualLibrary, Failure> {
    let (site, recipe) = servers(test, &adapter)?;
    library_test::open(site, adapter, recipe, lease, warn).map_err(Failure::untested)
}

fn required(test: &Test) -> Result<Vec<GuaranteeName>, Failure> {
    let checked = || GuaranteeName::all().filter(|it| it.is_checked_by_test());
    let names = Vec::from_iter(checked().map(|it| it.to_string()));
    let named = |name: &String| {
        let unknown =
            || Failure::untested(unknown("guarantee", name, names.iter().map(String::as_str)));
        checked().find(|it| it.to_string() == *name).ok_or_else(unknown)
    };
    test.required.iter().map(named).collect()
}

fn describe(unmet: Unmet<'_>) -> String {
    let why = match unmet {
        Unmet::Bug(finding) => format!("the accepted bug `{}` violates one", finding.id()),
        Unmet::Limit(limit) => format!("`{}` was violated: {}", limit.guarantee, limit.example),
        Unmet::NotExercised(name) => format!("no case exercised `{name}`"),
    };
    format!("A requirement is not met: {}\n", visible_page(&why, false))
}

pub(super) fn search(test: &Test, caller: &Caller) -> Verdict {
    let required = required(test)?;
    let accepted = Accepted::new(test.accepted.clone()).map_err(Failure::untested)?;
    let library = open(test, caller.adapter(test)?, None)?;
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
    let unmet = String::from_iter(report.unmet(&required).into_iter().map(describe));
    match test_report::outcome(&report) {
        Outcome::Passed if unmet.is_empty() => Ok(text),
        Outcome::Passed => Err(Failure::NotPassed { report: text + &unmet }),
        Outcome::Inconclusive if report.suite.done < report.suite.planned => {
            let report = format!("{text}help: raise `Test::runs`, which is {}", test.runs);
            Err(Failure::NotPassed { report })
        }
        _ => Err(Failure::NotPassed { report: text }),
    }
}

/// Runs a scenario as `locklab run` does.
fn unscripted(test: &Test, caller: &Caller, scenario: &Scenario) -> Verdict {
    let adapter = caller.adapter(test)?;
    let (site, recipe) = servers(test, &adapter)?;
    let library = VirtualLibrary::open(site, adapter, recipe, warn).map_err(Failure::untested)?;
    let lock = library.add_to(Registry::empty()).entries()[0].build(scenario);
    let name = visible(&scenario.name);
    if let Some(why) = scenario.why_not_for(&*lock) {
        return Err(Failure::untested(format!("cannot run `{name}`: {why}")));
    }
    let mut missed = Vec::from_iter(0..scenario.faults.len());
    for seed in (0..SEEDS).map(|nth| test.seed.wrapping_add(nth)) {
        let run = single_run::run(&*lock, scenario, seed);
        if let Some(report) = run.failure_report() {
            return Err(Failure::NotPassed { report });
        }
        missed.retain(|fault| run.hits[*fault].injected.is_none());
    }
    if let Some(fault) = missed.first() {
        return Err(Failure::untested(format!(
            "fault {} of `{name}` was never injected",
            fault + 1
        )));
    }
    Ok(format!("The lock kept its promises in `{name}`, with {SEEDS} seeds."))
}

pub(super) fn scenario(test: &Test, caller: &Caller, file: &Path) -> Verdict {
    let (name, required) = (visible_path(file), required(test)?);
    let invalid = |why: &dyn Display| Failure::untested(format!("cannot run `{name}`: {why}"));
    let text = locklab_scenarios::input::read_toml(file).map_err(|why| invalid(&why))?;
    let Some(scenario) = TestArtifact::from_scenario(&text) else {
        let scenario = Scenario::from_toml(&name, &text).map_err(Failure::untested)?;
        let required = required.iter().map(|it| it.guarantee());
        return unscripted(test, caller, &required.fold(scenario, Scenario::require));
    };
    let scenario = scenario.map_err(|why| invalid(&why))?;
    let mut adapter = caller.adapter(test)?;
    adapter.about.options.extend(scenario.options.clone());
    locklab_real::secrets::restore_options(&mut adapter.about.options)
        .map_err(|why| invalid(&why))?;
    let library = open(test, adapter, Some(scenario.test_lease()))?;
    let run = scenario.run_scenario(&library).map_err(|why| invalid(&why))?;
    let notes = String::from_iter(run.notes.iter().map(|note| format!("{note}\n")));
    let notes = visible_page(&notes, false);
    if let Some(mut finding) = run.finding {
        finding.replay = caller.command();
        let report = test_report::finding(&library.programs().library, &finding, &PLAIN) + &notes;
        return Err(Failure::NotPassed { report });
    }
    let story = test_report::story(&run.story, &PLAIN);
    if let Some(rule) = run.excused.iter().find(|rule| required.iter().any(|it| it.covers(**rule)))
    {
        let report = format!("{story}\n{notes}A requirement is not met: `{rule}` was violated.");
        return Err(Failure::NotPassed { report });
    }
    match run.is_exercised {
        true => Ok(format!("{story}\n{notes}`{name}` shows no bug.")),
        false => Err(Failure::NotPassed {
            report: format!("{story}\n{notes}The run of `{name}` is inconclusive."),
        }),
    }
}
