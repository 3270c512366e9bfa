//! Keeps the values of `.env` and of secret files out of `app.toml`.
//!
//! A text has a placeholder in the place of each such value, which survives when the text is split,
//! joined or passed through a Dockerfile. It is resolved to make a decision, and written as a reference.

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
    File(String),
}

#[derive(Default)]
pub(super) struct References(Vec<(Origin, String)>);

impl Origin {
    fn expression(&self) -> String {
        match self {
            Self::Variable(name, _) | Self::Password(name, _) => format!("${{{name}}}"),
            Self::Unset(name) => format!("${{{name}-}}"),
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

    /// A text for people, with the names of the variables.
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

    /// The placeholder of a file or of a URL's password is always a whole text.
    fn reference(&self, text: &str) -> Table {
        let mut table = Table::new();
        let template = self.replace(&text.replace('$', "$$"), |origin, _| {
            if let Origin::Variable(_, files) | Origin::Password(_, files) = origin {
                table.extend(files.first().map(|_| ("env_file".to_owned(), files.clone().into())));
            }
            match origin {
                Origin::Password(..) => table.extend([("part".to_owned(), "password".into())]),
                Origin::File(file) => table.extend([("file".to_owned(), file.clone().into())]),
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
