//! A library that is ready to run in virtual time, and its entry in a registry.

use super::debugger::Breakpoint;
use super::environment::VirtualEnvironment;
use super::layout::Layout;
use super::lock::LibraryLock;
use super::prepared::{Preparation, Snapshots};
use super::programs::hash_files;
use super::scripted::Conditions;
use super::workers::Workers;
use crate::adapter::AdapterFiles;
use crate::commands::first_line;
use crate::scenario_run::interned;
use crate::supervision::clocks::Epoch;
use crate::{Adapter, Recipe, Site, recipe_text, server_version};
use locklab_contract::family::Description;
use locklab_driver::declaration::Declaration;
use locklab_driver::environment::Environment;
use locklab_driver::line_protocol::AdapterDescription;
use locklab_driver::line_protocol::v2::Features;
use locklab_driver::{RealError, RealLock, host};
use locklab_scenarios::any_lock::Programs;
use locklab_scenarios::registry::Registry;
use locklab_scenarios::scenario::{DEFAULT_LEASE, KnownLocks, lease_setting};
use locklab_scenarios::search::shape;
use locklab_sim::Plan;
use locklab_virtual_time::Config;
use std::collections::BTreeSet;
use std::fmt;
use std::path::{Path, PathBuf};
use std::sync::atomic::AtomicBool;
use std::sync::{Arc, Mutex, OnceLock, PoisonError};
use std::time::Duration;

/// Receives a problem that ended a run or made it irreproducible.
type Warn = dyn Fn(&str) + Send + Sync;

/// An adapter on a server recipe, ready to run in virtual time.
pub struct VirtualLibrary {
    pub(super) layout: Arc<Layout>,
    pub(super) workers: Workers,
    pub(crate) snapshots: Snapshots,
    /// The name, servers and semantics. The promises depend on the scenario's lease.
    pub(super) lock: RealLock,
    /// The trace hashes of the failing runs that were already repeated.
    pub(super) confirmed: Mutex<BTreeSet<u64>>,
    /// Whether a failing run is repeated to check that it is deterministic.
    pub(super) repeats_failures: bool,
    pub(crate) abilities: AdapterDescription,
    pub(crate) features: Features,
    pub(super) declaration: Declaration,
    /// The files that the servers and an adapter read while starting.
    files: Vec<PathBuf>,
    programs: OnceLock<Programs>,
    /// How long its first start took, after the build.
    startup: Duration,
    warn: Box<Warn>,
    /// The shapes of the warnings so far.
    warned: Mutex<BTreeSet<String>>,
    /// Owns the directories in `layout`, and so is dropped last.
    _site: Site,
}

/// What the start of the first adapter has shown.
pub(super) struct Described {
    abilities: AdapterDescription,
    features: Features,
    files: Vec<PathBuf>,
    hash: u64,
}

impl Described {
    pub(super) fn new(abilities: AdapterDescription, environment: &VirtualEnvironment) -> Self {
        let (features, world) = (environment.features(0), &environment.world);
        Self { abilities, features, files: world.files_read(), hash: world.trace_hash() }
    }
}

impl VirtualLibrary {
    /// The name in reports: `ADAPTER@RECIPE`. No built-in lock has such a name.
    pub fn name_of(adapter: &Adapter, recipe: &Recipe) -> String {
        format!("{}@{}", adapter.about.name, recipe.name)
    }

    /// Its name in reports: `ADAPTER@RECIPE`.
    pub fn name(&self) -> &str {
        self.lock.name
    }

    pub(crate) fn adapter(&self) -> &Adapter {
        &self.layout.adapter
    }

    /// The flag that interrupts its runs, and the time that it has already taken.
    pub(crate) fn timing(&self) -> (&AtomicBool, Duration) {
        (&self.layout.folders.stop, self.startup)
    }

    pub(crate) fn recipe(&self) -> &Recipe {
        &self.layout.recipe
    }

    /// Checks that this machine can run programs in virtual time.
    ///
    /// # Errors
    ///
    /// Returns what is missing.
    pub fn check_platform() -> Result<(), locklab_virtual_time::Error> {
        locklab_virtual_time::probe()
    }

    /// Starts the servers and adapters, to check that they work and to learn the lock's
    /// semantics. `warn` later receives each distinct problem that ends a run.
    ///
    /// # Errors
    ///
    /// If a program is not installed, does not start, or cannot run in virtual time.
    pub fn open(
        site: Site,
        adapter: Adapter,
        recipe: Recipe,
        warn: impl Fn(&str) + Send + Sync + 'static,
    ) -> Result<Self, RealError> {
        Self::open_with(site, adapter, recipe, Box::new(warn), |layout, workers, _| {
            let (layout, plan) = (Arc::clone(layout), Plan { clients: 1, ..Plan::default() });
            let plan = Arc::new(plan);
            workers.run(Arc::clone(&plan), Config::default(), move |environment| {
                let mut environment = environment?;
                let spec = layout.adapter.run_spec(&layout.recipe, plan, DEFAULT_LEASE, 0);
                let (_, abilities) = host::describe(&spec, &mut environment)?;
                Ok(Described::new(abilities, &environment))
            })
        })
    }

    /// Like [`open`](Self::open), but the programs go on to become the snapshot of this preparation.
    pub(crate) fn open_prepared(
        site: Site,
        adapter: Adapter,
        recipe: Recipe,
        conditions: Conditions,
        preparation: impl Preparation + Clone,
        warn: Box<Warn>,
    ) -> Result<Self, RealError> {
        Self::open_with(site, adapter, recipe, warn, |_, _, snapshots| {
            snapshots.describe(conditions, preparation.clone())
        })
    }

    fn open_with(
        site: Site,
        adapter: Adapter,
        recipe: Recipe,
        warn: Box<Warn>,
        describe: impl Fn(&Arc<Layout>, &Workers, &Snapshots) -> Result<Described, RealError>,
    ) -> Result<Self, RealError> {
        site.check_installed(&adapter, &recipe)?;
        let name = interned(&Self::name_of(&adapter, &recipe));
        let folders = site.folders(site.folder_of(&adapter)?, false)?;
        let built = Epoch::now();
        let layout = Arc::new(Layout::new(adapter, recipe, folders));
        Breakpoint::requested(&layout)?;
        let start = || {
            let (workers, snapshots) =
                (Workers::new(Arc::clone(&layout)), Snapshots::new(Arc::clone(&layout)));
            describe(&layout, &workers, &snapshots).map(|it| (it, workers, snapshots))
        };
        let (Described { abilities, features, files, hash }, workers, snapshots) = start()?;
        if locklab_virtual_time::addresses_are_random() {
            warn(&random_addresses_warning(name, hash == start()?.0.hash));
        }
        let (servers, semantics) = (layout.servers.len(), abilities.semantics());
        let library = Self {
            lock: RealLock { name, servers, semantics, promises: Vec::new() },
            confirmed: Mutex::default(),
            repeats_failures: true,
            declaration: Declaration {
                durable: layout.recipe.is_durable(),
                ..features.declaration(&abilities)
            },
            abilities,
            features,
            files,
            workers,
            snapshots,
            layout,
            programs: OnceLock::new(),
            startup: built.elapsed(),
            warn,
            warned: Mutex::default(),
            _site: site,
        };
        library.warn_if_slow();
        Ok(library)
    }

    /// Warns once it is known that the programs cannot be forked.
    pub(super) fn warn_if_slow(&self) {
        if let Some(error) = self.workers.fork_error.get() {
            self.warn_once("is slow, because every run starts its programs again", error);
        }
    }

    /// True if the adapter or a server runs on a JVM.
    pub(crate) fn has_jvm(&self) -> bool {
        self.files.iter().any(|file| file.ends_with("libjvm.so"))
    }

    /// Stops repeating failing runs to check their determinism, which doubles their cost.
    #[must_use]
    pub fn without_repetition(self) -> Self {
        Self { repeats_failures: false, ..self }
    }

    /// Returns the names and versions of the library and of the server that its clients use.
    pub fn versions(&self) -> (String, String) {
        let server = self.layout.servers.iter().find(|server| server.serves).map(|server| {
            let line = first_line(&server.version, &server.path, &std::env::temp_dir());
            let line = line.unwrap_or_default();
            let mut numbers = line.split(|c: char| !c.is_ascii_digit() && c != '.');
            let version = numbers.find(|it| it.trim_matches('.').contains('.')).unwrap_or(&line);
            format!("{} {}", server.name, version.trim_matches('.'))
        });
        (format!("{} {}", self.abilities.name, self.abilities.version), server.unwrap_or_default())
    }

    /// Adds the library to a registry, and lets scenario files name it.
    #[must_use]
    pub fn add_to(self, registry: Registry) -> Registry {
        let lease = lease_setting("The lease or session timeout that the adapter is given.");
        let about = interned(&self.layout.adapter.about.about);
        let description = Description {
            settings: vec![lease],
            turns: 1,
            ..Description::of_one(&self.lock, about)
        };
        KnownLocks::add_to_program(vec![description.clone()]);
        let library = Arc::new(self);
        registry.with_setup(description, move |scenario| {
            LibraryLock::new(Arc::clone(&library), scenario)
        })
    }

    /// The names of a shipped adapter and recipe, or the absolute paths of others: the arguments
    /// that select this library from any working directory.
    pub fn sources(&self) -> (String, String) {
        let Layout { adapter, recipe, .. } = &*self.layout;
        let absolute = |path: &Path| path.canonicalize().unwrap_or_else(|_| path.to_owned());
        let adapter = match &adapter.path {
            Some(path) => absolute(path).display().to_string(),
            None => adapter.about.name.clone(),
        };
        let server = match recipe_text(&recipe.called) {
            Ok(_) => recipe.called.clone(),
            Err(_) => {
                let version = &recipe.called[recipe.source().len()..];
                format!("{}{version}", absolute(Path::new(recipe.source())).display())
            }
        };
        (adapter, server)
    }

    /// The programs that its runs depend on. They are hashed on the first call.
    pub fn programs(&self) -> &Programs {
        self.programs.get_or_init(|| {
            let (adapter, server) = self.sources();
            let definitions = [&adapter, server_version::split(&server).0].map(PathBuf::from);
            let mut files = self.files.clone();
            files.extend(definitions.into_iter().filter(|path| path.is_absolute()));
            // It contains the engine, the adapter kits, and the shipped adapters and recipes.
            files.extend(std::env::current_exe());
            if matches!(self.layout.adapter.files, AdapterFiles::Folder(_)) {
                files.push(self.layout.folders.adapter.join(&self.layout.adapter.about.command[0]));
            }
            let library = self.abilities.label();
            let [adapter, server] = [adapter, server].map(|it| crate::project::relative(&it));
            Programs { adapter, server, library, files: hash_files(&files) }
        })
    }

    /// Reports a problem, unless a similar one was reported before.
    pub(super) fn warn_once(&self, context: &str, problem: &str) {
        if self.warned.lock().unwrap_or_else(PoisonError::into_inner).insert(shape(problem)) {
            (self.warn)(&format!("{} {context}: {problem}", self.lock.name));
        }
    }
}

fn random_addresses_warning(name: &str, starts_agree: bool) -> String {
    let check = match starts_agree {
        true => "made the same system calls, but a seed may still not repeat in another invocation",
        false => "differed, so a seed will not repeat in another invocation",
    };
    format!(
        "address randomization cannot be turned off. Two starts of {name} {check}. In Docker, use \
         a seccomp profile that allows `personality`"
    )
}

impl fmt::Debug for VirtualLibrary {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("VirtualLibrary").field("lock", &self.lock).finish_non_exhaustive()
    }
}
