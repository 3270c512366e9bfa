//! The variables with which Compose interpolates a project. Those of the user's shell are not among them.

use super::draft::{Draft, EnvFile, Variables};
use super::references::Origin;
use locklab_real::application_test::env_file::{self, FileError, ValueError};
use std::cell::RefCell;
use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

#[derive(Clone, Default)]
pub(super) struct Scope {
    pub(super) values: Variables,
    /// For each value that `app.toml` can refer to.
    placeholders: Variables,
    /// The names that the file in `variables` provides when the test runs.
    provided: BTreeSet<String>,
    /// The entries of `env_file` that give the same values.
    files: Vec<toml::Value>,
}

impl Scope {
    pub(super) fn new(directory: &Path) -> Self {
        let values = [("PWD".to_owned(), directory.display().to_string())].into();
        Self { values, ..Self::default() }
    }

    /// Adds the variables of files. Those that it already has take precedence, and then the last file.
    pub(super) fn add(&mut self, files: &[PathBuf], draft: &mut Draft) -> Result<(), FileError> {
        let mut values = Variables::new();
        let mut without_directory = Variables::new();
        for file in files {
            let lookup = |name: &str| self.values.get(name).cloned();
            env_file::read(file, false, &lookup, &mut values)?;
            let lookup = |name: &str| lookup(name).filter(|_| self.placeholders.contains_key(name));
            env_file::read(file, false, &lookup, &mut without_directory)?;
        }
        let is_main = draft.variables.as_slice() == files;
        self.files.splice(0..0, files.iter().map(|it| draft.shown(it).into()));
        values.retain(|name, _| !self.values.contains_key(name));
        for (name, value) in values {
            if without_directory.get(&name) == Some(&value) {
                let files = if is_main { Vec::new() } else { self.files.clone() };
                let origin = Origin::Variable(name.clone(), files);
                self.placeholders
                    .insert(name.clone(), draft.references.placeholder(origin, &value));
                self.provided.extend(is_main.then(|| name.clone()));
            }
            self.values.insert(name, value);
        }
        Ok(())
    }

    /// The placeholder of a variable, or else its value.
    pub(super) fn get(&self, name: &str) -> Option<String> {
        self.placeholders.get(name).or(self.values.get(name)).cloned()
    }

    /// Replaces the variables of a text by placeholders.
    pub(super) fn interpolate(&self, text: &str, draft: &mut Draft) -> Result<String, ValueError> {
        let mut unset = Vec::new();
        let mut later = Variables::new();
        let value = env_file::expand(text, &|name| self.values.get(name).cloned(), &mut unset)?;
        for name in unset {
            draft.note(format!("`.env` does not set {name}, so it is empty."));
            later.insert(name.clone(), draft.references.placeholder(Origin::Unset(name), ""));
        }
        let all = |name: &str| self.get(name).or(later.get(name).cloned());
        // A placeholder is not empty, so it can select the wrong side of `${NAME:-DEFAULT}`.
        let filled = |name: &str| self.values.get(name).filter(|it| it.is_empty()).cloned();
        match env_file::expand(text, &all, &mut Vec::new()) {
            Ok(text) if draft.references.resolve(&text) == value => Ok(text),
            _ => env_file::expand(text, &|name| filled(name).or(self.get(name)), &mut Vec::new()),
        }
    }

    /// Reads the `env_file` of a service, and returns a placeholder for each variable. Adds to `env`
    /// what the files refer to and would not find when the test runs, such as the project's name.
    pub(super) fn read(
        &self,
        files: &[EnvFile],
        env: &mut Variables,
        draft: &mut Draft,
    ) -> Result<Variables, FileError> {
        let mut values = Variables::new();
        let needed = RefCell::new(Variables::new());
        let lookup = |name: &str| {
            let missing = self.get(name).filter(|_| !self.provided.contains(name));
            needed.borrow_mut().extend(missing.map(|it| (name.to_owned(), it)));
            self.values.get(name).or(env.get(name)).map(|it| draft.references.resolve(it))
        };
        for file in files {
            env_file::read(&file.path, file.is_raw, &lookup, &mut values)?;
        }
        needed.take().into_iter().for_each(|(name, it)| _ = env.entry(name).or_insert(it));
        let files = draft.env_files(files);
        for (name, value) in &mut values {
            let origin = Origin::Variable(name.clone(), files.clone());
            *value = draft.references.placeholder(origin, value);
        }
        Ok(values)
    }
}
