//! Shows files of the checkout at the paths that they have in a container.
//!
//! A mount is a link that only one machine has, so the checkout is neither copied nor changed.

use super::application::failure;
use super::error::ApplicationError;
use crate::secrets;
use locklab_driver::RealError;
use locklab_scenarios::input::{MAX_INPUT_BYTES, decode, read_bytes};
use locklab_virtual_time::{GUEST_ROOT, NodeId, World};
use serde::Deserialize;
use std::collections::BTreeMap;
use std::path::{Component, Path, PathBuf};

const SECRET_DIRECTORIES: [&str; 2] = ["/run/secrets", "/var/run/secrets"];

/// A mount must not hide these, because the programs come from this machine.
const SYSTEM: [&str; 7] =
    ["/etc", "/usr/lib", "/usr/share", "/usr/local/lib", "/var/lib", "/run/secrets", "/tmp"];

/// A directory comes before the paths below it.
#[derive(Debug, Default, Deserialize)]
pub(crate) struct Mounts(BTreeMap<Target, Source>);

#[derive(PartialEq, Eq, PartialOrd, Ord, Debug, Deserialize)]
#[serde(try_from = "PathBuf")]
struct Target(PathBuf);

#[derive(Debug, Deserialize)]
#[serde(untagged, deny_unknown_fields, expecting = "expected a path, or a table with `text`")]
enum Source {
    Path(PathBuf),
    Text { text: String },
}

impl TryFrom<PathBuf> for Target {
    type Error = String;

    fn try_from(path: PathBuf) -> Result<Self, String> {
        let is_valid = path.is_absolute()
            && path.parent().is_some()
            && path.components().all(|it| it != Component::ParentDir)
            && !["/proc", "/sys", "/dev", GUEST_ROOT].iter().any(|it| path.starts_with(it));
        let why = format!(
            "cannot mount at {path:?}; write an absolute path such as \"/app\", outside /proc, /sys, /dev and {GUEST_ROOT}"
        );
        if is_valid { Ok(Self(path)) } else { Err(why) }
    }
}

fn is_secret(target: &Path) -> bool {
    SECRET_DIRECTORIES.iter().any(|it| target.starts_with(it))
}

fn add_secret_files(target: &Path, source: &Path) -> std::io::Result<()> {
    if source.is_dir() {
        return source
            .read_dir()?
            .try_for_each(|entry| entry.and_then(|it| add_secret_files(&it.path(), &it.path())));
    }
    let bytes = read_bytes(source, MAX_INPUT_BYTES)
        .map_err(|why| std::io::Error::other(why.to_string()))?;
    let text = decode(&bytes, str::to_owned).or_else(|_| String::from_utf8(bytes));
    text.iter().for_each(|text| add_secret(target, text));
    Ok(())
}

fn add_secret(target: &Path, text: &str) {
    secrets::known().add(&target.file_name().unwrap_or_default().to_string_lossy(), text);
}

impl Mounts {
    /// Has the contents of `/run/secrets` masked.
    pub(crate) fn add_secrets(&self, project: &Path) -> Result<(), ApplicationError> {
        for (Target(target), source) in self.0.iter().filter(|(it, _)| is_secret(&it.0)) {
            match source {
                Source::Text { text } => add_secret(target, text),
                Source::Path(path) => {
                    add_secret_files(target, &project.join(path)).map_err(|why| {
                        ApplicationError::Secret { path: path.clone(), target: target.clone(), why }
                    })?
                }
            }
        }
        Ok(())
    }

    pub(crate) fn install(
        &self,
        world: &mut World,
        node: NodeId,
        project: &Path,
    ) -> Result<(), RealError> {
        let mut machine = Machine { world, node, project };
        self.0.iter().try_for_each(|(Target(target), source)| {
            let mounted = match source {
                Source::Path(path) => machine.mount(target, &project.join(path)),
                Source::Text { text } => machine.write(&machine.place(target), text.as_bytes()),
            };
            mounted.map_err(|why| failure("apply `mounts`", format!("{}: {why}", target.display())))
        })
    }
}

struct Machine<'a> {
    world: &'a mut World,
    node: NodeId,
    project: &'a Path,
}

type Done = Result<(), Box<dyn std::error::Error>>;

impl Machine<'_> {
    /// Where a target is. An earlier mount at the same path is replaced, and not followed.
    fn place(&self, target: &Path) -> PathBuf {
        match target.parent().zip(target.file_name()) {
            Some((parent, name)) if !(target.is_symlink() && target.is_dir()) => {
                self.world.resolve(self.node, parent).join(name)
            }
            _ => self.world.resolve(self.node, target),
        }
    }

    /// Whether a directory holds the project or the programs, so that a mount can only add to it.
    fn is_needed(&self, place: &Path) -> bool {
        let path = std::env::var_os("PATH").unwrap_or_default();
        let programs = std::env::split_paths(&path).filter(|it| !it.starts_with(self.project));
        let mut all = programs.chain(SYSTEM.map(PathBuf::from)).chain([self.project.to_owned()]);
        all.any(|it| it.starts_with(place)) && self.world.node_path(self.node, place).is_dir()
    }

    fn write(&mut self, place: &Path, bytes: &[u8]) -> Done {
        Ok(std::fs::write(self.world.replace_path(self.node, place)?, bytes)?)
    }

    fn mount(&mut self, target: &Path, source: &Path) -> Done {
        let place = self.place(target);
        let Ok(source) = source.canonicalize() else { return self.create_directory(&place) };
        // The machine no longer sees such a source at its own path, so a link cannot lead to it.
        let is_hidden = self.world.node_path(self.node, &source) != source;
        if source == place && !is_hidden {
            return Ok(());
        }
        if !(is_hidden || source.starts_with(&place) || is_secret(target) || self.is_needed(&place))
        {
            std::os::unix::fs::symlink(source, self.world.replace_path(self.node, &place)?)?;
        } else if source.is_dir() {
            self.create_directory(&place)?;
            for entry in source.read_dir()? {
                let entry = entry?;
                self.mount(&target.join(entry.file_name()), &entry.path())?;
            }
        } else if is_secret(target) {
            self.write(&place, &std::fs::read(source)?)?;
        } else if source.is_file() {
            std::fs::copy(source, self.world.replace_path(self.node, &place)?)?;
        }
        Ok(())
    }

    fn create_directory(&mut self, place: &Path) -> Done {
        if !self.is_needed(place) {
            std::fs::create_dir(self.world.replace_path(self.node, place)?)?;
        }
        Ok(())
    }
}
