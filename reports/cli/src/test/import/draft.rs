//! An `app.toml` in the making, and its text.

use super::build::Build;
use super::files::relative;
use locklab_formats::visible::visible;
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use toml::Value;

const INVARIANT: &str = r#"
# If the project only waits for requests, add a client. Without one, the faults miss the work, even if a check starts some.
# [[worker]]
# name = "client"
# command = "./send-requests.sh"
# reliable = true

# State what must be true of the data after any fault. A check is a `command` that exits with 1 if the
# data is wrong, an `sql` query that must return no rows, or a `url` that must answer.
# [[invariant]]
# name = "no job runs twice"
# command = "./check.sh"
"#;

pub(super) type Variables = BTreeMap<String, String>;

/// Keys and values, in the order in which they are written.
pub(super) type Keys = Vec<(&'static str, Value)>;

/// All paths are absolute until they are written.
#[derive(Default)]
pub(super) struct Draft {
    pub(super) root: PathBuf,
    /// The names of the files that it comes from.
    pub(super) sources: Vec<String>,
    pub(super) servers: Vec<Server>,
    pub(super) builds: Vec<Build>,
    pub(super) setup: Vec<Program>,
    pub(super) workers: Vec<Program>,
    /// What could not be translated, or was guessed.
    pub(super) notes: Vec<String>,
}

pub(super) struct Server {
    pub(super) config: String,
    pub(super) hosts: Vec<String>,
    pub(super) keys: Keys,
    /// The port under which Compose publishes it, if that is not the usual one.
    pub(super) published: Option<u16>,
}

/// A worker, or a step of the setup.
#[derive(Default)]
pub(super) struct Program {
    pub(super) name: String,
    pub(super) command: Vec<String>,
    pub(super) directory: PathBuf,
    pub(super) path: Vec<PathBuf>,
    pub(super) env_files: Vec<PathBuf>,
    pub(super) env: Variables,
    pub(super) keys: Keys,
}

pub(super) fn shell(line: &str) -> Vec<String> {
    ["sh", "-c", line].map(str::to_owned).into()
}

impl Draft {
    pub(super) fn new(root: PathBuf) -> Self {
        Self { root, ..Self::default() }
    }

    pub(super) fn note(&mut self, note: impl Into<String>) {
        let note = note.into();
        if !self.notes.contains(&note) {
            self.notes.push(note);
        }
    }

    /// A path as `app.toml` has it.
    pub(super) fn shown(&self, path: &Path) -> String {
        relative(&self.root, path)
    }

    /// A file of variables, or else the example that projects commit in its place.
    pub(super) fn env_file(&mut self, file: &Path) -> Option<PathBuf> {
        if file.is_file() {
            return Some(file.to_owned());
        }
        let examples =
            ["example", "sample", "template", "dist"].map(|it| file.with_added_extension(it));
        let example = examples.into_iter().find(|it| it.is_file())?;
        self.note(format!(
            "{} does not exist, so {} is used.",
            self.shown(file),
            self.shown(&example)
        ));
        Some(example)
    }

    /// What all programs have in common. It is written once, so that the checks get it too.
    fn shared(&self) -> Program {
        let all = || self.workers.iter().chain(&self.setup);
        let Some(first) = self.workers.first() else { return Program::default() };
        let mut shared = Program { directory: self.root.clone(), ..Program::default() };
        if self.workers.iter().all(|it| it.path == first.path) {
            shared.path.clone_from(&first.path);
        }
        // A program's own `env_file` would take precedence over a shared `env`.
        if all().all(|it| it.env_files == first.env_files) {
            shared.env_files.clone_from(&first.env_files);
            shared.env.clone_from(&first.env);
            shared.env.retain(|key, value| all().all(|it| it.env.get(key) == Some(value)));
        }
        shared
    }

    /// The keys that say where a program runs, apart from the shared ones.
    fn context(&self, program: &Program, shared: &Program) -> String {
        let mut text = String::new();
        if program.directory != self.root {
            text += &line("directory", &self.shown(&program.directory).into());
        }
        for (key, own, shared) in [
            ("path", &program.path, &shared.path),
            ("env_file", &program.env_files, &shared.env_files),
        ] {
            if own != shared && !own.is_empty() {
                text += &line(key, &Vec::from_iter(own.iter().map(|it| self.shown(it))).into());
            }
        }
        for (key, value) in program.env.iter().filter(|(key, _)| !shared.env.contains_key(*key)) {
            let is_bare =
                !key.is_empty() && key.chars().all(|it| it.is_ascii_alphanumeric() || it == '_');
            let key = if is_bare { key.clone() } else { serde_json::json!(key).to_string() };
            text += &line(&format!("env.{key}"), &value.as_str().into());
        }
        text
    }

    pub(super) fn render(&self) -> String {
        let mut text = format!("# Translated from {}.\n", visible(&self.sources.join(" and ")));
        text.extend(self.notes.iter().map(|note| format!("# - {}\n", visible(note))));
        text += "\nservers = [\n";
        text.extend(self.servers.iter().map(|server| format!("  {},\n", server.render())));
        text += "]\n";
        if let Some(script) = super::build::script(&self.builds, &self.root) {
            text += &line("build", &script.into());
        }
        let shared = self.shared();
        if !self.workers.is_empty() {
            text += &self.context(&shared, &Program::default());
        }
        let setup = self.setup.iter().map(|it| ("setup", it));
        for (table, program) in setup.chain(self.workers.iter().map(|it| ("worker", it))) {
            let command = match &program.command[..] {
                [sh, flag, script] if sh == "sh" && flag == "-c" => script.as_str().into(),
                words => words.to_vec().into(),
            };
            text += &format!("\n[[{table}]]\n");
            text += &(line("name", &program.name.as_str().into()) + &line("command", &command));
            text.extend(program.keys.iter().map(|(key, value)| line(key, value)));
            text += &self.context(program, &shared);
        }
        text + INVARIANT
    }
}

fn line(key: &str, value: &Value) -> String {
    format!("{key} = {value}\n")
}

impl Server {
    fn render(&self) -> String {
        let config = Value::from(&*self.config);
        let hosts = Vec::from_iter(self.hosts.iter().filter(|it| **it != self.config).cloned());
        let hosts = (!hosts.is_empty()).then(|| ("hosts", hosts.into()));
        let keys = String::from_iter(
            hosts.iter().chain(&self.keys).map(|(key, it)| format!(", {key} = {it}")),
        );
        if keys.is_empty() { config.to_string() } else { format!("{{ config = {config}{keys} }}") }
    }
}
