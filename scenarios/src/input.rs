//! Reads users' text files, up to a size limit.
//!
//! Text is UTF-8, unless a byte order mark declares UTF-16. No other encoding is guessed.

mod encoded;

pub use encoded::{Decoded, Encoded, MalformedText};

use std::fs::File;
use std::io::{self, Cursor, ErrorKind, Read};
use std::path::{Path, PathBuf};
use toml::de::DeTable;

/// The default size limit.
pub const MAX_INPUT_BYTES: u64 = 1 << 27;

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
    check_size(file.metadata()?.len(), max_bytes)?;
    // A device or a pipe has no size, and may never end.
    let mut bytes = Vec::new();
    file.take(max_bytes + 1).read_to_end(&mut bytes)?;
    check_size(bytes.len() as u64, max_bytes).map(|()| bytes)
}

/// Checks the length of a file.
///
/// # Errors
///
/// If it is too large.
pub fn check_size(length: u64, max_bytes: u64) -> io::Result<()> {
    let why = || format!("it is larger than {} MiB", max_bytes >> 20);
    if length <= max_bytes { Ok(()) } else { Err(io::Error::new(ErrorKind::FileTooLarge, why())) }
}

/// Decodes text, and accepts malformed bytes only where they do not change its `content`.
///
/// # Errors
///
/// As [`Encoded::check`].
pub fn decode<T: PartialEq>(
    bytes: &[u8],
    content: impl Fn(&str) -> T,
) -> Result<String, MalformedText> {
    let file = Encoded::new(Cursor::new(bytes), bytes.len() as u64);
    file.check(|text| content(&String::from_iter(text.pieces())))?;
    Ok(file.text().pieces().collect())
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
    fn a_long_text_keeps_its_characters_and_its_places() {
        let text = "zoë 🔒\n".repeat(50_000) + &"€".repeat(100_000);
        let marked = utf16(&format!("\u{feff}{text}"), u16::to_le_bytes);
        for bytes in [text.as_bytes(), &marked] {
            assert!(decode(bytes, str::to_owned).is_ok_and(|decoded| decoded == text));
        }
        let bytes = [b"\xe9", text.as_bytes(), b"\xe9"].concat();
        assert_eq!(place(&bytes, |text| text.ends_with('x')), Some((50_001, 100_001)));
    }

    #[test]
    fn a_file_that_shrinks_is_an_error() {
        let file = Encoded::new(Cursor::new("abc"), 4);
        assert_eq!(file.text().pieces().count(), 0);
        let why = file.close().expect_err("a byte is missing");
        assert_eq!(why.to_string(), "it was truncated while it was read");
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
