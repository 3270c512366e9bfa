//! A Compose project, and the keys of its services.

use super::dockerfile::Request;
use super::draft::{Draft, EnvFile, Variables};
use super::error::Error;
use super::files::normal;
use super::has;
use super::loader::{self, Loader};
use super::scope::Scope;
use locklab_real::application_test::parts;
use serde_json::Value;
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

pub(super) struct Project {
    pub(super) services: Vec<Service>,
    /// Every `env_file` refers to these variables, even that of an included project.
    pub(super) scope: Scope,
}

pub(super) struct Service {
    pub(super) name: String,
    /// The directory of its project.
    directory: PathBuf,
    /// In their [canonical](super::canonical) form.
    pub(super) keys: Value,
    /// Its secrets and configs, by their paths in the container.
    pub(super) secrets: BTreeMap<PathBuf, Secret>,
}

pub(super) enum Secret {
    File(PathBuf),
    Text(String),
}

pub(super) enum Volume {
    Project(PathBuf),
    Machine(String),
    /// It has a name if several containers can share it.
    Empty(Option<String>),
}

pub(super) fn text(value: &Value) -> Option<String> {
    value.as_str().map(str::to_owned)
}

pub(super) fn boolean(value: &Value) -> Option<bool> {
    value.as_str().map(|it| has("true yes y on", &it.to_lowercase()))
}

/// Whether Compose starts a service even if this entry of its `depends_on` is not met.
pub(super) fn is_optional(dependency: &Value) -> bool {
    boolean(&dependency["required"]) == Some(false)
}

pub(super) fn list(value: &Value) -> &[Value] {
    match value {
        Value::Array(items) => items,
        Value::Null => &[],
        one => std::slice::from_ref(one),
    }
}

pub(super) fn entries(value: &Value) -> impl Iterator<Item = (&String, &Value)> {
    value.as_object().into_iter().flatten()
}

pub(super) fn variables(value: &Value) -> Variables {
    entries(value).filter_map(|(key, it)| Some((key.clone(), text(it)?))).collect()
}

/// The variables of a project, for a user who runs Compose in `start`.
fn scope(
    files: &[PathBuf],
    start: &Path,
    directory: &Path,
    draft: &mut Draft,
) -> Result<Scope, Error> {
    let source = files.iter().map(|it| super::read_unchecked(it)).collect::<Result<String, _>>()?;
    let dotenv = start.join(".env");
    if source.contains('$') || source.contains("profiles:") || dotenv.is_file() {
        draft.variables = draft.env_file(&dotenv);
    }
    let mut scope = Scope::new(start);
    let own = Some(directory.join(".env")).filter(|it| *it != dotenv && it.is_file());
    for file in [draft.variables.clone(), own] {
        scope.add(file.as_slice(), draft)?;
    }
    let mut name = directory.file_name().unwrap_or_default().to_string_lossy().into_owned();
    for file in files {
        for stated in loader::documents(file)?.iter().filter_map(|it| it.value["name"].as_str()) {
            let stated = scope.interpolate(stated, draft);
            let stated = stated.map_err(|why| {
                Error::Interpolation { key: "name".to_owned(), why }.in_file(file)
            })?;
            name =
                Some(draft.references.resolve(&stated)).filter(|it| !it.is_empty()).unwrap_or(name);
        }
    }
    name.retain(|it| it.is_ascii_alphanumeric() || "_-".contains(it));
    let name = name.trim_start_matches(['_', '-']).to_lowercase();
    scope.values.entry("COMPOSE_PROJECT_NAME".to_owned()).or_insert(name);
    Ok(scope)
}

fn secrets(keys: &Value, whole: &Value, draft: &mut Draft) -> BTreeMap<PathBuf, Secret> {
    let mut all = BTreeMap::new();
    for section in ["secrets", "configs"] {
        for entry in list(&keys[section]) {
            let [name, target] =
                ["source", "target"].map(|it| text(&entry[it]).unwrap_or_default());
            let source = &whole[section][&name];
            let file = text(&source["file"]).map(PathBuf::from);
            if let Some(file) = file.as_ref().filter(|it| !it.exists()) {
                draft
                    .note(format!("{} does not exist. Create it for {target}.", draft.shown(file)));
            }
            match file.map(Secret::File).or(text(&source["content"]).map(Secret::Text)) {
                Some(secret) => _ = all.insert(target.into(), secret),
                None => draft.note(format!(
                    "`{section}.{name}` has no file or value in the project. Add {target} to `mounts`."
                )),
            }
        }
    }
    all
}

impl Project {
    /// Reads files of which each overrides those before it, as Compose does in the directory `start`.
    pub(super) fn read(files: &[PathBuf], start: &Path, draft: &mut Draft) -> Result<Self, Error> {
        let directory = files.first().and_then(|it| it.parent()).unwrap_or(start);
        draft.sources = files.iter().map(|it| draft.shown(it)).collect();
        let scope = scope(files, start, directory, draft)?;
        let mut loader = Loader::new(draft);
        let whole = loader.load(files, directory, &scope, 0)?;
        let mut homes = loader.homes;
        super::dropped::note_project_keys(&whole, draft);
        let mut services = Vec::new();
        for (name, keys) in entries(&whole["services"]) {
            let directory = homes.remove(name).unwrap_or_default();
            let secrets = secrets(keys, &whole, draft);
            services.push(Service { name: name.clone(), directory, keys: keys.clone(), secrets });
        }
        if services.is_empty() && !draft.root.join(super::PROCFILE).is_file() {
            return Err(Error::NoServices(draft.sources.clone()));
        }
        Ok(Self { services, scope })
    }

    pub(super) fn service(&self, name: &str) -> Option<&Service> {
        self.services.iter().find(|it| it.name == name)
    }

    /// Whether a service has no profile, or one that is selected.
    pub(super) fn selects(&self, service: &Service) -> bool {
        let own = list(&service.keys["profiles"]);
        let profiles = self.scope.values.get("COMPOSE_PROFILES").map_or("", String::as_str);
        let mut selected = profiles.split(',').map(str::trim);
        own.is_empty() || selected.any(|name| name == "*" || own.iter().any(|it| it == name))
    }

    /// The host names of a service, its own first.
    pub(super) fn hosts(&self, service: &Service) -> Vec<String> {
        let aliases = entries(&service.keys["networks"]).flat_map(|it| list(&it.1["aliases"]));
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

impl Service {
    pub(super) fn text(&self, key: &str) -> Option<String> {
        text(&self.keys[key])
    }

    /// Its `command` or `entrypoint`, if it sets that.
    pub(super) fn words(
        &self,
        key: &'static str,
        draft: &mut Draft,
    ) -> Result<Option<Vec<String>>, Error> {
        let name = &self.name;
        let references = &mut draft.references;
        let line = match &self.keys[key] {
            Value::Null => return Ok(None),
            Value::String(line) => line,
            words => return Ok(Some(list(words).iter().filter_map(text).collect())),
        };
        let (plain, operator) = parts::words(&references.resolve(line))
            .ok_or(Error::OpenQuote { service: name.clone(), key })?;
        // Compose interpolates first, so a value can be several words, or none. A reference cannot.
        let without_empty = references.replace(line, |_, it| it.is_empty().then(String::new));
        let (spread, mut copied) = references.spread(&without_empty);
        let split = |line: &str| {
            let (words, _) = parts::words(line)?;
            words.iter().map(|it| references.resolve(it)).eq(plain.clone()).then_some(words)
        };
        let whole = split(line).or_else(|| split(&without_empty));
        let words = whole.inspect(|_| copied.clear()).or_else(|| split(&spread));
        for variable in copied {
            draft.note(format!(
                "`{key}` of {name} splits {variable} into words, so they are copied, apart from recognised secrets. Check them, and update them if you change it."
            ));
        }
        if let Some(operator) = operator {
            draft.note(format!(
                "`{key}` of {name} ends at `{operator}`, because Compose runs it without a shell."
            ));
        }
        words.map(Some).ok_or(Error::ChangedQuotes { service: name.clone(), key })
    }

    pub(super) fn build(&self) -> Option<Request> {
        let build = Some(&self.keys["build"]).filter(|it| it.is_object())?;
        let context = normal(&self.directory.join(build["context"].as_str().unwrap_or(".")));
        Some(Request {
            file: normal(&context.join(build["dockerfile"].as_str().unwrap_or("Dockerfile"))),
            context,
            inline: text(&build["dockerfile_inline"]),
            target: text(&build["target"]).filter(|it| !it.is_empty()),
            arguments: variables(&build["args"]),
        })
    }

    /// Its files of variables that exist.
    pub(super) fn env_files(&self, draft: &mut Draft) -> Result<Vec<EnvFile>, Error> {
        let mut files = Vec::new();
        for entry in list(&self.keys["env_file"]) {
            let path = Path::new(entry["path"].as_str().unwrap_or_default());
            let format = &entry["format"];
            if !format.is_null() && format != "raw" {
                return Err(Error::EnvFileFormat {
                    service: self.name.clone(),
                    format: format.clone(),
                });
            }
            if boolean(&entry["required"]) != Some(false) || path.is_file() {
                match draft.env_file(path) {
                    Some(path) => files.push(EnvFile { path, is_raw: format == "raw" }),
                    None => draft.note(format!(
                        "{} does not exist, so its variables are missing.",
                        draft.shown(path)
                    )),
                }
            }
        }
        Ok(files)
    }

    /// Its volumes with their targets, the outer ones first.
    pub(super) fn volumes(&self) -> Vec<(Volume, PathBuf)> {
        let volume = |volume: &Value| {
            let source = match (volume["type"].as_str(), text(&volume["source"])) {
                (Some("bind"), source) => Volume::Project(source?.into()),
                (Some("machine"), source) => Volume::Machine(source?),
                (_, name) => Volume::Empty(name),
            };
            Some((source, PathBuf::from(volume["target"].as_str()?)))
        };
        let mut all = Vec::from_iter(list(&self.keys["volumes"]).iter().filter_map(volume));
        all.sort_by_key(|(_, target)| target.components().count());
        all
    }

    /// The first port that it publishes, unless that is the same as in the container.
    pub(super) fn moved_port(&self) -> Option<u16> {
        let first = list(&self.keys["ports"]).first()?;
        let short = text(first).unwrap_or_default();
        let mut parts = short.trim_end_matches("/tcp").rsplit(':').map(str::to_owned);
        let inside = parts.next();
        let outside = parts.next();
        let outside = text(&first["published"]).or(outside)?;
        (text(&first["target"]).or(inside)? != outside).then(|| outside.parse().ok())?
    }

    pub(super) fn dependencies(&self) -> impl Iterator<Item = (&String, &Value)> {
        entries(&self.keys["depends_on"])
    }
}
