//! Reads users' text files, in the encodings that editors and shells write, up to a size limit.

use encoding_rs::{Encoding, UTF_16BE, UTF_16LE, WINDOWS_1252};
use std::fs::File;
use std::io::{self, ErrorKind, Read};
use std::path::Path;

/// The default size limit.
pub const MAX_INPUT_BYTES: u64 = 1 << 27;

/// Reads a text file of up to [`MAX_INPUT_BYTES`].
///
/// A byte order mark is removed and UTF-16 is converted to UTF-8. Anything else is returned
/// unchanged, so the caller must still validate it.
///
/// # Errors
///
/// If the file cannot be read or is too large.
pub fn read_input(path: &Path) -> io::Result<Vec<u8>> {
    read_at_most(path, MAX_INPUT_BYTES)
}

/// Like [`read_input`], with another size limit.
///
/// # Errors
///
/// If the file cannot be read or is too large.
pub fn read_at_most(path: &Path, max_bytes: u64) -> io::Result<Vec<u8>> {
    let file = File::open(path)?;
    match file.metadata()?.len() <= max_bytes {
        true => read_all(file, max_bytes),
        false => Err(too_large(max_bytes)),
    }
}

/// Like [`read_at_most`], for a stream. A device or a pipe has no size, and may never end.
#[doc(hidden)]
pub fn read_all(stream: impl Read, max_bytes: u64) -> io::Result<Vec<u8>> {
    let mut bytes = Vec::new();
    stream.take(max_bytes + 1).read_to_end(&mut bytes)?;
    match bytes.len() as u64 <= max_bytes {
        true => Ok(to_utf8(&bytes).map_or(bytes, String::into_bytes)),
        false => Err(too_large(max_bytes)),
    }
}

fn too_large(max_bytes: u64) -> io::Error {
    io::Error::new(ErrorKind::FileTooLarge, format!("it is larger than {} MiB", max_bytes >> 20))
}

/// Decodes text that has a byte order mark or is UTF-16.
fn to_utf8(bytes: &[u8]) -> Option<String> {
    // Every supported format starts with ASCII, which identifies UTF-16 without a mark.
    let (encoding, start) = Encoding::for_bom(bytes).or(match bytes {
        [1..=127, 0, 1..=127, 0, ..] => Some((UTF_16LE, 0)),
        [0, 1..=127, 0, 1..=127, ..] => Some((UTF_16BE, 0)),
        _ => None,
    })?;
    let text = encoding.decode_without_bom_handling_and_without_replacement(&bytes[start..])?;
    // The mark of UTF-32 starts with the mark of UTF-16.
    (!text.starts_with('\0')).then(|| text.into_owned())
}

/// Decodes UTF-8, or else Windows-1252, in which spreadsheets save CSV. Returns `None` for binary
/// data.
///
/// Use it only where non-ASCII text is an opaque name: another legacy encoding comes out garbled,
/// but different names stay different.
pub fn decode_leniently(bytes: Vec<u8>) -> Option<String> {
    String::from_utf8(bytes).map(Some).unwrap_or_else(|error| {
        let bytes = error.as_bytes();
        (!bytes.contains(&0))
            .then(|| WINDOWS_1252.decode_without_bom_handling(bytes).0.into_owned())
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reading_stops_at_the_size_limit() {
        let most = 3 << 20;
        #[cfg(unix)]
        {
            let why = read_at_most(Path::new("/dev/zero"), most).expect_err("it has no end");
            assert_eq!(why.to_string(), "it is larger than 3 MiB");
        }
        let file = tempfile::NamedTempFile::new().expect("a file");
        file.as_file().set_len(most).expect("room");
        assert_eq!(read_at_most(file.path(), most).expect("it fits").len() as u64, most);
        file.as_file().set_len(most + 1).expect("room");
        assert!(read_at_most(file.path(), most).is_err());
    }

    #[test]
    fn unicode_encodings_become_plain_utf8() {
        let text = "name = \"zoë 🔒\"\r\n";
        let marked = format!("\u{feff}{text}");
        let utf16 = |text: &str, order: fn(u16) -> [u8; 2]| -> Vec<u8> {
            text.encode_utf16().flat_map(order).collect()
        };
        let file = tempfile::NamedTempFile::new().expect("a file");
        for bytes in [
            marked.clone().into_bytes(),
            utf16(&marked, u16::to_le_bytes),
            utf16(&marked, u16::to_be_bytes),
            utf16(text, u16::to_le_bytes),
            utf16(text, u16::to_be_bytes),
        ] {
            std::fs::write(&file, &bytes).expect("written");
            assert_eq!(read_input(file.path()).expect("read"), text.as_bytes(), "{bytes:?}");
        }
    }

    #[test]
    fn damaged_text_and_utf32_are_not_guessed_at() {
        for bytes in [&b"\xff\xfea\0b"[..], b"\xff\xfe\0\0a\0\0\0", b"\xff\xfe\0\xd8a\0"] {
            assert_eq!(to_utf8(bytes), None);
            assert_eq!(decode_leniently(bytes.to_vec()), None);
        }
        assert_eq!(decode_leniently(b"zo\xeb".to_vec()).as_deref(), Some("zoë"));
    }
}
