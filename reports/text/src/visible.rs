//! Escapes untrusted text for display.
//!
//! Scenario files, reports, names and paths may be untrusted. Escape sequences, bidirectional
//! overrides and zero-width characters are shown as escapes such as `\u{1b}` in all human-readable
//! output. JSON output keeps the original text.

use locklab_contract::text::is_hidden;
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::ser::{CharEscape, CompactFormatter, Formatter, Serializer};
use std::borrow::Cow;
use std::io::{self, Write};
use std::path::Path;

fn escaped(text: &str, is_escaped: impl Fn(char) -> bool) -> Cow<'_, str> {
    if !text.contains(&is_escaped) {
        return Cow::Borrowed(text);
    }
    let mut escaped = String::new();
    for sign in text.chars() {
        match is_escaped(sign) {
            true => escaped.extend(sign.escape_default()),
            false => escaped.push(sign),
        }
    }
    Cow::Owned(escaped)
}

/// A text in which everything can be seen. It is one line: a line break is shown, too.
pub fn visible(text: &str) -> Cow<'_, str> {
    escaped(text, is_hidden)
}

/// A path in which everything can be seen.
pub fn visible_path(path: &Path) -> String {
    visible(&path.to_string_lossy()).into_owned()
}

/// A text that was written over several lines, as one line in which everything can be seen.
pub fn one_line(text: &str) -> String {
    visible(&text.split_whitespace().collect::<Vec<&str>>().join(" ")).into_owned()
}

/// A page for a terminal, in which everything but its lines and tabs can be seen. If it is `styled`, the
/// styles of [`paint`](crate::terminal::Terminal::paint) stay what they are, and nothing else does that
/// a terminal would obey.
pub fn visible_page(page: &str, styled: bool) -> Cow<'_, str> {
    let is_escaped = |sign: char| is_hidden(sign) && !matches!(sign, '\n' | '\t');
    if !styled {
        return escaped(page, is_escaped);
    }
    let mut pieces = page.split('\u{1b}');
    let mut shown = escaped(pieces.next().unwrap_or_default(), is_escaped).into_owned();
    for piece in pieces {
        let codes = piece.strip_prefix('[').and_then(|rest| rest.split_once('m'));
        let is_style = |(codes, _): &(&str, &str)| {
            codes.bytes().all(|byte| byte.is_ascii_digit() || byte == b';')
        };
        shown += if codes.filter(is_style).is_some() { "\u{1b}" } else { "\\u{1b}" };
        shown += &escaped(piece, is_escaped);
    }
    Cow::Owned(shown)
}

/// A record in whose texts everything can be seen.
pub fn visible_record<T: Clone + Serialize + DeserializeOwned>(record: &T) -> Cow<'_, T> {
    let mut text = Vec::new();
    let mut formatter = VisibleTexts { changed: false };
    let mut serializer = Serializer::with_formatter(&mut text, &mut formatter);
    record.serialize(&mut serializer).expect("a record has a form in JSON");
    match formatter.changed {
        false => Cow::Borrowed(record),
        true => Cow::Owned(serde_json::from_slice(&text).expect("only texts are others")),
    }
}

/// Writes JSON whose texts, once they are read, have nothing hidden.
struct VisibleTexts {
    changed: bool,
}

impl Formatter for &mut VisibleTexts {
    fn write_string_fragment<W: ?Sized + Write>(
        &mut self,
        writer: &mut W,
        fragment: &str,
    ) -> io::Result<()> {
        // Nearly all of a record is ASCII, whose controls come as escapes, all but one.
        if fragment.is_ascii() && !fragment.as_bytes().contains(&0x7f) {
            return writer.write_all(fragment.as_bytes());
        }
        match visible(fragment) {
            Cow::Borrowed(fragment) => writer.write_all(fragment.as_bytes()),
            Cow::Owned(shown) => {
                self.changed = true;
                // A fragment has no backslash of its own.
                writer.write_all(shown.replace('\\', r"\\").as_bytes())
            }
        }
    }

    fn write_char_escape<W: ?Sized + Write>(
        &mut self,
        writer: &mut W,
        escape: CharEscape,
    ) -> io::Result<()> {
        let sign = match escape {
            CharEscape::Backspace => '\u{8}',
            CharEscape::Tab => '\t',
            CharEscape::LineFeed => '\n',
            CharEscape::FormFeed => '\u{c}',
            CharEscape::CarriageReturn => '\r',
            CharEscape::AsciiControl(byte) => char::from(byte),
            seen => return CompactFormatter.write_char_escape(writer, seen),
        };
        self.changed = true;
        write!(writer, "\\{}", sign.escape_default())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const HOSTILE: &str = "a\u{1b}[2J\u{202e}b\u{200b}\u{7f}\u{9b}\n\"\\ü🦀";
    const SEEN: &str = r#"a\u{1b}[2J\u{202e}b\u{200b}\u{7f}\u{9b}\n"\ü🦀"#;

    #[test]
    fn what_is_hidden_is_shown_and_what_is_not_stays() {
        assert_eq!(visible(HOSTILE), SEEN);
        assert_eq!(visible(SEEN), SEEN);
        assert_eq!(one_line("  in \n two\tlines\u{7} "), r"in two lines\u{7}");
    }

    #[test]
    fn a_record_has_the_same_texts_as_its_fields_alone() {
        let record = vec![(HOSTILE.to_owned(), 7), ("plain \\ \"".to_owned(), 8)];
        let seen = vec![(SEEN.to_owned(), 7), ("plain \\ \"".to_owned(), 8)];
        assert_eq!(*visible_record(&record), seen);
        assert!(matches!(visible_record(&seen), Cow::Borrowed(_)));
    }

    #[test]
    fn a_page_keeps_its_lines_and_styles_and_nothing_else() {
        let page = "\u{1b}[1;31mred\u{1b}[0m\n\tx\u{1b}]0;title\u{7}\u{1b}[2J\u{1b}\r";
        let rest = r"x\u{1b}]0;title\u{7}\u{1b}[2J\u{1b}\r";
        assert_eq!(visible_page(page, true), format!("\u{1b}[1;31mred\u{1b}[0m\n\t{rest}"));
        assert_eq!(visible_page(page, false), format!("\\u{{1b}}[1;31mred\\u{{1b}}[0m\n\t{rest}"));
    }
}
