//! An application that is ready to run in virtual time.

use super::config::{APP_FILE, AppFile, Endpoint, Words};
use super::context::{Context, Overrides, check_variable};
use super::error::ApplicationError;
use super::variables;
use super::worker::WorkerSpec;
use crate::supervision::clocks::Epoch;
use crate::virtual_time::machines::Machines;
use crate::virtual_time::scripted::Conditions;
use crate::virtual_time::topology::Topology;
use crate::{Recipe, Site, secrets};
use locklab_driver::RealError;
use locklab_scenarios::any_lock::Programs;
use locklab_test_report::Warning;
use locklab_virtual_time::{Command, NodeId, World};
use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::OnceLock;
use std::sync::atomic::AtomicBool;
use std::time::Duration;

/// The subcommand of the running program that serves an `[[endpoint]]`, given a port and a reply.
pub const ENDPOINT_COMMAND: &str = "record-requests";

/// After a request for this path and a Unix time in nanoseconds, an endpoint fails the first request from that time on.
pub const ENDPOINT_FAILURE_PATH: &str = "/_fail/";

/// A directory that all machines share.
pub(crate) const SHARED_DIRECTORY: &str = "/virtual/shared";

/// A directory with an `app.toml`, and its servers.
pub struct Application {
    pub(crate) file: AppFile,
    pub(crate) topology: Topology,
    pub(crate) directory: PathBuf,
    /// The names of the server configurations, joined by `+`.
    pub(crate) servers: String,
    /// The name of each worker's machine, and its position in the file.
    pub(crate) workers: Vec<(String, usize)>,
    /// How many of those run from the start. The others are the successors in rolling deploys.
    pub(crate) initial_workers: usize,
    variables: BTreeMap<String, String>,
    pub(crate) overrides: Overrides,
    /// The files that a run without faults has read.
    pub(crate) files: OnceLock<Vec<PathBuf>>,
    /// Why runs are slow, if they are.
    pub(crate) slowness: OnceLock<String>,
    /// Whether an invariant has been seen to fail on work in progress, and whether a run has looked.
    pub(crate) has_flickered: AtomicBool,
    pub(crate) is_sampled: AtomicBool,
    /// When the build ended.
    built: Epoch,
}

/// The error for a command of the application that failed.
pub(crate) fn failure(action: &'static str, why: String) -> RealError {
    RealError::Io(action, io::Error::other(why))
}

impl Application {
    /// Reads `app.toml`, runs its `build` command, and checks that the servers are installed.
    /// `tell` gets lines about the progress of `build`.
    ///
    /// # Errors
    ///
    /// If a file or an override is invalid, the build fails, or the servers cannot be used.
    pub fn open(
        site: Site,
        directory: &Path,
        mut overrides: Overrides,
        tell: &dyn Fn(&str),
    ) -> Result<Self, ApplicationError> {
        overrides.restore_secrets()?;
        let (mut file, mut recipes, directory) = prepare(directory, &overrides, tell)?;
        for endpoint in &file.endpoints {
            recipes.push(recorder(endpoint)?);
        }
        let servers = Vec::from_iter(recipes.iter().map(|it| it.name.replace('/', "-"))).join("+");
        let mut ports = Vec::from_iter(file.endpoints.iter().map(|it| (&*it.name, it.port)));
        ports.extend(file.servers().filter_map(|it| Some((&*it.name, it.port?))));
        let topology = Topology::new(site, recipes, &ports, &directory)?;
        let services = topology.services();
        let mut variables = variables::of_services(&services);
        file.servers().for_each(|server| server.sign(&services, &mut variables));
        let accounts = Vec::from_iter(file.servers().flat_map(|it| it.setup(&services)));
        file.setup.0.splice(0..0, accounts);
        for Endpoint { name, port, .. } in &file.endpoints {
            variables.insert(variables::prefix(name) + "_URL", format!("http://{name}:{port}"));
        }
        let fixed = [("PYTHONUNBUFFERED", "1"), ("SHARED_DIR", SHARED_DIRECTORY)];
        variables.extend(fixed.map(|(key, value)| (key.to_owned(), value.to_owned())));
        let specs = || file.workers.iter().enumerate();
        let initial = specs().flat_map(|spec| std::iter::repeat_n(spec, spec.1.count));
        let (initial_workers, mut counts) = (initial.clone().count(), BTreeMap::new());
        let machines = initial.chain(specs().filter(|(_, spec)| spec.is_deployed()));
        let workers = Vec::from_iter(machines.map(|(index, spec)| {
            let number = counts.entry(&spec.name).and_modify(|count| *count += 1).or_insert(1);
            (format!("{}-{number}", spec.name), index)
        }));
        let (files, slowness, has_flickered, is_sampled) = Default::default();
        let application = Self {
            file,
            topology,
            directory,
            servers,
            workers,
            initial_workers,
            variables,
            overrides,
            files,
            slowness,
            has_flickered,
            is_sampled,
            built: Epoch::now(),
        };
        if application.topology.needs_preparation() {
            application.start_servers(Conditions::default())?;
        }
        Ok(application)
    }

    /// The name of its directory.
    pub fn name(&self) -> String {
        self.directory.file_name().unwrap_or_default().to_string_lossy().into_owned()
    }

    /// Its absolute directory, and the names of its servers.
    pub fn sources(&self) -> (String, String) {
        (self.directory.display().to_string(), self.servers.clone())
    }

    /// The programs that its runs depend on. They are known after a test or a replay has begun.
    pub fn programs(&self) -> Programs {
        let ((adapter, server), mut files) =
            (self.sources(), self.files.get().cloned().unwrap_or_default());
        files.push(self.directory.join(APP_FILE));
        files.extend(std::env::current_exe());
        Programs { adapter, server, library: self.name(), files: Topology::hash(&files) }
    }

    pub(crate) fn start_servers(&self, conditions: Conditions) -> Result<Machines, RealError> {
        let names = |(name, spec): &(String, usize)| {
            let spec = &self.file.workers[*spec];
            Vec::from_iter([name, &spec.name].into_iter().chain(&spec.hosts).cloned())
        };
        let conditions = Conditions { clients: self.workers.len(), ..conditions };
        let mut names = Vec::from_iter(self.workers.iter().map(names));
        names[self.initial_workers..].iter_mut().for_each(|names| names.truncate(1));
        let mut machines = Machines::start(&self.topology, conditions, &names)?;
        for server in self.file.servers() {
            for (host, slot) in
                server.hosts.iter().filter_map(|it| Some((it, self.server_named(&server.name)?)))
            {
                machines.world().add_name(NodeId(slot), host);
            }
        }
        super::kubernetes::install_credentials(self, machines.world())?;
        for worker in 0..=self.workers.len() {
            self.file.mounts.install(
                machines.world(),
                NodeId(self.slot(worker)),
                &self.directory,
            )?;
        }
        for (worker, (name, _)) in self.workers.iter().enumerate() {
            machines.world().set_label(NodeId(self.slot(worker)), name);
            self.install(self.spec(worker).context(), machines.world(), self.slot(worker))?;
        }
        Ok(machines)
    }

    /// Gives a machine the mounts and the user of a command.
    pub(crate) fn install(
        &self,
        context: Context<'_>,
        world: &mut World,
        slot: usize,
    ) -> Result<(), RealError> {
        context.mounts.map_or(Ok(()), |it| it.install(world, NodeId(slot), &self.directory))?;
        let added = context.user.map_or(Ok(()), |it| it.install(world, NodeId(slot)));
        added.map_err(|why| failure("add a user", why.to_string()))
    }

    /// The variables of its files that hold secrets.
    pub(crate) fn secret_names(&self) -> BTreeSet<String> {
        let all = self.file.all_variables().filter(|(name, it)| secrets::is_secret(name, &it.0));
        all.map(|(name, _)| name.clone()).collect()
    }

    /// The flag that interrupts its runs, and the time that it has already taken.
    pub(crate) fn timing(&self) -> (&AtomicBool, Duration) {
        (self.topology.stop(), self.built.elapsed())
    }

    /// The servers that come from the same configuration as this node. A worker stands alone.
    pub(crate) fn service_of(&self, slot: usize) -> Range<usize> {
        if slot < self.slot(0) { self.topology.cluster_of(slot) } else { slot..slot + 1 }
    }

    pub(crate) fn spec(&self, worker: usize) -> &WorkerSpec {
        &self.file.workers[self.workers[worker].1]
    }

    /// The slot of a worker's machine. The machine of the checks follows the last one.
    pub(crate) fn slot(&self, worker: usize) -> usize {
        self.topology.servers() + worker
    }

    pub(crate) fn node_name(&self, slot: usize) -> String {
        match slot.checked_sub(self.topology.servers()) {
            None => self.topology.name(slot),
            Some(worker) => self.workers.get(worker).map_or("check", |it| &it.0).to_owned(),
        }
    }

    /// The name by which `app.toml` refers to a server, an endpoint or a worker.
    pub(crate) fn target_name(&self, slot: usize) -> &str {
        match slot.checked_sub(self.topology.servers()) {
            None => self.topology.service_name(slot),
            Some(worker) => self.workers.get(worker).map_or("", |it| &self.file.workers[it.1].name),
        }
    }

    /// The first server or endpoint with this name.
    pub(crate) fn server_named(&self, name: &str) -> Option<usize> {
        (0..self.slot(0)).find(|slot| self.target_name(*slot) == name)
    }

    pub(crate) fn endpoint_at(&self, slot: usize) -> Option<&Endpoint> {
        self.file
            .endpoints
            .get(slot.checked_sub(self.topology.servers() - self.file.endpoints.len())?)
    }

    /// Whether a node is a server that faults may stop. An endpoint stands for the outside world.
    pub(crate) fn is_fallible_server(&self, slot: usize) -> bool {
        slot < self.topology.servers() - self.file.endpoints.len()
    }

    pub(crate) fn command(&self, words: &Words, context: Context<'_>) -> Command {
        let own = context.directory.map(|it| self.directory.join(it));
        let mut command = self.topology.command(&words.0, own.as_ref().unwrap_or(&self.directory));
        command.user = context.user.and_then(|it| it.ids());
        command.env.extend(self.variables.clone());
        let env = self.file.env.iter().chain(context.env.into_iter().flatten());
        command.env.extend(env.map(|(key, it)| (key.clone(), it.0.clone())));
        command.env.extend(self.overrides.env.clone());
        let first = context.path.iter().chain(&self.file.path.0);
        let first =
            String::from_iter(first.map(|it| format!("{}:", self.directory.join(it).display())));
        command.env.entry("PATH".to_owned()).or_default().insert_str(0, &first);
        command
    }

    /// The directory of its `app.toml`.
    pub fn directory(&self) -> &Path {
        &self.directory
    }

    /// What a report says about the settings of its test.
    pub(crate) fn warnings(&self) -> Vec<Warning> {
        let Self { file, overrides, .. } = self;
        let mut warnings = Vec::new();
        let mut warn = |kind, text: String| warnings.push(Warning::new(kind, text));
        self.slowness
            .get()
            .into_iter()
            .for_each(|it| warn("every-run-starts-the-programs", it.clone()));
        let is_chosen =
            file.env.contains_key("DATABASE_URL") || overrides.env.contains_key("DATABASE_URL");
        if let Some(text) = variables::ambiguity(&self.topology.services()).filter(|_| !is_chosen) {
            warn("the-database-is-ambiguous", text);
        }
        if locklab_virtual_time::addresses_are_random() {
            let text = "address randomization cannot be turned off, so a finding may not replay. In Docker, \
                        use a seccomp profile that allows `personality`";
            warn("address-randomization-cannot-be-turned", text.to_owned());
        }
        if file.contexts().filter_map(|it| it.user).any(|it| it.ids().is_none()) {
            let text = "`user` keeps your own ids, because only root can change them";
            warn("user-keeps-your-ids", text.to_owned());
        }
        let limits = file.faults.describe();
        if !limits.is_empty() {
            let text = format!("the faults are limited, as `[faults]` states: {limits}");
            warn("the-faults-are-limited", text);
        }
        if !overrides.faults.is_empty() {
            let text = format!("`--faults` selects only {}", overrides.faults.join(", "));
            warn("the-faults-are-selected", text);
        }
        if !overrides.env.is_empty() {
            let names = Vec::from_iter(overrides.env.keys().map(String::as_str));
            warn("variables-are-set", format!("`--env` sets {}", names.join(", ")));
        }
        for tagged in file.servers().map(|it| &it.config).filter(|it| it.contains(':')) {
            warnings.extend(crate::server_name(tagged).map(|name| {
                let text = format!(
                    "`{tagged}` runs the installed version; `{name}@VERSION` selects another"
                );
                Warning::new("the-installed-version-replaces", text).about(tagged)
            }));
        }
        warnings
    }
}

/// Reads `app.toml`, and runs its `build`. Also returns the absolute directory.
fn prepare(
    directory: &Path,
    overrides: &Overrides,
    tell: &dyn Fn(&str),
) -> Result<(AppFile, Vec<Recipe>, PathBuf), ApplicationError> {
    let (mut file, recipes) = AppFile::load(directory, overrides)?;
    file.faults.select(&overrides.faults)?;
    for (name, value) in &overrides.env {
        check_variable(name, value).map_err(ApplicationError::Variable)?;
    }
    let directory = directory.canonicalize().map_err(ApplicationError::Directory)?;
    let _the_build_may_create_some = file.add_secrets(&directory);
    super::build::run(&file, &directory, tell)?;
    file.add_secrets(&directory)?;
    let mut own = file.contexts().filter_map(|it| it.directory);
    if let Some(missing) = own.find(|it| !directory.join(it).is_dir()) {
        return Err(ApplicationError::NoDirectory(directory.join(missing)));
    }
    drop(own);
    Ok((file, recipes, directory))
}

fn recorder(Endpoint { name, reply, .. }: &Endpoint) -> Result<Recipe, RealError> {
    let program = std::env::current_exe().map_err(RealError::io("find this program"))?;
    // A recipe would take braces for placeholders, so the reply is passed as a JSON string without any.
    let reply =
        serde_json::json!(reply.as_deref().unwrap_or("{}")).to_string().replace('{', "\\u007b");
    let start = [&program.to_string_lossy(), ENDPOINT_COMMAND, "{port}", &reply];
    let process =
        serde_json::json!({ "name": name, "version": ["true"], "start": start, "ready": {} });
    let recipe = serde_json::json!({ "name": name, "process": [process] });
    Ok(serde_json::from_value(recipe).expect("it has the keys of a recipe"))
}
