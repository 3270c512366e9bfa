//! Files of variables and `${NAME}`, as Docker Compose reads them.
//!
//! No message here quotes a line, because the line may hold a secret.

use locklab_scenarios::input::{read_text, read_with};
use std::collections::BTreeMap;
use std::io;
use std::path::{Path, PathBuf};

/// Finds the value of a variable.
pub type Lookup<'a> = &'a dyn Fn(&str) -> Option<String>;

/// Linux passes no longer variable to a program.
const MAX_VALUE: usize = 128 << 10;
const MAX_TOTAL: usize = 16 << 20;
const MAX_NESTING: usize = 32;

/// Why a line or a template is invalid.
#[derive(Debug, thiserror::Error)]
pub enum ValueError {
    /// A value, or all values together, exceed the limit.
    #[error("the value is too long; a variable holds at most 128 KiB")]
    TooLong,
    /// A line does not begin with a name.
    #[error("expected the name of a variable; write KEY=VALUE")]
    NoName,
    /// A quote is not closed.
    #[error("the value has no closing quote; add one")]
    OpenQuote,
    /// The text after `${` is malformed.
    #[error("expected `${{NAME}}` or `${{NAME:-DEFAULT}}`; write `$$` for a plain `$`")]
    Substitution,
    /// The variable in `${NAME?HINT}` is not set.
    #[error("the required variable {name} has no value: {hint}")]
    Required {
        /// The variable.
        name: String,
        /// What the template advises.
        hint: String,
    },
}

/// Why a file of variables cannot be read.
#[derive(Debug, thiserror::Error)]
pub enum FileError {
    /// It is missing, too large, or not text.
    #[error("cannot read `{}`: {why}", file.display())]
    Unreadable {
        /// The file.
        file: PathBuf,
        /// The cause.
        why: io::Error,
    },
    /// An entry is invalid.
    #[error("{}:{line}: {why}", file.display())]
    Entry {
        /// The file.
        file: PathBuf,
        /// The line on which the entry begins, from 1.
        line: usize,
        /// The cause.
        why: ValueError,
    },
}

/// Adds the variables of a file to `into`. A name is looked up in `outer`, and then in `into`.
/// A raw file has no quotes, escapes or interpolation.
///
/// # Errors
///
/// If the file is unreadable, or an entry is invalid.
pub fn read(
    file: &Path,
    is_raw: bool,
    outer: Lookup<'_>,
    into: &mut BTreeMap<String, String>,
) -> Result<(), FileError> {
    let variables = |text: &str| {
        let mut variables = into.clone();
        parse(file, text, is_raw, outer, &mut variables).ok().map(|()| variables)
    };
    let text = read_with(file, variables);
    let text = text.map_err(|why| FileError::Unreadable { file: file.to_owned(), why })?;
    parse(file, &text, is_raw, outer, into)
}

fn parse(
    file: &Path,
    text: &str,
    is_raw: bool,
    outer: Lookup<'_>,
    into: &mut BTreeMap<String, String>,
) -> Result<(), FileError> {
    let (mut rest, mut total) = (text.trim_start(), 0);
    while !rest.is_empty() {
        if rest.starts_with('#') {
            rest = first_line(rest).1.trim_start();
            continue;
        }
        let lookup = |name: &str| outer(name).or_else(|| into.get(name).cloned());
        let read = entry(rest, is_raw, &lookup).and_then(|it| bounded(it, total <= MAX_TOTAL));
        let (name, value, after) = read.map_err(|why| {
            let line = 1 + text[..text.len() - rest.len()].matches('\n').count();
            FileError::Entry { file: file.to_owned(), line, why }
        })?;
        total += value.as_ref().map_or(0, String::len);
        into.extend(value.or_else(|| outer(name)).map(|it| (name.to_owned(), it)));
        rest = after.trim_start();
    }
    Ok(())
}

pub(crate) fn text_of(file: &Path) -> Result<String, FileError> {
    read_text(file).map_err(|why| FileError::Unreadable { file: file.to_owned(), why })
}

fn first_line(text: &str) -> (&str, &str) {
    text.split_once('\n').unwrap_or((text, ""))
}

fn bounded<T>(value: T, fits: bool) -> Result<T, ValueError> {
    if fits { Ok(value) } else { Err(ValueError::TooLong) }
}

/// The first name, its value unless it stands alone, and the text after them.
fn entry<'a>(
    text: &'a str,
    is_raw: bool,
    lookup: Lookup<'_>,
) -> Result<(&'a str, Option<String>, &'a str), ValueError> {
    let exported = text.strip_prefix("export").filter(|it| !is_raw && it.starts_with([' ', '\t']));
    let text = exported.map_or(text, str::trim_start);
    let (line, after) = first_line(text);
    let pair = line.split_once(|it| it == '=' || it == ':' && !is_raw);
    let name = pair.map_or(line, |it| it.0).trim_end();
    let is_allowed =
        |it: char| it.is_alphanumeric() || "_.-[]".contains(it) || is_raw && !it.is_whitespace();
    if name.is_empty() || !name.chars().all(is_allowed) {
        return Err(ValueError::NoName);
    }
    let Some((_, value)) = pair else { return Ok((name, None, after)) };
    if is_raw {
        return Ok((name, Some(value.strip_suffix('\r').unwrap_or(value).to_owned()), after));
    }
    let value = value.trim_start();
    let (template, after) = match value.chars().next() {
        Some(quote @ ('"' | '\'')) => unquote(&text[line.len() - value.len() + 1..], quote)?,
        _ => (value.split(" #").next().unwrap_or_default().trim_end().to_owned(), after),
    };
    Ok((name, Some(interpolate(&template, lookup, &mut Vec::new(), 0)?), after))
}

/// The text up to a closing quote, with `$$` for each literal `$`, and the text after the quote.
fn unquote(text: &str, quote: char) -> Result<(String, &str), ValueError> {
    let (mut value, mut chars) = (String::new(), text.chars());
    loop {
        match chars.next() {
            None => return Err(ValueError::OpenQuote),
            Some('\'') if quote == '\'' => return Ok((value.replace('$', "$$"), chars.as_str())),
            Some(it) if it == quote => return Ok((value, chars.as_str())),
            Some('\\') => {
                let Some(next) = chars.next() else { continue };
                let octal = chars.as_str().get(..3).and_then(|it| u8::from_str_radix(it, 8).ok());
                match (next, "abtnvfr".find(next), octal) {
                    _ if next == quote => value.push(quote),
                    _ if quote == '\'' => value.extend(['\\', next]),
                    // Their codes are consecutive.
                    (_, Some(position), _) => value.push(char::from(7 + position as u8)),
                    ('$', ..) => value += "$$",
                    ('0', _, Some(code)) => value.extend(chars.nth(2).map(|_| char::from(code))),
                    ('\\' | '0', ..) => value.push('\\'),
                    _ => value.extend(['\\', next]),
                }
            }
            Some(it) => value.push(it),
        }
    }
}

/// Replaces `$NAME`, `${NAME}`, and the forms with `-`, `+` and `?`. A variable that has neither a
/// value nor a default is empty, and is added to `unset`.
///
/// # Errors
///
/// If the syntax is wrong, a required variable is missing, or the result is too long.
pub fn expand(
    text: &str,
    lookup: Lookup<'_>,
    unset: &mut Vec<String>,
) -> Result<String, ValueError> {
    interpolate(text, lookup, unset, 0)
}

fn split_name(text: &str) -> (&str, &str) {
    let end = text.find(|it: char| !it.is_ascii_alphanumeric() && it != '_').unwrap_or(text.len());
    text.split_at(if text.starts_with(|it: char| it.is_ascii_digit()) { 0 } else { end })
}

/// Splits at the brace that closes an open one, or else at the last.
fn split_braced(text: &str) -> Option<(&str, &str)> {
    let mut open = 1;
    let end = text.find(|it| {
        open += i32::from(it == '{') - i32::from(it == '}');
        open == 0
    });
    end.or_else(|| text.rfind('}')).map(|end| (&text[..end], &text[end + 1..]))
}

fn interpolate(
    mut text: &str,
    lookup: Lookup<'_>,
    unset: &mut Vec<String>,
    depth: usize,
) -> Result<String, ValueError> {
    let mut done = String::new();
    while let Some((before, after)) = text.split_once('$') {
        done += before;
        let (inside, rest) = match after.strip_prefix('{').map(split_braced) {
            Some(Some(parts)) if !split_name(parts.0).0.is_empty() && depth < MAX_NESTING => parts,
            Some(_) => return Err(ValueError::Substitution),
            None => split_name(after),
        };
        if inside.is_empty() {
            done.push('$');
            text = rest.strip_prefix('$').unwrap_or(rest);
            continue;
        }
        let (name, form) = split_name(inside);
        let value = lookup(name).filter(|it| !it.is_empty() || !form.starts_with(':'));
        done += &match (form.strip_prefix(':').unwrap_or(form).split_at_checked(1), value) {
            (None, value) if form.is_empty() => {
                unset.extend(value.is_none().then(|| name.to_owned()));
                value.unwrap_or_default()
            }
            (Some(("-", word)), None) | (Some(("+", word)), Some(_)) => {
                interpolate(word, lookup, unset, depth + 1)?
            }
            (Some(("?", hint)), None) => {
                let hint = if hint.is_empty() { "set it" } else { hint }.to_owned();
                return Err(ValueError::Required { name: name.to_owned(), hint });
            }
            (Some(("-" | "+" | "?", _)), value) => value.unwrap_or_default(),
            _ => return Err(ValueError::Substitution),
        };
        text = bounded(rest, done.len() <= MAX_VALUE)?;
    }
    Ok(done + text)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read_bytes(bytes: &[u8]) -> Result<BTreeMap<String, String>, FileError> {
        let (file, mut variables) = (tempfile::NamedTempFile::new().unwrap(), BTreeMap::new());
        std::fs::write(&file, bytes).unwrap();
        read(file.path(), false, &|_| None, &mut variables).map(|()| variables)
    }

    #[test]
    fn an_env_file_is_malformed_only_in_its_names_and_values() {
        let read = read_bytes(b"# caf\xe9\nA=1 # caf\xe9\n");
        assert_eq!(read.expect("only comments are malformed")["A"], "1");
        for (bytes, place) in [
            (&b"# \xe9\nA=\"a # \xe9\"\n"[..], "line 2, column 8 is not UTF-8"),
            (b"A=1\nZO\xcb=2\n", "line 2, column 3 is not UTF-8"),
        ] {
            let error = read_bytes(bytes).expect_err(place).to_string();
            assert!(error.contains(place), "{error}");
        }
    }
}
