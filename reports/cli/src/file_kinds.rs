//! The kinds of JSON file that commands read, for errors about a file of the wrong kind.

use locklab_formats::read::declared_schema;
use locklab_scenarios::input::read_text;
use std::fs::File;
use std::io::Read;
use std::path::Path;

/// For each kind: its schema without the version, its name, and the command that writes it.
const KINDS: [(&str, &str, &str); 6] = [
    ("report", "a report", "compare --json FILE"),
    ("baseline", "a baseline", "gate --baseline FILE --report REPORT --update"),
    ("test", "a report of `test`", "test ADAPTER --json FILE"),
    ("check", "a model-checking report", "check --json FILE"),
    ("search", "a search summary", "search --json FILE"),
    ("load", "a load report", "load --json FILE"),
];

/// Returns the command that writes the kind of file with this name.
pub(crate) fn written_by(wanted: &str) -> Option<&'static str> {
    KINDS.iter().find(|(_, name, _)| *name == wanted).map(|(.., command)| *command)
}

/// Returns true if this is a regular file that begins by declaring one of Locklab's schemas.
pub(crate) fn is_own(path: &Path) -> bool {
    let mut start = Vec::new();
    let is_read = path.is_file()
        && File::open(path).and_then(|file| file.take(256).read_to_end(&mut start)).is_ok();
    start.retain(|byte| !byte.is_ascii_whitespace());
    is_read && start.starts_with(br#"{"schema":"locklab/"#)
}

/// Says what a file is instead of the `wanted` kind, if it is empty or of another kind.
pub(crate) fn mismatch(wanted: &str, path: &Path) -> Option<String> {
    written_by(wanted)?;
    // A pipe cannot be read a second time.
    let text = path.is_file().then(|| read_text(path).ok())??;
    if text.trim_ascii().is_empty() {
        return Some("it is empty".to_owned());
    }
    let schema = declared_schema(&text)?;
    let (schema, _version) = schema.strip_prefix("locklab/")?.split_once('/')?;
    let (_, name, _) = KINDS.iter().find(|(known, name, _)| *known == schema && *name != wanted)?;
    Some(match schema {
        "report" => "it is a comparison report".to_owned(),
        _ => format!("it is {name}"),
    })
}
