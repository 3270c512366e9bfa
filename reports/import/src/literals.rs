//! Keeps the secrets that a Compose file, a Dockerfile or a Procfile spells out from being copied.
//!
//! Each becomes a variable, whose entry in `secrets` says where that file has it.

use super::draft::{Draft, Program};
use super::references::{MARK, Origin};
use locklab_real::secrets::{self, Literal};
use std::collections::BTreeMap;
use toml::{Table, Value};

/// The most characters with which the place of a secret is described.
const MAX_CONTEXT: usize = 40;

/// The texts of one variable, command or mount.
struct Setting<'a> {
    /// The name of its variable, if it is one.
    name: Option<String>,
    texts: Vec<&'a mut String>,
}

fn texts(value: &mut Value) -> Vec<&mut String> {
    match value {
        Value::String(text) => vec![text],
        Value::Array(items) => items.iter_mut().flat_map(texts).collect(),
        Value::Table(table) => table.iter_mut().flat_map(|it| texts(it.1)).collect(),
        _ => Vec::new(),
    }
}

fn of_program(Program { command, mounts, env, keys, .. }: &mut Program) -> Vec<Setting<'_>> {
    let mut all = vec![Setting { name: None, texts: command.iter_mut().collect() }];
    all.extend(
        env.iter_mut().map(|(name, it)| Setting { name: Some(name.clone()), texts: vec![it] }),
    );
    for (path, source) in mounts.iter_mut().filter(|it| it.1.is_table()) {
        let name = path.starts_with("/run/secrets").then(|| "SECRET".to_owned());
        all.push(Setting { name, texts: texts(source) });
    }
    let commands = keys.iter_mut().filter_map(|it| it.1.get_mut("command"));
    all.extend(commands.map(|it| Setting { name: None, texts: texts(it) }));
    all
}

impl Setting<'_> {
    fn secrets(&self) -> Vec<Literal> {
        let words = Vec::from_iter(self.texts.iter().map(|it| (**it).clone()));
        let mut all = secrets::literals(self.name.as_deref(), &words);
        all.retain(|it| !it.value.contains(MARK));
        all
    }
}

/// The entry of `secrets` that leads to a value in a text, without quoting any of the `hidden` ones.
fn excerpt(text: &str, secret: &Literal, hidden: &[Literal]) -> Option<Table> {
    secret.places(text).into_iter().find_map(|at| {
        let line = text[..at].rsplit('\n').next()?;
        let earlier =
            hidden.iter().flat_map(|it| Some(it.places(line).iter().max()? + it.value.len()));
        let tail = line.char_indices().nth_back(MAX_CONTEXT - 1).map(|it| it.0);
        let after = &line[earlier.chain(tail).max().unwrap_or(0)..];
        let after = if after.trim().is_empty() { after } else { after.trim_start() };
        let until =
            text[at + secret.value.len()..].chars().next().filter(|it| !"\r\n".contains(*it));
        let index = text.match_indices(after).position(|it| it.0 + after.len() == at)?;
        let mut table = Table::from_iter([("after".to_owned(), after.into())]);
        table.extend(until.map(|it| ("until".to_owned(), it.to_string().into())));
        table.extend((index > 0).then_some(("occurrence".to_owned(), (index as i64 + 1).into())));
        let is_whole = until.is_none_or(|it| !secret.value.contains(it));
        (is_whole && !after.is_empty()).then_some(table)
    })
}

impl Draft {
    fn settings(&mut self) -> Vec<Setting<'_>> {
        let mut all = Vec::new();
        for (key, value) in self.servers.iter_mut().flat_map(|it| &mut it.keys) {
            if key.ends_with("password") || *key == "arguments" {
                let name = (*key != "arguments").then(|| key.to_uppercase());
                all.push(Setting { name, texts: texts(value) });
            }
        }
        let programs = self.setup.iter_mut().chain(&mut self.workers).chain(&mut self.left_out);
        all.extend(programs.flat_map(of_program));
        all.push(Setting { name: None, texts: self.script.iter_mut().collect() });
        all
    }

    /// Defines the variable of a secret, and returns its placeholder.
    fn define(&mut self, secret: &Literal, all: &[Literal]) -> Option<String> {
        let found = self.files.iter().find_map(|file| {
            let mut entry = excerpt(&super::read_unchecked(file).ok()?, secret, all)?;
            entry.insert("file".to_owned(), self.shown(file).into());
            Some(entry)
        });
        // A value that needs no escapes and is in no file is derived, as from the name of the project.
        let mut texts = self.files.iter().flat_map(|it| super::read_unchecked(it));
        let is_derived =
            secret.value.chars().all(|it| it.is_ascii_alphanumeric() || "-_".contains(it))
                && !texts.any(|it| it.contains(&secret.value));
        if found.is_none() && (secret.only_looks_random || is_derived) {
            return None;
        }
        let mut names = (1..=u32::MAX).map(|it| match it {
            1 => secret.name.clone(),
            _ => format!("{}_{it}", secret.name),
        });
        let name = names.find(|it| !self.references.has_variable(it))?;
        match found {
            Some(entry) => self.secrets.push((name.clone(), entry)),
            None => self.note(format!(
                "The secret {name} is not copied, and no file has it without escapes. Add it to a file of `variables`."
            )),
        }
        Some(self.references.placeholder(Origin::Variable(name, Vec::new()), &secret.value))
    }

    /// Replaces each secret that is still spelt out by a placeholder.
    pub(super) fn hide_literals(&mut self) {
        let own = Vec::from_iter(self.settings().iter().map(Setting::secrets));
        let (mut all, mut placeholders) = (own.concat(), BTreeMap::new());
        // One secret may be a part of another.
        all.sort_by_key(|it| (std::cmp::Reverse(it.value.len()), it.only_looks_random));
        for secret in &all {
            if !placeholders.contains_key(&secret.value) {
                placeholders.insert(&secret.value, self.define(secret, &all));
            }
        }
        for (mut setting, own) in self.settings().into_iter().zip(own) {
            for secret in all.iter().filter(|it| own.contains(it) || !it.may_be_name()) {
                let Some(placeholder) = &placeholders[&secret.value] else { continue };
                for text in &mut setting.texts {
                    let mut places = secret.places(text);
                    places.sort_unstable();
                    for at in places.into_iter().rev() {
                        if text[..at].matches(MARK).count() % 2 == 0 {
                            text.replace_range(at..at + secret.value.len(), placeholder);
                        }
                    }
                }
            }
        }
    }
}
