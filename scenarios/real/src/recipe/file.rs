//! Reads and validates the file of a server configuration.

use super::{ProcessRecipe, Recipe};
use crate::error::InvalidValue;
use crate::placeholder::first_invalid;
use crate::server_version;
use locklab_scenarios::input::read_toml;
use locklab_scenarios::scenario::ScenarioError;
use locklab_sim::names::unknown;
use std::path::Path;

/// The maximum `count` of a process.
const MAX_COUNT: usize = 99;

impl Recipe {
    /// Reads a recipe from a file.
    ///
    /// # Errors
    ///
    /// One message, with its line, if anything about the file is wrong.
    pub fn load(file: &Path) -> Result<Self, ScenarioError> {
        let called = file.display().to_string().replace('\n', "\\n");
        let help = "give the name of a built-in server configuration (see `locklab real --list`), or a path";
        let unread = |error| ScenarioError::unread(&called, &error, help);
        let text = read_toml(file).map_err(unread)?;
        let has_secrets = crate::secrets::known().add_file(&text);
        let mut recipe: Self = toml::from_str(&text)
            .map_err(|error| ScenarioError::of_toml(&called, &text, &error))?;
        if let Some(directory) = file.canonicalize().ok().as_deref().and_then(Path::parent) {
            recipe.resolve_paths(directory);
        }
        let help = "`locklab adapter servers redis` prints one to begin with";
        recipe.check().map_err(|invalid| invalid.in_file(&called, &text, help))?;
        (recipe.called, recipe.has_secrets) = (file.display().to_string(), has_secrets);
        Ok(server_version::with_search_paths(recipe))
    }

    /// Checks that no command is empty, and that every placeholder has a value.
    pub(crate) fn check(&self) -> Result<(), InvalidValue> {
        if let Some(one) = self.processes.iter().find(|one| !(1..=MAX_COUNT).contains(&one.count)) {
            let why =
                format!("`count` of `{}` is {}, but takes 1 to {MAX_COUNT}", one.name, one.count);
            return Err(InvalidValue::new(format!("count = {}", one.count), why));
        }
        let count = self.each().count();
        if count == 0 {
            return Err(InvalidValue::new(String::new(), "it has no `[[process]]`"));
        }
        for process in self.each() {
            let name = &process.name;
            for (key, words) in [("start", &process.start), ("version", &process.version)] {
                if words.is_empty() {
                    return Err(InvalidValue::new(
                        format!("{key} = []"),
                        format!("`{key}` of `{name}` is empty"),
                    ));
                }
            }
            let is_name = |file: &&String| Path::new(file).file_name() == Some(file.as_ref());
            if let Some(file) = process.files.keys().find(|file| !is_name(file)) {
                return Err(InvalidValue::new(
                    file.clone(),
                    format!("`{file}` is no name of a file in the folder of `{name}`"),
                ));
            }
            for text in process.templates() {
                if let Some(invalid) = first_invalid(text, count) {
                    let why = format!("`{invalid}` stands for nothing in `{name}`");
                    return Err(InvalidValue::new(invalid, why));
                }
            }
        }
        self.check_shared_keys()
    }

    /// Validates the keys that concern the servers as a whole.
    fn check_shared_keys(&self) -> Result<(), InvalidValue> {
        let names = || self.processes.iter().map(|process| process.name.as_str());
        if let Some(name) = self.ports.keys().find(|name| names().all(|it| it != *name)) {
            return Err(InvalidValue::new(name.clone(), unknown("process", name, names())));
        }
        if let Some(path) = self.real_paths.iter().find(|path| !path.exists()) {
            let why = format!("{} in `real_paths` does not exist; create it", path.display());
            return Err(InvalidValue::new("real_paths", why));
        }
        if self.setup.iter().any(Vec::is_empty) {
            return Err(InvalidValue::new("setup", "a command in `setup` is empty"));
        }
        let count = self.each().count();
        match self.setup.iter().flatten().find_map(|word| first_invalid(word, count)) {
            Some(invalid) => {
                let why = format!("`{invalid}` stands for nothing in `setup`");
                Err(InvalidValue::new(invalid, why))
            }
            None => Ok(()),
        }
    }

    /// Resolves what is relative to the file's directory: `{here}`, `real_paths`, and each
    /// `path` that exists there.
    fn resolve_paths(&mut self, directory: &Path) {
        let here = directory.display().to_string();
        self.real_paths.iter_mut().for_each(|path| *path = directory.join(&*path));
        let mut texts: Vec<&mut String> = self.setup.iter_mut().flatten().collect();
        texts.extend(self.fail_over.iter_mut().flat_map(|failover| &mut failover.run));
        texts.extend(self.maintenance.iter_mut().flat_map(|check| &mut check.run));
        for process in &mut self.processes {
            for path in &mut process.path {
                let fixed_part = path.split("/*").next().unwrap_or_default();
                if directory.join(fixed_part).exists() {
                    *path = directory.join(&*path).display().to_string();
                }
            }
            let ProcessRecipe { version, path, files, prepare, start, clean, .. } = process;
            let checks = [Some(&mut process.ready), process.leads.as_mut(), process.flush.as_mut()];
            let checks = checks.into_iter().flatten().map(|check| &mut check.run);
            let lists = [version, path, start, clean].into_iter().chain(prepare).chain(checks);
            texts.extend(lists.flatten().chain(files.values_mut()));
        }
        texts.into_iter().for_each(|text| *text = text.replace("{here}", &here));
    }
}
