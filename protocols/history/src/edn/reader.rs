//! A minimal EDN reader for histories.
//!
//! It reads every form in the EDN specification, and the other forms that Clojure prints: metadata
//! (`^{...}`), namespaced maps (`#:jepsen{...}`), regular expressions, vars and infinities. Forms
//! that a history does not use (floats, sets, symbols) are kept as text, so that they can be
//! compared. Tags and metadata are dropped, which turns a record (`#jepsen.history.Op{...}`) into a
//! map.

use std::borrow::Cow;
use std::fmt;

/// A form.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum Form<'a> {
    /// A keyword, without its colon.
    Keyword(Cow<'a, str>),
    /// An integer.
    Integer(i128),
    /// A string, as it is written between its quotes.
    Text(Cow<'a, str>),
    /// Each key, followed by its value.
    Map(Vec<Self>),
    /// A vector or a list.
    Vector(Vec<Self>),
    /// `nil`.
    Nil,
    /// Anything else, as it is written.
    Other(Cow<'a, str>),
}

/// A form, with the line on which it begins and its text.
pub(super) struct Located<'a> {
    pub(super) line: usize,
    pub(super) text: &'a str,
    pub(super) form: Form<'a>,
}

/// A syntax error: its line and its description.
pub(super) type Problem = (usize, &'static str);

/// The largest depth to which forms may be nested.
const DEPTH: usize = 64;

/// Reads forms from a text, one after another.
pub(super) struct Reader<'a> {
    rest: &'a str,
    line: usize,
}

impl<'a> Reader<'a> {
    /// Takes a text that begins on this line.
    pub(super) fn new(text: &'a str, line: usize) -> Self {
        Self { rest: text, line }
    }

    /// Returns the next form, or `None` at the end of the text.
    pub(super) fn next(&mut self) -> Result<Option<Located<'a>>, Problem> {
        self.skip_blank(DEPTH)?;
        let Self { rest: begins, line } = *self;
        if begins.is_empty() {
            return Ok(None);
        }
        let form = self.form(DEPTH)?;
        Ok(Some(Located { line, text: &begins[..begins.len() - self.rest.len()], form }))
    }

    /// Returns the text that was not read yet.
    pub(super) fn rest(&self) -> &'a str {
        self.rest
    }

    /// Opens a vector of forms, if one begins here: its elements can be read by [`Self::next`].
    pub(super) fn enter_vector(&mut self) -> Result<bool, Problem> {
        self.skip_blank(DEPTH)?;
        let opens = self.rest.starts_with(['[', '(']);
        if opens {
            self.bump();
        }
        Ok(opens)
    }

    /// Closes the vector that was entered, if it ends here.
    pub(super) fn leave_vector(&mut self) -> Result<bool, Problem> {
        self.skip_blank(DEPTH)?;
        let closes = self.rest.starts_with([']', ')']);
        if closes {
            self.bump();
        }
        Ok(closes)
    }

    /// Returns the line that is being read.
    pub(super) fn line(&self) -> usize {
        self.line
    }

    fn peek(&self) -> Option<char> {
        self.rest.chars().next()
    }

    fn bump(&mut self) -> Option<char> {
        let next = self.peek()?;
        self.rest = &self.rest[next.len_utf8()..];
        self.line += usize::from(next == '\n');
        Some(next)
    }

    fn fail<T>(&self, problem: &'static str) -> Result<T, Problem> {
        Err((self.line, problem))
    }

    /// Skips white space, commas, comments, forms discarded by `#_`, and metadata.
    fn skip_blank(&mut self, depth: usize) -> Result<(), Problem> {
        loop {
            match self.peek() {
                Some(blank) if blank.is_whitespace() || blank == ',' => _ = self.bump(),
                Some(';') => while self.bump().is_some_and(|next| next != '\n') {},
                Some('#') if self.rest.starts_with("#_") || self.rest.starts_with("#^") => {
                    self.rest = &self.rest[2..];
                    self.form(depth)?;
                }
                Some('^') => {
                    self.bump();
                    self.form(depth)?;
                }
                _ => return Ok(()),
            }
        }
    }

    fn form(&mut self, depth: usize) -> Result<Form<'a>, Problem> {
        let Some(depth) = depth.checked_sub(1) else {
            return self.fail("forms are nested too deeply");
        };
        self.skip_blank(depth)?;
        let Some(first) = self.peek() else {
            return self.fail("the text ends within a form");
        };
        match first {
            '{' => {
                let forms = self.forms('}', depth)?;
                if forms.len() % 2 == 1 {
                    return self.fail("a map has a key without a value");
                }
                Ok(Form::Map(forms))
            }
            '[' => self.forms(']', depth).map(Form::Vector),
            '(' => self.forms(')', depth).map(Form::Vector),
            '"' => self.string(),
            '\\' => {
                let begins = self.rest;
                self.bump();
                self.bump();
                self.word();
                Ok(self.written(begins))
            }
            '#' => self.dispatch(depth),
            '}' | ']' | ')' => self.fail("unmatched closing bracket"),
            _ => Ok(self.atom()),
        }
    }

    /// Reads the forms up to a closing bracket; the opening one is next.
    fn forms(&mut self, close: char, depth: usize) -> Result<Vec<Form<'a>>, Problem> {
        self.bump();
        let mut forms = Vec::with_capacity(if close == '}' { 16 } else { 0 });
        loop {
            self.skip_blank(depth)?;
            match self.peek() {
                None => return self.fail("the text ends before a closing bracket"),
                Some(next) if next == close => {
                    self.bump();
                    return Ok(forms);
                }
                Some(_) => forms.push(self.form(depth)?),
            }
        }
    }

    /// Returns what was read since the text began here, as it is written.
    fn written(&self, begins: &'a str) -> Form<'a> {
        Form::Other(begins[..begins.len() - self.rest.len()].into())
    }

    fn string(&mut self) -> Result<Form<'a>, Problem> {
        self.bump();
        let begins = self.rest;
        loop {
            let read = begins.len() - self.rest.len();
            match self.bump() {
                None => return self.fail("the text ends within a string"),
                Some('"') => return Ok(Form::Text(begins[..read].into())),
                Some('\\') => _ = self.bump(),
                Some(_) => {}
            }
        }
    }

    /// Reads what begins with `#`: a set, a tagged element, or one of Clojure's own forms.
    fn dispatch(&mut self, depth: usize) -> Result<Form<'a>, Problem> {
        let begins = self.rest;
        self.bump();
        match self.peek() {
            Some('{') => self.forms('}', depth).map(|_| self.written(begins)),
            Some('"') => self.string().map(|_| self.written(begins)),
            Some('#' | '\'') => {
                self.bump();
                self.word();
                Ok(self.written(begins))
            }
            Some(':') => {
                self.word();
                self.form(depth)
            }
            Some(first) if first.is_alphabetic() => {
                self.word();
                self.form(depth)
            }
            _ => self.fail("# must be followed by a tag or a set"),
        }
    }

    /// Reads the characters up to the next blank, bracket or quote.
    fn word(&mut self) -> &'a str {
        let ends = |next: char| {
            next.is_whitespace()
                || matches!(next, '(' | ')' | '[' | ']' | '{' | '}' | '"' | ',' | ';')
        };
        let (word, rest) = self.rest.split_at(self.rest.find(ends).unwrap_or(self.rest.len()));
        self.rest = rest;
        word
    }

    fn atom(&mut self) -> Form<'a> {
        let word = self.word();
        if let Some(keyword) = word.strip_prefix(':') {
            return Form::Keyword(keyword.into());
        }
        if word == "nil" {
            return Form::Nil;
        }
        let digits = word.strip_suffix('N').unwrap_or(word);
        digits.parse().map_or_else(|_| Form::Other(word.into()), Form::Integer)
    }
}

impl Form<'_> {
    /// Returns a copy that does not borrow the text.
    pub(super) fn detached(&self) -> Form<'static> {
        let owned = |text: &str| Cow::Owned(text.to_owned());
        match self {
            Self::Keyword(name) => Form::Keyword(owned(name)),
            Self::Integer(number) => Form::Integer(*number),
            Self::Text(text) => Form::Text(owned(text)),
            Self::Map(forms) => Form::Map(forms.iter().map(Self::detached).collect()),
            Self::Vector(forms) => Form::Vector(forms.iter().map(Self::detached).collect()),
            Self::Nil => Form::Nil,
            Self::Other(text) => Form::Other(owned(text)),
        }
    }

    fn pairs(&self) -> impl Iterator<Item = (&str, &Self)> {
        let forms = if let Form::Map(forms) = self { &forms[..] } else { &[] };
        forms.as_chunks().0.iter().filter_map(|[key, value]| Some((key.keyword()?, value)))
    }

    /// Returns the value of a keyword in a map; `nil` if there is none.
    #[inline]
    pub(super) fn get(&self, key: &str) -> &Self {
        self.pairs().find(|(name, _)| *name == key).map_or(&Form::Nil, |(_, value)| value)
    }

    /// Returns the keyword keys of a map, without their colons.
    pub(super) fn keys(&self) -> impl Iterator<Item = &str> {
        self.pairs().map(|(key, _)| key)
    }

    /// Returns the form, unless it is `nil`.
    pub(super) fn present(&self) -> Option<&Self> {
        (!matches!(self, Form::Nil)).then_some(self)
    }

    /// Returns the form, or the other one if it is `nil`.
    pub(super) fn or<'a>(&'a self, other: &'a Self) -> &'a Self {
        self.present().unwrap_or(other)
    }

    /// Returns the form as text, without the quotes of a string.
    pub(super) fn plain_text(&self) -> String {
        match self {
            Form::Text(text) => text.to_string(),
            Form::Vector(forms) => {
                format!("[{}]", forms.iter().map(Form::to_string).collect::<Vec<_>>().join(" "))
            }
            other => other.to_string(),
        }
    }

    /// Returns the name of a keyword, without its colon.
    pub(super) fn keyword(&self) -> Option<&str> {
        match self {
            Form::Keyword(keyword) => Some(keyword),
            _ => None,
        }
    }

    /// Returns the value of a natural number.
    pub(super) fn number(&self) -> Option<u64> {
        match self {
            Form::Integer(number) => u64::try_from(*number).ok(),
            _ => None,
        }
    }
}

/// Shows what processes are named by.
impl fmt::Display for Form<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Keyword(name) => write!(f, ":{name}"),
            Self::Integer(number) => write!(f, "{number}"),
            Self::Text(text) => write!(f, "\"{text}\""),
            Self::Other(text) => f.write_str(text),
            Self::Nil => f.write_str("nil"),
            Self::Map(_) => f.write_str("{...}"),
            Self::Vector(_) => f.write_str("[...]"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(text: &str) -> Result<Vec<Form<'_>>, Problem> {
        let mut reader = Reader::new(text, 1);
        let mut forms = Vec::new();
        while let Some(Located { form, .. }) = reader.next()? {
            forms.push(form);
        }
        Ok(forms)
    }

    #[test]
    fn reads_every_kind_of_form() {
        let text =
            "; note\n{:a 1, :b [nil -2N \"x\\\"]\" 1.5 \\[ sym true]} #_(gone) #{1 2} #t{:c 3}";
        let forms = read(text).unwrap();
        assert_eq!(forms.len(), 3);
        assert_eq!(forms[0].get("a"), &Form::Integer(1));
        let Form::Vector(values) = forms[0].get("b") else { panic!("{forms:?}") };
        assert_eq!(values[..2], [Form::Nil, Form::Integer(-2)]);
        assert_eq!(values[2], Form::Text("x\\\"]".into()));
        let written = ["1.5", "\\[", "sym", "true"].map(|text| Form::Other(text.into()));
        assert_eq!(values[3..], written);
        assert_eq!(forms[1], Form::Other("#{1 2}".into()));
        assert_eq!(forms[2].get("c").number(), Some(3));
    }

    #[test]
    fn reads_what_clojure_prints_beyond_edn() {
        let text =
            "^{:line 3} {:a 1} ^:private #^String [2] #:jepsen{:b 3} #\"a\\\"b\" #'x/y ##NaN";
        let forms = read(text).unwrap();
        let shown: Vec<String> = forms.iter().map(ToString::to_string).collect();
        assert_eq!(shown, ["{...}", "[...]", "{...}", "#\"a\\\"b\"", "#'x/y", "##NaN"]);
        assert_eq!(forms[0].get("a").number(), Some(1));
        assert_eq!(forms[2].get("b").number(), Some(3));
        assert_eq!(read(&"^".repeat(1_000_000)).unwrap_err().1, "forms are nested too deeply");
    }

    #[test]
    fn names_the_line_of_a_problem() {
        assert_eq!(read("{:a 1}\n{:a").unwrap_err(), (2, "the text ends before a closing bracket"));
        assert_eq!(read("\n\n{:a}").unwrap_err().0, 3);
        assert_eq!(read("\"x\ny").unwrap_err(), (2, "the text ends within a string"));
        assert_eq!(read("]").unwrap_err().1, "unmatched closing bracket");
        assert_eq!(read("# 1").unwrap_err().1, "# must be followed by a tag or a set");
        assert_eq!(read(&"[".repeat(1_000_000)).unwrap_err().1, "forms are nested too deeply");
        assert_eq!(read(&"#_".repeat(1_000_000)).unwrap_err().1, "forms are nested too deeply");
    }
}
