//! The values that `app.toml` takes from other files, so that it need not hold a secret.

use super::config::Variable;
use super::env_file::{self, FileError};
use super::parts;
use crate::error::InvalidValue;
use crate::secrets;
use percent_encoding::percent_decode_str;
use serde::Deserialize;
use serde::de::IntoDeserializer;
use std::collections::BTreeMap;
use std::num::NonZeroUsize;
use std::ops::Range;
use std::path::{Path, PathBuf};
use toml::Spanned;
use toml::de::{DeTable, DeValue};

type Variables = BTreeMap<String, String>;

/// A value that is invalid, or cannot be resolved.
pub(crate) struct Unresolved {
    pub(crate) span: Range<usize>,
    pub(crate) reason: String,
}

#[derive(Debug, thiserror::Error)]
enum ReferenceError {
    #[error(transparent)]
    File(#[from] FileError),
    #[error(transparent)]
    Template(#[from] env_file::ValueError),
    #[error("{0} is not set; add it to a file of `variables`, or pass `--env {0}=VALUE`")]
    Unset(String),
    #[error("a reference with `file` takes no `expand` or `env_file`")]
    ConflictingKeys,
    #[error("the value has no word {0}; correct it or `word`")]
    NoWord(NonZeroUsize),
    #[error("the value is not a URL with a password; correct it, or remove this key")]
    NoPassword,
    #[error("{} no longer has a secret at this place; correct the entry, or pass `--env {name}=VALUE`", file.display())]
    NoExcerpt { file: PathBuf, name: String },
}

/// One file of variables, or a list of them.
#[derive(Debug, Default, Deserialize)]
#[serde(try_from = "toml::Value")]
pub(crate) struct EnvFiles(pub(crate) Vec<EnvFile>);

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct EnvFile {
    pub(crate) path: PathBuf,
    format: Option<Format>,
}

#[derive(Debug, Deserialize)]
#[serde(rename_all = "lowercase")]
enum Format {
    Raw,
}

/// A table that stands for a string.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Reference {
    expand: Option<String>,
    file: Option<PathBuf>,
    #[serde(default)]
    env_file: EnvFiles,
    part: Option<Part>,
    word: Option<NonZeroUsize>,
}

#[derive(Deserialize)]
#[serde(rename_all = "lowercase")]
enum Part {
    Password,
}

/// An entry of `secrets`: a part of a line in another file.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Excerpt {
    file: PathBuf,
    after: String,
    /// Which occurrence of `after` precedes it.
    occurrence: Option<NonZeroUsize>,
    until: Option<String>,
}

impl Excerpt {
    fn read(self, name: &str, directory: &Path) -> Result<String, ReferenceError> {
        let text = env_file::text_of(&directory.join(&self.file))?;
        let place =
            text.match_indices(&self.after).nth(self.occurrence.map_or(0, |it| it.get() - 1));
        let line = place.and_then(|(at, after)| text[at + after.len()..].lines().next());
        let value = match &self.until {
            Some(until) => line.and_then(|it| Some(it.split_once(until)?.0)),
            None => line,
        };
        let value = value.filter(|it| !it.is_empty()).map(str::to_owned);
        value.ok_or(ReferenceError::NoExcerpt { file: self.file, name: name.to_owned() })
    }
}

pub(crate) struct Sources<'a> {
    directory: &'a Path,
    /// Those of `--env`.
    overrides: &'a Variables,
    /// Those of `variables`. Without that key, each file is read alone.
    project: Option<Variables>,
    /// Those of `secrets`.
    excerpts: Variables,
}

impl TryFrom<toml::Value> for EnvFiles {
    type Error = &'static str;

    fn try_from(value: toml::Value) -> Result<Self, Self::Error> {
        let all = if let toml::Value::Array(list) = value { list } else { vec![value] };
        let files = all.into_iter().map(|file| match file {
            toml::Value::String(path) => Ok(EnvFile { path: path.into(), format: None }),
            table => table.try_into(),
        });
        let why = r#"expected a path, or a list of paths; a path can be `{ path = "a.env", format = "raw" }`"#;
        files.collect::<Result<_, _>>().map(Self).or(Err(why))
    }
}

fn typed<'de, T: Deserialize<'de>>(value: &Spanned<DeValue<'de>>) -> Result<T, Unresolved> {
    T::deserialize(value.clone().into_deserializer())
        .map_err(|why| Unresolved { span: value.span(), reason: why.message().to_owned() })
}

impl<'a> Sources<'a> {
    /// Reads the `variables` of a document, and replaces each of its references with a string.
    pub(crate) fn resolve(
        document: &mut DeTable<'_>,
        directory: &'a Path,
        overrides: &'a Variables,
    ) -> Result<Self, Unresolved> {
        overrides.iter().for_each(|(name, value)| _ = secrets::known().add_variable(name, value));
        let mut sources = Self { directory, overrides, project: None, excerpts: Variables::new() };
        if let Some(table) = document.remove("secrets") {
            for (name, excerpt) in typed::<BTreeMap<String, Excerpt>>(&table)? {
                let given = overrides.get(&name).cloned();
                let value = given.map_or_else(|| excerpt.read(&name, directory), Ok);
                let span = table.get_ref().get(name.as_str()).unwrap_or(&table).span();
                let value = value.map_err(|why| Unresolved { span, reason: why.to_string() })?;
                secrets::known().add(&name, &value);
                sources.excerpts.insert(name, value);
            }
        }
        if let Some(files) = document.get("variables") {
            sources.project = Some(Variables::new());
            let read = sources.read(&typed(files)?, &|_| None);
            let unresolved =
                |why: FileError| Unresolved { span: files.span(), reason: why.to_string() };
            sources.project = Some(read.map_err(unresolved)?);
        }
        let mut values = document.iter_mut().filter(|(key, _)| key.get_ref() != "faults");
        values.try_for_each(|(key, value)| sources.replace(key.get_ref(), value))?;
        for (key, value) in document.iter() {
            secrets::known().add_settings(key.get_ref(), &typed(value).unwrap_or_default());
        }
        Ok(sources)
    }

    fn replace(&self, key: &str, value: &mut Spanned<DeValue<'_>>) -> Result<(), Unresolved> {
        // A variable or a worker may be called `file`.
        let has_names = key == "env" || key == "start_after";
        if !has_names && ["expand", "file"].iter().any(|it| value.get_ref().get(it).is_some()) {
            let text = self
                .text(typed(value)?)
                .map_err(|why| Unresolved { span: value.span(), reason: why.to_string() })?;
            *value.get_mut() = DeValue::String(text.into());
        }
        match value.get_mut() {
            DeValue::Array(list) => list.iter_mut().try_for_each(|it| self.replace("", it)),
            DeValue::Table(table) => table.iter_mut().try_for_each(|(name, it)| {
                self.replace(if key == "env" { "" } else { name.get_ref() }, it)
            }),
            _ => Ok(()),
        }
    }

    fn get(&self, name: &str) -> Option<String> {
        self.overrides.get(name).or(self.project.as_ref().and_then(|it| it.get(name))).cloned()
    }

    fn text(&self, reference: Reference) -> Result<String, ReferenceError> {
        let mut text = match (reference.expand, reference.file) {
            (Some(template), None) => {
                let own = self.read(&reference.env_file, &|_| None)?;
                let lookup = |it: &str| {
                    let near = self.overrides.get(it).or(self.excerpts.get(it)).or(own.get(it));
                    near.cloned().or(self.get(it))
                };
                let mut unset = Vec::new();
                let text = env_file::expand(&template, &lookup, &mut unset)?;
                if let Some(name) = unset.into_iter().next() {
                    return Err(ReferenceError::Unset(name));
                }
                text
            }
            (None, Some(file)) if reference.env_file.0.is_empty() => {
                let text = env_file::text_of(&self.directory.join(&file))?;
                secrets::known()
                    .add(&file.file_stem().unwrap_or_default().to_string_lossy(), &text);
                text.trim_end_matches(['\r', '\n']).to_owned()
            }
            _ => return Err(ReferenceError::ConflictingKeys),
        };
        if let Some(number) = reference.word {
            let word = parts::words(&text).and_then(|it| it.0.into_iter().nth(number.get() - 1));
            text = word.ok_or(ReferenceError::NoWord(number))?;
        }
        let Some(Part::Password) = reference.part else { return Ok(text) };
        let login = text.split_once("://").and_then(|it| it.1.split('?').next()?.rsplit_once('@'));
        let password = parts::parameter(&text, "password")
            .or_else(|| Some(login?.0.split_once(':')?.1))
            .ok_or(ReferenceError::NoPassword)?;
        Ok(percent_decode_str(password).decode_utf8_lossy().into_owned())
    }

    fn read(&self, files: &EnvFiles, env: env_file::Lookup<'_>) -> Result<Variables, FileError> {
        let (mut all, outer) = (Variables::new(), |name: &str| self.get(name).or(env(name)));
        for EnvFile { path, format } in &files.0 {
            let file = self.directory.join(path);
            if self.project.is_none() && format.is_none() {
                let mut own = Variables::new();
                env_file::read(&file, false, &|_| None, &mut own)?;
                all.extend(own);
            } else {
                env_file::read(&file, format.is_some(), &outer, &mut all)?;
            }
            all.iter().for_each(|(name, value)| _ = secrets::known().add_variable(name, value));
        }
        Ok(all)
    }

    /// Adds the variables of files to a table. The table takes precedence, and then the last file.
    pub(crate) fn add_files(
        &self,
        env: &mut BTreeMap<String, Variable>,
        files: &EnvFiles,
        shared: &BTreeMap<String, Variable>,
    ) -> Result<(), InvalidValue> {
        let read = self.read(files, &|it| Some(env.get(it).or(shared.get(it))?.0.clone()));
        let read = read.map_err(|why| {
            let (FileError::Unreadable { file, .. } | FileError::Entry { file, .. }) = &why;
            let named = files.0.iter().find(|it| self.directory.join(&it.path) == *file);
            InvalidValue::new(named.map_or(file, |it| &it.path).display().to_string(), &why)
        })?;
        for (name, value) in read {
            env.entry(name).or_insert(Variable(value));
        }
        Ok(())
    }
}
