//! Valid inputs of every kind, as Locklab and others write them.

use super::TREE;
use super::nodes::{disk_file, first_steps};
use super::readers::{compared, part};
use crate::program::command;
use locklab_contract::id::NodeId;
use locklab_formats::checks::ModelReport;
use locklab_formats::gate::{Baseline, Tolerances};
use locklab_mutation_testing::patch::Mutant;
use locklab_mutation_testing::score::{ControlTrial, MutantRow, Score};
use locklab_mutation_testing::trial::Trial;
use locklab_scenarios::catalogue;
use locklab_scenarios::registry::Registry;
use locklab_scenarios::scenario::Scenario;
use std::path::{Path, PathBuf};

/// The valid inputs for a reader.
pub(crate) fn inputs_of(kind: &str) -> Vec<Vec<u8>> {
    match kind {
        "scenario" | "run" => {
            let files = catalogue::files().into_iter().map(|file| file.text.into());
            files.chain(catalogue::all().iter().map(|one| Scenario::to_toml(one).into())).collect()
        }
        "report" => {
            let mut joined = compared(1, 2);
            let found = ModelReport::from_json(&model_report()).expect("a report");
            joined.join(found).expect("it joins");
            [compared(1, 2), part(1), joined].map(|report| report.to_json().into()).to_vec()
        }
        "model_report" => vec![model_report().into()],
        "baseline" => vec![Baseline::of(&compared(1, 2), Tolerances::default()).to_json().into()],
        "summary" => {
            let search = ["search", "--protocol", "ttl", "--runs", "20", "--shard", "1/2"];
            vec![written(&search).into()]
        }
        "mutant" => patches(),
        "mutation_score" => vec![mutation_score().into()],
        "finding" => kept().iter().map(|folder| read(&folder.join("finding.json"))).collect(),
        "schedule" => vec![read(&kept()[0].join("schedule.json"))],
        "history" => files("protocols/history/tests/histories", "jsonl"),
        "edn" => files("protocols/history/tests/histories", "edn"),
        "frame" | "disk" => of_nodes(kind),
        other => panic!("nobody knows what a valid {other} is"),
    }
}

fn read(path: &Path) -> Vec<u8> {
    std::fs::read(path).unwrap_or_else(|error| panic!("{}: {error}", path.display()))
}

/// The entries of a folder of the repository, in the order of their names.
fn entries(folder: &str) -> Vec<PathBuf> {
    let entries = Path::new(TREE).join(folder).read_dir().expect("a folder");
    let mut entries: Vec<PathBuf> = entries.map(|entry| entry.expect("one").path()).collect();
    entries.sort();
    entries
}

fn files(folder: &str, ending: &str) -> Vec<Vec<u8>> {
    let mut files = entries(folder);
    files.retain(|file| file.extension().is_some_and(|extension| extension == ending));
    files.iter().map(|file| read(file)).collect()
}

/// The artifacts that are kept.
fn kept() -> Vec<PathBuf> {
    let mut kept = entries("scenarios/regressions");
    kept.retain(|folder| folder.join("finding.json").is_file());
    kept
}

/// Returns what a command writes for programs.
fn written(arguments: &[&str]) -> String {
    let folder = tempfile::tempdir().expect("a folder");
    let file = folder.path().join("written.json");
    let mut command = command(arguments);
    command.args(["--quiet", "--json"]).arg(&file).current_dir(folder.path());
    command.output().expect("the binary runs");
    std::fs::read_to_string(&file).expect("it was written")
}

fn model_report() -> String {
    written(&["check", "ttl-naive"])
}

fn patches() -> Vec<Vec<u8>> {
    let families = locklab_protocols::locks::FAMILIES
        .iter()
        .copied()
        .filter_map(locklab_protocols::locks::directory);
    let folders = families.map(|family| format!("{family}/mutants"));
    let folders = folders.filter(|folder| std::path::Path::new(TREE).join(folder).is_dir());
    folders.flat_map(|folder| files(&folder, "patch")).collect()
}

fn mutation_score() -> String {
    let patch = String::from_utf8(patches().swap_remove(0)).expect("text");
    let mutant = Mutant::parse(&patch).expect("a patch");
    let (program, key) = ("target/mutants/1".to_owned(), "0123456789abcdef".to_owned());
    let row = MutantRow::of(&mutant, Trial::default(), program, key.clone());
    let control = ControlTrial { name: "ttl".to_owned(), trial: Trial::default(), key };
    Score::of(vec![row], vec![control], 1).to_json()
}

/// Of each lock some frames, or the disks of a server and of the storage; before them stand the number
/// of the lock and, for a disk, of the kind of node.
fn of_nodes(kind: &str) -> Vec<Vec<u8>> {
    let builtin = Registry::builtin();
    let mut inputs = Vec::new();
    for (number, name) in (0_u8..).zip(builtin.names()) {
        let seen = first_steps(builtin.erased(name, &Scenario::default()).expect("on the shelf"));
        if kind == "frame" {
            let some = seen.frames.iter().step_by(9);
            inputs.extend(some.map(|payload| [&[number], &payload[..]].concat()));
            continue;
        }
        for (node, records) in &seen.disks {
            let kind = match node {
                NodeId::Server(_) => 0,
                NodeId::Storage => 1,
                NodeId::Client(_) => continue,
            };
            inputs.push([&[number, kind], &disk_file(records)[..]].concat());
        }
    }
    inputs
}
