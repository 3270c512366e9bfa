//! Reads users' text files, up to a size limit.
//!
//! Text is UTF-8, unless a byte order mark declares UTF-16. No other encoding is guessed.

use encoding_rs::{DecoderResult, UTF_8};
use std::fs::File;
use std::io::{self, ErrorKind, Read};
use std::path::{Path, PathBuf};
use toml::de::DeTable;

/// The default size limit.
pub const MAX_INPUT_BYTES: u64 = 1 << 27;

/// The character that the decoder puts in place of a malformed byte sequence.
const REPLACEMENT: &str = "\u{fffd}";

/// Letters that take as many bytes as [`REPLACEMENT`], so that no offset changes.
const LETTERS: &str = "xxx";

/// A byte that is not text, at a place where it matters.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
#[error("line {line}, column {column} is not {encoding} text; save the file as UTF-8")]
pub struct MalformedText {
    line: usize,
    column: usize,
    encoding: &'static str,
}

impl From<MalformedText> for io::Error {
    fn from(error: MalformedText) -> Self {
        Self::new(ErrorKind::InvalidData, error)
    }
}

/// Reads a file in which every character matters, such as JSON.
///
/// # Errors
///
/// If the file cannot be read, is too large or is malformed.
pub fn read_text(path: &Path) -> io::Result<String> {
    read_with(path, str::to_owned)
}

/// Reads a TOML file, whose comments may be in any encoding.
///
/// # Errors
///
/// As [`read_with`].
pub fn read_toml(path: &Path) -> io::Result<String> {
    read_with(path, toml_content)
}

/// Reads a file of up to [`MAX_INPUT_BYTES`], and [decodes](decode) it.
///
/// # Errors
///
/// If the file cannot be read or is too large, or a name or a value is malformed.
pub fn read_with<T: PartialEq>(path: &Path, content: impl Fn(&str) -> T) -> io::Result<String> {
    Ok(decode(&read_bytes(path, MAX_INPUT_BYTES)?, content)?)
}

/// Reads a file without decoding it.
///
/// # Errors
///
/// If the file cannot be read or is too large.
pub fn read_bytes(path: &Path, max_bytes: u64) -> io::Result<Vec<u8>> {
    let file = File::open(path)?;
    match file.metadata()?.len() <= max_bytes {
        true => read_stream(file, max_bytes),
        false => Err(too_large(max_bytes)),
    }
}

/// Like [`read_bytes`], for a device or a pipe, which has no size and may never end.
///
/// # Errors
///
/// If the stream cannot be read or is too long.
pub fn read_stream(stream: impl Read, max_bytes: u64) -> io::Result<Vec<u8>> {
    let mut bytes = Vec::new();
    stream.take(max_bytes + 1).read_to_end(&mut bytes)?;
    if bytes.len() as u64 <= max_bytes { Ok(bytes) } else { Err(too_large(max_bytes)) }
}

fn too_large(max_bytes: u64) -> io::Error {
    io::Error::new(ErrorKind::FileTooLarge, format!("it is larger than {} MiB", max_bytes >> 20))
}

/// Decodes text, and accepts malformed bytes only where its reader ignores them.
///
/// `content` returns what the format's reader takes from a text. A malformed byte is harmless if
/// letters in its place give the same content. Otherwise it is in a name or a value, where its
/// replacement could merge two names. `content` is called only if there are such bytes.
///
/// # Errors
///
/// The first malformed byte that changes the content, or a NUL in the first line.
pub fn decode<T: PartialEq>(
    bytes: &[u8],
    content: impl Fn(&str) -> T,
) -> Result<String, MalformedText> {
    let (text, encoding, is_malformed) = UTF_8.decode(bytes);
    let error_at = |offset: usize| MalformedText {
        line: 1 + text[..offset].matches('\n').count(),
        column: 1 + text[..offset].chars().rev().take_while(|it| *it != '\n').count(),
        encoding: encoding.name(),
    };
    // UTF-16 without a mark is often valid UTF-8. A log that was truncated while it was open begins
    // with NULs, and is still text.
    let start = text.trim_start_matches('\0');
    if let Some(offset) = start.lines().next().and_then(|line| line.find('\0')) {
        return Err(error_at(text.len() - start.len() + offset));
    }
    if is_malformed {
        let offsets = malformed_offsets(bytes);
        let with_letters_from = |first: usize| {
            let mut changed = text.to_string();
            for offset in &offsets[first..] {
                changed.replace_range(*offset..offset + REPLACEMENT.len(), LETTERS);
            }
            content(&changed)
        };
        let expected = with_letters_from(0);
        if content(&text) != expected {
            let firsts = Vec::from_iter(1..offsets.len());
            let harmless = firsts.partition_point(|first| with_letters_from(*first) == expected);
            return Err(error_at(offsets[harmless]));
        }
    }
    Ok(text.into_owned())
}

/// Returns the offset of each [`REPLACEMENT`] in the decoded text that the file does not have itself.
fn malformed_offsets(mut bytes: &[u8]) -> Vec<usize> {
    let (mut decoder, mut buffer) = (UTF_8.new_decoder(), [0; 4096]);
    let (mut offsets, mut length) = (Vec::new(), 0);
    loop {
        let (result, read, written) =
            decoder.decode_to_utf8_without_replacement(bytes, &mut buffer, true);
        (bytes, length) = (&bytes[read..], length + written);
        match result {
            DecoderResult::InputEmpty => return offsets,
            DecoderResult::OutputFull => {}
            DecoderResult::Malformed(..) => {
                offsets.push(length);
                length += REPLACEMENT.len();
            }
        }
    }
}

/// The content of a TOML text for [`decode`]: its keys and values, or the place of its first error.
pub fn toml_content(text: &str) -> String {
    match DeTable::parse(text) {
        Ok(table) => format!("{table:?}"),
        Err(error) => format!("{:?}", error.span().map(|span| (span.start, text.get(span)))),
    }
}

/// Returns the first of `PATH`, `PATH-2`, `PATH-3` and so on that is free.
pub fn free_path(first: &Path, is_free: impl Fn(&Path) -> bool) -> PathBuf {
    let (mut path, mut number) = (first.to_owned(), 1_u64);
    while !is_free(&path) {
        number += 1;
        let mut name = first.components().as_path().as_os_str().to_owned();
        name.push(format!("-{number}"));
        path = name.into();
    }
    path
}

#[cfg(test)]
mod tests {
    use super::*;

    fn place<T: PartialEq>(bytes: &[u8], content: impl Fn(&str) -> T) -> Option<(usize, usize)> {
        decode(bytes, content).err().map(|error| (error.line, error.column))
    }

    fn utf16(text: &str, order: fn(u16) -> [u8; 2]) -> Vec<u8> {
        text.encode_utf16().flat_map(order).collect()
    }

    #[test]
    fn reading_stops_at_the_size_limit() {
        let max = 3 << 20;
        #[cfg(unix)]
        {
            let why = read_bytes(Path::new("/dev/zero"), max).expect_err("it has no end");
            assert_eq!(why.to_string(), "it is larger than 3 MiB");
        }
        let file = tempfile::NamedTempFile::new().expect("a file");
        file.as_file().set_len(max).expect("room");
        assert_eq!(read_bytes(file.path(), max).expect("it fits").len() as u64, max);
        file.as_file().set_len(max + 1).expect("room");
        assert!(read_bytes(file.path(), max).is_err());
    }

    #[test]
    fn a_byte_order_mark_selects_the_encoding() {
        let text = "name = \"zoë 🔒 \u{fffd}\"\r\n";
        let marked = format!("\u{feff}{text}");
        for bytes in [
            text.as_bytes().to_vec(),
            marked.as_bytes().to_vec(),
            utf16(&marked, u16::to_le_bytes),
            utf16(&marked, u16::to_be_bytes),
        ] {
            assert_eq!(decode(&bytes, str::to_owned).as_deref(), Ok(text), "{bytes:?}");
        }
    }

    #[test]
    fn no_other_encoding_is_guessed() {
        assert_eq!(place(&utf16("a = 1", u16::to_le_bytes), |_| ()), Some((1, 2)));
        assert_eq!(place(&utf16("a = 1", u16::to_be_bytes), |_| ()), Some((1, 3)));
        assert!(place(b"\xff\xfe\0\0a\0\0\0", |_| ()).is_some(), "UTF-32");
        assert_eq!(place(b"\0\0\0a truncated log\n", str::to_owned), None);
        let error = |bytes| decode(bytes, str::to_owned).expect_err("it is malformed").to_string();
        assert_eq!(error(b"zo\xeb"), "line 1, column 3 is not UTF-8 text; save the file as UTF-8");
        assert!(error(b"\xff\xfe\0\xd8a\0").starts_with("line 1, column 1 is not UTF-16LE text"));
    }

    #[test]
    fn toml_is_malformed_only_outside_its_comments() {
        for (text, expected) in [
            (&b"# caf\xe9\na = 1 # \xe9t\xe9\n"[..], None),
            (b"# caf\xe9\na = = 1 # a syntax error, for the parser to report\n", None),
            (b"# caf\xe9\na = '\xc3\xa9 # \xe9' # \xe9\n", Some((2, 10))),
            (b"a = \"\"\"\n# caf\xe9\n\"\"\"", Some((2, 6))),
            (b"# \xe9\n\ncaf\xe9 = 1", Some((3, 4))),
            (b"'zo\xeb' = 1\n'zo\xe9' = 2", Some((1, 4))),
            (b"a = 1\xa0000", Some((1, 6))),
            (b"a = '\xef\xbf\xbd' # \xe9", None),
            (b"a = '\xef\xbf\xbd' # \xe9\nb = '\xe9'", Some((2, 6))),
        ] {
            assert_eq!(place(text, toml_content), expected, "{}", text.escape_ascii());
        }
    }
}
