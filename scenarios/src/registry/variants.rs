//! A registered lock with the user's settings, and in the user's deployment.

use super::{BuildErased, Preset, RegisteredLock, Registry};
use crate::deployment::Deployment;
use crate::registry::configured::ConfiguredLock;
use crate::scenario::region_targets::{Deployed, Layout};
use crate::scenario::{KnownLocks, LEASE, Scenario, SettingsTable};
use locklab_contract::family::InvalidSetting;
use locklab_contract::text::{UsageError, parse_duration};
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

/// The locks that were named with settings, by the address of the plain lock's builder and their
/// settings. [`Registry::entry`] returns references, so they live until the process exits.
static CONFIGURED: Mutex<BTreeMap<(usize, String), &'static RegisteredLock>> =
    Mutex::new(BTreeMap::new());

impl RegisteredLock {
    /// The system in which it is tested.
    pub fn deployment(&self) -> &Deployment {
        &self.deployment
    }

    /// The settings in its name, as in `servers=3`.
    pub fn preset(&self) -> Option<&str> {
        self.preset.as_ref().map(|preset| &*preset.text).filter(|text| !text.is_empty())
    }

    /// The lease in its name.
    pub fn preset_lease(&self) -> Option<Duration> {
        self.preset.as_ref()?.lease()
    }

    /// Returns a copy of this lock in the given deployment.
    #[must_use]
    pub fn deployed(&self, deployment: &Deployment) -> Self {
        Self { deployment: deployment.clone(), ..self.clone() }
    }

    /// Returns a copy of this lock under another name, which only reports use.
    #[must_use]
    pub fn labelled(&self, name: String) -> Self {
        let own = self.preset.as_deref().cloned();
        let mut preset = own.unwrap_or_else(|| Preset::empty(&self.description));
        preset.name = name;
        self.with_preset(preset)
    }

    /// Returns the name that selects it on the command line, even if it has a label.
    pub fn argument(&self) -> String {
        let name = self.description.name;
        self.preset().map_or(name.to_owned(), |settings| format!("{name}:{settings}"))
    }

    /// Returns the settings that a scenario or its name gives it.
    pub fn overrides(&self, scenario: &Scenario) -> SettingsTable {
        self.configure(scenario).lock.of(&self.description)
    }

    /// Returns the settings that its deployment or its name gives it.
    pub fn stated_settings(&self) -> SettingsTable {
        self.overrides(&self.deployment.apply(Scenario::default()))
    }

    /// Returns the lease that its deployment or its name gives it.
    pub fn stated_lease(&self) -> Option<Duration> {
        parse_duration(self.stated_settings().get(LEASE)?.as_str()?).ok()
    }

    /// Returns all its fields in a scenario, including the defaults.
    ///
    /// # Errors
    ///
    /// Fails if its settings are incompatible.
    pub fn settings(&self, scenario: &Scenario) -> Result<SettingsTable, InvalidSetting> {
        let lock = &self.description;
        let scenario = self.configure(scenario);
        let overrides = scenario.lock.of(lock);
        let Some(build) = lock.build else { return Ok(overrides) };
        let built = build(lock, &overrides, scenario.servers_for(lock));
        built.map(|it| (lock.fields)(&it))
    }

    /// Applies the settings in the lock's name to a scenario.
    pub(crate) fn configure(&self, scenario: &Scenario) -> Scenario {
        self.preset.as_ref().map_or_else(|| scenario.clone(), |preset| preset.apply(scenario))
    }

    /// Returns it with these settings, and without a deployment.
    pub(crate) fn configured(&self, text: &str) -> Result<&'static Self, UsageError> {
        let name = self.name();
        let error = |why| {
            let help = format!("`list settings {name}` shows the valid settings");
            format!("in `{name}:{text}`: {why}\n  help: {help}")
        };
        let preset = Preset::parse(&self.description, text).map_err(error)?;
        preset.check(&self.description).map_err(error)?;
        let key = (Arc::as_ptr(&self.build).addr(), preset.text.clone());
        let create =
            || &*Box::leak(Box::new(self.with_preset(preset).deployed(&Deployment::default())));
        Ok(CONFIGURED
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
            .entry(key)
            .or_insert_with(create))
    }

    fn with_preset(&self, preset: Preset) -> Self {
        let preset = Arc::new(preset);
        let mut lock = Self { preset: Some(Arc::clone(&preset)), ..self.clone() };
        lock.search_lease = preset.lease().or(self.search_lease);
        if let Some(erased) = self.erased.clone() {
            let plain = lock.clone();
            let build: Arc<BuildErased> = Arc::new(move |it| erased(&plain.buildable(it).0));
            lock.erased = Some(build);
        }
        let plain = lock.clone();
        lock.build = Arc::new(move |scenario| {
            let (scenario, conflict) = plain.buildable(scenario);
            let lock = plain.build(&scenario);
            Box::new(ConfiguredLock { lock, preset: Arc::clone(&preset), conflict })
        });
        lock
    }

    /// Returns the scenario with the preset. If the two conflict, returns the default scenario
    /// with the preset, and the reason.
    fn buildable(&self, scenario: &Scenario) -> (Scenario, Option<String>) {
        let lock = &self.description;
        let configured = self.configure(scenario);
        let of_nodes = configured.node_settings_for(lock).into_iter();
        let mut all =
            of_nodes.map(|(_, own)| configured.lock.with(&own)).chain([configured.lock.clone()]);
        match all.find_map(|it| lock.check(&it.of(lock), configured.servers_for(lock)).err()) {
            None => (configured, None),
            Some(invalid) => {
                let conflict = format!("with the settings in the lock's name, {invalid}");
                (self.configure(&Scenario::default()), Some(conflict))
            }
        }
    }
}

impl Registry {
    /// Puts all its locks into a deployment.
    #[must_use]
    pub fn deployed(mut self, deployment: &Deployment) -> Self {
        self.entries.iter_mut().for_each(|entry| entry.deployment.clone_from(deployment));
        Self { deployment: deployment.clone(), ..self }
    }

    /// The deployment that its locks share. In a sweep, each lock has a variant of it.
    pub fn deployment(&self) -> &Deployment {
        &self.deployment
    }

    /// Returns a registry with the same limits and deployment, but with these locks.
    #[must_use]
    pub fn with_entries(&self, entries: Vec<RegisteredLock>) -> Self {
        Self { entries, budget: self.budget, deployment: self.deployment.clone() }
    }
}

impl Deployed for Registry {
    fn layout(&self, scenario: &Scenario) -> Layout {
        let scenario = self.deployment.apply(scenario.clone());
        let runs = |it: &&RegisteredLock| {
            scenario.lists_lock(it.description()) && it.settings(&scenario).is_ok()
        };
        let running = self.entries.iter().filter(runs);
        let sizes = running.map(|it| (it.name().to_owned(), it.build(&scenario).servers()));
        Layout { sizes: sizes.collect(), scenario }
    }
}

impl<'a> KnownLocks<'a> {
    /// Reads scenarios for the locks of a registry, and with its run limits.
    #[must_use]
    pub fn for_registry(self, registry: &'a Registry) -> Self {
        let names = Vec::from_iter(registry.entries().iter().map(|it| it.description().name));
        self.for_these(&names).within(registry.budget()).deployed_as(registry)
    }
}
