//! Files of variables and `${NAME}`, as Docker Compose reads them.
//!
//! No message here quotes a line, because the line may hold a secret.

use locklab_scenarios_core::input::read_input;
use std::collections::BTreeMap;
use std::path::Path;

/// Finds the value of a variable.
pub type Lookup<'a> = &'a dyn Fn(&str) -> Option<String>;

/// Linux passes no longer variable to a program.
const MAX_VALUE: usize = 128 << 10;
const MAX_TOTAL: usize = 16 << 20;
const MAX_NESTING: usize = 32;

enum Invalid {
    Size,
    Text(String),
}

impl From<Invalid> for String {
    fn from(invalid: Invalid) -> Self {
        match invalid {
            Invalid::Size => "the value is too long; a variable holds at most 128 KiB".to_owned(),
            Invalid::Text(why) => why,
        }
    }
}

fn invalid<T>(why: &str) -> Result<T, Invalid> {
    Err(Invalid::Text(why.to_owned()))
}

/// Adds the variables of a file to `into`. A name is looked up in `outer`, and then in `into`.
/// A raw file has no quotes, escapes or interpolation.
///
/// # Errors
///
/// One message, with the place of the problem.
pub fn read(
    file: &Path,
    is_raw: bool,
    outer: Lookup<'_>,
    into: &mut BTreeMap<String, String>,
) -> Result<(), String> {
    parse(&text_of(file)?, is_raw, outer, into, |_| true)
        .map_err(|why| format!("{}:{why}", file.display()))
}

/// Fails only if the values of a file grow beyond all use.
pub(crate) fn check_size(text: &str) -> Result<(), String> {
    parse(text, false, &|_| None, &mut BTreeMap::new(), |it| matches!(it, Invalid::Size))
}

pub(crate) fn text_of(file: &Path) -> Result<String, String> {
    let shown = file.display();
    let bytes = read_input(file).map_err(|why| format!("cannot read `{shown}`: {why}"))?;
    String::from_utf8(bytes).map_err(|_| format!("cannot read `{shown}`: it is not UTF-8"))
}

fn first_line(text: &str) -> (&str, &str) {
    text.split_once('\n').unwrap_or((text, ""))
}

/// An error begins with the number of its line.
fn parse(
    text: &str,
    is_raw: bool,
    outer: Lookup<'_>,
    into: &mut BTreeMap<String, String>,
    is_fatal: fn(&Invalid) -> bool,
) -> Result<(), String> {
    let (mut rest, mut total) = (text.trim_start_matches('\u{feff}').trim_start(), 0);
    while !rest.is_empty() {
        let mut next = first_line(rest).1;
        if !rest.starts_with('#') {
            let lookup = |name: &str| outer(name).or_else(|| into.get(name).cloned());
            match entry(rest, is_raw, &lookup).and_then(|it| bounded(it, total <= MAX_TOTAL)) {
                Ok((name, value, after)) => {
                    total += value.as_ref().map_or(0, String::len);
                    into.extend(value.or_else(|| outer(name)).map(|it| (name.to_owned(), it)));
                    next = after;
                }
                Err(why) if is_fatal(&why) => {
                    let line = 1 + text[..text.len() - rest.len()].matches('\n').count();
                    return Err(format!("{line}: {}", String::from(why)));
                }
                Err(_) => {}
            }
        }
        rest = next.trim_start();
    }
    Ok(())
}

fn bounded<T>(value: T, fits: bool) -> Result<T, Invalid> {
    if fits { Ok(value) } else { Err(Invalid::Size) }
}

/// The first name, its value unless it stands alone, and the text after them.
fn entry<'a>(
    text: &'a str,
    is_raw: bool,
    lookup: Lookup<'_>,
) -> Result<(&'a str, Option<String>, &'a str), Invalid> {
    let exported = text.strip_prefix("export").filter(|it| !is_raw && it.starts_with([' ', '\t']));
    let text = exported.map_or(text, str::trim_start);
    let (line, after) = first_line(text);
    let pair = line.split_once(|it| it == '=' || it == ':' && !is_raw);
    let name = pair.map_or(line, |it| it.0).trim_end();
    let is_allowed =
        |it: char| it.is_alphanumeric() || "_.-[]".contains(it) || is_raw && !it.is_whitespace();
    if name.is_empty() || !name.chars().all(is_allowed) {
        return invalid("expected the name of a variable; write KEY=VALUE");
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
fn unquote(text: &str, quote: char) -> Result<(String, &str), Invalid> {
    let (mut value, mut chars) = (String::new(), text.chars());
    loop {
        match chars.next() {
            None => return invalid("the value has no closing quote; add one"),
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
pub fn expand(text: &str, lookup: Lookup<'_>, unset: &mut Vec<String>) -> Result<String, String> {
    Ok(interpolate(text, lookup, unset, 0)?)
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
) -> Result<String, Invalid> {
    const SYNTAX: &str = "expected `${NAME}` or `${NAME:-DEFAULT}`; write `$$` for a plain `$`";
    let mut done = String::new();
    while let Some((before, after)) = text.split_once('$') {
        done += before;
        let (inside, rest) = match after.strip_prefix('{').map(split_braced) {
            Some(Some(parts)) if !split_name(parts.0).0.is_empty() && depth < MAX_NESTING => parts,
            Some(_) => return invalid(SYNTAX),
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
            (Some(("?", why)), None) => {
                let why = if why.is_empty() { "set it" } else { why };
                return invalid(&format!("the required variable {name} has no value: {why}"));
            }
            (Some(("-" | "+" | "?", _)), value) => value.unwrap_or_default(),
            _ => return invalid(SYNTAX),
        };
        text = bounded(rest, done.len() <= MAX_VALUE)?;
    }
    Ok(done + text)
}
