//! Brings one Compose document into the form in which it is merged: interpolated, with absolute paths,
//! and with the long syntax of each key.

use super::compose::{list, text};
use super::draft::Draft;
use super::error::Error;
use super::files::normal;
use super::scope::Scope;
use serde_json::{Map, Value, json};
use std::path::Path;

/// The keys of a service that are translated, with the forms that each can have: text, a list or a map.
const TRANSLATED: [(&str, &str); 6] = [
    (
        "image working_dir restart scale stop_grace_period stop_signal container_name hostname user init",
        "t",
    ),
    ("build extends", "tm"),
    ("command entrypoint env_file", "tl"),
    ("environment depends_on networks", "lm"),
    ("volumes links ports profiles secrets configs", "l"),
    ("deploy healthcheck", "m"),
];

/// The form that a value must have.
#[derive(Debug, thiserror::Error)]
pub(super) enum Form {
    #[error("{}", .0.join(" or "))]
    OneOf(Vec<&'static str>),
    #[error("a map")]
    Map,
    #[error("a list of words; put each in quotes")]
    Words,
    #[error("pairs such as `KEY: value` or `- KEY=value`")]
    Pairs,
    #[error("a map whose `args` are {}", Self::Pairs)]
    Build,
    #[error("a name, or a map with `service`")]
    Extends,
    #[error("a list whose entries each name a file")]
    Files,
}

impl Form {
    fn required_of(self, key: String) -> Error {
        Error::Form { key, form: self }
    }
}

fn forms(key: &str) -> Option<&'static str> {
    TRANSLATED.iter().find(|it| super::has(it.0, key)).map(|it| it.1)
}

/// Only what a program gets keeps its placeholders. Names, paths and numbers are needed now.
fn interpolate(
    value: &mut Value,
    path: &[&str],
    scope: &Scope,
    draft: &mut Draft,
) -> Result<(), Error> {
    match value {
        Value::String(text) if text.contains('$') => {
            let new = scope.interpolate(text, draft);
            let new = new.map_err(|why| Error::Interpolation { key: path.join("."), why })?;
            *text = match path {
                ["services", _, "environment" | "command" | "entrypoint", ..]
                | ["services", _, "build", "args" | "dockerfile_inline", ..]
                | ["services", _, "healthcheck", "test", ..]
                | ["configs", _, "content"] => new,
                _ => draft.references.resolve(&new),
            };
            Ok(())
        }
        Value::Array(all) => all.iter_mut().try_for_each(|it| interpolate(it, path, scope, draft)),
        Value::Object(all) => all.iter_mut().try_for_each(|(key, it)| {
            interpolate(it, &[path, &[key.as_str()]].concat(), scope, draft)
        }),
        _ => Ok(()),
    }
}

/// Relative paths start at `directory`.
pub(super) fn document(
    whole: &mut Value,
    directory: &Path,
    scope: &Scope,
    draft: &mut Draft,
) -> Result<(), Error> {
    interpolate(whole, &[], scope, draft)?;
    as_map(whole).ok_or(Error::NotCompose)?;
    for section in ["services", "secrets", "configs"] {
        let entries =
            as_map(&mut whole[section]).ok_or(Form::Map.required_of(section.to_owned()))?;
        for (name, entry) in entries {
            let keys = as_map(entry).ok_or(Form::Map.required_of(format!("{section}.{name}")))?;
            if section == "services" {
                for (key, value) in keys.iter_mut().filter(|it| !it.1.is_null()) {
                    lengthen(key, value, directory, scope, draft)
                        .map_err(|form| form.required_of(format!("services.{name}.{key}")))?;
                }
            } else if let Some(value) = entry["environment"].as_str().and_then(|it| scope.get(it)) {
                entry["content"] = value.into();
            } else {
                resolve(&mut entry["file"], directory);
            }
        }
    }
    Ok(())
}

fn as_map(value: &mut Value) -> Option<&mut Map<String, Value>> {
    if value.is_null() {
        *value = json!({});
    }
    value.as_object_mut()
}

fn resolve(path: &mut Value, directory: &Path) {
    if let Some(text) = path.as_str().filter(|it| !it.starts_with('~') && !it.contains("://")) {
        *path = normal(&directory.join(text)).to_string_lossy().into();
    }
}

/// Turns a text into a map with this key, and tells whether the result has the key.
fn wrap(value: &mut Value, key: &str) -> bool {
    if value.is_string() {
        *value = json!({ key: value });
    }
    value[key].is_string()
}

/// Rewrites a value in the long syntax of its key.
fn lengthen(
    key: &str,
    value: &mut Value,
    directory: &Path,
    scope: &Scope,
    draft: &Draft,
) -> Result<(), Form> {
    let all = [
        ('t', "text", value.is_string()),
        ('l', "a list", value.is_array()),
        ('m', "a map", value.is_object()),
    ];
    let allowed = all.iter().filter(|it| forms(key).is_none_or(|forms| forms.contains(it.0)));
    if !allowed.clone().any(|it| it.2) {
        return Err(Form::OneOf(allowed.map(|it| it.1).collect()));
    }
    match key {
        "environment" => *value = variables(value, scope, draft)?,
        "command" | "entrypoint" if !list(value).iter().all(Value::is_string) => {
            return Err(Form::Words);
        }
        "depends_on" | "networks" if value.is_array() => {
            let default =
                json!((key == "depends_on").then(|| json!({ "condition": "service_started" })));
            *value =
                list(value).iter().filter_map(|it| Some((text(it)?, default.clone()))).collect();
        }
        "build" => {
            wrap(value, "context");
            resolve(&mut value["context"], directory);
            value["args"] = variables(&value["args"], scope, draft).map_err(|_| Form::Build)?;
        }
        "extends" => {
            wrap(value, "service").then_some(()).ok_or(Form::Extends)?;
            resolve(&mut value["file"], directory);
        }
        "env_file" | "volumes" | "secrets" | "configs" => {
            let items = list(value).iter().map(|it| item(key, it.clone(), directory, draft));
            *value = items.collect::<Option<_>>().ok_or(Form::Files)?;
        }
        _ => {}
    }
    Ok(())
}

fn item(key: &str, mut item: Value, directory: &Path, draft: &Draft) -> Option<Value> {
    if key == "env_file" {
        wrap(&mut item, "path").then(|| resolve(&mut item["path"], directory))?;
        return Some(item);
    }
    if key != "volumes" {
        wrap(&mut item, "source").then_some(())?;
        item["target"] = item["target"].as_str().or(item["source"].as_str())?.into();
        resolve(
            &mut item["target"],
            Path::new(if key == "secrets" { "/run/secrets" } else { "/" }),
        );
        return Some(item);
    }
    let parts = Vec::from_iter(item.as_str().unwrap_or_default().split(':'));
    if let [source, target, ref options @ ..] = parts[..] {
        let read_only =
            options.iter().flat_map(|it| it.split(',')).any(|it| it == "ro").to_string();
        let kind = if source.starts_with(['.', '/', '~']) { "bind" } else { "volume" };
        item = json!({ "type": kind, "source": source, "target": target, "read_only": read_only });
    }
    wrap(&mut item, "target").then(|| resolve(&mut item["target"], Path::new("/")))?;
    if item["type"] == "bind" {
        let source = Path::new(item["source"].as_str()?);
        // The files of the machine, such as Docker's socket or `~/.aws`, are not given to a worker.
        if source.starts_with("~") || source.is_absolute() && !source.starts_with(&draft.root) {
            item["type"] = "machine".into();
        }
        resolve(&mut item["source"], directory);
    }
    Some(item)
}

/// A map, also for a list of `KEY=VALUE`. A key without a value has that of the project, if any.
fn variables(value: &Value, scope: &Scope, draft: &Draft) -> Result<Value, Form> {
    let mut map = value.as_object().cloned().unwrap_or_default();
    for item in list(value).iter().filter(|_| !value.is_object()) {
        let item = item.as_str().ok_or(Form::Pairs)?;
        let item =
            if item.contains('=') { item.to_owned() } else { draft.references.resolve(item) };
        let (key, value) = item.split_once('=').map_or((&*item, None), |it| (it.0, Some(it.1)));
        map.insert(draft.references.resolve(key), value.into());
    }
    map.remove("");
    for (key, value) in &mut map {
        *value = if value.is_null() {
            scope.get(key).into()
        } else {
            text(value).ok_or(Form::Pairs)?.into()
        };
    }
    Ok(map.into())
}
