//! Reads a Compose file, with its override file and the variables of `.env`.

use super::dockerfile::Request;
use super::draft::{Draft, Variables};
use super::files::normal;
use locklab_scenarios::real::application_test::read_env_file;
use serde_json::{Map, Value};
use serde_saphyr::{Options, PropertySyntax};
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::rc::Rc;

/// The keys that are translated, with the forms that each can have: text, a list or a map.
const TRANSLATED: [(&str, &str); 20] = [
    ("image", "t"),
    ("build", "tm"),
    ("command", "tl"),
    ("entrypoint", "tl"),
    ("working_dir", "t"),
    ("environment", "lm"),
    ("env_file", "tl"),
    ("volumes", "l"),
    ("depends_on", "lm"),
    ("restart", "t"),
    ("deploy", "m"),
    ("scale", "t"),
    ("stop_grace_period", "t"),
    ("container_name", "t"),
    ("hostname", "t"),
    ("networks", "lm"),
    ("links", "l"),
    ("ports", "l"),
    ("profiles", "l"),
    ("extends", "tm"),
];

/// The keys that make no difference to what a program does here.
const IRRELEVANT: &str = "expose healthcheck logging labels platform pull_policy tty stdin_open user init \
                          mem_limit mem_reservation cpus shm_size ulimits security_opt cap_add cap_drop develop";

/// A longer chain of `extends` is taken for a cycle.
const MAX_EXTENDS: usize = 16;

pub(super) struct Project {
    pub(super) services: Vec<Service>,
    /// The value of `COMPOSE_PROFILES` in `.env`.
    profiles: String,
}

pub(super) struct Service {
    pub(super) name: String,
    /// The directory of the Compose file.
    directory: PathBuf,
    /// Both `environment` and `depends_on` are maps.
    pub(super) keys: Value,
    pub(super) env: Variables,
}

/// A string, a number or a Boolean.
pub(super) fn text(value: &Value) -> Option<String> {
    match value {
        Value::String(text) => Some(text.clone()),
        Value::Number(_) | Value::Bool(_) => Some(value.to_string()),
        _ => None,
    }
}

pub(super) fn list(value: &Value) -> &[Value] {
    match value {
        Value::Array(items) => items,
        Value::Null => &[],
        one => std::slice::from_ref(one),
    }
}

/// Turns a list of `KEY=VALUE` and `KEY` into a map.
fn as_map(value: &Value) -> Map<String, Value> {
    let pair = |item: String| match item.split_once('=') {
        Some((key, value)) => (key.to_owned(), value.into()),
        None => (item, Value::Null),
    };
    value
        .as_object()
        .cloned()
        .unwrap_or_else(|| list(value).iter().filter_map(text).map(pair).collect())
}

/// A key without a value has that of `.env`, if any.
fn variables(value: &Value, dotenv: &Variables) -> Variables {
    let pairs = as_map(value).into_iter();
    pairs
        .filter_map(|(key, it)| Some((key.clone(), text(&it).or(dotenv.get(&key).cloned())?)))
        .collect()
}

/// Merges as Compose does: maps by key, commands as a whole, and other lists by appending.
fn merge(base: &mut Value, over: Value) {
    match (base, over) {
        (Value::Object(base), Value::Object(over)) => {
            for (key, value) in over {
                let is_command = key == "command" || key == "entrypoint";
                let old = base.entry(key).or_insert(Value::Null);
                if is_command { *old = value } else { merge(old, value) }
            }
        }
        (Value::Array(base), Value::Array(over)) => base.extend(over),
        (base, over) => *base = over,
    }
}

/// The services of one file.
fn parse(file: &Path, dotenv: &Variables, draft: &mut Draft) -> Result<Map<String, Value>, String> {
    let (source, shown) = (super::read(file)?, draft.shown(file));
    let mut options = Options::default();
    options.property_map = Some(Rc::new(dotenv.clone().into_iter().collect()));
    options.property_syntax = PropertySyntax::DockerCompose;
    (options.strict_booleans, options.with_snippet) = (true, false);
    let whole: Value = serde_saphyr::from_str_with_options(&source, options)
        .map_err(|why| format!("{}: {why}", file.display()))?;
    note_variables(&source, dotenv, draft);
    if !whole["include"].is_null() {
        draft.note(format!("The files that {shown} includes are not read."));
    }
    let services = whole["services"].as_object().cloned();
    let mut services =
        services.ok_or(format!("{} has no `services`; is it a Compose file?", file.display()))?;
    for (name, service) in &mut services {
        let place = format!("{}: `services.{name}", file.display());
        let keys = service.as_object_mut().ok_or(format!("{place}` must be a map"))?;
        for (key, value) in keys.iter_mut().filter(|(_, value)| !value.is_null()) {
            let form = if value.is_array() {
                'l'
            } else if value.is_object() {
                'm'
            } else {
                't'
            };
            if let Some((_, forms)) =
                TRANSLATED.iter().find(|it| it.0 == key && !it.1.contains(form))
            {
                let names = [('t', "text"), ('l', "a list"), ('m', "a map")];
                let names =
                    Vec::from_iter(names.iter().filter(|it| forms.contains(it.0)).map(|it| it.1));
                return Err(format!("{place}.{key}` must be {}", names.join(" or ")));
            }
            match &**key {
                "environment" | "depends_on" | "networks" => *value = as_map(value).into(),
                "env_file" => *value = list(value).into(),
                "build" if form == 't' => *value = serde_json::json!({ "context": value }),
                _ => {}
            }
        }
    }
    Ok(services)
}

/// Says which variables of a file have no value, and that the others were copied.
fn note_variables(source: &str, dotenv: &Variables, draft: &mut Draft) {
    let lines = source.lines().filter(|it| !it.trim_start().starts_with('#'));
    for part in String::from_iter(lines.map(|it| it.replace("$$", "") + "\n")).split('$').skip(1) {
        let inner = part.strip_prefix('{').unwrap_or(part);
        let (name, rest) = inner
            .split_at(inner.find(|it: char| !it.is_ascii_alphanumeric() && it != '_').unwrap_or(0));
        if dotenv.contains_key(name) {
            draft.note("Values from `.env` are copied into app.toml. Look for secrets before you commit it.");
        } else if !name.is_empty() && (inner == part || rest.starts_with('}')) {
            draft.note(format!("`.env` does not set {name}, so it is empty."));
        }
    }
}

impl Project {
    pub(super) fn read(file: &Path, draft: &mut Draft) -> Result<Self, String> {
        let directory = file.parent().unwrap_or(file);
        let source = super::read(file)?;
        let is_needed = source.contains('$')
            || source.contains("profiles:")
            || directory.join(".env").is_file();
        let dotenv = is_needed.then(|| draft.env_file(&directory.join(".env"))).flatten();
        let dotenv = dotenv.map(|it| read_env_file(&it)).transpose()?.unwrap_or_default();
        let overrides = ["override.yaml", "override.yml"].map(|it| file.with_extension(it));
        let mut all = Value::Null;
        for file in
            [file].into_iter().chain(overrides.iter().map(|it| &**it).find(|it| it.is_file()))
        {
            draft.sources.push(draft.shown(file));
            merge(&mut all, parse(file, &dotenv, draft)?.into());
        }
        let (all, mut services) = (as_map(&all), Vec::new());
        for name in all.keys() {
            let keys = extended(name, &all, (directory, &dotenv), draft, MAX_EXTENDS)?;
            let is_known = |key: &&String| {
                key.starts_with("x-")
                    || TRANSLATED
                        .iter()
                        .map(|it| it.0)
                        .chain(IRRELEVANT.split(' '))
                        .any(|it| it == *key)
            };
            for key in as_map(&keys).keys().filter(|key| !is_known(key)) {
                draft.note(format!("`{key}` of {name} is not translated."));
            }
            let env = variables(&keys["environment"], &dotenv);
            let mut keys = keys;
            if keys["build"].is_object() {
                keys["build"]["args"] =
                    serde_json::json!(variables(&keys["build"]["args"], &dotenv));
            }
            services.push(Service {
                name: name.clone(),
                directory: directory.to_owned(),
                keys,
                env,
            });
        }
        Ok(Self { services, profiles: dotenv.get("COMPOSE_PROFILES").cloned().unwrap_or_default() })
    }

    /// Whether a service has no profile, or one that is selected.
    pub(super) fn selects(&self, service: &Service) -> bool {
        let own = list(&service.keys["profiles"]);
        let mut selected = self.profiles.split(',').map(str::trim);
        own.is_empty() || selected.any(|name| name == "*" || own.iter().any(|it| it == name))
    }

    /// The host names of a service, its own first.
    pub(super) fn hosts(&self, service: &Service) -> Vec<String> {
        let networks = as_map(&service.keys["networks"]);
        let aliases = networks.values().flat_map(|it| list(&it["aliases"]));
        let own =
            ["container_name", "hostname"].map(|key| &service.keys[key]).into_iter().chain(aliases);
        let links =
            self.services.iter().flat_map(|it| list(&it.keys["links"])).filter_map(Value::as_str);
        let links = links.filter_map(|it| it.strip_prefix(&service.name)?.strip_prefix(':'));
        let mut hosts = vec![service.name.clone()];
        for host in own.filter_map(Value::as_str).chain(links) {
            if !hosts.iter().chain(self.services.iter().map(|it| &it.name)).any(|it| it == host) {
                hosts.push(host.to_owned());
            }
        }
        hosts
    }
}

/// A service, merged over the one that it `extends`.
fn extended(
    name: &str,
    all: &Map<String, Value>,
    (directory, dotenv): (&Path, &Variables),
    draft: &mut Draft,
    depth: usize,
) -> Result<Value, String> {
    let own = all.get(name).ok_or(format!("`extends` names the unknown service `{name}`"))?;
    let Some(parent) = text(&own["extends"]).or(text(&own["extends"]["service"])) else {
        return Ok(own.clone());
    };
    let depth = depth.checked_sub(1).ok_or(format!("the service `{name}` extends itself"))?;
    let other = match text(&own["extends"]["file"]).map(|it| normal(&directory.join(it))) {
        Some(file) if file.parent() == Some(directory) => Some(parse(&file, dotenv, draft)?),
        Some(_) => {
            draft.note(format!("{name} extends a file in another directory, which is not read."));
            return Ok(own.clone());
        }
        None => None,
    };
    let mut merged =
        extended(&parent, other.as_ref().unwrap_or(all), (directory, dotenv), draft, depth)?;
    merge(&mut merged, own.clone());
    Ok(merged)
}

impl Service {
    pub(super) fn text(&self, key: &str) -> Option<String> {
        text(&self.keys[key])
    }

    fn path(&self, path: &str) -> PathBuf {
        normal(&self.directory.join(path))
    }

    /// Its `command` or `entrypoint`, if it sets that.
    pub(super) fn words(&self, key: &str) -> Result<Option<Vec<String>>, String> {
        match &self.keys[key] {
            Value::Null => Ok(None),
            Value::String(line) => shlex::split(line).map(Some).ok_or(format!(
                "`{key}` of the service `{}` has a quote that is not closed",
                self.name
            )),
            words => Ok(Some(list(words).iter().filter_map(text).collect())),
        }
    }

    pub(super) fn build(&self) -> Option<Request> {
        let build = Some(&self.keys["build"]).filter(|it| it.is_object())?;
        let context = self.path(build["context"].as_str().unwrap_or("."));
        Some(Request {
            file: normal(&context.join(build["dockerfile"].as_str().unwrap_or("Dockerfile"))),
            context,
            inline: text(&build["dockerfile_inline"]),
            target: text(&build["target"]).filter(|it| !it.is_empty()),
            arguments: variables(&build["args"], &BTreeMap::new()),
        })
    }

    /// Each of its files of variables, and whether it is required.
    pub(super) fn env_files(&self) -> Vec<(PathBuf, bool)> {
        let files = list(&self.keys["env_file"]).iter();
        let file = |it: &Value| {
            Some((self.path(it.as_str().or(it["path"].as_str())?), it["required"] != false))
        };
        files.filter_map(file).collect()
    }

    /// The source and the target of each volume that has a source. The source is a path if it is one
    /// of the project, and otherwise its name.
    pub(super) fn volumes(&self) -> Vec<(Result<PathBuf, String>, PathBuf)> {
        let volume = |volume: &Value| {
            let mut parts = volume.as_str().unwrap_or_default().split(':');
            let source = volume["source"].as_str().or(parts.next())?;
            let target = volume["target"].as_str().or(parts.next())?;
            let source = if source.starts_with('.') {
                Ok(self.path(source))
            } else {
                Err(source.to_owned())
            };
            Some((source, normal(Path::new(target))))
        };
        list(&self.keys["volumes"]).iter().filter_map(volume).collect()
    }

    /// The first port that it publishes, unless that is the same as in the container.
    pub(super) fn moved_port(&self) -> Option<u16> {
        let first = list(&self.keys["ports"]).first()?;
        let short = text(first).unwrap_or_default();
        let mut parts = short.trim_end_matches("/tcp").rsplit(':').map(str::to_owned);
        let (inside, outside) = (parts.next(), parts.next());
        let outside = text(&first["published"]).or(outside)?;
        (text(&first["target"]).or(inside)? != outside).then(|| outside.parse().ok())?
    }

    pub(super) fn dependencies(&self) -> impl Iterator<Item = (&String, &Value)> {
        self.keys["depends_on"].as_object().into_iter().flatten()
    }
}
