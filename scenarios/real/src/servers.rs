//! Starts, pauses, kills and restarts the servers of a [recipe](super::recipe).

mod managed_server;
mod watch;

pub(super) use managed_server::ManagedServer;
pub(super) use watch::Watcher;

use super::RealError;
use super::clock::ClockLibrary;
use super::placeholder::{Placeholder, UnknownPlaceholder, fill};
use super::proxy::Proxy;
use super::recipe::{ClientTarget, ProcessRecipe, Recipe};
use crate::supervision::clocks::Epoch;
use crate::supervision::folder::Folder;
use locklab_contract::id::ServerId;
use std::collections::BTreeMap;
use std::io;
use std::net::{Ipv4Addr, TcpListener};
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, AtomicU32, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

/// The time that a server may take to start.
const PATIENCE: Duration = Duration::from_secs(60);

/// The folders of a run, and what its processes need beside them.
#[derive(Clone, Debug)]
pub(super) struct RunFolders {
    /// The folder of this run.
    pub(super) folder: PathBuf,
    /// A folder for what is prepared once, for all runs of this program.
    pub(super) prepared: PathBuf,
    /// The folder of the adapter.
    pub(super) adapter: PathBuf,
    /// The folder with the modules for adapters.
    pub(super) kits: PathBuf,
    /// The library that sets clocks, where there is one and a fault needs it.
    pub(super) clocks: Option<ClockLibrary>,
    /// The folder whose janitor ends the processes if this one is killed.
    pub(super) janitor: Arc<Folder>,
    /// Set to end the run.
    pub(super) stop: Arc<AtomicBool>,
}

impl RunFolders {
    /// The variables that adapters need to find the modules for them.
    pub(super) fn variables(&self) -> Vec<(&'static str, PathBuf)> {
        let with_kits = |name| {
            let before = crate::commands::inherited_paths(name).unwrap_or_default();
            let all = [self.kits.clone()].into_iter().chain(std::env::split_paths(&before));
            let all = std::env::join_paths(all.filter(|path| !path.as_os_str().is_empty()));
            (name, all.map_or_else(|_| self.kits.clone(), PathBuf::from))
        };
        ["PYTHONPATH", "NODE_PATH"].map(with_kits).into()
    }

    /// A process is to end if this one is killed.
    pub(super) fn watch(&self, process: i32) {
        self.janitor.watch(process);
    }
}

/// The servers of a run.
#[derive(Debug)]
pub(super) struct Servers {
    pub(super) recipe: Recipe,
    pub(super) all: Vec<ManagedServer>,
    places: Arc<Places>,
    pub(super) watched: Watcher,
}

/// The values of the places in commands and files.
#[derive(Debug)]
pub(super) struct Places {
    folders: Vec<PathBuf>,
    /// The ports of each process, by their names; the first has none.
    ports: Mutex<BTreeMap<(usize, String), u16>>,
    /// The ports of the links between processes, by who connects and to whom.
    links: Mutex<BTreeMap<(usize, usize), u16>>,
    proxy: Arc<Proxy>,
}

impl Places {
    fn new(folder: &Path, recipe: &Recipe, proxy: Arc<Proxy>) -> Self {
        let folder = |(position, process): (usize, &ProcessRecipe)| {
            folder.join(format!("{}-{}", process.name, position + 1))
        };
        let folders = recipe.each().enumerate().map(folder).collect();
        Self { folders, ports: Mutex::default(), links: Mutex::default(), proxy }
    }

    /// The port of a process with this name.
    pub(super) fn port(&self, slot: usize, name: &str) -> io::Result<u16> {
        let mut ports = self.ports.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(port) = ports.get(&(slot, name.to_owned())) {
            return Ok(*port);
        }
        let port = free_port()?;
        ports.insert((slot, name.to_owned()), port);
        Ok(port)
    }

    /// A port that leads from one process to another.
    fn link(&self, from: usize, to: usize) -> io::Result<u16> {
        let port = self.port(to, "")?;
        let mut links = self.links.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(own) = links.get(&(from, to)) {
            return Ok(*own);
        }
        let own = self.proxy.open((from, to), port)?;
        links.insert((from, to), own);
        Ok(own)
    }

    /// A text of the recipe of a process, with everything in its place.
    pub(super) fn fill(&self, slot: usize, text: &str) -> Result<String, UnknownPlaceholder> {
        fill(text, slot, self.folders.len(), &mut |placeholder| match placeholder {
            Placeholder::Port(slot, name) => Some(self.port(slot, name).ok()?.to_string()),
            Placeholder::Host(_) => Some(Ipv4Addr::LOCALHOST.to_string()),
            Placeholder::Directory(slot) => Some(self.folders[slot].display().to_string()),
            Placeholder::Link(from, to) => Some(self.link(from, to).ok()?.to_string()),
        })
    }
}

impl Servers {
    /// Starts all of them, and returns when they are ready.
    pub(super) fn start(
        recipe: &Recipe,
        folders: &RunFolders,
        proxy: &Arc<Proxy>,
    ) -> Result<Self, RealError> {
        crate::server_version::install(recipe)?;

        let is_fixed = |it: &&ProcessRecipe| {
            recipe.port(it).is_some() && it.templates().all(|text| !text.contains("{port}"))
        };
        if let Some(process) = recipe.each().find(is_fixed) {
            let how = "has a fixed port, which needs virtual time; pass it `{port}`".to_owned();
            return Err(RealError::Server { name: process.name.clone(), how });
        }
        let places = Arc::new(Places::new(&folders.folder, recipe, proxy.clone()));
        let mut all: Vec<ManagedServer> = Vec::new();
        let recipes: Vec<&ProcessRecipe> = recipe.each().collect();
        for (slot, process) in recipes.iter().enumerate() {
            let mut server = ManagedServer::new(slot, process, folders, &places)?;
            server.prepare()?;
            server.spawn()?;
            server.process().into_iter().for_each(|process| folders.watch(process));
            all.push(server);
            // Of those that need each other, the last one is followed by another kind, or by none.
            let next = recipes.get(slot + 1).filter(|next| next.name == process.name);
            if !process.together || next.is_none() {
                all.iter_mut().try_for_each(|server| get_ready(server, &folders.stop))?;
            }
        }
        if let Some(first) = all.first() {
            recipe.setup.iter().try_for_each(|words| first.run(words, "set up"))?;
        }
        let watched = Watcher::begin(recipe, &places, proxy);
        Ok(Self { recipe: recipe.clone(), all, places, watched })
    }

    /// The port of a server itself.
    pub(super) fn port(&self, slot: usize) -> io::Result<u16> {
        self.places.port(slot, "")
    }

    /// The addresses that a client gets, each through the proxy.
    pub(super) fn endpoints(&self, client: usize) -> io::Result<Vec<String>> {
        let proxy = &self.places.proxy;
        let open = |slot: usize| {
            let port = proxy.open((client, slot), self.places.port(slot, "")?)?;
            if self.recipe.clients_reach == ClientTarget::Leader {
                self.watched.leads_to((client, slot));
            }
            Ok(format!("127.0.0.1:{port}"))
        };
        self.recipe.endpoint_slots().into_iter().map(open).collect()
    }

    /// The servers that lead, by their own word.
    pub(super) fn leaders(&self) -> Vec<ServerId> {
        self.watched.leaders()
    }

    /// Returns the version of each program, by its own word; each once.
    pub(super) fn versions(&self) -> Vec<String> {
        let mut versions: Vec<String> = self.all.iter().map(ManagedServer::version).collect();
        versions.sort();
        versions.dedup();
        versions
    }

    /// Ends all of them, in an orderly way.
    pub(super) fn end(mut self) {
        self.watched.end();
        for server in self.all.iter_mut().rev() {
            server.end();
        }
    }
}

/// A port that is free now; a server takes it in a moment. It is none of those that the system gives to
/// clients, or one of them might be quicker.
fn free_port() -> io::Result<u16> {
    static GIVEN: AtomicU32 = AtomicU32::new(0);
    const PORTS: std::ops::Range<u32> = 22_000..32_000;
    for _ in PORTS {
        // Other programs like this one begin elsewhere.
        let number =
            GIVEN.fetch_add(1, Ordering::Relaxed).wrapping_add(std::process::id().wrapping_mul(97));
        let port = PORTS.start + number % (PORTS.end - PORTS.start);
        let port = u16::try_from(port).map_err(io::Error::other)?;
        if TcpListener::bind((Ipv4Addr::LOCALHOST, port)).is_ok() {
            return Ok(port);
        }
    }
    Err(io::Error::other("no port is free"))
}

/// Waits until a server is ready.
fn get_ready(server: &mut ManagedServer, stop: &AtomicBool) -> Result<(), RealError> {
    let begun = Epoch::now();
    while server.starts && !server.is_ready() {
        server.lives()?;
        if stop.load(Ordering::Relaxed) {
            return Err(RealError::Stopped);
        }
        if begun.elapsed() > PATIENCE {
            let ready = format!(
                "is not ready after a minute, which it is as soon as {}",
                server.recipe.ready
            );
            return Err(server.failed(&ready));
        }
        std::thread::sleep(Duration::from_millis(10));
    }
    server.has_started();
    Ok(())
}
