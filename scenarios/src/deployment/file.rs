//! The `--system` file: a scenario without faults. Only the keys that it sets explicitly are
//! applied.

use crate::gap::Gap;
use crate::scenario::{KnownLocks, Scenario, ScenarioError, source};
use locklab_sim::network::Network;
use std::collections::BTreeMap;
use std::path::Path;
use std::time::Duration;
use toml::Spanned;
use toml::de::{DeTable, DeValue};

/// A key, and the function that copies its value from the second scenario to the first.
type Key = (&'static str, fn(&mut Scenario, &Scenario));

macro_rules! keys {
    ($($table:ident $(. $field:ident)?),* $(,)?) => {
        &[$((concat!(stringify!($table) $(, ".", stringify!($field))?), |to, from| {
            to.$table$(.$field)?.clone_from(&from.$table$(.$field)?);
        })),*]
    };
}

/// The keys that every command uses, besides `network` and `lock`.
const ENVIRONMENT: &[Key] = keys![
    servers,
    server,
    sync_time,
    storage_sync_time,
    service_time,
    group_commit,
    after_pause,
    workload.retry,
    workload.storage_timeout,
    workload.works_on,
];

/// The keys that describe the clients and their jobs, which a search chooses itself.
const TRAFFIC: &[Key] = keys![
    clients,
    client,
    fencing,
    workload.hold,
    workload.think,
    workload.arrivals,
    workload.sections,
    workload.locks,
    workload.choice,
    workload.locks_at_once,
    workload.order,
    workload.depth,
    workload.reads,
    workload.upgrades,
    workload.downgrades,
    workload.purpose,
    workload.asks_owner,
    workload.skips_locked,
    workload.aged,
];

/// What a command does with a deployment, which decides the keys that it can use.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Usage {
    /// It runs given scenarios.
    Scenarios,
    /// It searches the rows of the comparison.
    Table,
    /// It searches for the limits of many locks or leases, of which some may not suit the deployment.
    Limits,
    /// It measures throughput.
    Load,
}

impl Usage {
    /// Returns the reason if the command chooses the value of this key itself.
    fn why_chosen(self, key: &str) -> Option<&'static str> {
        match (self, key) {
            (_, "workload.hold") => None,
            (Self::Table | Self::Limits, "fencing") => {
                Some("`compare` shows both cases, `lease` assumes none, and `choose` has `--fence`")
            }
            (Self::Table | Self::Limits, _) if is_in(TRAFFIC, key) => {
                Some("a search chooses its own clients and requests, on one lock")
            }
            (Self::Load, "workload.think" | "workload.arrivals") => {
                Some("`--rate` sets the arrivals")
            }
            _ => None,
        }
    }

    /// Returns the reason if the results do not cover what this key asks for.
    fn why_ignored(key: &str) -> Option<&'static str> {
        match key {
            "name" | "about" | "source" | "lock" | "workload" => None,
            _ if key.starts_with("network") || is_in(ENVIRONMENT, key) || is_in(TRAFFIC, key) => {
                None
            }
            _ => Some("it describes a test, and belongs in a scenario file"),
        }
    }
}

fn is_in(keys: &[Key], key: &str) -> bool {
    keys.iter().any(|(name, _)| *name == key)
}

/// A file that describes a deployment.
#[derive(PartialEq, Eq, Debug)]
pub struct SystemFile {
    path: String,
    scenario: Scenario,
    /// The line of each key that it sets, such as `workload.hold`.
    lines: BTreeMap<String, usize>,
}

impl SystemFile {
    /// Reads a file for these locks. It needs no `name`.
    ///
    /// # Errors
    ///
    /// If it is not a valid scenario, or has a fault.
    pub fn load(path: &str, locks: &KnownLocks<'_>) -> Result<Self, ScenarioError> {
        let source = source::Source::read(Path::new(path), "pass the path of a TOML file")?;
        let mut document = source.document()?;
        if let Some((key, _)) = document.get_ref().get_key_value("fault") {
            let help = "move the faults to a scenario file, and pass that to `run` or `--scenario`";
            return Err(source.error(key.span(), "a system file cannot have faults", help));
        }
        let mut lines = BTreeMap::new();
        find_keys(document.get_ref(), "", &mut |key, at| lines.extend([(key, source.line(at))]));
        let name = Spanned::new(0..0, DeValue::String("system".into()));
        document.get_mut().insert(Spanned::new(0..0, "name".into()), name);
        // The settings must be checked for every lock that will get them.
        document.get_mut().remove("protocols");
        Ok(Self { path: path.to_owned(), scenario: source.lenient(document, locks)?, lines })
    }

    /// The path, as it was given.
    pub fn path(&self) -> &str {
        &self.path
    }

    /// The contents, with defaults for the keys that it does not set.
    pub fn scenario(&self) -> &Scenario {
        &self.scenario
    }

    /// Returns true if it sets this key.
    pub fn sets(&self, key: &str) -> bool {
        self.lines.contains_key(key)
    }

    /// Returns a warning for each key that a command cannot use.
    pub fn warnings(&self, usage: Usage) -> Vec<String> {
        let mut keys = Vec::from_iter(&self.lines);
        keys.sort_by_key(|(_, line)| **line);
        let warning = |(key, line): (&String, &usize)| {
            let why = usage.why_chosen(key).or(Usage::why_ignored(key))?;
            Some(format!("{}:{line}: `{key}` has no effect here: {why}", self.path))
        };
        keys.into_iter().filter_map(warning).collect()
    }

    /// Returns a gap for each key that a command neither uses nor chooses itself.
    pub fn ignored_settings(&self) -> Vec<Gap> {
        let keys = self.lines.keys().filter(|key| Usage::why_ignored(key).is_some());
        let gap = |key: &String| Gap::IgnoredSetting {
            source: self.path.clone(),
            key: key.clone(),
            locks: Vec::new(),
        };
        keys.map(gap).collect()
    }

    pub(super) fn network(&self) -> Option<&Network> {
        self.sets("network").then_some(&self.scenario.network)
    }

    /// The longest job.
    pub(super) fn job(&self) -> Option<Duration> {
        self.sets("workload.hold").then_some(self.scenario.workload.hold.longest)
    }

    pub(super) fn set_environment(&self, scenario: &mut Scenario) {
        self.copy(ENVIRONMENT, scenario);
        scenario.lock.prefer_product_timeouts();
        scenario.lock = scenario.lock.with(&self.scenario.lock.for_locks_of(scenario));
    }

    pub(super) fn set_traffic(&self, scenario: &mut Scenario) {
        self.copy(TRAFFIC, scenario);
    }

    fn copy(&self, keys: &[Key], scenario: &mut Scenario) {
        for (_, copy) in keys.iter().filter(|(name, _)| self.sets(name)) {
            copy(scenario, &self.scenario);
        }
    }
}

/// Reports the keys of a table with their offsets, and those in the workload and the network.
fn find_keys(table: &DeTable<'_>, prefix: &str, found: &mut dyn FnMut(String, usize)) {
    for (key, value) in table {
        let name = format!("{prefix}{}", key.get_ref());
        if ["workload", "network", "network.link"].contains(&&*name) {
            let values = value.get_ref().as_array().into_iter().flatten().chain([value]);
            for inner in values.filter_map(|value| value.get_ref().as_table()) {
                find_keys(inner, &format!("{name}."), found);
            }
        }
        found(name, key.span().start);
    }
}
