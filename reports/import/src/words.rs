//! Quotes and variables in the words of a Dockerfile, of a shell and of a Compose file's commands.

use super::draft::Variables;
use std::iter::Peekable;
use std::str::Chars;

const MAX_LENGTH: usize = 128 << 10;
const MAX_NESTING: usize = 32;

#[derive(Clone, Copy, PartialEq)]
pub(super) enum Dialect {
    /// An unknown variable is empty, and a value is never split.
    Dockerfile,
    /// An unknown variable may be one of the base image, so it is an error.
    Shell,
}

struct Lexer<'a> {
    chars: Peekable<Chars<'a>>,
    variables: &'a Variables,
    dialect: Dialect,
}

/// A pattern such as `dist/*.whl` stays one, and an option such as `--only=a,b` stays readable.
pub(super) fn quote(word: &str) -> String {
    locklab_scenarios::shell::quote(word, &['*', '=', ','])
}

/// The words of a text. It is `None` if they cannot be known without running something.
pub(super) fn split(text: &str, variables: &Variables, dialect: Dialect) -> Option<Vec<String>> {
    Lexer { chars: text.chars().peekable(), variables, dialect }.words(true, 0)
}

/// Like [`split`] for a text that stays one word.
pub(super) fn expand(text: &str, variables: &Variables, dialect: Dialect) -> Option<String> {
    Some(Lexer { chars: text.chars().peekable(), variables, dialect }.words(false, 0)?.concat())
}

impl Lexer<'_> {
    /// Reads to the end, or to the closing brace if it is inside `depth` of them.
    fn words(&mut self, splits: bool, depth: usize) -> Option<Vec<String>> {
        let mut words = Vec::new();
        let mut word = None::<String>;
        let mut quote = None;
        let is_shell = self.dialect == Dialect::Shell;
        let mut length = 0;
        loop {
            let Some(next) = self.chars.next() else {
                (quote.is_none() && depth == 0).then_some(())?;
                break;
            };
            let (text, can_split) = match (next, quote) {
                ('}', None) if depth > 0 => break,
                ('"' | '\'', _) if quote.is_none_or(|it| it == next) => {
                    quote = quote.xor(Some(next));
                    word.get_or_insert_default();
                    continue;
                }
                (_, Some('\'')) => (next.into(), false),
                ('\\', _) if self.chars.next_if_eq(&'\n').is_some() => continue,
                ('\\', _) => {
                    let escaped = self.chars.next_if(|it| quote.is_none() || "\"$\\".contains(*it));
                    (escaped.unwrap_or('\\').into(), false)
                }
                ('`', _) | ('{' | '(' | ';' | '&' | '|', None) if is_shell => return None,
                ('$', _) => (self.variable(depth)?, is_shell),
                _ => (String::from(next), true),
            };
            length = Some(length + text.len()).filter(|it| *it <= MAX_LENGTH)?;
            for it in text.chars() {
                match splits && can_split && quote.is_none() && it.is_ascii_whitespace() {
                    true => words.extend(word.take()),
                    false => word.get_or_insert_default().push(it),
                }
            }
        }
        words.extend(word);
        Some(words)
    }

    /// The value of what follows a `$`.
    fn variable(&mut self, depth: usize) -> Option<String> {
        let is_braced = self.chars.next_if_eq(&'{').is_some();
        let letter = || self.chars.next_if(|it| it.is_ascii_alphanumeric() || *it == '_');
        let name = String::from_iter(std::iter::from_fn(letter));
        let value = self.variables.get(&name).cloned();
        if !is_braced || self.chars.next_if_eq(&'}').is_some() {
            let unknown = if name.is_empty() { "$" } else { "" };
            return value.or((self.dialect == Dialect::Dockerfile).then(|| unknown.to_owned()));
        }
        let needs_text = self.chars.next_if_eq(&':').is_some();
        let value = value.filter(|it| !needs_text || !it.is_empty());
        let operator = self.chars.next().filter(|_| depth < MAX_NESTING)?;
        let word = self.words(false, depth + 1)?.concat();
        match operator {
            '-' => value.or(Some(word)),
            '+' => Some(value.map(|_| word).unwrap_or_default()),
            '?' => value,
            _ => None,
        }
    }
}
