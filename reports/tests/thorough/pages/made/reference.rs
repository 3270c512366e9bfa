//! The reference of scenario files, guarantees, events and exit codes, from the types.

use super::super::TREE;
use super::super::source_docs::{Member, members};
use super::{code, table};
use crate::program::{command, stdout};
use locklab_contract::goal::Goal;
use locklab_scenarios::scenario::{DURATIONS, Scenario, numbers};
use locklab_sim::fault::{FaultGroup, FaultSpec, TARGET_NAMES};
use std::path::{Path, PathBuf};

const SCENARIO: &str = "scenarios/src/scenario.rs";
const WORKLOAD: &str = "protocols/contract/src/application/workload.rs";
const NETWORK: &str = "sim/src/network.rs";

/// The descriptions of the keys that the page of faults explains once, at its top.
const COMMON_FAULT_KEYS: [&str; 4] = [
    "The affected nodes.",
    "The senders of the messages.",
    "The receivers of the messages.",
    "How long the fault lasts.",
];

/// A part of the reference by its name.
///
/// # Panics
///
/// If there is none of that name.
pub(super) fn part(name: &str) -> String {
    match name {
        "scenario" => keys(SCENARIO, "Scenario", ""),
        "client" => words("scenarios/src/scenario/nodes.rs", "ClientSettings", "key"),
        "workload" => keys(WORKLOAD, "Workload", "workload"),
        "network" => keys(NETWORK, "Network", "network") + "\n" + &words(NETWORK, "Link", "key"),
        "delays" => words("sim/src/network/delay.rs", "Delay", "delay"),
        "faults" => faults(),
        "targets" => targets(),
        "events" => words("protocols/contract/src/contract/event.rs", "Trigger", "event"),
        "guarantees" => guarantees(),
        "goals" => {
            let rows = Goal::ALL.iter().map(|goal| [code(goal.name()), goal.about().to_owned()]);
            table(["goal", "meaning"], rows)
        }
        "verdicts" => words(SCENARIO, "ExpectedVerdict", "verdict"),
        "exit-codes" => exit_codes(),
        "commands" => commands(),
        _ => panic!("nothing is made that is called `{name}`"),
    }
}

/// The members of an item, with their documentation.
fn words(file: &str, item: &str, head: &str) -> String {
    let rows = members(file, item).into_iter().map(|member| {
        let fields = member.fields.iter();
        let fields =
            fields.map(|field| format!(" {}: {}", code(&with_min_first(&field.name)), field.about));
        [code(&member.name), member.about.clone() + &fields.collect::<String>()]
    });
    table([head, "meaning"], rows)
}

/// The targets of faults, with the names that files have for them.
fn targets() -> String {
    let targets = members("sim/src/target.rs", "Target");
    assert_eq!(targets.len(), TARGET_NAMES.len());
    let rows = TARGET_NAMES.iter().zip(targets).map(|(name, target)| {
        assert!(name.starts_with(&target.name), "{name} is not {}", target.name);
        [code(name), target.about]
    });
    table(["target", "meaning"], rows)
}

/// The keys of a table of a scenario file.
fn keys(file: &str, item: &str, within: &str) -> String {
    let usual = Scenario::default().to_toml();
    let usual: toml::Table = toml::from_str(&usual).expect("a scenario is TOML");
    let usual = match usual.get(within) {
        Some(toml::Value::Table(table)) => table.clone(),
        _ => usual,
    };
    let rows = members(file, item).into_iter().filter_map(|member| {
        let key = match member.name.as_str() {
            "faults" => "fault",
            "sometimes_of" | "own" | "script" => return None,
            "most_events" => "max_events",
            "most_memory" => "max_memory",
            key => key,
        };
        let path = if within.is_empty() { key.to_owned() } else { format!("{within}.{key}") };
        let takes = takes(&path, &member);
        let default = match usual.get(key).or_else(|| usual.get(&member.name)) {
            _ if key == "name" => "required".to_owned(),
            Some(value) if takes != "a table" => code(&with_min_first(&value.to_string())),
            _ => String::new(),
        };
        Some([code(key), member.about.clone(), takes, default])
    });
    table(["key", "meaning", "values", "default"], rows)
}

/// Reorders a range, whose keys TOML sorts by name.
fn with_min_first(text: &str) -> String {
    let reordered = text.split_once("max = ").and_then(|(start, rest)| {
        let (max, rest) = rest.split_once(", min = ")?;
        let (min, end) = rest.split_once(" }")?;
        Some(format!("{start}min = {min}, max = {max} }}{end}"))
    });
    reordered.unwrap_or_else(|| text.to_owned())
}

/// The values of a key.
fn takes(path: &str, member: &Member) -> String {
    if let Some(number) = numbers().find(|number| number.path == path) {
        return format!("{} to {}", number.min, number.max);
    }
    if let Some(duration) = DURATIONS.iter().find(|duration| duration.path == path) {
        let span = if member.of == "Span" { ", or `{ min, max }`" } else { "" };
        return format!("a duration from {} to {}{span}", duration.min, duration.max);
    }
    let words = |file, item| {
        let values = members(file, item).into_iter().map(|value| code(&value.name));
        values.collect::<Vec<_>>().join(", ")
    };
    match member.of.as_str() {
        "String" => "text".to_owned(),
        "bool" => "`true`, `false`".to_owned(),
        "u32" => "an integer".to_owned(),
        "Duration" => "a duration".to_owned(),
        "Arrivals" => {
            "`closed`, or `{ fixed = TIME }`, `{ poisson = TIME }` or `{ scheduled = TIME }`"
                .to_owned()
        }
        "Option<Topology>" => "a table".to_owned(),
        "SignedDuration" => "a duration with a sign: `+11s`, `-11s`".to_owned(),
        "FaultDuration" => "a duration, `heal`, `ever`".to_owned(),
        "Delay" => "a delay".to_owned(),
        "Targets" => "targets".to_owned(),
        "Vec<Targets>" => "a list of targets".to_owned(),
        "BTreeSet<String>" => "a list of names".to_owned(),
        "LockDistribution" | "LockOrder" => words(WORKLOAD, &member.of),
        "Option<Purpose>" => words("protocols/contract/src/application/purpose.rs", "Purpose"),
        "Fencing" => words("protocols/contract/src/contract/fencing.rs", "Fencing"),
        "Transport" => words(NETWORK, "Transport"),
        "AfterPause" => words("sim/src/after_pause.rs", "AfterPause"),
        "DiskLoss" => words("sim/src/fault/does.rs", "DiskLoss"),
        "Option<Call>" => words("sim/src/fault/kinds/cancel.rs", "Call"),
        "Option<ResetEnds>" => words("sim/src/fault/kinds/cut.rs", "ResetEnds"),
        "Option<PartitionShape>" => words("sim/src/fault/does.rs", "PartitionShape"),
        "Vec<Link>" | "Vec<Fault>" => "tables".to_owned(),
        "LockSettings" | "Workload" | "Network" => "a table".to_owned(),
        of if of.starts_with("BTree") => "a table".to_owned(),
        of => panic!("say what `{path}` takes, which is a {of}"),
    }
}

/// All kinds of faults, with their keys and an example that is in use.
fn faults() -> String {
    let scenarios = scenario_files();
    let mut text = String::new();
    for group in FaultGroup::ALL {
        text += &format!("## {}\n\n", group.heading());
        for kind in FaultSpec::ALL.iter().filter(|kind| kind.group == group) {
            let (file, item) = type_of(kind.name);
            let (common, own): (Vec<Member>, Vec<Member>) = members(&file, &item)
                .into_iter()
                .partition(|member| COMMON_FAULT_KEYS.contains(&member.about.as_str()));
            let has_own = !own.is_empty();
            let rows = own.into_iter().map(|member| {
                let takes = takes(&format!("fault.{}.{}", kind.name, member.name), &member);
                [code(&member.name), member.about, takes]
            });
            let example = scenarios.iter().find_map(|text| example(text, kind.name));
            let example = example.unwrap_or_else(|| panic!("no scenario has a `{}`", kind.name));
            text += &format!("### `{}`\n\n{}", kind.name, sentence(kind.about));
            if !common.is_empty() {
                let names = Vec::from_iter(common.iter().map(|member| code(&member.name)));
                text += &format!(" Common keys: {}.", names.join(", "));
            }
            text += "\n\n";
            if has_own {
                text += &table(["key", "meaning", "values"], rows);
                text += "\n";
            }
            text += &format!("```toml\n{example}\n```\n\n");
        }
    }
    text
}

/// The file and the type of a kind of fault.
fn type_of(kind: &str) -> (String, String) {
    let file = format!("sim/src/fault/kinds/{}.rs", kind.replace('-', "_"));
    let text = super::super::source_docs::source(&file);
    let of = text.split_once("impl FaultKind for ").and_then(|(_, rest)| rest.split_once(' '));
    (file, of.expect("it is a kind of fault").0.to_owned())
}

fn sentence(text: &str) -> String {
    let mut letters = text.chars();
    let first = letters.next().map(|first| first.to_uppercase().to_string()).unwrap_or_default();
    format!("{first}{}.", letters.as_str())
}

/// The shortest way to write a fault of a kind that a scenario has.
fn example(scenario: &str, kind: &str) -> Option<String> {
    let faults = scenario.split("\n\n").filter(|part| part.starts_with("[[fault]]"));
    let key = format!("\n{kind} = ");
    let mut fitting: Vec<&str> = faults.filter(|fault| fault.contains(&key)).collect();
    fitting.sort_by_key(|fault| fault.len());
    fitting.first().map(|fault| fault.trim().to_owned())
}

/// The texts of the scenarios of the catalogue, in the order of their names, and after them of those of the locks.
fn scenario_files() -> Vec<String> {
    let tree = Path::new(TREE);
    let locks = super::lock_folders().into_iter();
    let locks = locks.map(|lock| super::lock_directory(&lock).join("scenarios"));
    let folders = std::iter::once(tree.join("scenarios/catalogue")).chain(locks);
    let folders = folders.chain([tree.join("scenarios/catalogue-async")]);
    let mut texts = Vec::new();
    for folder in folders {
        let entries = std::fs::read_dir(folder).into_iter().flatten();
        let mut files: Vec<PathBuf> =
            entries.map(|entry| entry.expect("it can be read").path()).collect();
        files.retain(|file| !file.ends_with("Cargo.toml") && !file.ends_with("lib.rs"));
        files.sort_unstable();
        texts.extend(files.iter().map(|file| std::fs::read_to_string(file).expect("it is text")));
    }
    texts
}

fn guarantees() -> String {
    let rows = locklab_contract::contract::Guarantee::ALL.iter().map(|guarantee| {
        let [about, shared] = [guarantee.about(), guarantee.about_sharing()].map(str::to_owned);
        [code(guarantee.name()), about, shared]
    });
    table(["guarantee", "meaning", "with modes or permits"], rows)
}

fn exit_codes() -> String {
    let rows = members("reports/formats/src/exit.rs", "Exit").into_iter().map(|exit| {
        let (number, meaning) = exit.about.split_once(": ").expect("the number stands first");
        (number.parse::<u8>().expect("a number"), sentence(meaning.trim_end_matches('.')))
    });
    let mut rows: Vec<(u8, String)> = rows.collect();
    rows.sort_unstable();
    table(["exit code", "meaning"], rows.into_iter().map(|(code, means)| [code.to_string(), means]))
}

/// Returns the usage, the purpose and the names of the options of each command.
fn commands() -> String {
    let help = |arguments: &[&str]| {
        let mut command = command(arguments);
        stdout(&command.env_remove("CARGO_PKG_NAME").output().expect("the binary runs"))
    };
    let all = help(&["--help"]);
    let (commands, _) = all.split_once("\nOptions:").expect("the options follow the commands");
    let names = commands.lines().filter_map(|line| line.strip_prefix("  ")?.split(' ').next());
    let rows = names.map(|name| {
        let text = help(&[name, "--help"]);
        let purpose = text.lines().next().expect("the help begins with the purpose");
        let usage = text.lines().find_map(|line| line.strip_prefix("Usage: locklab "));
        let usage = usage.expect("the help shows the usage").replace(" [OPTIONS]", "");
        // A long option begins in the seventh column, after the place of a short one.
        let words = text.lines().filter_map(|line| line.get(6..)?.split(' ').next());
        let options = words.filter(|word| word.starts_with("--") && *word != "--help");
        [code(&usage), purpose.to_owned(), Vec::from_iter(options.map(code)).join(", ")]
    });
    table(["command", "purpose", "options"], rows)
}
