//! Replaces the secrets of an application with `***NAME***`.
//!
//! Half of a secret cannot be recognised, so [`mask`] is applied where the bytes of a program become
//! text, before anything shortens, wraps or escapes them. Every report is made of such text. The
//! secrets belong to the process, as its output does.

mod recognition;
mod spellings;
#[cfg(test)]
mod tests;

#[doc(hidden)]
pub use recognition::secret_parts;

use std::borrow::Cow;
use std::sync::{PoisonError, RwLock, RwLockReadGuard, RwLockWriteGuard};

const MARK: &str = "***";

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
    /// Whether it is also an ordinary word, and so is masked only in the place of a password.
    is_word: bool,
}

fn secrets() -> RwLockReadGuard<'static, Secrets> {
    SECRETS.read().unwrap_or_else(PoisonError::into_inner)
}

/// The secrets that [`mask`] knows.
pub(crate) fn known() -> RwLockWriteGuard<'static, Secrets> {
    SECRETS.write().unwrap_or_else(PoisonError::into_inner)
}

/// A text without the secrets of the applications that this process has opened.
pub fn mask(text: &str) -> Cow<'_, str> {
    secrets().mask(text)
}

/// Whether the value of a variable must not be saved or shown.
pub fn is_secret(name: &str, value: &str) -> bool {
    !recognition::secret_parts(name, value).is_empty() || mask(value) != value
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

    /// Adds what is secret about a variable, if anything is.
    pub(crate) fn add_variable(&mut self, name: &str, value: &str) {
        recognition::secret_parts(name, value).iter().for_each(|part| self.add(name, part));
    }

    pub(crate) fn add(&mut self, name: &str, value: &str) {
        let name = name.replace(|it: char| !it.is_alphanumeric(), "_");
        // Output is masked line by line.
        let lines = value.lines().map(str::trim).filter(|it| !recognition::is_word(it));
        let parts = [value.trim()].into_iter().chain(lines).map(str::to_owned);
        for part in parts.chain(recognition::inner_secrets(value)) {
            let is_word = recognition::is_word(&part);
            let encoded = if is_word { Vec::new() } else { spellings::encoded(&part) };
            for value in [part].into_iter().chain(encoded) {
                if !value.is_empty() && self.all.iter().all(|it| it.value != value) {
                    self.candidates.resize(1 << 16, Vec::new());
                    for pair in spellings::first_pairs(&value) {
                        self.candidates[usize::from(u16::from_be_bytes(pair))].push(self.all.len());
                    }
                    self.all.push(Secret { name: name.clone(), value, is_word });
                }
            }
        }
    }

    /// Keeps a name readable, although a password such as `orders` is a part of it.
    pub(crate) fn keep_readable(&mut self, name: &str) {
        let name = name.to_lowercase();
        self.all.iter_mut().for_each(|it| it.is_word |= name.contains(&it.value));
    }

    pub(crate) fn mask<'a>(&self, text: &'a str) -> Cow<'a, str> {
        let (bytes, mut masked, mut copied, mut at) = (text.as_bytes(), String::new(), 0, 0);
        let (table, length) =
            (&self.candidates[..], if self.all.is_empty() { 0 } else { bytes.len() });
        // Every message passes through here, and this crate is not optimised, so it uses no iterator.
        while at < length {
            let next = if at + 1 < length { bytes[at + 1] } else { 0 };
            let candidates = &table[(bytes[at] as usize) << 8 | next as usize];
            if !candidates.is_empty()
                && let Some((length, name)) = self.longest_at(text, at, candidates)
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

    fn longest_at(&self, text: &str, at: usize, candidates: &[usize]) -> Option<(usize, &str)> {
        let (before, rest) = text.split_at_checked(at)?;
        let mut longest = None;
        for Secret { name, value, is_word } in candidates.iter().map(|it| &self.all[*it]) {
            if let Some(length) = spellings::length_at_start(rest, value)
                && (!is_word || recognition::is_place_of_password(before, &rest[length..]))
                && !(before.ends_with(MARK) && rest.starts_with(&format!("{name}{MARK}")))
            {
                longest = longest.max(Some((length, &**name)));
            }
        }
        longest
    }
}
