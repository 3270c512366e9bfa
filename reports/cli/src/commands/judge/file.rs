//! Reads the file of a history, in pieces.

use crate::error::CliError;
use crate::input;
use crate::output;
use locklab_history::{EventPattern, Format, ReadOptions, RecordedHistory, SourceError, Text};
use locklab_scenarios::input::{Decoded, Encoded, check_size};
use locklab_scenarios::program;
use locklab_text::visible::{visible, visible_path};
use std::fs::File;
use std::io::{self, IsTerminal, Read, Seek};
use std::path::Path;

/// Histories of a million operations exceed the limit for other files.
const MAX_HISTORY_BYTES: u64 = 1 << 30;

/// The longest stream that is kept in memory, and not in a temporary file.
const MAX_BYTES_IN_MEMORY: usize = 1 << 20;

/// The longest line that an error message quotes, in bytes.
const MAX_QUOTED_LINE: usize = 300;

/// The first bytes of each kind of compressed file, and the command that prints its content.
const COMPRESSED: [(&[u8], &str); 4] = [
    (b"\x1f\x8b", "gzip -dc"),
    (b"\x28\xb5\x2f\xfd", "zstd -dc"),
    (b"\xfd7zXZ", "xz -dc"),
    (b"BZh91AY", "bzip2 -dc"),
];

trait Bytes: Read + Seek {}

impl<T: Read + Seek> Bytes for T {}

struct FileText<'a>(Decoded<'a, Box<dyn Bytes>>);

impl Text for FileText<'_> {
    fn pieces(&self) -> Box<dyn Iterator<Item = String> + '_> {
        Box::new(self.0.pieces())
    }
}

pub(super) fn is_stdin(path: &Path) -> bool {
    path.as_os_str() == "-"
}

/// Names the file in a message.
pub(super) fn name(path: &Path) -> String {
    if is_stdin(path) { "standard input".to_owned() } else { format!("`{}`", visible_path(path)) }
}

pub(super) fn read(path: &Path, options: &ReadOptions) -> Result<RecordedHistory, CliError> {
    let unreadable = |error| CliError::File(format!("cannot read {}: {error}", name(path)));
    match is_stdin(path) {
        true if io::stdin().is_terminal() => {
            output::tell("reading the history from standard input; end it with Ctrl-D");
        }
        true => {}
        false => input::announce(path)?,
    }
    let file = open(path).map_err(unreadable)?;
    let history = parse(&file, options);
    file.close().map_err(unreadable)?;
    history.map_err(|why| {
        let help = format!("`{} judge --help` shows the formats", program::name());
        CliError::File(format!("{} is not a history: {why}\n  help: {help}", name(path)))
    })
}

fn open(path: &Path) -> io::Result<Encoded<Box<dyn Bytes>>> {
    let (bytes, length): (Box<dyn Bytes>, u64) = match is_stdin(path) {
        true => copy(io::stdin())?,
        false => {
            let file = File::open(path)?;
            // A pipe cannot be read twice, and the short files in `/proc` misstate their lengths.
            match file.metadata().map(|data| (data.is_file(), data.len()))? {
                (true, length) if length > MAX_BYTES_IN_MEMORY as u64 => (Box::new(file), length),
                _ => copy(file)?,
            }
        }
    };
    check_size(length, MAX_HISTORY_BYTES).map(|()| Encoded::new(bytes, length))
}

fn copy(stream: impl Read) -> io::Result<(Box<dyn Bytes>, u64)> {
    let mut copy = tempfile::spooled_tempfile(MAX_BYTES_IN_MEMORY);
    match io::copy(&mut stream.take(MAX_HISTORY_BYTES + 1), &mut copy) {
        Ok(length) => Ok((Box::new(copy), length)),
        Err(error) if copy.stream_position()? == 0 => Err(error),
        Err(error) => Err(io::Error::other(format!(
            "{error}\n  help: a long stream is copied to `{}`; set `TMPDIR`, or pass a file",
            visible_path(&std::env::temp_dir())
        ))),
    }
}

/// Returns the history, or why the file is none.
fn parse(file: &Encoded<Box<dyn Bytes>>, options: &ReadOptions) -> Result<RecordedHistory, String> {
    let bytes = file.first_bytes();
    if let Some((_, program)) = COMPRESSED.iter().find(|(start, _)| bytes.starts_with(start)) {
        return Err(format!("it is compressed; pipe it through `{program}`"));
    }
    // The line of an error counts too, because a malformed byte may be its cause.
    let content = |text: &dyn Text| match RecordedHistory::read_pieces(text, options) {
        Ok(history) => Ok(history.fingerprint()),
        Err(error) => Err((text.line(error.line), error)),
    };
    let replacements = |piece: String| piece.matches(char::REPLACEMENT_CHARACTER).count();
    // A line with a malformed byte could be an event whose pattern has that character.
    let checked = match options.events.iter().all(EventPattern::is_ascii) {
        true => file.check(|text| content(&FileText(text))),
        false => file.check(|text| text.pieces().map(replacements).sum::<usize>()),
    };
    checked.map_err(|why| why.to_string())?;
    let text: &dyn Text = &FileText(file.text());
    if text.first_sign().is_none() {
        return Err("it is empty".to_owned());
    }
    let history = RecordedHistory::read_pieces(text, options).map_err(|it| with_line(&it, text))?;
    let hint = match history.format() {
        _ if history.counts().0 > 0 => return Ok(history),
        Format::Edn | Format::Porcupine => "",
        _ => "; describe a log's messages with `--event 'acquired=took {lock}'`",
    };
    Err(format!("it contains no operation that could have taken effect{hint}"))
}

/// Quotes the line of an error below its message.
fn with_line(error: &SourceError, text: &dyn Text) -> String {
    let message = visible(&error.to_string()).into_owned();
    let line = text.line(error.line);
    match line.as_deref().map(str::trim).filter(|it| (1..=MAX_QUOTED_LINE).contains(&it.len())) {
        Some(line) => format!("{message}\n  {} | {}", error.line, visible(line)),
        None => message,
    }
}
