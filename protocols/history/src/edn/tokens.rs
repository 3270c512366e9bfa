//! Splits EDN into tokens. It accepts any text; the reader reports syntax errors.

use std::ops::Range;

/// A bracket, a string or a word.
#[derive(Clone, Copy)]
pub(crate) struct Token<'a> {
    pub(crate) text: &'a str,
    pub(crate) offset: usize,
}

impl Token<'_> {
    pub(crate) fn range(self) -> Range<usize> {
        self.offset..self.offset + self.text.len()
    }

    /// The change in the depth of nesting.
    pub(crate) fn nesting(self) -> isize {
        match self.text {
            "{" | "[" | "(" => 1,
            "}" | "]" | ")" => -1,
            _ => 0,
        }
    }
}

pub(crate) fn tokens(text: &str) -> impl Iterator<Item = Token<'_>> {
    let is_blank = |sign: char| sign.is_whitespace() || sign == ',';
    let mut rest = text;
    std::iter::from_fn(move || {
        rest = rest.trim_start_matches(is_blank);
        while rest.starts_with(';') {
            rest = rest.split_once('\n').map_or("", |it| it.1).trim_start_matches(is_blank);
        }
        let mut signs = rest.char_indices();
        let end = match signs.next()?.1 {
            '{' | '}' | '[' | ']' | '(' | ')' => Some(1),
            '"' => {
                let mut is_escaped = false;
                let closing = signs.find(|(_, sign)| {
                    let closes = *sign == '"' && !is_escaped;
                    is_escaped = *sign == '\\' && !is_escaped;
                    closes
                });
                closing.map(|(at, _)| at + 1)
            }
            first => {
                let mut signs = signs.skip(usize::from(first == '\\'));
                let is_bracket = |it| matches!(it, '(' | ')' | '[' | ']' | '{' | '}');
                signs
                    .find(|(_, it)| is_blank(*it) || is_bracket(*it) || matches!(it, '"' | ';'))
                    .map(|it| it.0)
            }
        };
        let offset = text.len() - rest.len();
        let (token, after) = rest.split_at(end.unwrap_or(rest.len()));
        rest = after;
        Some(Token { text: token, offset })
    })
}

/// Splits the first form, with its tag, off some tokens.
pub(crate) fn first_form<'a, 't>(tokens: &'a [Token<'t>]) -> (&'a [Token<'t>], &'a [Token<'t>]) {
    let mut depth = 0;
    let last = tokens.iter().position(|token| {
        depth += token.nesting();
        let is_tag = token.text.starts_with('#') && !token.text[1..].starts_with(['#', '\'']);
        depth <= 0 && !is_tag
    });
    tokens.split_at(last.map_or(tokens.len(), |last| last + 1))
}
