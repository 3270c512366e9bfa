//! Everything that Locklab reads from others, one function for each kind: reads an input and uses what
//! can be read. The tests and the fuzz targets call the same ones.

use super::TREE;
use locklab_comparison::suite;
use locklab_contract::contract::{EncodedValue, Erased, Guarantee};
use locklab_contract::id::{NodeId, ServerId};
use locklab_contract::stable_hash::StableHasher;
use locklab_core::spec::linearizable::{Budget, History, LockSemantics, MutexSemantics, check};
use locklab_formats::checks::ModelReport;
use locklab_formats::gate::{Baseline, Tolerances, changes};
use locklab_formats::merge::merge;
use locklab_formats::report::{Report, ReportContext, ReportShard, Seeds};
use locklab_formats::summary::{self, Summary};
use locklab_formats::{html, junit, markdown};
use locklab_history::{ReadOptions, RecordedHistory, read_edn};
use locklab_live::disk::DiskFile;
use locklab_live::{codec, frame};
use locklab_mutation_testing::error::TreeError;
use locklab_mutation_testing::patch::Mutant;
use locklab_mutation_testing::score::Score;
use locklab_scenarios::artifact::Artifact;
use locklab_scenarios::registry::Registry;
use locklab_scenarios::replay_commands::ReplayCommands;
use locklab_scenarios::scenario::{KnownLocks, RunBudget, Scenario};
use locklab_scenarios::{catalogue, promise};
use locklab_sim::Recording;
use locklab_text::terminal::Terminal;
use std::fs;
use std::io::ErrorKind;
use std::path::Path;
use std::sync::LazyLock;
use std::sync::atomic::AtomicBool;

/// Reads an input. An error is what is wrong with it; a panic is a mistake of Locklab.
pub(crate) type Reader = fn(&[u8]) -> Result<(), String>;

macro_rules! readers {
    ($($kind:ident),* $(,)?) => {
        /// All kinds of inputs by their names, with their readers.
        pub(crate) const READERS: &[(&str, Reader)] = &[$((stringify!($kind), $kind as Reader)),*];
    };
}

readers! {
    scenario, run, report, model_report, baseline, summary, mutant, mutation_score, finding,
    schedule, history, edn, frame, disk,
}

/// So many events has a run at the most, so that thousands of them take seconds.
const MAX_EVENTS: u64 = 3_000;

/// In MiB.
const MAX_MEMORY: u64 = 64;

static BUILTIN: LazyLock<Registry> = LazyLock::new(Registry::builtin);

fn text(input: &[u8]) -> Result<&str, String> {
    std::str::from_utf8(input).map_err(|error| error.to_string())
}

/// Returns true for one of so many inputs: what takes long is not done for each.
fn is_one_of(many: u64, input: &[u8]) -> bool {
    StableHasher::hash_of(&input).is_multiple_of(many)
}

/// A lock that a scenario file is for; any, if it is no scenario or for none.
pub(crate) fn lock_for(input: &[u8]) -> &'static str {
    let mut names = BUILTIN.names();
    let first = StableHasher::hash_of(&input) as usize % names.len();
    names.rotate_left(first);
    let read = text(input).ok().and_then(|text| Scenario::from_toml("scenario.toml", text).ok());
    let fits = |name: &&str| {
        let lock = read.as_ref().map(|scenario| (scenario, BUILTIN.build(name, scenario)));
        lock.is_some_and(|(scenario, lock)| lock.is_ok_and(|lock| scenario.is_for(lock.as_ref())))
    };
    names.iter().copied().find(fits).unwrap_or(names[0])
}

fn scenario(input: &[u8]) -> Result<(), String> {
    let read = Scenario::from_toml("scenario.toml", text(input)?);
    let scenario = read.map_err(|why| why.to_string())?;
    let again = Scenario::from_toml("again.toml", &scenario.to_toml());
    assert!(again.is_ok_and(|again| again == scenario), "what was written is not read back");
    for entry in BUILTIN.entries() {
        for promised in entry.build(&scenario).promises() {
            let _ = promise::inside(&promised, &scenario);
        }
    }
    Ok(())
}

fn run(input: &[u8]) -> Result<(), String> {
    let name = lock_for(input);
    let budget = RunBudget { max_events: Some(MAX_EVENTS), max_memory: Some(MAX_MEMORY) };
    let known = KnownLocks::builtin().for_these(&[name]).within(budget);
    let read = Scenario::from_toml_for("scenario.toml", text(input)?, &known);
    let scenario = read.map_err(|why| why.to_string())?;
    let lock = BUILTIN.build(name, &scenario)?;
    if let Some(why) = scenario.why_not_for(lock.as_ref()) {
        return Err(why);
    }
    let outcome = lock.run(&scenario, 1, Recording::Nothing);
    // Only work that is to be done once can be done twice, and only after it was due.
    let is_judged = |one: &Guarantee| outcome.verdicts.contains_key(one);
    assert!(Guarantee::ALL.iter().all(|one| is_judged(one) || *one == Guarantee::NoDoubleRun));
    assert!(scenario.workload.has_jobs() || !is_judged(&Guarantee::NoDoubleRun));
    if is_one_of(16, input) {
        let again = lock.run(&scenario, 1, Recording::Everything);
        assert_eq!(again.hash, outcome.hash, "the same run is another one");
    }
    Ok(())
}

/// The report of a small comparison on these seeds.
pub(crate) fn compared(first: u64, count: u64) -> Report {
    let locks = BUILTIN.only(&["ttl-naive", "ttl", "redlock"]).expect("they are built in");
    let scenarios = ["calm", "gc-pause-past-lease"];
    let scenarios = scenarios.map(|name| catalogue::find(name).expect("it is in the catalogue"));
    let seeds = first..first + count;
    let found = suite::compare(&locks, &scenarios, seeds, &|_| (), &AtomicBool::new(false));
    let (seeds, calls) = (Seeds::all(first, count), ReplayCommands::default());
    let ran = ReportContext { registry: &locks, scenarios: &scenarios, seeds, calls: &calls };
    Report::of(&found, &ran).with_failures(&ran)
}

/// One of the two parts of such a report.
pub(crate) fn part(number: u64) -> Report {
    let shard = ReportShard { number, of: 2, whole: Seeds::all(1, 2) };
    Report { shard: Some(shard), ..compared(number, 1) }
}

/// A report that others are held against.
static COMPARED: LazyLock<Report> = LazyLock::new(|| compared(1, 2));

fn report(input: &[u8]) -> Result<(), String> {
    static OTHER: LazyLock<Report> = LazyLock::new(|| part(2));
    let report = Report::from_json(text(input)?).map_err(|why| why.to_string())?;
    use_up(&report, input);
    if report.shard.is_some() {
        // A part of another tree is a valid report, and is refused here: its scenarios have other texts.
        drop(merge(vec![("one".to_owned(), report), ("other".to_owned(), OTHER.clone())]));
    }
    Ok(())
}

/// Compares a report with itself. Some reports are also written in every format.
fn use_up(report: &Report, input: &[u8]) {
    if is_one_of(16, input) {
        let again = Report::from_json(&report.to_json());
        assert_eq!(again.as_ref(), Ok(report), "what was written is not read back");
        html::report(report);
        junit::junit(report, &[]);
        markdown::markdown(report, &[]);
    }
    let baseline = Baseline::of(report, Tolerances::default());
    match changes(&baseline, report) {
        Ok(found) => assert_eq!(found, Vec::new(), "a report differs from itself"),
        Err(why) => {
            let is_whole = report.shard.is_none() && report.partial.is_none();
            assert!(!is_whole, "a report cannot be held against itself: {why}");
        }
    }
}

fn model_report(input: &[u8]) -> Result<(), String> {
    let found = ModelReport::from_json(text(input)?).map_err(|why| why.to_string())?;
    let mut joined = COMPARED.clone();
    joined.join(found)?;
    use_up(&joined, input);
    Ok(())
}

fn baseline(input: &[u8]) -> Result<(), String> {
    let baseline = Baseline::from_json(text(input)?).map_err(|why| why.to_string())?;
    let again = Baseline::from_json(&baseline.to_json());
    assert_eq!(again.as_ref(), Ok(&baseline), "what was written is not read back");
    changes(&baseline, &COMPARED).map(drop).map_err(|why| why.to_string())
}

fn summary(input: &[u8]) -> Result<(), String> {
    let part = Summary::from_json(text(input)?).map_err(|why| why.to_string())?;
    let again = Summary::from_json(&part.to_json());
    assert_eq!(again.as_ref(), Ok(&part), "what was written is not read back");
    let mut other = part.clone();
    if let Some(shard) = &mut other.shard {
        shard.number = 3_u64.saturating_sub(shard.number);
        summary::merge(vec![("one".to_owned(), part), ("other".to_owned(), other)])?;
    }
    Ok(())
}

fn mutant(input: &[u8]) -> Result<(), String> {
    let mutant = Mutant::parse(text(input)?).map_err(|why| why.to_string())?;
    let mut text_of = |file: &str| {
        let is_lock = file.starts_with("protocols/") && !file.contains("..");
        let text = is_lock.then(|| fs::read_to_string(Path::new(TREE).join(file)).ok()).flatten();
        text.ok_or_else(|| TreeError::io("read", file.as_ref())(ErrorKind::NotFound.into()))
    };
    mutant.changed(&mut text_of).map(drop).map_err(|why| why.to_string())
}

fn mutation_score(input: &[u8]) -> Result<(), String> {
    let score: Score = serde_json::from_slice(input).map_err(|why| why.to_string())?;
    let again = serde_json::to_vec(&score).expect("a score has a form in JSON");
    let again: Score = serde_json::from_slice(&again).expect("what was written is read back");
    assert_eq!(again, score);
    score.page(&Terminal::plain(100));
    Ok(())
}

/// Puts a file in the place of one of an artifact, and plays what can be read.
fn artifact(file: &str, input: &[u8]) -> Result<(), String> {
    let kept = Path::new(TREE).join("scenarios/regressions/ttl-gc-pause-mutual-exclusion");
    let folder = tempfile::tempdir().expect("a folder");
    for name in ["finding.json", "schedule.json", "scenario.toml"] {
        let there = folder.path().join(name);
        if name == file {
            fs::write(there, input).expect("written");
        } else {
            fs::copy(kept.join(name), there).expect("copied");
        }
    }
    let artifact = Artifact::load(folder.path(), &KnownLocks::builtin())?;
    let entry = BUILTIN.entry(&artifact.finding.protocol)?;
    if is_one_of(4, input) && artifact.scenario.is_for(entry.build(&artifact.scenario).as_ref()) {
        artifact.replay(entry, Recording::Nothing);
    }
    Ok(())
}

fn finding(input: &[u8]) -> Result<(), String> {
    artifact("finding.json", input)
}

fn schedule(input: &[u8]) -> Result<(), String> {
    artifact("schedule.json", input)
}

/// Holds a history against two kinds of locks.
fn checked(history: &History) {
    for semantics in ["owner-aware-mutex", "semaphore:2"] {
        let semantics: LockSemantics = semantics.parse().expect("a kind of lock");
        check(history, semantics, Budget { steps: 2_000 });
    }
}

fn history(input: &[u8]) -> Result<(), String> {
    let history = RecordedHistory::read(text(input)?, &ReadOptions::default());
    let history = history.map_err(|why| why.to_string())?.for_checker();
    check(&history, MutexSemantics::FENCED, Budget { steps: 2_000 });
    checked(&history);
    Ok(())
}

fn edn(input: &[u8]) -> Result<(), String> {
    let history = read_edn(text(input)?).map_err(|why| why.to_string())?;
    checked(&history);
    Ok(())
}

/// A lock as live nodes have it, by the first byte of an input, and the rest.
fn erased(input: &[u8]) -> Result<(Erased, &[u8]), String> {
    let (first, rest) = input.split_first().ok_or("it is empty")?;
    let names = BUILTIN.names();
    let lock = BUILTIN.erased(names[usize::from(*first) % names.len()], &Scenario::default())?;
    Ok((lock, rest))
}

/// Reads a frame that comes in at the port of a live node.
fn frame(input: &[u8]) -> Result<(), String> {
    let (lock, payload) = erased(input)?;
    let payload =
        frame::of_datagram(&frame::frame(7, payload), 7).map_err(|why| why.to_string())?;
    let envelope = frame::open::<EncodedValue>(&payload).map_err(|why| why.to_string())?;
    envelope.decode(&lock).map(drop).map_err(|why| why.to_string())
}

/// The file in which a live node keeps its disk.
fn disk(input: &[u8]) -> Result<(), String> {
    let (lock, rest) = erased(input)?;
    let (node, bytes) = rest.split_first().ok_or("it is of no node")?;
    let node = if *node == 0 { NodeId::Server(ServerId(1)) } else { NodeId::Storage };
    let folder = tempfile::tempdir().expect("a folder");
    let path = folder.path().join("disk");
    fs::write(&path, bytes).expect("written");
    let (_, contents) = DiskFile::open(&path).map_err(|why| why.to_string())?;
    let disk = codec::disk_of_records(&lock, node, contents.everything, contents.changes);
    disk.map(drop).map_err(|why| why.to_string())
}
