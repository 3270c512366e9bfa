//! Replaces the secrets of applications, adapters and servers with `***NAME***`.
//!
//! Half of a secret cannot be recognised, so [`mask`] is applied where the bytes of a program become
//! text, before anything shortens, wraps or escapes them. Every report is made of such text. The
//! secrets belong to the process, as its output does.

mod commands;
mod literal;
mod options;
mod recognition;
mod spellings;
#[cfg(test)]
mod tests;

pub use literal::{Literal, literals};
pub use options::{MissingOption, restore_option, restore_options, saved_option};
pub use recognition::secret_parts;

use serde_json::Value;
use std::borrow::Cow;
use std::sync::{PoisonError, RwLock, RwLockReadGuard, RwLockWriteGuard};

const MARK: &str = "***";

/// A shorter piece of Base64 or hexadecimal would occur by chance.
const MIN_ENCODED: usize = 5;

/// How far [`cut`] looks for the end of a word.
const MAX_WORD: usize = 512;

static SECRETS: RwLock<Secrets> = RwLock::new(Secrets::new());

pub(crate) struct Secrets {
    all: Vec<Secret>,
    /// For each pair of bytes, the positions of the secrets that can begin with it.
    candidates: Vec<Vec<usize>>,
}

struct Secret {
    name: String,
    value: String,
    /// Whether it could be a part of another word or number, and so is masked only where it is whole.
    is_word: bool,
    /// Whether Locklab's own sentences may have it in another sense, as they have `test` or `postgres`.
    is_name: bool,
}

fn secrets() -> RwLockReadGuard<'static, Secrets> {
    SECRETS.read().unwrap_or_else(PoisonError::into_inner)
}

/// The secrets that [`mask`] knows.
pub(crate) fn known() -> RwLockWriteGuard<'static, Secrets> {
    SECRETS.write().unwrap_or_else(PoisonError::into_inner)
}

/// What a program has printed or sent, without the secrets that this process was given.
pub fn mask(text: &str) -> Cow<'_, str> {
    secrets().mask(text)
}

/// Like [`mask`], for Locklab's own sentences. Their words and names stay, even if a password is the
/// same: masking those would give it away.
pub fn mask_report(text: &str) -> Cow<'_, str> {
    secrets().mask_where(text, true)
}

/// A text without the secrets that it shows by itself, such as the word after `--password`.
pub fn mask_settings(text: &str) -> String {
    let mut own = Secrets::new();
    own.add_found(commands::in_text(text));
    own.mask_where(text, true).into_owned()
}

/// Like [`mask`], for the output of a tool that has inherited the variables of this process.
pub(crate) fn mask_inherited(text: &str) -> String {
    let mut own = Secrets::new();
    own.add_inherited();
    own.mask(&mask(text)).into_owned()
}

/// The value that the user has supplied for a secret that a finding leaves out.
pub(crate) fn supplied(name: &str) -> Option<String> {
    std::env::var(format!("LOCKLAB_SECRET_{name}")).ok()
}

/// Whether the value of a variable must not be saved or shown.
pub fn is_secret(name: &str, value: &str) -> bool {
    !recognition::secret_parts(name, value).is_empty() || mask_report(value) != value
}

/// The shape of a message from a stored file, as the masked message has it.
pub(crate) fn mask_shape(shape: &str) -> String {
    mask(shape).replace(MARK, "")
}

/// Applies a test to a word, or to the secret that it names.
pub(crate) fn test_unmasked(word: &str, test: impl Fn(&str) -> bool) -> bool {
    test(secrets().all.iter().find(|it| it.name == word).map_or(word, |it| &it.value))
}

/// Keeps at most `length` bytes from the end of some output, without the rest of a secret.
pub(crate) fn cut(output: &mut Vec<u8>, length: usize) {
    let mut start = output.len().saturating_sub(length);
    if start > 0 && !secrets().all.is_empty() {
        start += output[start..].iter().take(MAX_WORD).take_while(|it| **it != b'\n').count();
    }
    output.drain(..start);
}

impl Secrets {
    pub(crate) const fn new() -> Self {
        Self { all: Vec::new(), candidates: Vec::new() }
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.all.is_empty()
    }

    /// Adds what is secret about a variable. This and the next methods return true if anything is.
    pub(crate) fn add_variable(&mut self, name: &str, value: &str) -> bool {
        let parts = recognition::secret_parts(name, value).into_iter();
        self.add_found(parts.map(|part| (name.to_owned(), part)).collect())
    }

    /// Adds the secrets of a TOML file. That of an invalid one may be quoted in the error.
    pub(crate) fn add_file(&mut self, text: &str) -> bool {
        match toml::from_str(text) {
            Ok(document) => self.add_settings("", &document),
            Err(_) => self.add_found(commands::in_text(text)),
        }
    }

    /// Adds the secrets in the variables, options, commands and texts below a key of such a file.
    pub(crate) fn add_settings(&mut self, key: &str, value: &Value) -> bool {
        let words = value.as_array().into_iter().flatten().map(|it| Some(it.as_str()?.to_owned()));
        match (key, value, Option::<Vec<_>>::from_iter(words)) {
            ("name" | "about" | "secrets" | "hosts" | "entry_points", ..) => false,
            ("env" | "options", Value::Object(all), _) => {
                // A table in `env` is a reference, whose value is not known yet.
                let own = all.iter().filter(|(_, it)| key == "options" || !it.is_object());
                own.fold(false, |any, (key, it)| self.add_option(key, it) | any)
            }
            ("password" | "root_password", Value::String(_), _) => {
                self.add_option("PASSWORD", value)
            }
            (_, Value::Object(all), _) => {
                all.iter().fold(false, |any, (key, it)| self.add_settings(key, it) | any)
            }
            (_, Value::Array(_), Some(words)) => self.add_found(commands::in_words(&words)),
            (_, Value::Array(all), None) => {
                all.iter().fold(false, |any, it| self.add_settings(key, it) | any)
            }
            (_, Value::String(text), _) => self.add_found(commands::in_text(text)),
            _ => false,
        }
    }

    /// Adds the secrets among the variables of this process, for programs that inherit them. Many
    /// of those variables look random, so only names count.
    pub(crate) fn add_inherited(&mut self) -> bool {
        let mut any = false;
        for (name, value) in std::env::vars_os() {
            let (name, value) = (name.to_string_lossy(), value.to_string_lossy());
            if recognition::is_named_secret(&name, &value) && !name.starts_with("CARGO_PKG_") {
                any |= self.add_variable(&name, &value);
            } else {
                let found = commands::in_text(&value).into_iter();
                any |= self.add_found(found.map(|(_, it)| (name.to_string(), it)).collect());
            }
        }
        any
    }

    fn add_found(&mut self, found: Vec<commands::Found>) -> bool {
        found.iter().for_each(|(name, value)| self.add(name, value));
        !found.is_empty()
    }

    pub(crate) fn add(&mut self, name: &str, value: &str) {
        let name = name.replace(|it: char| !it.is_alphanumeric(), "_");
        // Output is masked line by line.
        let lines =
            value.lines().map(str::trim).filter(|it| it.matches(char::is_alphanumeric).count() > 2);
        let parts = [value.trim()].into_iter().chain(lines).map(str::to_owned);
        for part in parts.chain(recognition::inner_secrets(value)) {
            let encoded =
                spellings::encoded(&part).into_iter().filter(|it| it.len() >= MIN_ENCODED);
            let is_name = recognition::is_usual(&part);
            let plain = (is_name || recognition::is_word(&part), is_name, part);
            for (is_word, is_name, value) in
                [plain].into_iter().chain(encoded.map(|it| (false, false, it)))
            {
                if !value.is_empty() && self.all.iter().all(|it| it.value != value) {
                    self.candidates.resize(1 << 16, Vec::new());
                    for pair in spellings::first_pairs(&value) {
                        self.candidates[usize::from(u16::from_be_bytes(pair))].push(self.all.len());
                    }
                    self.all.push(Secret { name: name.clone(), value, is_word, is_name });
                }
            }
        }
    }

    /// Keeps a name readable, although a password such as `orders` is a part of it.
    pub(crate) fn keep_readable(&mut self, name: &str) {
        let name = name.to_lowercase();
        for secret in self.all.iter_mut().filter(|it| name.contains(&it.value)) {
            (secret.is_word, secret.is_name) = (true, true);
        }
    }

    pub(crate) fn mask<'a>(&self, text: &'a str) -> Cow<'a, str> {
        self.mask_where(text, false)
    }

    fn mask_where<'a>(&self, text: &'a str, keeps_names: bool) -> Cow<'a, str> {
        let (bytes, mut masked, mut copied, mut at) = (text.as_bytes(), String::new(), 0, 0);
        let (table, length) =
            (&self.candidates[..], if self.all.is_empty() { 0 } else { bytes.len() });
        // Every message passes through here, and this crate is not optimised, so it uses no iterator.
        while at < length {
            let next = if at + 1 < length { bytes[at + 1] } else { 0 };
            let candidates = &table[(bytes[at] as usize) << 8 | next as usize];
            if !candidates.is_empty()
                && let Some((length, name)) = self.longest_at(text, at, candidates, keeps_names)
            {
                // Secrets may overlap.
                if at + length > copied {
                    masked.extend([&text[copied.min(at)..at], MARK, name, MARK]);
                    copied = at + length;
                }
            }
            at += 1;
        }
        if copied == 0 { text.into() } else { (masked + &text[copied..]).into() }
    }

    fn longest_at(
        &self,
        text: &str,
        at: usize,
        candidates: &[usize],
        keeps_names: bool,
    ) -> Option<(usize, &str)> {
        let (before, rest) = text.split_at_checked(at)?;
        let mut longest = None;
        for Secret { name, value, is_word, is_name } in candidates.iter().map(|it| &self.all[*it]) {
            if let Some(length) = spellings::length_at_start(rest, value)
                && let after = &rest[length..]
                && (!is_word || recognition::is_whole(before, value, after))
                && (!is_name
                    || recognition::is_place_of_password(before, after)
                    || !keeps_names && !recognition::is_place_of_name(before, after))
                && !self.is_in_mask(before, rest)
            {
                longest = longest.max(Some((length, &**name)));
            }
        }
        longest
    }

    /// Whether two texts meet inside the name of a secret that is masked already.
    fn is_in_mask(&self, before: &str, rest: &str) -> bool {
        let start = before.trim_end_matches(|it: char| it.is_alphanumeric() || it == '_');
        let end = start.ends_with(MARK).then(|| rest.split_once(MARK)).flatten();
        end.is_some_and(|(end, _)| {
            self.all.iter().any(|it| it.name.strip_prefix(&before[start.len()..]) == Some(end))
        })
    }
}
