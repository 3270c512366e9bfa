//! `locklab list`: lists locks, scenarios, guarantees, faults, goals and settings.

use crate::error::CliError;
use crate::output;
use clap::{Args, ValueEnum};
use locklab_contract::family::{Description, Setting};
use locklab_contract::goal::Goal;
use locklab_formats::exit::Exit;
use locklab_scenarios::registry::RegisteredLock;
use locklab_scenarios::scenario::{COMMON, DURATIONS, DurationBounds, numbers};
use locklab_scenarios::{catalogue, program};
use locklab_sim::bounds::NumberBounds;
use locklab_sim::fault::FaultSpec;
use locklab_test_report::GuaranteeName;
use locklab_text::terminal::{Terminal, TextStyle};
use serde::Serialize;

/// Lists locks, scenarios and other built-in items.
#[derive(Args, Debug)]
#[command(arg_required_else_help = true)]
pub(crate) struct List {
    /// What to list
    what: ListKind,
    /// With `settings`, list only the settings of this lock
    lock: Option<String>,
    /// Print JSON
    #[arg(long)]
    json: bool,
}

#[derive(Clone, Copy, ValueEnum, Debug)]
enum ListKind {
    /// Available locks
    #[value(name = "locks", aliases = ["protocol", "protocols", "lock"])]
    Protocols,
    /// The products that have a profile
    #[value(aliases = ["product", "profiles"])]
    Products,
    /// Built-in scenarios
    #[value(alias = "scenario")]
    Scenarios,
    /// Guarantees that Locklab checks
    #[value(alias = "guarantee")]
    Guarantees,
    /// Faults that a scenario can inject
    #[value(alias = "fault")]
    Faults,
    /// Coverage goals: events that a scenario can require in at least one run
    #[value(alias = "goal")]
    Goals,
    /// Scenario and lock settings, with valid values and defaults
    #[value(alias = "setting")]
    Settings,
}

#[derive(Serialize)]
struct Listed {
    name: String,
    about: String,
}

impl List {
    pub(super) fn run(&self, terminal: &Terminal) -> Result<Exit, CliError> {
        let listed = match (self.what, &self.lock) {
            (ListKind::Settings, lock) => settings(lock.as_deref())?,
            (what, None) => what.listed(),
            (_, Some(lock)) => {
                let wrong =
                    format!("unexpected argument `{lock}`: only `list settings` accepts a lock");
                return Err(CliError::Asked(wrong));
            }
        };
        let text = if self.json {
            let mut text = serde_json::to_string_pretty(&listed).expect("names can be serialized");
            text.push('\n');
            text
        } else if let (Some(lock), []) = (&self.lock, &listed[..]) {
            format!("`{lock}` has no settings\n")
        } else {
            let widest = listed.iter().map(|one| one.name.len()).max().unwrap_or(0);
            let line = |one: &Listed| {
                // Colours are applied after wrapping, so that they do not count as width.
                let line =
                    terminal.wrap(&format!("{:widest$}  {}", one.name, one.about), widest + 2);
                let (name, rest) = line.split_at(one.name.len());
                format!("{}{}\n", terminal.paint(TextStyle::Bold, name), rest.trim_end())
            };
            listed.iter().map(line).collect()
        };
        output::print(&text);
        if matches!(self.what, ListKind::Protocols) && !self.json {
            output::tell("note: `list products` shows more product profiles; each works as a lock");
        }
        Ok(Exit::Fine)
    }
}

impl ListKind {
    fn listed(self) -> Vec<Listed> {
        let listed = |name: &str, about: &str| Listed { name: name.into(), about: about.into() };
        match self {
            Self::Protocols => {
                let builtin = program::locks();
                let entries = builtin.entries().iter();
                entries.map(with_aliases).collect()
            }
            Self::Products => {
                // Of the many combinations with deployments, only those with a name of their own.
                let is_listed = |lock: &&RegisteredLock| {
                    let has_alias = !lock.description().also_called.is_empty();
                    lock.product().is_some_and(|one| one.deployment().is_none() || has_alias)
                };
                let all = program::locks().entries().iter().chain(program::locks().products());
                let mut products: Vec<Listed> = all.filter(is_listed).map(with_status).collect();
                products.sort_by(|a, b| a.name.cmp(&b.name));
                products
            }
            Self::Scenarios => {
                let all = [catalogue::all(), program::locks().async_scenarios()].concat();
                all.iter().map(|scenario| listed(&scenario.name, &scenario.about)).collect()
            }
            Self::Guarantees => {
                GuaranteeName::all().map(|one| listed(&one.to_string(), &one.about())).collect()
            }
            Self::Faults => {
                FaultSpec::ALL.iter().map(|kind| listed(kind.name, kind.about)).collect()
            }
            Self::Goals => Goal::ALL.iter().map(|one| listed(one.name(), one.about())).collect(),
            Self::Settings => settings(None).unwrap_or_default(),
        }
    }
}

fn with_status(product: &RegisteredLock) -> Listed {
    let Listed { name, about } = with_aliases(product);
    let is_measured = locklab_limits::limits::measured::of(&name).is_some();
    let about = format!("{about} [{}]", if is_measured { "measured" } else { "derived" });
    Listed { name, about }
}

fn with_aliases(lock: &RegisteredLock) -> Listed {
    let about = match &lock.description().also_called[..] {
        [] => lock.about().to_owned(),
        names => format!("{} (also: {})", lock.about(), names.join(", ")),
    };
    Listed { name: lock.name().to_owned(), about }
}

/// Returns the settings of one lock, or else those of scenarios and of all locks.
fn settings(lock: Option<&str>) -> Result<Vec<Listed>, CliError> {
    let builtin = program::locks();
    if let Some(lock) = lock {
        let entry = builtin.entry(lock).map_err(CliError::asked)?;
        let settings = entry.description().settings.iter();
        return Ok(settings.map(|setting| described(setting, &setting.default, "")).collect());
    }
    let locks: Vec<&Description> =
        builtin.entries().iter().map(|entry| entry.description()).collect();
    let all = locks.iter().flat_map(|lock| lock.settings.iter());
    let mut keys: Vec<&str> = all.map(|setting| setting.key.as_str()).collect();
    keys.sort_unstable();
    keys.dedup();
    let of_locks = keys.into_iter().flat_map(|key| of_key(key, &locks));
    let of_scenarios = numbers().map(number).chain(DURATIONS.into_iter().map(duration));
    Ok(of_scenarios.chain(of_locks).collect())
}

/// Describes a numeric key outside `[lock]`.
fn number(bounds: NumberBounds) -> Listed {
    let NumberBounds { path, about, min, max } = bounds;
    let values = match (path.ends_with("percent"), min) {
        (true, 0) => format!("a percentage from 0 to {max}"),
        (true, _) => format!("a percentage above 0 and at most {max}"),
        (false, _) => format!("an integer from {min} to {max}"),
    };
    let about = format!("{about} Values: {values}.");
    Listed { name: path.to_owned(), about }
}

/// Describes a duration key outside `[lock]`.
fn duration(bounds: DurationBounds) -> Listed {
    let DurationBounds { path, about, min, max } = bounds;
    let about = format!("{about} Values: a duration from {min} to {max}.");
    Listed { name: path.to_owned(), about }
}

/// Returns one entry for each group of locks in which a key has the same meaning.
fn of_key(key: &str, locks: &[&Description]) -> Vec<Listed> {
    let mut groups: Vec<(&Setting, Vec<&str>, Vec<String>)> = Vec::new();
    for lock in locks {
        let Some(setting) = lock.settings.iter().find(|setting| setting.key == key) else {
            continue;
        };
        let same = |(other, _, _): &&mut (&Setting, Vec<&str>, Vec<String>)| {
            (&other.about, &other.values) == (&setting.about, &setting.values)
        };
        match groups.iter_mut().find(same) {
            Some((_, names, defaults)) => {
                names.push(lock.name);
                defaults.push(setting.default.clone());
            }
            None => groups.push((setting, vec![lock.name], vec![setting.default.clone()])),
        }
    }
    let common = if COMMON.contains(&key) { "; `[lock]` sets it for all locks" } else { "" };
    let listed = groups.into_iter().map(|(setting, names, mut defaults)| {
        defaults.dedup();
        described(
            setting,
            &defaults.join(", "),
            &format!(" Applies to {}{common}.", names.join(", ")),
        )
    });
    listed.collect()
}

fn described(setting: &Setting, default: &str, rest: &str) -> Listed {
    let Setting { key, about, values, .. } = setting;
    Listed {
        name: key.clone(),
        about: format!("{about} Values: {values}; default: {default}.{rest}"),
    }
}
