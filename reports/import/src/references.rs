//! Keeps the values of `.env` and of secret files out of `app.toml`.
//!
//! A text has a placeholder in the place of each such value, which survives when the text is split,
//! joined or passed through a Dockerfile. It is resolved to make a decision, and written as a reference.

use super::error::Error;
use super::words::quote;
use locklab_real::application_test::parts;
use locklab_real::secrets::{is_secret, secret_parts};
use toml::{Table, Value};

/// Encloses the number of a placeholder. Unicode reserves it for internal use.
pub(super) const MARK: char = '\u{fdd0}';

/// Where Locklab finds a value when the test runs.
#[derive(Clone, PartialEq)]
pub(super) enum Origin {
    /// A variable of these entries of `env_file`, or else of the project.
    Variable(String, Vec<Value>),
    /// A variable that the project does not set yet.
    Unset(String),
    /// The password in the URL that is such a variable.
    Password(String, Vec<Value>),
    /// A word of such a variable, counted from 1.
    Word(String, Vec<Value>, i64),
    File(String),
}

#[derive(Clone, Default)]
pub(super) struct References(Vec<(Origin, String)>);

impl Origin {
    fn expression(&self) -> String {
        match self {
            Self::Variable(name, _) | Self::Password(name, _) => format!("${{{name}}}"),
            Self::Unset(name) => format!("${{{name}-}}"),
            Self::Word(name, _, number) => {
                format!("${{{name}_{number}?set it to word {number} of {name}}}")
            }
            Self::File(file) => format!("$(cat {file})"),
        }
    }
}

impl References {
    pub(super) fn placeholder(&mut self, origin: Origin, value: &str) -> String {
        let entry = (origin, value.to_owned());
        let number = self.0.iter().position(|it| *it == entry).unwrap_or_else(|| {
            self.0.push(entry);
            self.0.len() - 1
        });
        format!("{MARK}{number}{MARK}")
    }

    pub(super) fn has_variable(&self, name: &str) -> bool {
        self.0.iter().any(|(origin, _)| match origin {
            Origin::Variable(own, _)
            | Origin::Unset(own)
            | Origin::Password(own, _)
            | Origin::Word(own, ..) => own == name,
            Origin::File(_) => false,
        })
    }

    /// Replaces each placeholder for whose origin and value there is a replacement.
    pub(super) fn replace(
        &self,
        text: &str,
        mut replacement: impl FnMut(&Origin, &str) -> Option<String>,
    ) -> String {
        let parts = text.split(MARK).enumerate().map(|(position, part)| {
            let entry = part.parse().ok().and_then(|it: usize| self.0.get(it));
            match entry.filter(|_| position % 2 == 1) {
                Some(it) => replacement(&it.0, &it.1).unwrap_or(format!("{MARK}{part}{MARK}")),
                None => part.to_owned(),
            }
        });
        parts.collect()
    }

    pub(super) fn resolve(&self, text: &str) -> String {
        self.replace(text, |_, value| Some(value.to_owned()))
    }

    /// Puts the values that are not one word into a command, apart from their secrets. Also returns
    /// the names of their variables.
    pub(super) fn spread(&mut self, line: &str) -> (String, Vec<String>) {
        let mut names = Vec::new();
        let mut starts = line.match_indices(MARK).step_by(2);
        let line = self.clone().replace(line, |origin, value| {
            let is_quoted = parts::words(&line[..starts.next()?.0]).is_none();
            let Origin::Variable(name, files) = origin else { return None };
            let words = parts::words(value).map(|it| it.0);
            let secrets = secret_parts(name, value);
            if words.as_ref().is_some_and(|it| *it == [value]) || is_quoted && !secrets.is_empty() {
                return None;
            }
            names.push(name.clone());
            if secrets.is_empty() {
                return Some(value.to_owned());
            }
            let words = words?;
            let earlier = [""].into_iter().chain(words.iter().map(String::as_str));
            let new = (1..).zip(earlier.zip(&words)).map(|(number, (before, word))| {
                let is_option = word.starts_with("--") && !word.contains('=');
                let is_hidden = is_secret(if is_option { "" } else { before }, word)
                    || !is_option && secrets.iter().any(|it| it == value || word.contains(it));
                match is_hidden {
                    true => {
                        self.placeholder(Origin::Word(name.clone(), files.clone(), number), word)
                    }
                    false => quote(word),
                }
            });
            Some(Vec::from_iter(new).join(" "))
        });
        (line, names)
    }

    /// Refuses a finished text that has a secret, unless the `public` text has it too.
    pub(super) fn check(&self, text: &str, public: &str) -> Result<(), Error> {
        for (origin, value) in &self.0 {
            let (name, secrets) = match origin {
                Origin::Password(name, _) => (name, vec![value.clone()]),
                Origin::Variable(name, _) => {
                    // A host or a tag can look random too, so any value in its place must be secret.
                    let mut all = secret_parts(name, value);
                    all.retain(|it| {
                        secret_parts(name, &value.replace(it, "any")).contains(&"any".to_owned())
                    });
                    (name, all)
                }
                _ => continue,
            };
            // A password such as `my_shop` is often the name of a user or a directory as well.
            let is_name = |it: &str| {
                it.len() < 6 || it.chars().all(|it| it.is_lowercase() || "-_".contains(it))
            };
            if secrets.iter().any(|it| !is_name(it) && text.contains(it) && !public.contains(it)) {
                return Err(Error::Secret(name.clone()));
            }
        }
        Ok(())
    }

    /// A text for display, with the names of the variables.
    pub(super) fn shown(&self, text: &str) -> String {
        self.replace(text, |origin, _| Some(origin.expression()))
    }

    /// A value as `app.toml` has it.
    pub(super) fn written(&self, value: &Value) -> Value {
        match value {
            Value::String(text) if text.contains(MARK) => self.reference(text).into(),
            Value::Array(items) => Value::Array(items.iter().map(|it| self.written(it)).collect()),
            Value::Table(table) => Value::Table(
                table.iter().map(|(key, it)| (key.clone(), self.written(it))).collect(),
            ),
            other => other.clone(),
        }
    }

    /// The placeholder of a file or of a URL's password is always a whole text. A word that is not
    /// needs a variable of its own, for which the test asks.
    fn reference(&self, text: &str) -> Table {
        let mut table = Table::new();
        let template = self.replace(&text.replace('$', "$$"), |origin, _| {
            if let Origin::Variable(_, files)
            | Origin::Password(_, files)
            | Origin::Word(_, files, _) = origin
            {
                table.extend(files.first().map(|_| ("env_file".to_owned(), files.clone().into())));
            }
            match origin {
                Origin::Password(..) => table.extend([("part".to_owned(), "password".into())]),
                Origin::File(file) => table.extend([("file".to_owned(), file.clone().into())]),
                Origin::Word(name, _, number) if !text.trim_matches(MARK).contains(MARK) => {
                    table.insert("word".to_owned(), (*number).into());
                    return Some(format!("${{{name}}}"));
                }
                _ => {}
            }
            Some(origin.expression())
        });
        if !table.contains_key("file") {
            table.insert("expand".to_owned(), template.into());
        }
        table
    }
}
