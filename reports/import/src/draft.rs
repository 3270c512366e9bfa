//! An `app.toml` in the making, and its text.

use super::build::Build;
use super::files::relative;
use super::references::References;
use super::start_order::HealthCheck;
use locklab_text::visible::visible;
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

pub(super) const DEFAULT_PORTS: [(&str, i64); 7] = [
    ("redis valkey", 6379),
    ("postgres", 5432),
    ("mysql mariadb", 3306),
    ("rabbitmq", 5672),
    ("mongodb", 27017),
    ("nats", 4222),
    ("memcached", 11211),
];

pub(super) type Variables = BTreeMap<String, String>;

/// Keys and values, in the order in which they are written.
pub(super) type Keys = Vec<(&'static str, Value)>;

/// All paths are absolute until they are written.
#[derive(Default)]
pub(super) struct Draft {
    pub(super) root: PathBuf,
    /// The names of the files that it comes from.
    pub(super) sources: Vec<String>,
    /// Every Compose file, Dockerfile and Procfile that was read.
    pub(super) files: Vec<PathBuf>,
    /// The entries of `secrets`.
    pub(super) secrets: Vec<(String, toml::Table)>,
    /// That of all builds.
    pub(super) script: Option<String>,
    /// The project's `.env`.
    pub(super) variables: Option<PathBuf>,
    pub(super) references: References,
    pub(super) servers: Vec<Server>,
    pub(super) builds: Vec<Build>,
    pub(super) setup: Vec<Program>,
    pub(super) workers: Vec<Program>,
    /// The services that cannot run here. They are written as comments.
    pub(super) left_out: Vec<Program>,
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
    pub(super) env_files: Vec<EnvFile>,
    pub(super) mounts: BTreeMap<PathBuf, Value>,
    pub(super) user: Option<String>,
    pub(super) env: Variables,
    /// It is written only if a worker waits for it.
    pub(super) health_check: HealthCheck,
    pub(super) keys: Keys,
}

#[derive(Clone, PartialEq)]
pub(super) struct EnvFile {
    pub(super) path: PathBuf,
    pub(super) is_raw: bool,
}

pub(super) fn shell(line: &str) -> Vec<String> {
    ["sh", "-c", line].map(str::to_owned).into()
}

impl Draft {
    pub(super) fn new(root: PathBuf) -> Self {
        Self { root, ..Self::default() }
    }

    pub(super) fn note(&mut self, note: impl Into<String>) {
        let note = locklab_real::secrets::mask_settings(&self.references.shown(&note.into()));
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
        let name = file.file_name()?.to_str()?;
        let stem = name.trim_end_matches(".env");
        let bare = name.trim_start_matches('.');
        let examples = ["example", "sample", "template", "dist"].into_iter().flat_map(|it| {
            [
                format!("{name}.{it}"),
                format!("{name}-{it}"),
                format!("{name}_{it}"),
                format!("{stem}.{it}.env"),
                format!("{it}.{bare}"),
                format!("{bare}.{it}"),
            ]
        });
        let example = examples.map(|it| file.with_file_name(it)).find(|it| it.is_file())?;
        self.note(format!(
            "{} does not exist, so {} is used.",
            self.shown(file),
            self.shown(&example)
        ));
        Some(example)
    }

    /// The entries of an `env_file`.
    pub(super) fn env_files(&self, files: &[EnvFile]) -> Vec<Value> {
        let entry = |file: &EnvFile| match self.shown(&file.path) {
            path if file.is_raw => BTreeMap::from([("path", &*path), ("format", "raw")]).into(),
            path => path.into(),
        };
        files.iter().map(entry).collect()
    }

    fn line(&self, key: &str, value: &Value) -> String {
        format!("{key} = {}\n", self.references.written(value))
    }

    /// What all programs have in common. It is written once, so that the checks get it too.
    fn shared(&self) -> Program {
        let all = || self.workers.iter().chain(&self.setup);
        let Some(first) = self.workers.first() else { return Program::default() };
        let mut shared = Program { directory: self.root.clone(), ..Program::default() };
        if self.workers.iter().all(|it| it.path == first.path) {
            shared.path.clone_from(&first.path);
        }
        if all().all(|it| it.mounts == first.mounts) {
            shared.mounts.clone_from(&first.mounts);
        }
        // A program's own `env_file` would take precedence over a shared `env`, and a shared file
        // cannot refer to a program's own variables.
        let refers = |it: &Program| {
            let text = String::from_iter(
                it.env_files.iter().flat_map(|it| super::read_unchecked(&it.path)),
            );
            let mut own =
                it.env.iter().filter(|own| all().any(|it| it.env.get(own.0) != Some(own.1)));
            own.any(|(key, _)| {
                text.contains(&format!("${key}")) || text.contains(&format!("${{{key}"))
            })
        };
        if all().all(|it| it.env_files == first.env_files && !refers(it)) {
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
            text += &self.line("directory", &self.shown(&program.directory).into());
        }
        text.extend(program.user.as_deref().map(|it| self.line("user", &it.into())));
        if program.path != shared.path && !program.path.is_empty() {
            text += &self
                .line("path", &Vec::from_iter(program.path.iter().map(|it| self.shown(it))).into());
        }
        if program.env_files != shared.env_files {
            text += &self.line("env_file", &self.env_files(&program.env_files).into());
        }
        for (inside, source) in program.mounts.iter().filter(|_| shared.mounts.is_empty()) {
            text += &self
                .line(&format!("mounts.{}", serde_json::json!(inside.to_string_lossy())), source);
        }
        for (key, value) in program.env.iter().filter(|(key, _)| !shared.env.contains_key(*key)) {
            let is_bare =
                !key.is_empty() && key.chars().all(|it| it.is_ascii_alphanumeric() || it == '_');
            let key = if is_bare { key.clone() } else { serde_json::json!(key).to_string() };
            text += &self.line(&format!("env.{key}"), &value.as_str().into());
        }
        text
    }

    fn table(&self, header: &str, program: &Program, shared: &Program) -> String {
        let command = match &program.command[..] {
            [sh, flag, script] if sh == "sh" && flag == "-c" => script.as_str().into(),
            words => words.to_vec().into(),
        };
        let mut text = format!("[[{header}]]\n");
        text += &self.line("name", &program.name.as_str().into());
        text += &self.line("command", &command);
        text.extend(program.keys.iter().map(|(key, value)| self.line(key, value)));
        text + &self.context(program, shared)
    }

    pub(super) fn render(&self) -> String {
        let mut text = format!("# Translated from {}.\n", visible(&self.sources.join(" and ")));
        text.extend(self.notes.iter().map(|note| format!("# - {}\n", visible(note))));
        text += "\nservers = [\n";
        text.extend(
            self.servers.iter().map(|server| format!("  {},\n", server.render(&self.references))),
        );
        text += "]\n";
        if let Some(script) = &self.script {
            text += "# `build` runs on this machine, outside the simulation. Review it before the first test.\n";
            text += &self.line("build", &script.as_str().into());
            text += "build_env = []\n";
        }
        let variables = self.variables.as_ref().map(|it| self.shown(it).into());
        text += &self.line("variables", &variables.unwrap_or(Value::Array(Vec::new())));
        for (name, entry) in &self.secrets {
            text += &self.line(&format!("secrets.{name}"), &entry.clone().into());
        }
        let shared = self.shared();
        if !self.workers.is_empty() {
            text += &self.context(&shared, &Program::default());
        }
        let setup = self.setup.iter().map(|it| ("setup", it));
        for (table, program) in setup.chain(self.workers.iter().map(|it| ("worker", it))) {
            text += &format!("\n{}", self.table(table, program, &shared));
        }
        for program in &self.left_out {
            text +=
                "\n# This service is left out. To test it, make its command run in the checkout.\n";
            let table = self.table("worker", program, &Program::default());
            text.extend(table.lines().map(|line| format!("# {line}\n")));
        }
        text + INVARIANT
    }
}

impl Server {
    pub(super) fn text(&self, key: &str) -> Option<&str> {
        self.keys.iter().find(|it| it.0 == key)?.1.as_str()
    }

    pub(super) fn port(&self) -> Option<i64> {
        let stated = self.keys.iter().find(|it| it.0 == "port").and_then(|it| it.1.as_integer());
        stated.or(DEFAULT_PORTS.iter().find(|it| super::has(it.0, &self.config)).map(|it| it.1))
    }

    fn render(&self, references: &References) -> String {
        let config = Value::from(&*self.config);
        let hosts = Vec::from_iter(self.hosts.iter().filter(|it| **it != self.config).cloned());
        let hosts = (!hosts.is_empty()).then(|| ("hosts", hosts.into()));
        let keys = String::from_iter(
            hosts
                .iter()
                .chain(&self.keys)
                .map(|(key, it)| format!(", {key} = {}", references.written(it))),
        );
        if keys.is_empty() { config.to_string() } else { format!("{{ config = {config}{keys} }}") }
    }
}
