//! Translates a project's Compose file, Dockerfiles, Procfile and `.env` into an `app.toml`, for
//! `locklab test DIR --new`. It runs nothing and writes nothing. This crate is internal.

#![cfg(unix)]

mod build;
mod canonical;
mod compose;
mod dockerfile;
mod draft;
mod dropped;
mod error;
mod files;
mod heredocs;
mod literals;
mod loader;
mod mounts;
mod procfile;
mod program;
mod recognition;
mod references;
mod schedule;
mod scope;
mod servers;
mod services;
mod shell;
mod sidecars;
mod start_order;
mod steps;
#[cfg(test)]
mod tests;
mod tools;
mod words;
mod yaml;

pub use error::ImportError;

use draft::Draft;
use error::Error;
use locklab_real::application_test::env_file;
use std::path::{Path, PathBuf};

/// In the order in which Compose prefers them.
const COMPOSE_FILES: [&str; 4] =
    ["compose.yaml", "compose.yml", "docker-compose.yml", "docker-compose.yaml"];
const OVERRIDE_FILES: [&str; 4] = [
    "compose.override.yml",
    "compose.override.yaml",
    "docker-compose.override.yml",
    "docker-compose.override.yaml",
];

const PROCFILE: &str = "Procfile";

/// Whether a list that is separated by spaces has this word.
fn has(list: &str, word: &str) -> bool {
    list.split_whitespace().any(|it| it == word)
}

fn is_compose_file(path: &Path) -> bool {
    path.is_file() && path.extension().is_some_and(|it| it == "yml" || it == "yaml")
}

fn entries(directory: &Path) -> Vec<PathBuf> {
    let entries = directory.read_dir().into_iter().flatten().flatten();
    let mut paths = Vec::from_iter(entries.map(|it| it.path()));
    paths.sort();
    paths
}

/// The Compose files that an argument can mean: itself, the default one, or else all that are in
/// the directory or one level below it.
fn compose_files(argument: &Path) -> Vec<PathBuf> {
    let usual = COMPOSE_FILES.iter().map(|name| argument.join(name));
    if let Some(file) =
        [argument.to_owned()].into_iter().chain(usual).find(|it| is_compose_file(it))
    {
        return vec![file];
    }
    let is_named_so = |path: &PathBuf| {
        let name = path.file_name().unwrap_or_default().to_string_lossy();
        name.contains("compose") && !name.contains(".override.") && is_compose_file(path)
    };
    let near = entries(argument);
    let visible = near
        .iter()
        .filter(|it| !it.file_name().is_some_and(|it| it.as_encoded_bytes().starts_with(b".")));
    let below = Vec::from_iter(visible.flat_map(|it| entries(it)));
    near.into_iter().chain(below).filter(is_named_so).collect()
}

/// The files that `COMPOSE_FILE` names in the `.env` of a directory.
fn selected_files(directory: &Path) -> Option<Vec<PathBuf>> {
    let mut variables = draft::Variables::new();
    // An error is reported when the project is read.
    env_file::read(&directory.join(".env"), false, &|_| None, &mut variables).ok()?;
    variables.retain(|_, value| !value.is_empty());
    let separator = variables.get("COMPOSE_PATH_SEPARATOR").map_or(":", String::as_str);
    Some(variables.get("COMPOSE_FILE")?.split(separator).map(|it| directory.join(it)).collect())
}

/// A Compose file, and the one that overrides it.
fn with_override(file: &Path) -> Vec<PathBuf> {
    let candidates = match COMPOSE_FILES.iter().any(|it| file.ends_with(it)) {
        true => OVERRIDE_FILES.map(|it| file.with_file_name(it)).to_vec(),
        false => ["override.yml", "override.yaml"].map(|it| file.with_extension(it)).to_vec(),
    };
    [file.to_owned()].into_iter().chain(candidates.into_iter().find(|it| it.is_file())).collect()
}

/// A file from which the project that an argument names can be described.
pub fn source(argument: &Path) -> Option<PathBuf> {
    let procfile = Some(argument.join(PROCFILE)).filter(|it| it.is_file());
    selected_files(argument)
        .unwrap_or_else(|| compose_files(argument))
        .into_iter()
        .next()
        .or(procfile)
}

/// The directory of the project that an argument names.
pub fn directory(argument: &Path) -> &Path {
    let parent = argument.parent().filter(|it| it.is_dir()).unwrap_or(Path::new("."));
    if argument.is_dir() { argument } else { parent }
}

/// Reads a file in which a line that begins with `#` is a comment.
fn read(file: &Path) -> Result<String, Error> {
    read_with(file, |text| {
        Vec::from_iter(text.lines().filter(|it| !it.trim_start().starts_with('#'))).join("\n")
    })
}

/// Reads a file only to search it. Its own reader reports malformed names and values.
fn read_unchecked(file: &Path) -> Result<String, Error> {
    read_with(file, |_| ())
}

fn read_with<T: PartialEq>(file: &Path, content: impl Fn(&str) -> T) -> Result<String, Error> {
    let text = locklab_scenarios::input::read_with(file, content);
    let text = text.map_err(|why| Error::Unreadable { file: file.to_owned(), why })?;
    if text.contains(['\0', references::MARK]) {
        return Err(Error::NotText(file.to_owned()));
    }
    Ok(text)
}

fn draft(argument: &Path) -> Result<Draft, Error> {
    let absolute = |path: &Path| {
        std::path::absolute(path).map(|it| files::normal(&it)).map_err(Error::WorkingDirectory)
    };
    let mut draft = Draft::new(absolute(directory(argument))?);
    let found = compose_files(argument);
    let (files, start) = match (selected_files(argument), &found[..]) {
        (Some(files), _) => (files, argument),
        (None, []) => (Vec::new(), argument),
        (None, [file]) => {
            let selected = selected_files(directory(file)).filter(|_| file != argument);
            (selected.unwrap_or_else(|| with_override(file)), directory(file))
        }
        (None, all) => {
            let names = all.iter().map(|it| it.display().to_string());
            return Err(Error::SeveralComposeFiles(names.collect()));
        }
    };
    if !files.is_empty() {
        let files = files.iter().map(|it| absolute(it)).collect::<Result<Vec<_>, _>>()?;
        let project = compose::Project::read(&files, &absolute(start)?, &mut draft)?;
        services::translate(&project, &mut draft)?;
    }
    let procfile = draft.root.join(PROCFILE);
    if procfile.is_file() && draft.workers.is_empty() {
        procfile::translate(&procfile, &mut draft)?;
    } else if procfile.is_file() {
        draft.note("The Procfile is not used, because the Compose file has workers.");
    }
    for note in Vec::from_iter(draft.builds.iter().flat_map(build::Build::notes)) {
        draft.note(note);
    }
    if draft.servers.is_empty() {
        draft.note(r#"No known server was found. Add one, as in `servers = ["redis"]`, or an `[[endpoint]]`."#);
    }
    if draft.workers.is_empty() {
        draft.note("No service runs code of this project. Add a `[[worker]]` with its `command`.");
    }
    let script = build::script(&draft.builds, &draft.root);
    draft.script = script.map(|it| draft.references.shown(&it));
    draft.hide_literals();
    Ok(draft)
}

/// An `app.toml`, with a summary of it.
pub struct Translation {
    /// The text of the file.
    pub text: String,
    /// The names of the files that it comes from.
    pub sources: Vec<String>,
    /// The number of its servers.
    pub servers: usize,
    /// The number of its workers.
    pub workers: usize,
    /// The ways in which it differs from the project.
    pub notes: Vec<String>,
}

/// Translates the project that an argument names: its directory, or one of its Compose files.
///
/// # Errors
///
/// If a file is invalid or the result would contain a secret.
pub fn translate(argument: &Path) -> Result<Translation, ImportError> {
    let draft = draft(argument)?;
    let text = draft.render();
    let public = String::from_iter(draft.files.iter().flat_map(|it| read_unchecked(it)));
    draft.references.check(&text, &public)?;
    let Draft { sources, servers, workers, notes, .. } = draft;
    Ok(Translation { text, sources, servers: servers.len(), workers: workers.len(), notes })
}
