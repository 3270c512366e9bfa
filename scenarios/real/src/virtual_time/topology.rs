//! The servers of an application, under the names and ports that they usually have.

use super::group::Group;
use super::layout::{Layout, command};
use super::programs::hash_files;
use crate::commands::search_path;
use crate::{Adapter, ClientTarget, Recipe, Site};
use locklab_driver::RealError;
use locklab_sim::fault::DiskLoss;
use locklab_virtual_time::{Command, NodeId, World};
use std::collections::BTreeMap;
use std::net::SocketAddrV4;
use std::num::NonZeroU16;
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::AtomicBool;

/// By the name of the process.
const DEFAULT_PORTS: [(&str, u16); 11] = [
    ("consul", 8500),
    ("etcd", 2379),
    ("kube-apiserver", 6443),
    ("mariadb", 3306),
    ("memcached", 11211),
    ("moto", 5000),
    ("pgbouncer", 6432),
    ("postgres", 5432),
    ("redis", 6379),
    ("valkey", 6379),
    ("zookeeper", 2181),
];

fn default_port(name: &str) -> Option<u16> {
    DEFAULT_PORTS.iter().find(|(known, _)| *known == name).map(|(_, port)| *port)
}

/// The servers with one name to which workers connect.
pub(crate) struct Service {
    pub(crate) name: String,
    /// The host name and port of each.
    pub(crate) addresses: Vec<(String, u16)>,
}

pub(crate) struct Topology {
    pub(super) layout: Arc<Layout>,
    /// Owns the directories in `layout`, and so is dropped last.
    _site: Site,
}

impl Topology {
    /// `recipes` must not be empty. `ports` sets main ports by the name of the process.
    pub(crate) fn new(
        site: Site,
        recipes: Vec<Recipe>,
        ports: &[(&str, NonZeroU16)],
        directory: &Path,
    ) -> Result<Self, RealError> {
        let adapter = Adapter::of_command(String::new(), Vec::new(), directory.to_owned(), &[]);
        let mut groups: Vec<Group> = Vec::new();
        for recipe in recipes {
            site.check_installed(&adapter, &recipe)?;
            let mut group = Group::new(recipe, groups.last().map_or(0, |it| it.slots.end));
            group.recipe.ports.extend(ports.iter().map(|(name, port)| ((*name).to_owned(), *port)));
            let first = &group.recipe.processes[0];
            // The first server's name leads to the leader, on a port that is not the server's own.
            let is_free = |port: &u16| {
                group.recipe.clients_reach == ClientTarget::Leader
                    && group.recipe.port(first) != Some(*port)
            };
            let port = default_port(&first.name).filter(is_free);
            let port = port.unwrap_or(group.leader_address.port());
            group.leader_address = SocketAddrV4::new(NodeId(group.slots.start).address(), port);
            groups.push(group);
        }
        let mut layout =
            Layout::of_groups(adapter, groups, site.folders(directory.to_owned(), false)?);
        layout.has_secrets = !crate::secrets::known().is_empty();
        Ok(Self { layout: Arc::new(layout), _site: site })
    }

    /// The flag that interrupts its runs.
    pub(crate) fn stop(&self) -> &AtomicBool {
        &self.layout.folders.stop
    }

    /// The number of servers.
    pub(crate) fn servers(&self) -> usize {
        self.layout.servers.len()
    }

    /// The slots of the servers that come from the same recipe as this one.
    pub(crate) fn cluster_of(&self, slot: usize) -> Range<usize> {
        self.layout.group_of(slot).slots.clone()
    }

    /// `redis`, or `redis-2` if there are several.
    pub(crate) fn name(&self, slot: usize) -> String {
        let name = &self.layout.servers[slot].name;
        match self.layout.servers.iter().filter(|it| it.name == *name).count() {
            1 => name.clone(),
            _ => self.layout.server_name(slot),
        }
    }

    /// The name that a server shares with the others of its kind.
    pub(crate) fn service_name(&self, slot: usize) -> &str {
        &self.layout.servers[slot].name
    }

    /// Whether a server starts empty after a restart.
    pub(crate) fn is_volatile(&self, slot: usize) -> bool {
        self.layout.servers[slot].loses_data(DiskLoss::UnsyncedLost)
    }

    /// A server's working directory.
    pub(crate) fn directory(&self, slot: usize) -> PathBuf {
        self.layout.directory(slot)
    }

    /// Whether the first world prepares directories that later ones copy, and so differs from them.
    pub(crate) fn needs_preparation(&self) -> bool {
        self.layout.servers.iter().any(|server| server.prepared_alike)
    }

    fn port(&self, slot: usize) -> u16 {
        let (group, server) = (self.layout.group_of(slot), &self.layout.servers[slot]);
        if group.recipe.clients_reach == ClientTarget::Leader && slot == group.slots.start {
            return group.leader_address.port();
        }
        let port = group.recipe.port(server).or(default_port(&server.name));
        port.or(self.layout.port(slot, "")).unwrap_or_default()
    }

    pub(crate) fn services(&self) -> Vec<Service> {
        let mut services: Vec<Service> = Vec::new();
        for group in &self.layout.groups {
            for slot in group.recipe.endpoint_slots().into_iter().map(|it| group.slots.start + it) {
                let name = &self.layout.servers[slot].name;
                if services.last().is_none_or(|last| last.name != *name) {
                    services.push(Service { name: name.clone(), addresses: Vec::new() });
                }
                let address = (self.name(slot), self.port(slot));
                services.last_mut().into_iter().for_each(|it| it.addresses.push(address.clone()));
            }
        }
        services
    }

    /// Makes the usual ports lead to the servers. A failover redirects a leader's port itself.
    pub(super) fn publish(&self, world: &mut World, leaders: &[usize]) {
        for slot in 0..self.servers() {
            let group = self.layout.group_of(slot);
            let address = SocketAddrV4::new(NodeId(slot).address(), self.port(slot));
            let is_routed = address == group.leader_address
                && leaders.iter().any(|leader| group.slots.contains(leader));
            if let Some(target) = self.layout.main_port(slot).filter(|_| !is_routed) {
                world.forward(None, address, target);
            }
        }
    }

    /// A command of the application. It also finds the servers' tools, such as `psql`.
    pub(crate) fn command(&self, words: &[String], directory: &Path) -> Command {
        let mut command = command(words, directory.to_owned());
        let paths = Vec::from_iter(self.layout.servers.iter().flat_map(|it| &it.path).cloned());
        command.env.insert("PATH".to_owned(), search_path(&paths).to_string_lossy().into_owned());
        command
    }

    /// The hash of each file, by path.
    pub(crate) fn hash(files: &[PathBuf]) -> BTreeMap<String, String> {
        hash_files(files)
    }
}
