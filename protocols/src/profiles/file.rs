//! The file formats of profiles and deployments.

use serde::Deserialize;
use std::collections::BTreeMap;
use toml::{Table, Value};

/// Lock settings by key, each with its source.
pub type SourcedSettings = BTreeMap<String, SourcedValue>;

/// The value of a lock setting, and where it comes from.
#[derive(Clone, PartialEq, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct SourcedValue {
    /// The value, as in the `[lock]` table of a scenario.
    pub value: serde_json::Value,
    /// The code or documentation that specifies it.
    pub source: String,
}

/// A client library and server at a stated version, and how to simulate them.
#[derive(Clone, PartialEq, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Profile {
    /// The name in commands and reports: the file's name.
    #[serde(skip)]
    pub name: String,
    /// A one-line description. Defaults to the algorithm's.
    pub about: Option<String>,
    /// Other accepted names.
    #[serde(default)]
    pub aliases: Vec<String>,
    /// The built-in lock that imitates the product.
    pub algorithm: String,
    /// The servers that it can run on. Defaults to the algorithm's.
    pub runs_on: Option<Vec<String>>,
    /// The client library, its version, and how it is used.
    pub library: String,
    /// The server, its version and its configuration.
    pub server: String,
    /// Whether product tables include it without being asked to.
    #[serde(default)]
    pub compared: bool,
    /// False if it only places a long-lived worker, and cannot be acquired per operation.
    #[serde(default = "default_per_operation")]
    pub per_operation: bool,
    /// A gap or assumption that can change a verdict, printed with every result. Empty if none.
    #[serde(default)]
    pub missing: String,
    /// Other known differences between the simulation and the product.
    #[serde(default)]
    pub differences: Vec<String>,
    /// The code and documentation that the profile is based on.
    pub sources: Vec<String>,
    /// The settings that make the algorithm behave like the product.
    #[serde(default)]
    pub settings: SourcedSettings,
    /// The product's default timeouts. They apply only on request; see [`super::TIMEOUTS`].
    #[serde(default)]
    pub timeouts: SourcedSettings,
    /// How to simulate it with a replica, if that is possible.
    pub replicated: Option<Replicated>,
    /// How the real product behaves.
    pub behavior: Behavior,
    /// Known bugs, by version.
    #[serde(default)]
    pub bugs: Vec<KnownBug>,
    /// Products without a profile for which this is the closest one, each with the reason.
    #[serde(default)]
    pub closest_to: BTreeMap<String, String>,
}

fn default_per_operation() -> bool {
    true
}

/// What changes when a product runs on a primary with a replica.
#[derive(Clone, PartialEq, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Replicated {
    /// The built-in lock to use instead of the profile's.
    pub algorithm: Option<String>,
    /// Additional settings.
    #[serde(default)]
    pub settings: SourcedSettings,
    /// As [`Profile::missing`].
    #[serde(default)]
    pub missing: String,
}

/// The questions that every profile answers.
#[derive(Clone, PartialEq, Eq, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Behavior {
    /// How long does a lock last, and by whose clock?
    pub lease: String,
    /// Is the holder notified of a loss, when, and does its work stop?
    pub loss: String,
    /// Is the lease renewed, how often, and what happens after a failed renewal?
    pub renewal: String,
    /// Can the application get a fencing token, and how?
    pub token: String,
    /// How do waiters wait?
    pub waiting: String,
    /// What does the stock server persist, and what survives a failover?
    pub persistence: String,
}

/// A bug in some versions of a product.
#[derive(Clone, PartialEq, Eq, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct KnownBug {
    /// The affected versions.
    pub versions: String,
    /// What goes wrong.
    pub what: String,
    /// The report or fix.
    pub source: String,
    /// The ID of the mutant that reproduces it.
    pub mutant: Option<String>,
}

/// A way to run a product's servers.
#[derive(Clone, PartialEq, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Deployment {
    /// The name after `-on-` in a product name: the file's name.
    #[serde(skip)]
    pub name: String,
    /// A one-line description.
    pub about: String,
    /// Other accepted names.
    #[serde(default)]
    pub aliases: Vec<String>,
    /// The servers that can be deployed this way.
    pub runs_on: Vec<String>,
    /// The profile that the deployment's name implies when it is used alone.
    pub default_product: Option<String>,
    /// Whether a replica takes over from a failed primary; see [`Profile::replicated`].
    #[serde(default)]
    pub replicated: bool,
    /// Settings that override the profile's.
    #[serde(default)]
    pub settings: SourcedSettings,
    /// Default timeouts that override the profile's, for each kind of server.
    #[serde(default)]
    pub timeouts: BTreeMap<String, SourcedSettings>,
    /// As [`Profile::missing`].
    #[serde(default)]
    pub missing: String,
    /// As [`Profile::differences`].
    #[serde(default)]
    pub differences: Vec<String>,
}

impl Profile {
    /// Returns the servers that it can run on.
    pub(crate) fn servers(&self) -> Vec<&str> {
        match &self.runs_on {
            Some(servers) => servers.iter().map(String::as_str).collect(),
            None => super::algorithm(&self.algorithm).runs_on.to_vec(),
        }
    }

    /// Returns the deployments that it can be simulated on.
    pub fn deployments(&self) -> impl Iterator<Item = &'static Deployment> {
        let servers = self.servers();
        super::deployments().iter().filter(move |on| {
            let replicated = self.replicated.as_ref().filter(|_| on.replicated);
            let algorithm = replicated.and_then(|replicated| replicated.algorithm.as_ref());
            let algorithm = super::algorithm(algorithm.unwrap_or(&self.algorithm));
            on.runs_on.iter().any(|server| servers.contains(&server.as_str()))
                && (self.replicated.is_some() || !on.replicated)
                && on.settings.keys().all(|key| algorithm.has(key))
        })
    }

    pub(super) fn is_called(&self, name: &str) -> bool {
        self.name == name || self.aliases.iter().any(|alias| alias == name)
    }
}

impl Deployment {
    pub(super) fn is_called(&self, name: &str) -> bool {
        self.name == name || self.aliases.iter().any(|alias| alias == name)
    }
}

/// The keys that identify a profile, and that `based_on` therefore does not copy.
const NOT_INHERITED: [&str; 4] = ["about", "aliases", "compared", "closest_to"];

/// An invalid file of a profile or a deployment.
#[derive(Debug, thiserror::Error)]
#[error("{name}.toml: {problem}")]
pub(super) struct FileError {
    name: String,
    problem: Box<Problem>,
}

#[derive(Debug, thiserror::Error)]
enum Problem {
    #[error(transparent)]
    Toml(#[from] toml::de::Error),
    #[error("there is no profile `{0}`")]
    UnknownBase(String),
    #[error("`based_on` must be the name of a profile")]
    BaseIsNoName,
    #[error("`based_on` forms a cycle")]
    Cycle,
    #[error("`omits` must be a list of topics")]
    OmitsIsNoList,
    #[error("`omits`: no inherited difference has the topic `{0}`")]
    UnknownTopic(String),
}

impl FileError {
    fn new(name: &str, problem: impl Into<Problem>) -> Self {
        Self { name: name.to_owned(), problem: Box::new(problem.into()) }
    }
}

/// Parses profiles from their names and texts.
pub(super) fn read_profiles(files: &[(&str, &str)]) -> Result<Vec<Profile>, FileError> {
    let mut tables = BTreeMap::new();
    for (name, text) in files {
        tables.insert(*name, text.parse::<Table>().map_err(|error| FileError::new(name, error))?);
    }
    let read = |(name, _): &(&str, &str)| {
        let table = with_inherited(name, &tables, tables.len());
        let profile = table.and_then(|table| Ok(table.try_into()?));
        let profile: Profile = profile.map_err(|problem| FileError::new(name, problem))?;
        Ok(Profile { name: (*name).to_owned(), ..profile })
    };
    files.iter().map(read).collect()
}

/// Parses deployments from their names and texts.
pub(super) fn read_deployments(files: &[(&str, &str)]) -> Result<Vec<Deployment>, FileError> {
    let read = |(name, text): &(&str, &str)| {
        let deployment = toml::from_str(text).map_err(|error| FileError::new(name, error))?;
        Ok(Deployment { name: (*name).to_owned(), ..deployment })
    };
    files.iter().map(read).collect()
}

/// Returns a profile's table merged over that of its `based_on` profile, at most `depth` levels up.
fn with_inherited(
    name: &str,
    tables: &BTreeMap<&str, Table>,
    depth: usize,
) -> Result<Table, Problem> {
    let own = tables.get(name).ok_or_else(|| Problem::UnknownBase(name.to_owned()))?;
    let mut own = own.clone();
    let Some(base) = own.remove("based_on") else { return Ok(own) };
    let base = base.as_str().ok_or(Problem::BaseIsNoName)?;
    let depth = depth.checked_sub(1).ok_or(Problem::Cycle)?;
    let mut table = with_inherited(base, tables, depth)?;
    table.retain(|key, _| !NOT_INHERITED.contains(&key));
    if let Some(topics) = own.remove("omits") {
        omit_differences(&mut table, topics)?;
    }
    merge(&mut table, own);
    Ok(table)
}

/// Removes the inherited differences that begin with one of these topics and a colon.
fn omit_differences(table: &mut Table, topics: Value) -> Result<(), Problem> {
    let topics: Vec<String> = topics.try_into().map_err(|_| Problem::OmitsIsNoList)?;
    for topic in topics {
        let prefix = format!("{topic}: ");
        let has_topic = |entry: &Value| entry.as_str().is_some_and(|it| it.starts_with(&prefix));
        let differences = table.get_mut("differences").and_then(Value::as_array_mut);
        let differences = differences.filter(|all| all.iter().any(has_topic));
        differences.ok_or(Problem::UnknownTopic(topic))?.retain(|entry| !has_topic(entry));
    }
    Ok(())
}

/// Merges tables key by key and concatenates arrays. `false` removes an inherited table.
fn merge(base: &mut Table, own: Table) {
    for (key, value) in own {
        match (base.get_mut(&key), value) {
            (Some(Value::Table(base)), Value::Table(own)) => merge(base, own),
            (Some(Value::Table(_)), Value::Boolean(false)) => _ = base.remove(&key),
            (Some(Value::Array(base)), Value::Array(own)) if key != "runs_on" => base.extend(own),
            (_, value) => _ = base.insert(key, value),
        }
    }
}
