//! The `mounts` of a program: the paths of its container, with what the checkout has for each.

use super::build::Build;
use super::compose::{Secret, Service, Volume};
use super::draft::Draft;
use super::files::{Files, normal};
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use toml::{Table, Value};

/// The simulation provides these itself.
const RESERVED: [&str; 4] = ["/proc", "/sys", "/dev", "/virtual"];

/// Nothing creates it, and a missing source is an empty directory.
const EMPTY: &str = ".locklab/empty";

const MAX_DEPTH: usize = 16;

/// Paths of the checkout, by their paths in the container.
#[derive(Default)]
struct Mounts(BTreeMap<PathBuf, PathBuf>);

impl Mounts {
    /// What a program would find at a path.
    fn source(&self, inside: &Path) -> PathBuf {
        let below = |at| Some(normal(&self.0.get(at)?.join(inside.strip_prefix(at).ok()?)));
        inside.ancestors().find_map(below).unwrap_or(inside.to_owned())
    }

    /// Like `COPY`, it adds to a directory that exists, such as `/usr/local/bin`, and hides nothing.
    fn copy(&mut self, inside: &Path, outside: &Path) {
        let present = self.source(inside);
        if present == outside || inside.components().count() > MAX_DEPTH {
            return;
        }
        if !present.is_dir() {
            self.0.insert(inside.to_owned(), outside.to_owned());
            return;
        }
        for entry in super::entries(outside) {
            let name = entry.file_name().filter(|it| *it != ".git" && *it != ".locklab");
            name.into_iter().for_each(|name| self.copy(&inside.join(name), &entry));
        }
    }
}

pub(super) fn of(
    service: &Service,
    files: &Files,
    build: &Build,
    draft: &mut Draft,
) -> BTreeMap<PathBuf, Value> {
    let mut mounts = Mounts::default();
    let mut copied = files.copied.clone();
    copied.sort_by_key(|it| it.0.components().count());
    for (inside, outside) in copied {
        let outside = files.find(&inside).filter(|it| it.is_file()).unwrap_or(outside);
        let is_built = build.moved(&outside).starts_with(draft.root.join(".locklab"));
        if outside.exists() || is_built && !outside.to_string_lossy().contains('*') {
            mounts.copy(&inside, &outside);
        }
    }
    let mut made = files.made.clone();
    let name = &service.name;
    for (volume, target) in service.volumes() {
        match volume {
            // It must not hide the checkout.
            Volume::Project(_) if draft.root.starts_with(&target) => {}
            Volume::Project(source) => {
                mounts.0.retain(|inside, _| !inside.starts_with(&target));
                mounts.0.insert(target, source);
            }
            Volume::Machine(source) => {
                draft.note(format!(
                    "{source} is not mounted for {name}, because it is outside the project."
                ));
            }
            Volume::Empty(_) if target.ends_with("node_modules") => {}
            Volume::Empty(volume) => {
                volume.into_iter().for_each(|it| draft.note(format!(
                    "Each worker has its own copy of the volume {it}. Workers share only the directory `$SHARED_DIR`."
                )));
                made.push(target);
            }
        }
    }
    let shown = |outside| Value::from(draft.shown(&build.moved(outside)));
    let mut all = BTreeMap::from_iter(mounts.0.iter().map(|it| (it.0.clone(), shown(it.1))));
    for inside in made {
        let source = mounts.source(&inside);
        let is_parent = mounts.0.keys().any(|it| it.starts_with(&inside));
        if !source.exists() && build.moved(&source) == source && !is_parent {
            let own = format!("{EMPTY}{}", inside.display());
            all.insert(inside, own.into());
        }
    }
    for (target, source) in &service.secrets {
        let text = |text: &str| Table::from_iter([("text".to_owned(), text.into())]).into();
        all.insert(
            target.clone(),
            match source {
                Secret::File(file) => draft.shown(file).into(),
                Secret::Text(content) => text(content),
            },
        );
    }
    all.retain(|inside, _| {
        let is_reserved = RESERVED.iter().any(|it| inside.starts_with(it));
        if is_reserved {
            draft.note(format!("{} is not mounted for {name}.", inside.display()));
        }
        !is_reserved
    });
    all
}
