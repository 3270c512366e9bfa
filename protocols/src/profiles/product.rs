//! A profile on a deployment, as a lock that can be built and simulated.

use super::{Deployment, ON, Profile, Replicated, SharedDifference, SourcedSettings, shared};
use locklab_contract::contract::{Erased, Side};
use locklab_contract::family::{Description, InvalidSetting, Setting, Values};
use locklab_contract::text::parse_duration;
use serde_json::{Map, Value};
use std::sync::OnceLock;
use std::time::Duration;

/// The setting that selects the product's own timeouts (`"product"`), rather than the ones that
/// all built-in locks share (`"common"`).
pub const TIMEOUTS: &str = "timeouts";

/// The setting that selects a [`Deployment`] by name.
pub const DEPLOYED_ON: &str = "deployed_on";

/// The value of [`DEPLOYED_ON`] for the profile's own server.
const STOCK: &str = "stock-server";

/// The deployment that a replica's setting implies when none is named.
const REPLICA: &str = "replica";

type Settings = Map<String, Value>;

/// A profile, optionally on a deployment.
#[derive(Debug)]
pub struct Product {
    name: String,
    about: String,
    runs_on: Vec<&'static str>,
    profile: &'static Profile,
    deployment: Option<&'static Deployment>,
    description: OnceLock<Description>,
}

impl Product {
    pub(super) fn new(profile: &'static Profile, deployment: Option<&'static Deployment>) -> Self {
        let about = profile.about.as_deref().unwrap_or(super::algorithm(&profile.algorithm).about);
        let (name, about) = match deployment {
            None => (profile.name.clone(), about.to_owned()),
            Some(on) => {
                (format!("{}{ON}{}", profile.name, on.name), format!("{about}; on {}", on.about))
            }
        };
        let (runs_on, description) = (profile.servers(), OnceLock::new());
        Self { name, about, runs_on, profile, deployment, description }
    }

    /// Returns the product that `lock` describes, or `None` for a reference algorithm or a
    /// user-defined lock, even one with a product's name.
    pub fn of(lock: &Description) -> Option<&'static Self> {
        super::named(lock.name).filter(|product| product.about == lock.about && lock.has(TIMEOUTS))
    }

    /// Returns the name in commands and reports.
    pub fn name(&self) -> &str {
        &self.name
    }

    /// Returns its profile.
    pub fn profile(&self) -> &'static Profile {
        self.profile
    }

    /// Returns the deployment in its name, if any.
    pub fn deployment(&self) -> Option<&'static Deployment> {
        self.deployment
    }

    /// Returns the name of the built-in lock that imitates it.
    pub fn algorithm(&self) -> &'static str {
        self.algorithm_on(self.deployment).name
    }

    /// Returns true if a built-in lock has the same name, as with `etcd`.
    pub fn is_builtin(&self) -> bool {
        self.name == self.profile.algorithm
    }

    /// Returns the names under which a scenario can refer to it, most specific first: its own,
    /// its profile's and its algorithm's.
    pub fn names(&self) -> Vec<&str> {
        let mut names = vec![self.name(), &self.profile.name, self.algorithm()];
        names.dedup();
        names
    }

    /// Returns the product's default lease, if it has one.
    pub fn default_lease(&self) -> Option<Duration> {
        parse_duration(self.profile.timeouts.get("lease")?.value.as_str()?).ok()
    }

    /// Returns the deployment that it runs on with a scenario's `settings`. A setting that only a
    /// replicated server has, such as `wait_for_replica`, implies a replica.
    pub fn deployment_with(&self, settings: &Settings) -> Option<&'static Deployment> {
        let implied = self.replica_settings().any(|setting| settings.contains_key(&setting.key));
        let named = settings.get(DEPLOYED_ON).and_then(Value::as_str);
        let name = named.or(implied.then_some(REPLICA));
        self.deployment.or_else(|| self.profile.deployments().find(|on| Some(&*on.name) == name))
    }

    /// Returns what every result with a scenario's `settings` must disclose.
    pub fn caveats(&self, settings: &Settings) -> Vec<&'static str> {
        let deployment = self.deployment_with(settings);
        let all = [
            Some(&self.profile.missing),
            self.replicated_on(deployment).map(|replicated| &replicated.missing),
            deployment.map(|on| &on.missing),
        ];
        all.into_iter().flatten().map(String::as_str).filter(|text| !text.is_empty()).collect()
    }

    /// Returns the differences that it shares with other products, because the simulator causes them.
    pub fn shared_differences(&self) -> impl Iterator<Item = &'static SharedDifference> + use<> {
        let algorithm = self.algorithm();
        shared::DIFFERENCES.iter().filter(move |difference| difference.applies_to(algorithm))
    }

    /// Returns the settings, with their sources, that are applied to the algorithm.
    pub fn settings(&self) -> SourcedSettings {
        self.settings_on(self.deployment)
    }

    /// Returns the default timeouts, with their sources.
    pub fn timeouts(&self) -> SourcedSettings {
        self.timeouts_on(self.deployment)
    }

    fn timeouts_on(&self, deployment: Option<&Deployment>) -> SourcedSettings {
        let servers = self.profile.servers();
        let hosted = deployment.zip(servers.first()).and_then(|(on, it)| on.timeouts.get(*it));
        let mut timeouts = self.profile.timeouts.clone();
        timeouts.extend(hosted.cloned().unwrap_or_default());
        timeouts
    }

    /// Returns it as a lock that a registry can build.
    pub fn description(&'static self) -> &'static Description {
        self.description.get_or_init(|| self.describe())
    }

    fn replicated_on(&self, deployment: Option<&Deployment>) -> Option<&'static Replicated> {
        self.profile.replicated.as_ref().filter(|_| deployment.is_some_and(|on| on.replicated))
    }

    fn algorithm_on(&self, deployment: Option<&Deployment>) -> &'static Description {
        let replicated = self.replicated_on(deployment).and_then(|on| on.algorithm.as_ref());
        super::algorithm(replicated.unwrap_or(&self.profile.algorithm))
    }

    fn settings_on(&self, deployment: Option<&Deployment>) -> SourcedSettings {
        let replicated = self.replicated_on(deployment).map(|on| &on.settings);
        let layers = [Some(&self.profile.settings), replicated, deployment.map(|on| &on.settings)];
        let mut all = SourcedSettings::new();
        layers.into_iter().flatten().for_each(|layer| all.extend(layer.clone()));
        all
    }

    /// Returns the server settings that only the replicated algorithm has.
    fn replica_settings(&self) -> impl Iterator<Item = &'static Setting> {
        let own = self.algorithm_on(self.deployment);
        let replicated = self.profile.replicated.as_ref().filter(|_| self.deployment.is_none());
        let replicated = replicated.and_then(|on| on.algorithm.as_deref()).map(super::algorithm);
        let settings = replicated.into_iter().flat_map(|lock| &lock.settings);
        settings.filter(|setting| setting.read_by == Some(Side::Server) && !own.has(&setting.key))
    }

    fn describe(&'static self) -> Description {
        let algorithm = self.algorithm_on(self.deployment);
        let presets = values(&self.settings());
        let mut lock = algorithm.clone();
        let voided = voided(algorithm, &presets);
        lock.settings.retain(|setting| !voided.contains(&setting.key.as_str()));
        lock.settings.extend(self.replica_settings().cloned().chain(self.selectors()));
        lock.settings.sort_by(|a, b| a.key.cmp(&b.key));
        for setting in &mut lock.settings {
            if let Some(value) = presets.get(&setting.key) {
                setting.default = value.as_str().map_or_else(|| value.to_string(), str::to_owned);
            }
        }
        // A search must not replace what makes the product what it is.
        lock.draws.retain(|draw| !presets.contains_key(draw.key) && !voided.contains(&draw.key));
        if !self.is_builtin() {
            // The model checker's configurations are the algorithm's, not the product's.
            lock.models = |_| Vec::new();
            lock.borders = Vec::new;
        }
        Description {
            name: &self.name,
            about: &self.about,
            also_called: self.aliases(),
            runs_on: &self.runs_on,
            build: Some(|lock, settings, servers| {
                super::named(lock.name).expect("it describes a product").build(settings, servers)
            }),
            ..lock
        }
    }

    fn aliases(&self) -> Vec<&'static str> {
        match self.deployment {
            None => self.profile.aliases.iter().map(String::as_str).collect(),
            Some(on) if on.default_product.as_ref() == Some(&self.profile.name) => {
                [&on.name].into_iter().chain(&on.aliases).map(String::as_str).collect()
            }
            Some(_) => Vec::new(),
        }
    }

    /// Returns the settings that select timeouts and a deployment.
    fn selectors(&self) -> Vec<Setting> {
        let choice = |key: &str, about: &str, words: Vec<String>| Setting {
            key: key.to_owned(),
            about: about.to_owned(),
            default: words[0].clone(),
            values: Values::Word(words),
            read_by: None,
        };
        let about = "Which timeouts apply where the scenario sets none: those that all built-in \
                     locks share, or the product's own defaults.";
        let mut selectors = vec![choice(TIMEOUTS, about, vec!["common".into(), "product".into()])];
        let deployments = self.profile.deployments().map(|on| on.name.clone());
        let words: Vec<String> = [STOCK.to_owned()].into_iter().chain(deployments).collect();
        if self.deployment.is_none() && words.len() > 1 {
            selectors.push(choice(DEPLOYED_ON, "How the servers are deployed.", words));
        }
        selectors
    }

    /// Builds the algorithm with the profile's settings, overridden by a scenario's.
    fn build(
        &'static self,
        settings: &Settings,
        servers: Option<usize>,
    ) -> Result<Erased, InvalidSetting> {
        let deployment = self.deployment_with(settings);
        let algorithm = self.algorithm_on(deployment);
        let mut own = settings.clone();
        for selector in self.selectors() {
            if let Some(value) = own.remove(&selector.key) {
                selector
                    .values
                    .check(&value)
                    .map_err(|why| InvalidSetting::new(&selector.key, why))?;
            }
        }
        let mut all = values(&self.settings_on(deployment));
        if settings.get(TIMEOUTS).is_some_and(|value| value == "product") {
            all.extend(values(&self.timeouts_on(deployment)));
        }
        let voided = voided(algorithm, &own);
        all.retain(|key, _| !voided.contains(&key.as_str()));
        all.extend(own);
        let build = algorithm.build.expect("built-in locks have a family");
        build(algorithm, &all, servers).map(|lock| lock.named(&self.name))
    }
}

fn values(settings: &SourcedSettings) -> Settings {
    settings.iter().map(|(key, setting)| (key.clone(), setting.value.clone())).collect()
}

/// Returns the keys that the flags in `settings` make meaningless.
fn voided(lock: &Description, settings: &Settings) -> Vec<&'static str> {
    let set = lock.voids.iter().filter(|(flag, _)| settings.get(*flag) == Some(&Value::Bool(true)));
    set.flat_map(|(_, keys)| keys.iter().copied()).collect()
}
