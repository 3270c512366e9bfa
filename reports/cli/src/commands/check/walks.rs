//! `locklab check --walk`: random walks beyond the bounds of the searches.

use super::{Check, Watch};
use crate::error::CliError;
use crate::output::{self, Output, note};
use crate::stop::on_ctrl_c;
use locklab_contract::contract::{Guarantee, Protocol};
use locklab_formats::checks::moves_with_permits;
use locklab_formats::exit::Exit;
use locklab_models::{ModelCheck, SearchProgress, WalkLimits, WalkReport};
use serde::Serialize;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

/// The maximum number of steps in a walk.
const LONGEST: usize = 2_000;

const SCHEMA: &str = "locklab/walks/1";

/// The JSON report.
#[derive(Serialize)]
struct WalksReport {
    schema: &'static str,
    seed: u64,
    walks: Vec<WalkRow>,
}

/// The walks in one configuration.
#[derive(Serialize)]
struct WalkRow {
    protocol: &'static str,
    about: String,
    watched: Vec<&'static str>,
    walks: u64,
    moves: u64,
    longest: usize,
    missed: Vec<&'static str>,
    /// The watched guarantees that no walk exercised.
    not_exercised: Vec<&'static str>,
    broken: Option<BrokenWalk>,
}

/// The violation that a walk found.
#[derive(Serialize)]
struct BrokenWalk {
    guarantee: &'static str,
    walk: u64,
    reason: String,
    story: Vec<String>,
}

impl WalkRow {
    fn of(subject: &dyn ModelCheck, walked: &WalkReport) -> Self {
        // A single path cannot decide liveness.
        let watched = subject
            .watched()
            .iter()
            .filter(|one| !subject.breaks().contains(one) && **one != Guarantee::Progress);
        Self {
            protocol: subject.protocol(),
            about: subject.about(),
            watched: watched.map(|guarantee| guarantee.name()).collect(),
            walks: walked.walks,
            moves: walked.moves,
            longest: walked.longest,
            missed: walked.missed.iter().map(|goal| goal.name()).collect(),
            not_exercised: walked.not_exercised.iter().map(|one| one.name()).collect(),
            broken: walked.broken.as_ref().map(|stumble| BrokenWalk {
                guarantee: stumble.guarantee.name(),
                walk: stumble.walk,
                reason: stumble.reason.clone(),
                story: moves_with_permits(
                    &stumble.story,
                    subject.system().lock.semantics().sharing,
                ),
            }),
        }
    }

    /// Walks that missed a goal or did not exercise a guarantee are inconclusive.
    fn exit(&self) -> Exit {
        match (&self.broken, self.missed.is_empty() && self.not_exercised.is_empty()) {
            (Some(_), _) => Exit::Broken,
            (None, true) => Exit::Fine,
            (None, false) => Exit::Undecided,
        }
    }

    fn text(&self, seed: u64) -> String {
        let Self { protocol, about, walks, moves, longest, .. } = self;
        let mut text = format!(
            "{protocol}: {about}\n  {walks} walks, {moves} steps, longest walk {longest}\n"
        );
        let tried = self.watched.iter().filter(|one| !self.not_exercised.contains(one));
        let watched = tried.copied().collect::<Vec<_>>().join(", ");
        match &self.broken {
            None if watched.is_empty() => {}
            None => text += &format!("  no violations of {watched}\n"),
            Some(BrokenWalk { guarantee, walk, reason, story }) => {
                text +=
                    &format!("  {guarantee} violated in walk {walk} of seed {seed}: {reason}\n");
                for (place, line) in story.iter().enumerate() {
                    text += &format!("  {:>4}  {line}\n", place + 1);
                }
            }
        }
        for guarantee in &self.not_exercised {
            text += &format!("  {guarantee}: NOT exercised\n");
        }
        for goal in &self.missed {
            text += &format!("  goal {goal}: NOT reached\n");
        }
        text + "\n"
    }
}

impl Check {
    /// Runs walks in each configuration that promises a guarantee.
    pub(super) fn run_walks(&self, checks: &[Box<dyn ModelCheck>]) -> Result<Exit, CliError> {
        let json = self.json.as_deref().map(Output::at).transpose()?;
        let stop = Arc::new(AtomicBool::new(false));
        on_ctrl_c(&stop)?;
        let some_hold = |one: &&dyn ModelCheck| {
            one.watched().iter().any(|guarantee| !one.breaks().contains(guarantee))
        };
        let checks: Vec<&dyn ModelCheck> =
            checks.iter().map(AsRef::as_ref).filter(some_hold).collect();
        let most = self.walks.unwrap_or(u64::MAX);
        let walks = WalkLimits { seed: self.seed, max: most, longest: LONGEST };
        let mut report = WalksReport { schema: SCHEMA, seed: self.seed, walks: Vec::new() };
        for (place, subject) in checks.iter().enumerate() {
            let watch = Watch::new(self.quiet, place + 1, checks.len(), subject.protocol())
                .of_walks(self.walk);
            let walk = |progress: &mut dyn FnMut(SearchProgress) -> bool| {
                subject.walk(walks, &mut |walked| {
                    let moves = usize::try_from(walked.moves).unwrap_or(usize::MAX);
                    let depth = walked.longest;
                    let walks = usize::try_from(walked.walks).unwrap_or(usize::MAX);
                    let how_far =
                        SearchProgress { generated: moves, unique: walks, depth, queue: None };
                    progress(how_far)
                })
            };
            let row = WalkRow::of(*subject, &watch.over(walk, &stop));
            output::print(&row.text(self.seed));
            report.walks.push(row);
            if stop.load(Ordering::Relaxed) {
                note(false, "interrupted; no report was written");
                return Ok(Exit::Stopped);
            }
        }
        if let Some(json) = json {
            let text = serde_json::to_string_pretty(&report).expect("a report can be serialized");
            json.write(|file| writeln!(file, "{text}"));
        }
        let walks: u64 = report.walks.iter().map(|row| row.walks).sum();
        let moves: u64 = report.walks.iter().map(|row| row.moves).sum();
        let broke = report.walks.iter().filter(|row| row.broken.is_some()).count();
        let configurations = report.walks.len();
        let end = if broke == 0 { "no violations".to_owned() } else { format!("{broke} VIOLATED") };
        output::print(&format!(
            "{walks} walks with {moves} steps in {configurations} configurations; {end}.\n"
        ));
        Ok(report.walks.iter().map(WalkRow::exit).max().unwrap_or(Exit::Undecided))
    }
}
