//! Merges Compose files as Compose does: for each document `include`, then `extends`, then the override.

use super::compose::{list, text};
use super::draft::Draft;
use super::error::Error;
use super::files::normal;
use super::scope::Scope;
use super::yaml::{self, Node};
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

/// A longer chain of `extends` or `include` is taken for a cycle.
const MAX_CHAIN: usize = 16;
pub(super) const MAX_FILES: usize = 2000;

pub(super) struct Loader<'a> {
    draft: &'a mut Draft,
    /// For each service, the directory of the project that defines it.
    pub(super) homes: BTreeMap<String, PathBuf>,
    files_read: usize,
}

pub(super) fn documents(file: &Path) -> Result<Vec<Node>, Error> {
    let values = |text: &str| {
        Some(Vec::from_iter(yaml::documents(text).ok()?.into_iter().map(|it| it.value)))
    };
    yaml::documents(&super::read_with(file, values)?).map_err(|why| Error::from(why).in_file(file))
}

/// Merges maps by key, commands and variables as a whole, and lists by what their entries are for.
fn merge(base: &mut Value, over: Value, path: &[&str]) {
    match (base, over, path) {
        (
            base,
            over,
            ["services", _, "command" | "entrypoint"]
            | ["services", _, "healthcheck", "test"]
            | ["services", _, "environment", _]
            | ["services", _, "build", "args", _],
        ) => *base = over,
        (_, Value::Null, _) => {}
        (Value::Object(base), Value::Object(over), _) => {
            for (key, value) in over {
                let path = [path, &[key.as_str()]].concat();
                merge(base.entry(&key).or_insert(Value::Null), value, &path);
            }
        }
        (Value::Array(base), Value::Array(over), _) => {
            let identity = |it: &Value| match path.last() {
                Some(&"ports") => it.clone(),
                _ => it.get("target").or(it.get("path")).unwrap_or(it).clone(),
            };
            for item in over {
                match base.iter_mut().find(|it| identity(it) == identity(&item)) {
                    Some(old) => *old = item,
                    None => base.push(item),
                }
            }
        }
        (base, over, _) => *base = over,
    }
}

/// Removes what a document tags with `!reset` or `!override`.
fn clear(whole: &mut Value, document: &Node) {
    for (last, parents) in document.cleared.iter().filter_map(|it| it.split_last()) {
        let parent = parents.iter().try_fold(&mut *whole, |it, key| it.get_mut(key));
        parent.and_then(Value::as_object_mut).and_then(|it| it.remove(last));
    }
}

impl<'a> Loader<'a> {
    pub(super) fn new(draft: &'a mut Draft) -> Self {
        Self { draft, homes: BTreeMap::new(), files_read: 0 }
    }

    fn read(&mut self, file: &Path, directory: &Path, scope: &Scope) -> Result<Vec<Node>, Error> {
        self.files_read += 1;
        if self.files_read > MAX_FILES {
            return Err(Error::TooManyFiles.in_file(file));
        }
        self.draft.files.push(file.to_owned());
        let mut all = documents(file)?;
        for it in &mut all {
            super::canonical::document(&mut it.value, directory, scope, self.draft)
                .map_err(|why| why.in_file(file))?;
        }
        Ok(all)
    }

    /// The files of one project. `depth` counts the projects that include it.
    pub(super) fn load(
        &mut self,
        files: &[PathBuf],
        directory: &Path,
        scope: &Scope,
        depth: usize,
    ) -> Result<Value, Error> {
        let mut whole = json!({});
        for file in files {
            if depth > MAX_CHAIN {
                return Err(Error::IncludeCycle(file.clone()));
            }
            for mut document in self.read(file, directory, scope)? {
                for entry in list(&document.value["include"].take()) {
                    let mut included = self.include(entry, directory, scope, depth)?;
                    clear(&mut included, &document);
                    merge(&mut included, document.value, &[]);
                    document.value = included;
                }
                let mut own = document.value.clone();
                for (name, service) in own["services"].as_object_mut().into_iter().flatten() {
                    let extended = self.extended(name, &document, scope, MAX_CHAIN);
                    *service = extended.map_err(|why| why.in_file(file))?;
                    self.homes.entry(name.clone()).or_insert(directory.to_owned());
                }
                clear(&mut whole, &document);
                merge(&mut whole, own, &[]);
            }
        }
        Ok(whole)
    }

    fn include(
        &mut self,
        entry: &Value,
        directory: &Path,
        scope: &Scope,
        depth: usize,
    ) -> Result<Value, Error> {
        let paths = |value| {
            Vec::from_iter(
                list(value).iter().filter_map(text).map(|it| normal(&directory.join(it))),
            )
        };
        let names = entry.get("path").unwrap_or(entry);
        let is_remote = |it: String| it.contains("://") || it.starts_with("git@");
        if list(names).iter().filter_map(text).any(is_remote) {
            self.draft.note("A remote file in `include` is not read. Include a copy of it.");
            return Ok(json!({}));
        }
        let files = paths(names);
        let first = files.first().and_then(|it| it.parent());
        let first = first.ok_or(Error::IncludeWithoutPath)?;
        let home = paths(&entry["project_directory"]).pop().unwrap_or(first.to_owned());
        let mut scope = scope.clone();
        let mut variables = paths(&entry["env_file"]);
        if variables.is_empty() {
            variables.extend(Some(home.join(".env")).filter(|it| it.is_file()));
        }
        variables.retain(|it| it != Path::new("/dev/null"));
        scope.add(&variables, self.draft)?;
        self.load(&files, &home, &scope, depth + 1)
    }

    /// A service, merged over the one that it `extends`.
    fn extended(
        &mut self,
        name: &str,
        document: &Node,
        scope: &Scope,
        depth: usize,
    ) -> Result<Value, Error> {
        let own = document.value["services"].get(name).cloned();
        let mut own = own.ok_or(Error::ExtendsUnknown(name.to_owned()))?;
        let extends = own["extends"].take();
        let Some(parent) = extends["service"].as_str() else { return Ok(own) };
        let depth = depth.checked_sub(1).ok_or(Error::ExtendsCycle(name.to_owned()))?;
        let base = match extends["file"].as_str().map(Path::new) {
            Some(file) => {
                let mut other = Node::default();
                for part in self.read(file, file.parent().unwrap_or(file), scope)? {
                    clear(&mut other.value, &part);
                    merge(&mut other.value, part.value, &[]);
                    other.cleared = part.cleared;
                }
                self.extended(parent, &other, scope, depth)?
            }
            None => self.extended(parent, document, scope, depth)?,
        };
        let mut whole = json!({ "services": { name: base } });
        clear(&mut whole, document);
        merge(&mut whole, json!({ "services": { name: own } }), &[]);
        Ok(whole["services"][name].take())
    }
}
