//! The `user` of a worker or a step of `setup`.

use locklab_virtual_time::{Error, NodeId, World};
use nix::unistd::{getegid, geteuid};
use serde::Deserialize;
use std::path::Path;

/// The id that an image gives to the first user or group that it creates.
const FIRST_ID: u32 = 1000;

const USERS: &str = "/etc/passwd";
const GROUPS: &str = "/etc/group";

#[derive(Debug, Deserialize)]
#[serde(try_from = "super::config::Variable")]
pub(crate) struct User {
    /// Of the user and of the group.
    ids: (u32, u32),
    /// The lines that give those ids their names, each with its file.
    entries: Vec<(&'static str, String)>,
}

/// A number from the entry with this name or id.
fn field(file: &str, name: &str, position: usize) -> Option<u32> {
    let text = std::fs::read_to_string(file).ok()?;
    let is_own = |line: &&str| line.split(':').step_by(2).take(2).any(|it| it == name);
    text.lines().find(is_own)?.split(':').nth(position)?.parse().ok()
}

impl TryFrom<super::config::Variable> for User {
    type Error = &'static str;

    fn try_from(text: super::config::Variable) -> Result<Self, Self::Error> {
        let (user, group) =
            text.0.split_once(':').map_or((&*text.0, None), |it| (it.0, Some(it.1)));
        let number = |it: &str| it.parse::<i32>().ok().and_then(|it| u32::try_from(it).ok());
        let is_name = |it: &str| {
            it.starts_with(|it: char| it.is_ascii_alphabetic() || it == '_')
                && it.chars().all(|it| it.is_ascii_alphanumeric() || "-_.".contains(it))
        };
        if ![user].into_iter().chain(group).all(|it| is_name(it) || number(it).is_some()) {
            return Err(r#"expected a user, such as "app" or "1000:1000""#);
        }
        let id = |file, name| number(name).or(field(file, name, 2)).unwrap_or(FIRST_ID);
        let usual = field(USERS, user, 3);
        let group = group.or((usual.is_none() && is_name(user)).then_some(user));
        let ids = match geteuid().is_root() {
            // Docker puts an unknown number into the group of root.
            true => (id(USERS, user), group.map(|it| id(GROUPS, it)).or(usual).unwrap_or(0)),
            false => (geteuid().as_raw(), getegid().as_raw()),
        };
        let mut entries = Vec::new();
        if is_name(user) && field(USERS, user, 2) != Some(ids.0) {
            entries.push((USERS, format!("{user}:x:{}:{}::/virtual/tmp:/bin/sh\n", ids.0, ids.1)));
        }
        if let Some(group) = group.filter(|it| is_name(it) && field(GROUPS, it, 2) != Some(ids.1)) {
            entries.push((GROUPS, format!("{group}:x:{}:\n", ids.1)));
        }
        Ok(Self { ids, entries })
    }
}

impl User {
    /// The ids to change to. Only root can change them.
    pub(crate) fn ids(&self) -> Option<(u32, u32)> {
        geteuid().is_root().then_some(self.ids)
    }

    pub(crate) fn install(&self, world: &mut World, node: NodeId) -> Result<(), Error> {
        // The files that the image gives to this user belong to somebody else here.
        world.ignore_permissions(node);
        self.entries.iter().try_for_each(|(file, entry)| {
            let file = world.resolve(node, Path::new(file));
            let others = std::fs::read(world.node_path(node, &file)).unwrap_or_default();
            world.add_file(node, &file, &[entry.as_bytes(), &others].concat())
        })
    }
}
