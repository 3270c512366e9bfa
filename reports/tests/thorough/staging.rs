//! Guarantees that break in the model break in the simulator too: each counterexample is staged
//! there, written down as an artifact, read again, and played.

use locklab_contract::contract::Guarantee;
use locklab_contract::model::{ModelSize, TICK};
use locklab_core::spec::Verdict;
use locklab_formats::staging::{
    ClockRates, StagedRun, at_leisure, scenery, search_for_staging, stage,
};
use locklab_models::{CheckOutcome, Limits, ModelCheck, StoryStep, model_checks, timed};
use locklab_protocols::locks::descriptions;
use locklab_protocols::locks::ttl::models::ttl_border;
use locklab_scenarios::artifact::Artifact;
use locklab_scenarios::registry::Registry;
use locklab_scenarios::scenario::Scenario;
use locklab_sim::Recording;
use locklab_sim::fault::DiskLoss;
use rayon::prelude::*;
use std::collections::BTreeMap;

const LIMITS: Limits = Limits { threads: 1, breadth: 3_000_000, states: 3_000_000 };

/// Saves an artifact, reads it again, and plays it: the same run, and the same break.
fn plays_from_a_folder(play: &StagedRun<'_>, loss: DiskLoss) -> Result<Artifact, String> {
    let (artifact, outcome) = stage(play, loss)?;
    let folder = tempfile::tempdir().map_err(|error| error.to_string())?;
    let builtin = Registry::builtin();
    let entry = builtin.entry(play.protocol)?;
    artifact.save(folder.path(), entry).map_err(|error| error.to_string())?;
    let read = Artifact::load(folder.path(), &builtin.known())?;
    let again = read.replay(entry, Recording::Nothing);
    assert_eq!(again.hash, outcome.hash, "it is the same run");
    let verdict = again.verdicts.get(&play.guarantee);
    assert!(matches!(verdict, Some(Verdict::Broken { .. })), "{verdict:?}");
    Ok(artifact)
}

/// Everything that is known to break in a configuration of the untimed model, staged.
fn staged(subject: &dyn ModelCheck) -> BTreeMap<Guarantee, Result<Artifact, String>> {
    let report = search_for_staging(subject, LIMITS);
    let mut staged = BTreeMap::new();
    for (guarantee, finding) in &report.outcomes {
        let CheckOutcome::Broken { story, route, .. } = finding else { continue };
        let stage = scenery(subject, *guarantee, story);
        let protocol = subject.protocol();
        let play = StagedRun {
            protocol,
            guarantee: *guarantee,
            route,
            stage,
            rates: ClockRates::default(),
        };
        let loses_disks = subject.system().loses_disks;
        let loss = if loses_disks { DiskLoss::Wiped } else { DiskLoss::UnsyncedLost };
        staged.insert(*guarantee, plays_from_a_folder(&play, loss));
    }
    staged
}

#[test]
fn every_known_break_of_a_lock_on_the_shelf_plays_in_the_simulator() {
    // Not all counterexamples with bounded delays can be replayed: a stuck state or a clock that
    // goes backwards has no schedule. Nor do the timeouts around a replica's lost disk, which the
    // table of `compare` shows in the simulator instead.
    let breaks = |subject: &dyn ModelCheck| {
        if subject.system().loses_disks {
            return subject.system().servers == 1;
        }
        !subject.breaks().is_empty()
            && subject.protocol() != "storage"
            && subject.bounds().delays.is_none()
    };
    let one = |number: usize| {
        let subject = &model_checks(&descriptions(), ModelSize::default())[number];
        if !breaks(subject.as_ref()) {
            return 0;
        }
        let staged = staged(subject.as_ref());
        let broken: Vec<Guarantee> = staged.keys().copied().collect();
        let mut known = subject.breaks().to_vec();
        known.sort_unstable();
        assert_eq!(broken, known, "{} {}", subject.protocol(), subject.about());
        for (guarantee, played) in &staged {
            let name = format!("{} ({}): {guarantee}", subject.protocol(), subject.about());
            let artifact = played.as_ref().unwrap_or_else(|why| panic!("{name}: {why}"));
            assert!(!artifact.schedule.is_empty(), "{name}: the schedule says what arrives when");
        }
        staged.len()
    };
    let numbers = 0..model_checks(&descriptions(), ModelSize::default()).len();
    let all: usize = numbers.into_par_iter().map(one).sum();
    assert!(all >= 8, "only {all} breaks were staged");
}

/// The bare storage is no lock: there is nothing to play it with, and that is said.
#[test]
fn what_has_no_lock_is_not_staged_and_says_so() {
    let storages = model_checks(&descriptions(), ModelSize::default());
    let mut storages = storages.iter().filter(|one| one.protocol() == "storage");
    let unfenced = storages.find(|one| !one.breaks().is_empty()).expect("one breaks");
    let staged = staged(unfenced.as_ref());
    let why = staged[&Guarantee::FencedWrites].as_ref().expect_err("it cannot be played");
    assert!(why.contains("storage"), "{why}");
}

/// One tick outside of what the settings cover, by a pause and by wrong clocks: the break of the
/// timed model is one of the simulator, with the worst clocks and a pause of that length.
#[test]
fn the_border_of_the_timed_model_is_there_in_the_simulator() {
    let border = ttl_border();
    for (margin_percent, rate_percent, pause) in [(25, 0, 3), (15, 5, 1), (25, 10, 1)] {
        let configuration = border.config(margin_percent, rate_percent, pause).erased();
        let report = timed::check(&configuration, 10_000_000, &mut |_| true);
        let broken = report.broken.expect("it breaks beyond the border");
        let setting = &configuration.untimed.setting;
        let steps: Vec<StoryStep> = broken.story.iter().map(|moment| moment.step.clone()).collect();
        let stage = Scenario {
            name: format!("ttl-beyond-the-border-{margin_percent}-{rate_percent}-{pause}"),
            about: format!("{} moves", steps.len()),
            clients: setting.clients,
            fencing: setting.fencing,
            workload: at_leisure(&setting.workload),
            ..Scenario::default()
        };
        let stage = stage
            .set("lease", format!("{}s", (TICK * border.axes.lease).as_secs()))
            .set("drift_percent", margin_percent)
            .set("persist", "never");
        let rates = ClockRates { servers: 100 + rate_percent, clients: 100 - rate_percent };
        let guarantee = Guarantee::MutualExclusion;
        let play = StagedRun { protocol: "ttl", guarantee, route: &broken.route, stage, rates };
        let played = plays_from_a_folder(&play, DiskLoss::UnsyncedLost);
        played.unwrap_or_else(|why| panic!("{margin_percent} {rate_percent} {pause}: {why}"));
    }
}
