//! The ports, directories and environment variables of the programs in a world.
//!
//! All of them are inputs of a run, so none depends on the working directory or on the name of a
//! temporary directory.

use super::group::Group;
use crate::adapter::AdapterFiles;
use crate::commands::{inherited_paths, search_path};
use crate::placeholder::{Placeholder, fill};
use crate::servers::RunFolders;
use crate::{Adapter, ClientTarget, ProcessRecipe, Recipe};
use locklab_driver::RealError;
use locklab_virtual_time::{Command, GUEST_ROOT, NodeId, World};
use std::collections::{BTreeMap, BTreeSet};
use std::net::{Ipv4Addr, SocketAddrV4};
use std::os::unix::fs::{lchown, symlink};
use std::path::{Path, PathBuf};
use std::{fs, io};

/// The address that is forwarded to each client's leader. The assigned ports follow its port.
pub(super) const LEADER_ADDRESS: SocketAddrV4 = SocketAddrV4::new(Ipv4Addr::LOCALHOST, 20_000);

/// The variables that programs inherit: those that locate programs and libraries.
const INHERITED: [&str; 10] = [
    "CLASSPATH",
    "HOME",
    "JAVA_HOME",
    "LD_LIBRARY_PATH",
    "NODE_PATH",
    "PATH",
    "PYENV_VERSION",
    "PYTHONHOME",
    "PYTHONPATH",
    "PYTHONUSERBASE",
];

/// A user id and a group id.
type Owner = Option<(u32, u32)>;

/// Where the programs of one adapter and its recipes run.
#[derive(Debug)]
pub(super) struct Layout {
    pub(super) adapter: Adapter,
    /// The first recipe. A library has no other.
    pub(super) recipe: Recipe,

    /// The servers of each recipe.
    pub(super) groups: Vec<Group>,
    /// The servers, by slot.
    pub(super) servers: Vec<ProcessRecipe>,
    pub(super) folders: RunFolders,
    /// Whether its programs are given secrets. The hashes of its runs then leave out all data.
    pub(super) has_secrets: bool,
    /// The names of all ports in the recipe. Every server gets one port for each.
    port_names: BTreeSet<String>,
}

impl Layout {
    pub(super) fn new(adapter: Adapter, recipe: Recipe, folders: RunFolders) -> Self {
        Self::of_groups(adapter, vec![Group::new(recipe, 0)], folders)
    }

    /// `groups` must not be empty.
    pub(super) fn of_groups(adapter: Adapter, groups: Vec<Group>, folders: RunFolders) -> Self {
        let recipe = groups[0].recipe.clone();
        let servers = Vec::from_iter(groups.iter().flat_map(|it| it.recipe.each()).cloned());
        let mut port_names = BTreeSet::from([String::new()]);
        let commands = groups.iter().flat_map(Group::templates);
        for text in servers.iter().flat_map(ProcessRecipe::templates).chain(commands) {
            let _reported_on_use = fill(text, 0, servers.len(), &mut |placeholder| {
                if let Placeholder::Port(_, name) = placeholder {
                    port_names.insert(name.to_owned());
                }
                Some(String::new())
            });
        }
        let has_secrets = adapter.add_secrets() || groups.iter().any(|it| it.recipe.has_secrets);
        Self { adapter, recipe, groups, servers, folders, has_secrets, port_names }
    }

    pub(super) fn group_of(&self, slot: usize) -> &Group {
        &self.groups[self.groups.partition_point(|group| group.slots.end <= slot)]
    }

    /// The name of a server, such as `redis-1`.
    pub(super) fn server_name(&self, slot: usize) -> String {
        format!("{}-{}", self.servers[slot].name, slot - self.group_of(slot).slots.start + 1)
    }

    pub(super) fn server_error(&self, slot: usize, how: String) -> RealError {
        RealError::Server { name: self.server_name(slot), how }
    }

    /// A named port of a server. Its main port has an empty name.
    pub(super) fn port(&self, slot: usize, name: &str) -> Option<u16> {
        let index = self.port_names.iter().position(|known| known == name)?;
        let offset = u16::try_from(slot * self.port_names.len() + index + 1).ok()?;
        let fixed =
            self.group_of(slot).recipe.port(&self.servers[slot]).filter(|_| name.is_empty());
        fixed.or(LEADER_ADDRESS.port().checked_add(offset))
    }

    pub(super) fn main_port(&self, slot: usize) -> Option<(NodeId, u16)> {
        Some((NodeId(slot), self.port(slot, "")?))
    }

    /// Where other nodes reach a port of a server: on 127.0.0.1, unless it knows its own
    /// address or another server has the same port.
    pub(super) fn address(&self, slot: usize, name: &str) -> Option<SocketAddrV4> {
        let port = self.port(slot, name)?;
        let is_shared = self.is_shared(slot, port);
        let knows_address = self.servers[slot].templates().any(|text| text.contains("{host}"));
        let host =
            if is_shared || knows_address { NodeId(slot).address() } else { Ipv4Addr::LOCALHOST };
        Some(SocketAddrV4::new(host, port))
    }

    fn is_shared(&self, slot: usize, port: u16) -> bool {
        (0..self.servers.len()).any(|it| it != slot && self.port(it, "") == Some(port))
    }

    /// The command of a check. If another server has the same port, 127.0.0.1 could lead to that one.
    pub(super) fn check_words(&self, slot: usize, words: &[String]) -> Vec<String> {
        let is_shared = self.port(slot, "").is_some_and(|port| self.is_shared(slot, port));
        let host = if is_shared { "{host}" } else { "127.0.0.1" };
        words.iter().map(|it| it.replace("127.0.0.1", host)).collect()
    }

    /// The addresses that clients are given.
    pub(super) fn endpoints(&self) -> Vec<String> {
        let address = |slot| match self.recipe.clients_reach {
            ClientTarget::Each => self.address(slot, ""),
            ClientTarget::Leader => Some(LEADER_ADDRESS),
        };
        let addresses = self.recipe.endpoint_slots().into_iter().filter_map(address);
        addresses.map(|address| address.to_string()).collect()
    }

    /// Gives the servers their names, such as `redis-1` and `redis`. Their ports then work with
    /// these names, even if they bind 127.0.0.1.
    pub(super) fn publish_servers(&self, world: &mut World) {
        for (slot, server) in self.servers.iter().enumerate() {
            let node = NodeId(slot);
            world.add_name(node, &self.server_name(slot));
            world.add_name(node, &server.name);
            for port in self.port_names.iter().filter_map(|name| self.port(slot, name)) {
                world.forward(None, SocketAddrV4::new(node.address(), port), (node, port));
            }
        }
        if let Some(first) = self.recipe.endpoint_slots().first().and_then(|&it| self.main_port(it))
        {
            world.forward(None, LEADER_ADDRESS, first);
        }
    }

    /// One of a server's commands, with its placeholders filled in.
    pub(super) fn server_command(
        &self,
        slot: usize,
        words: &[String],
    ) -> Result<Command, RealError> {
        let words: Result<Vec<String>, _> = words.iter().map(|it| self.fill(slot, it)).collect();
        let mut command = command(&words?, self.directory(slot));
        let path = search_path(&self.servers[slot].path);
        command.env.insert("PATH".to_owned(), path.to_string_lossy().into_owned());
        command.env.extend(self.servers[slot].environment.clone());
        command.user = self.owner(slot)?;
        Ok(command)
    }

    pub(super) fn adapter_command(&self) -> Command {
        let directory = match &self.adapter.files {
            AdapterFiles::Folder(directory) => directory.clone(),
            AdapterFiles::Shipped(_) => guest_path("adapter"),
        };
        let mut command = command(&self.adapter.about.command, directory);
        for (name, value) in &self.adapter.environment {
            command.env.entry(name.clone()).or_insert_with(|| value.clone());
        }
        for name in ["PYTHONPATH", "NODE_PATH"] {
            let inherited = command.env.get(name).filter(|paths| !paths.is_empty());
            let inherited = inherited.map_or_else(String::new, |paths| format!(":{paths}"));
            command.env.insert(name.to_owned(), format!("{GUEST_ROOT}/kits{inherited}"));
        }
        command
    }

    /// Copies the adapter kits, and the adapter if it is a shipped one, into a world.
    pub(super) fn install_adapter(&self, world: &World) -> Result<(), RealError> {
        let install = |from, name| copy_tree(from, &world.host_path(guest_path(name)), None);
        let mut installed = install(&self.folders.kits, "kits");
        if matches!(self.adapter.files, AdapterFiles::Shipped(_)) {
            installed = installed.and_then(|()| install(&self.folders.adapter, "adapter"));
        }
        installed.map_err(RealError::io("copy the adapter"))
    }

    /// Replaces a server's directory with a fresh one. Returns true if it was copied from a
    /// [template](Self::save_template), so that the `prepare` commands need not run.
    pub(super) fn reset_directory(&self, world: &World, slot: usize) -> Result<bool, RealError> {
        let (directory, owner) = (world.host_path(self.directory(slot)), self.owner(slot)?);
        let failed = RealError::io("create a server's directory");
        if directory.exists() {
            fs::remove_dir_all(&directory).map_err(&failed)?;
        }
        if let Some(template) = self.template(slot).filter(|template| template.exists()) {
            return copy_tree(&template, &directory, owner).map(|()| true).map_err(failed);
        }
        fs::create_dir(&directory).and_then(|()| set_owner(&directory, owner)).map_err(&failed)?;
        for (name, text) in &self.servers[slot].files {
            let (file, text) = (directory.join(name), self.fill(slot, text)?);
            fs::write(&file, text).and_then(|()| set_owner(&file, owner)).map_err(&failed)?;
        }
        Ok(false)
    }

    /// Keeps a prepared directory for later worlds, if the recipe allows that. Templates are saved
    /// only by the first world of a library, which runs alone.
    pub(super) fn save_template(&self, world: &World, slot: usize) -> Result<(), RealError> {
        let Some(template) = self.template(slot).filter(|it| !it.exists()) else { return Ok(()) };
        copy_tree(&world.host_path(self.directory(slot)), &template, None)
            .map_err(RealError::io("keep a prepared directory"))
    }

    fn template(&self, slot: usize) -> Option<PathBuf> {
        self.servers[slot].prepared_alike.then(|| self.folders.folder.join(self.server_name(slot)))
    }

    pub(super) fn directory(&self, slot: usize) -> PathBuf {
        guest_path(&self.server_name(slot))
    }

    fn owner(&self, slot: usize) -> Result<Owner, RealError> {
        let account =
            self.servers[slot].account().map_err(|why| self.server_error(slot, why.to_string()))?;
        Ok(account.map(|(user, group)| (user.as_raw(), group.as_raw())))
    }

    fn fill(&self, slot: usize, text: &str) -> Result<String, RealError> {
        let filled = self.group_of(slot).fill(text, slot, &mut |placeholder| match placeholder {
            Placeholder::Port(slot, name) => Some(self.port(slot, name)?.to_string()),
            Placeholder::Host(slot) => Some(NodeId(slot).address().to_string()),
            Placeholder::Directory(slot) => Some(self.directory(slot).display().to_string()),
            // Faults apply to every connection between two nodes, so a link needs no proxy port.
            Placeholder::Link(_, to) => Some(self.port(to, "")?.to_string()),
        });
        filled.map_err(|why| self.server_error(slot, why.to_string()))
    }
}

fn guest_path(name: &str) -> PathBuf {
    Path::new(GUEST_ROOT).join(name)
}

pub(super) fn command(words: &[String], directory: PathBuf) -> Command {
    let inherit =
        |name: &&str| Some(((*name).to_owned(), inherited_paths(name)?.into_string().ok()?));
    let env: BTreeMap<String, String> = INHERITED.iter().filter_map(inherit).collect();
    let program = words.first().map_or("", String::as_str);
    Command { env, directory: Some(directory), ..Command::new(program, words.iter().skip(1)) }
}

fn set_owner(path: &Path, owner: Owner) -> io::Result<()> {
    owner.map_or(Ok(()), |(user, group)| lchown(path, Some(user), Some(group)))
}

/// Copies a directory with its permissions, in name order and without its timestamps.
fn copy_tree(from: &Path, to: &Path, owner: Owner) -> io::Result<()> {
    let metadata = from.symlink_metadata()?;
    if metadata.is_dir() {
        fs::create_dir(to)?;
        let names = fs::read_dir(from)?.map(|entry| Ok(entry?.file_name()));
        for name in names.collect::<io::Result<BTreeSet<_>>>()? {
            copy_tree(&from.join(&name), &to.join(&name), owner)?;
        }
        fs::set_permissions(to, metadata.permissions())?;
    } else if metadata.is_symlink() {
        symlink(fs::read_link(from)?, to)?;
    } else {
        fs::copy(from, to)?;
    }
    set_owner(to, owner)
}
