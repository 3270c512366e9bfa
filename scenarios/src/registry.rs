//! The registry of available locks, and how each is built for a scenario.

mod configured;
mod preset;
mod rechecked;
mod simulated;
mod variants;

use crate::any_lock::AnyLock;
use crate::any_lock::hosted::Host;
use crate::deployment::Deployment;
use crate::determinism::Divergence;
use crate::registry::rechecked::RecheckedLock;
use crate::registry::simulated::SimulatedLock;
use crate::scenario::{
    KnownLocks, LEASE, LockSettings, RunBudget, Scenario, is_built_in, unknown_lock,
};
use locklab_contract::contract::{Erased, Portable, Protocol};
use locklab_contract::family::{Description, Family, InvalidSetting, describe};
use locklab_contract::text::{UsageError, parse_duration};
use locklab_protocols::locks;
use locklab_protocols::profiles::{self, Product};
use locklab_sim::Simulator;
use locklab_sim::names::{nearest, unknown};
use preset::Preset;
use std::fmt;
use std::sync::{Arc, LazyLock};
use std::time::Duration;

/// Builds a lock for a scenario.
type Build = dyn Fn(&Scenario) -> Box<dyn AnyLock> + Send + Sync;

/// Builds a type-erased lock for a scenario.
type BuildErased = dyn Fn(&Scenario) -> Erased + Send + Sync;

/// A registered lock, before it is built for a scenario.
#[derive(Clone)]
pub struct RegisteredLock {
    description: Description,
    build: Arc<Build>,
    erased: Option<Arc<BuildErased>>,
    is_async: bool,
    /// The lease of all scenarios that a search generates for it, if they do not vary it.
    pub(crate) search_lease: Option<Duration>,
    /// The settings in its name. Its description is that of the lock without them.
    preset: Option<Arc<Preset>>,
    deployment: Deployment,
}

/// The products that are not built-in locks themselves. They run only when they are named.
static PRODUCTS: LazyLock<Registry> = LazyLock::new(|| {
    let products = profiles::products().iter().filter(|product| !product.is_builtin());
    let locks = products.map(|product| product.description().clone());
    Registry::empty().with_described(locks.collect(), Simulator::of_erased)
});

impl RegisteredLock {
    /// Returns true for a real library, which is named `ADAPTER@SERVER`.
    pub fn is_real_library(&self) -> bool {
        self.name().contains('@')
    }

    /// Returns the product that it imitates, or `None` for an algorithm or a user-defined lock.
    pub fn product(&self) -> Option<&'static Product> {
        Product::of(&self.description)
    }

    /// Returns true for a lock that the user wrote in Rust.
    pub fn is_own(&self) -> bool {
        !is_built_in(&self.description)
            && self.build(&Scenario::default()).host() != Host::VirtualTime
    }

    /// Returns the lease that it has unless a scenario sets one or selects the product's.
    pub fn default_lease(&self) -> Option<Duration> {
        let setting = self.description.settings.iter().find(|setting| setting.key == LEASE)?;
        self.preset_lease().or_else(|| parse_duration(&setting.default).ok())
    }

    /// Returns evidence that its runs are not deterministic, if a short test finds any.
    pub fn divergence(&self) -> Option<Divergence> {
        Divergence::of_lock(|scenario| self.build(scenario))
    }

    /// Returns true if a scenario can set its lease.
    pub fn has_lease(&self) -> bool {
        self.description.has(LEASE)
    }

    /// The name of the lock.
    pub fn name(&self) -> &str {
        self.preset.as_ref().map_or(self.description.name, |preset| &preset.name)
    }

    /// Returns a one-line description.
    pub fn about(&self) -> &str {
        self.description.about
    }

    /// Returns the lock's description, without building it.
    pub fn description(&self) -> &Description {
        &self.description
    }

    /// Builds the lock with this scenario's settings, or with its defaults if the scenario does not
    /// apply to it.
    ///
    /// # Panics
    ///
    /// Panics on an invalid setting, which means that the scenario was not checked for this lock.
    pub fn build(&self, scenario: &Scenario) -> Box<dyn AnyLock> {
        (self.build)(scenario)
    }
}

impl fmt::Debug for RegisteredLock {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("RegisteredLock").field("name", &self.name()).finish_non_exhaustive()
    }
}

/// The locks under test, in the order of reports.
#[derive(Clone, Debug, Default)]
pub struct Registry {
    entries: Vec<RegisteredLock>,
    budget: RunBudget,
    deployment: Deployment,
}

/// A type that `locks!` and `fault_tests!` accept: a [`Family`] or an `AsyncLock`.
///
/// `Kind` only keeps the two blanket implementations apart, and is always inferred.
#[diagnostic::on_unimplemented(message = "`{Self}` implements neither `Family` nor `AsyncLock`")]
pub trait Listed<Kind> {
    /// Adds its locks to a registry.
    fn add_to(registry: Registry) -> Registry;
}

/// Marks the implementations of [`Listed`] for families of state machines.
#[derive(Debug)]
pub enum FamilyKind {}

impl<F: Family> Listed<FamilyKind> for F {
    fn add_to(registry: Registry) -> Registry {
        registry.with_family::<F>()
    }
}

/// The error message for an async lock in a build without `--cfg madsim`.
pub(crate) fn needs_madsim(lock: &str) -> String {
    if !cfg!(any(target_os = "linux", target_os = "macos")) {
        return format!("`{lock}` is an async lock, and madsim runs only on Linux and macOS");
    }
    format!(
        "`{lock}` is an async lock and runs only on madsim, but this build lacks `--cfg madsim`. \
         Add these lines to .cargo/config.toml:\n\n\
         [build]\n\
         rustflags = [\"--cfg\", \"madsim\", \"--cfg\", \"tokio_unstable\"]\n\n\
         If RUSTFLAGS is set, it replaces them: add `--cfg madsim --cfg tokio_unstable` to it."
    )
}

/// Builds a family's lock for a scenario, with its default settings if the scenario does not apply
/// to it.
fn set_up(lock: &Description, scenario: &Scenario) -> Erased {
    let build = lock.build.expect("a family builds its locks");
    let with = |settings: &LockSettings, servers| {
        build(lock, &settings.of(lock), servers).unwrap_or_else(
            |InvalidSetting { key, reason: why }| {
                panic!("scenarios are validated before they run: `{key}` of {} {why}", lock.name)
            },
        )
    };
    let product = Product::of(lock).filter(|product| !product.is_builtin());
    if !scenario.lists_lock(lock)
        || product.is_some_and(|one| scenario.conflict_with(one).is_some())
    {
        return with(&LockSettings::default(), None);
    }
    let servers = scenario.servers_for(lock);
    let all = with(&scenario.lock, servers);
    let own = scenario.node_settings_for(lock).into_iter();
    let own = own.map(|(node, own)| (node, with(&scenario.lock.with(&own), servers)));
    // Skip per-node settings that apply only to other locks, or that repeat the common settings.
    own.filter(|(_, own)| *own != all)
        .fold(all.clone(), |lock, (node, own)| lock.with_node(node, own))
}

impl Registry {
    /// A registry without locks.
    pub fn empty() -> Self {
        Self::default()
    }

    /// Returns all built-in locks.
    pub fn builtin() -> Self {
        Self::empty().with_described(profiles::builtin_locks(), |lock| {
            locks::system_builder(lock)
                .map_or_else(|| Simulator::of_erased(lock), Simulator::of_builder)
        })
    }

    /// Adds the locks of a family, with their settings and models. Each replaces any lock with the
    /// same name.
    #[must_use]
    pub fn with_family<F: Family>(self) -> Self {
        let first = F::locks().into_iter().next();
        let name = first.map_or("", |lock| Protocol::name(&lock.usual));
        self.with_described(describe::<F>(name), Simulator::of_erased_as::<F::Protocol>)
    }

    /// Adds the locks of a [`Family`], or an async lock.
    #[must_use]
    pub fn with_listed<L: Listed<Kind>, Kind>(self) -> Self {
        L::add_to(self)
    }

    #[cfg(feature = "async")]
    pub(crate) fn marked_async(mut self, name: &str) -> Self {
        self.entries.iter_mut().for_each(|entry| entry.is_async |= entry.name() == name);
        self
    }

    pub(crate) fn async_names(&self) -> impl Iterator<Item = &str> {
        self.entries.iter().filter(|entry| entry.is_async).map(|entry| entry.description.name)
    }

    /// Checks that this build can run all the locks.
    ///
    /// # Errors
    ///
    /// If there is an async lock and the build lacks `--cfg madsim`. The message says what to add.
    pub fn check_build(&self) -> Result<(), UsageError> {
        match self.async_names().next() {
            Some(lock) if !cfg!(madsim) => Err(needs_madsim(lock).into()),
            _ => Ok(()),
        }
    }

    fn with_described(
        mut self,
        locks: Vec<Description>,
        simulator: fn(&Erased) -> Simulator,
    ) -> Self {
        for description in locks {
            let (known, product) = (description.clone(), Product::of(&description));
            let own_fields = (!is_built_in(&description)).then_some(description.fields);
            let erased = Arc::new(move |scenario: &Scenario| set_up(&known, scenario));
            self.add(RegisteredLock {
                description,
                erased: Some(erased.clone()),
                is_async: false,
                search_lease: None,
                preset: None,
                deployment: Deployment::default(),
                build: Arc::new(move |scenario| {
                    let mut lock = erased(scenario);
                    let simulator = if lock.specification().is_some() && scenario.checks_steps() {
                        lock = lock.checking_steps();
                        Simulator::of_erased(&lock)
                    } else {
                        simulator(&lock)
                    };
                    Box::new(SimulatedLock { simulator, lock, product, own_fields })
                }),
            });
        }
        self
    }

    fn add(&mut self, entry: RegisteredLock) {
        match self.entries.iter_mut().find(|known| known.name() == entry.name()) {
            Some(known) => *known = entry,
            None => self.entries.push(entry),
        }
    }

    /// Adds a lock that is the same in every scenario. It replaces any lock with the same name.
    #[must_use]
    pub fn with<P: Protocol>(self, protocol: P) -> Self {
        let description = Description::of_one(&protocol, "a custom lock");
        self.with_setup(description, move |_| protocol.clone())
    }

    /// Like [`with`](Self::with), for a lock that can also run as processes. The program that runs
    /// its nodes must register it too: see `live::node_main`.
    #[must_use]
    pub fn with_live<P: Portable>(self, protocol: P) -> Self {
        let name = Protocol::name(&protocol);
        let erased = Erased::new(protocol.clone());
        let mut all = self.with(protocol);
        if let Some(entry) = all.entries.iter_mut().find(|entry| entry.name() == name) {
            entry.erased = Some(Arc::new(move |_| erased.clone()));
        }
        all
    }

    /// Adds a lock that is built for each scenario. It replaces any lock with the same name.
    #[must_use]
    pub fn with_setup<C: AnyLock + 'static>(
        mut self,
        description: Description,
        build: impl Fn(&Scenario) -> C + Send + Sync + 'static,
    ) -> Self {
        let build: Arc<Build> = Arc::new(move |scenario| Box::new(build(scenario)));
        self.add(RegisteredLock {
            description,
            build,
            erased: None,
            is_async: false,
            search_lease: None,
            preset: None,
            deployment: Deployment::default(),
        });
        self
    }

    /// Retries inconclusive linearizability checks with the step limit multiplied by `times`.
    #[must_use]
    pub fn with_budget(mut self, times: u32) -> Self {
        if times > 1 {
            for entry in &mut self.entries {
                let build = Arc::clone(&entry.build);
                entry.build =
                    Arc::new(move |scenario| Box::new(RecheckedLock::new(build(scenario), times)));
            }
        }
        self
    }

    /// Makes a search use this lease for each lock that has one, instead of varying it.
    #[must_use]
    pub fn searched_with_lease(mut self, lease: Option<Duration>) -> Self {
        for entry in self.entries.iter_mut().filter(|entry| entry.has_lease()) {
            entry.search_lease = entry.preset_lease().or(lease);
        }
        self
    }

    /// Overrides the event and memory limits of every scenario.
    #[must_use]
    pub fn within(self, budget: RunBudget) -> Self {
        Self { budget, ..self }
    }

    /// Returns the limits that override those of a scenario.
    pub fn budget(&self) -> RunBudget {
        self.budget
    }

    /// Keeps only the locks with these names, in this order.
    ///
    /// # Errors
    ///
    /// Fails with a suggestion if a name is unknown.
    pub fn only<N: AsRef<str>>(&self, names: &[N]) -> Result<Self, UsageError> {
        let entries = names.iter().map(|name| self.entry(name.as_ref()).cloned());
        Ok(self.with_entries(entries.collect::<Result<_, _>>()?))
    }

    /// Builds the named lock for this scenario.
    ///
    /// # Errors
    ///
    /// Fails with a suggestion if the name is unknown.
    pub fn build(&self, name: &str, scenario: &Scenario) -> Result<Box<dyn AnyLock>, UsageError> {
        self.entry(name).map(|entry| entry.build(scenario))
    }

    /// Builds the named lock for this scenario, type-erased, for live runs and other uses that need
    /// not be fast.
    ///
    /// # Errors
    ///
    /// Fails if the name is unknown, or the lock was not registered as serializable.
    pub fn erased(&self, name: &str, scenario: &Scenario) -> Result<Erased, UsageError> {
        let erased = self.entry(name)?.erased.as_ref();
        let erased = erased
            .ok_or_else(|| format!("`{name}` cannot run live because it is not a built-in lock"))?;
        Ok(erased(scenario))
    }

    /// Returns the entry with this name or alias. A product's name resolves to its profile,
    /// provided that the registry has the product's algorithm. A name can end in settings, as in
    /// `raft:servers=3,lease=30s`, which override those of any scenario.
    ///
    /// # Errors
    ///
    /// Fails with a suggestion if the name is unknown.
    pub fn entry(&self, name: &str) -> Result<&RegisteredLock, UsageError> {
        let mut entries = self.entries.iter();
        if let Some(found) = entries.clone().find(|entry| entry.name() == name) {
            return Ok(found);
        }
        if let Some((lock, settings)) = name.split_once(':') {
            return self.entry(lock)?.configured(settings);
        }
        // Products are written in many ways: `Redisson`, `ZooKeeper`, `GET_LOCK`.
        let typed = profiles::normalize(name);
        let is_called = |entry: &&RegisteredLock| {
            entry.name() == typed || entry.description.also_called.contains(&typed.as_str())
        };
        let product = || {
            let name = profiles::find(name)?.name();
            self.entries.iter().chain(self.products()).find(|entry| entry.name() == name)
        };
        entries.find(is_called).or_else(product).ok_or_else(|| {
            let aliases = self.entries.iter().flat_map(|entry| &entry.description.also_called);
            match nearest(&typed, aliases.copied())
                .filter(|_| nearest(&typed, self.names()).is_none())
            {
                Some(alias) => unknown("lock", name, [alias]).into(),
                None => unknown_lock(name, self.names()).into(),
            }
        })
    }

    /// Returns the products that are not entries themselves, but whose algorithm is one.
    pub fn products(&self) -> impl Iterator<Item = &RegisteredLock> {
        let is_entry = |name: &str| self.entries.iter().any(|entry| entry.name() == name);
        PRODUCTS.entries.iter().filter(move |lock| {
            !is_entry(lock.name()) && lock.product().is_some_and(|one| is_entry(one.algorithm()))
        })
    }

    /// Returns all registered locks, in the order of reports.
    pub fn entries(&self) -> &[RegisteredLock] {
        &self.entries
    }

    /// Returns the names of the locks, in the order of reports.
    pub fn names(&self) -> Vec<&str> {
        self.entries.iter().map(RegisteredLock::name).collect()
    }

    /// Returns the locks that a scenario file may name.
    pub fn known(&self) -> KnownLocks<'static> {
        KnownLocks::of(self.descriptions())
    }

    /// Returns the descriptions of the locks, without building any, in the order of reports.
    pub fn descriptions(&self) -> Vec<Description> {
        self.entries.iter().map(|entry| entry.description.clone()).collect()
    }
}
