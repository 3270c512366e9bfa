//! Decodes a file in pieces, as often as its reader needs it.

use encoding_rs::{Decoder, DecoderResult, Encoding, UTF_8};
use std::cell::{Cell, RefCell};
use std::io::{self, ErrorKind, Read, Seek, SeekFrom};

/// The number of bytes that are decoded at a time.
const PIECE: u64 = 1 << 17;

/// The character that stands for a malformed byte sequence.
const REPLACEMENT: &str = "\u{fffd}";

/// Letters that take as many bytes as [`REPLACEMENT`], so that no offset changes.
const LETTERS: &str = "xxx";

/// A byte that is not text, at a place where it matters.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
#[error("line {line}, column {column} is not {encoding} text; save the file as UTF-8")]
pub struct MalformedText {
    pub(super) line: usize,
    pub(super) column: usize,
    encoding: &'static str,
}

impl From<MalformedText> for io::Error {
    fn from(error: MalformedText) -> Self {
        Self::new(ErrorKind::InvalidData, error)
    }
}

/// The bytes of a text file. Those that are appended to it later are not read.
pub struct Encoded<R> {
    bytes: RefCell<R>,
    length: u64,
    error: Cell<Option<io::Error>>,
}

/// The text of a file. It ends early if a read fails, which [`Encoded::close`] reports.
pub struct Decoded<'a, R> {
    file: &'a Encoded<R>,
    /// The number of malformed sequences after which they become [`LETTERS`].
    letters_from: usize,
}

/// A part of the text, in which each malformed sequence is a [`REPLACEMENT`].
struct Piece {
    text: String,
    /// The offsets of those replacements.
    malformed: Vec<usize>,
    encoding: &'static Encoding,
}

impl Piece {
    fn decode(decoder: &mut Decoder, mut bytes: &[u8], is_last: bool) -> Self {
        let (mut text, mut malformed) = (String::new(), Vec::new());
        loop {
            text.reserve(bytes.len() + 16);
            let (result, read) =
                decoder.decode_to_string_without_replacement(bytes, &mut text, is_last);
            bytes = &bytes[read..];
            match result {
                DecoderResult::InputEmpty => break,
                DecoderResult::OutputFull => {}
                DecoderResult::Malformed(..) => {
                    malformed.push(text.len());
                    text += REPLACEMENT;
                }
            }
        }
        Self { text, malformed, encoding: decoder.encoding() }
    }
}

impl<R: Read + Seek> Encoded<R> {
    /// Takes the first `length` bytes of a file.
    pub fn new(bytes: R, length: u64) -> Self {
        Self { bytes: RefCell::new(bytes), length, error: Cell::new(None) }
    }

    /// Returns the text, with U+FFFD in place of each malformed byte sequence.
    pub fn text(&self) -> Decoded<'_, R> {
        Decoded { file: self, letters_from: usize::MAX }
    }

    /// Returns the first bytes of the file.
    pub fn first_bytes(&self) -> Vec<u8> {
        self.read_at(0).unwrap_or_default()
    }

    /// Accepts malformed bytes only where the reader of the text ignores them.
    ///
    /// `content` returns what the format's reader takes from a text. A malformed byte is harmless if
    /// letters in its place give the same content. Otherwise it is in a name or a value, where its
    /// replacement could merge two names. `content` is called only if there are such bytes.
    ///
    /// # Errors
    ///
    /// The first malformed byte that changes the content, or a NUL in the first line.
    pub fn check<T: PartialEq>(
        &self,
        content: impl Fn(Decoded<'_, R>) -> T,
    ) -> Result<(), MalformedText> {
        if let Some(offset) = self.nul_in_first_line() {
            return Err(self.error_at(offset));
        }
        let count: usize = self.pieces().map(|(_, piece)| piece.malformed.len()).sum();
        if count == 0 {
            return Ok(());
        }
        let with_letters_from = |letters_from| content(Decoded { file: self, letters_from });
        let expected = with_letters_from(0);
        if with_letters_from(count) == expected {
            return Ok(());
        }
        let (mut harmless, mut harmful) = (0, count);
        while harmless + 1 < harmful {
            let middle = harmless.midpoint(harmful);
            match with_letters_from(middle) == expected {
                true => harmless = middle,
                false => harmful = middle,
            }
        }
        let mut offsets = self
            .pieces()
            .flat_map(|(start, piece)| piece.malformed.into_iter().map(move |at| start + at));
        Err(self.error_at(offsets.nth(harmless).unwrap_or_default()))
    }

    /// Ends the reading.
    ///
    /// # Errors
    ///
    /// If any read failed. Everything that was derived from the text is then invalid.
    pub fn close(self) -> io::Result<()> {
        self.error.take().map_or(Ok(()), Err)
    }

    fn read_at(&self, start: u64) -> Option<Vec<u8>> {
        let (mut file, mut bytes) =
            (self.bytes.borrow_mut(), vec![0; PIECE.min(self.length - start) as usize]);
        let read = file.seek(SeekFrom::Start(start)).and_then(|_| file.read_exact(&mut bytes));
        let explained = |error: io::Error| match error.kind() {
            ErrorKind::UnexpectedEof => io::Error::other("it was truncated while it was read"),
            _ => error,
        };
        read.map(|()| bytes).map_err(|error| self.error.set(Some(explained(error)))).ok()
    }

    /// Returns each piece with its offset in the text.
    fn pieces(&self) -> impl Iterator<Item = (usize, Piece)> {
        let (mut decoder, mut length) = (UTF_8.new_decoder(), 0);
        (0..self.length).step_by(PIECE as usize).map_while(move |start| {
            let is_last = start + PIECE >= self.length;
            let piece = Piece::decode(&mut decoder, &self.read_at(start)?, is_last);
            length += piece.text.len();
            Some((length - piece.text.len(), piece))
        })
    }

    /// UTF-16 without a mark is often valid UTF-8. A log that was truncated while it was open begins
    /// with NULs, and is still text.
    fn nul_in_first_line(&self) -> Option<usize> {
        let mut has_begun = false;
        for (start, Piece { text, .. }) in self.pieces() {
            let rest = if has_begun { &text } else { text.trim_start_matches('\0') };
            has_begun |= !rest.is_empty();
            let end = rest.find('\n');
            let nul = rest[..end.unwrap_or(rest.len())].find('\0');
            if nul.or(end).is_some() {
                return nul.map(|at| start + text.len() - rest.len() + at);
            }
        }
        None
    }

    fn error_at(&self, offset: usize) -> MalformedText {
        let mut error = MalformedText { line: 1, column: 1, encoding: UTF_8.name() };
        for (start, piece) in self.pieces().take_while(|(start, _)| *start <= offset) {
            let before = piece.text.get(..offset - start).unwrap_or(&piece.text);
            let line = before.rsplit_once('\n').map(|(_, line)| line);
            error.line += before.matches('\n').count();
            error.column =
                line.map_or(error.column, |_| 1) + line.unwrap_or(before).chars().count();
            error.encoding = piece.encoding.name();
        }
        error
    }
}

impl<R: Read + Seek> Decoded<'_, R> {
    /// Reads the text from its start.
    pub fn pieces(&self) -> impl Iterator<Item = String> {
        let mut kept = self.letters_from;
        self.file.pieces().map(move |(_, Piece { mut text, malformed, .. })| {
            for offset in malformed.iter().skip(kept) {
                text.replace_range(*offset..offset + REPLACEMENT.len(), LETTERS);
            }
            kept = kept.saturating_sub(malformed.len());
            text
        })
    }
}
