//! Reads the assertions that workers write in the JSON Lines format of the Antithesis SDKs.

use super::outcome::{Verdict, last_lines};
use crate::virtual_time::machines::Machines;
use locklab_virtual_time::{Command, JOURNALS};
use serde::Deserialize;
use std::collections::BTreeMap;
use std::ffi::OsString;
use std::fs::File;
use std::io::{Read, Seek, SeekFrom};
use std::path::{Path, PathBuf};

/// The number of bytes that are read at once.
const MAX_READ: u64 = 16 << 20;

/// The name under which a line that cannot be understood is reported.
const UNREADABLE: &str = "the assertions are readable";

#[derive(Deserialize)]
struct Assertion {
    /// False for a line that only declares the assertion.
    hit: Option<bool>,
    must_hit: Option<bool>,
    assert_type: Kind,
    message: String,
    condition: bool,
    #[serde(default)]
    details: serde_json::Value,
}

#[derive(Deserialize)]
#[serde(rename_all = "lowercase")]
enum Kind {
    Always,
    Sometimes,
    Reachability,
}

/// The output of one command. An SDK truncates the file that it opens, so each process that does
/// gets [a file of its own](JOURNALS).
#[derive(Clone, Debug)]
pub(crate) struct AssertionFiles {
    /// As the command sees it.
    pub(crate) directory: PathBuf,
    /// How much of each file has been read.
    offsets: BTreeMap<OsString, u64>,
}

impl AssertionFiles {
    pub(crate) fn new(name: &str) -> Self {
        Self { directory: Path::new(JOURNALS).join(name), offsets: BTreeMap::new() }
    }

    /// Tells a command where to write, unless `app.toml` does.
    pub(crate) fn announce(&self, command: &mut Command) {
        let file = self.directory.join("sdk.jsonl");
        for (key, path) in
            [("ANTITHESIS_OUTPUT_DIR", &self.directory), ("ANTITHESIS_SDK_LOCAL_OUTPUT", &file)]
        {
            command.env.entry(key.to_owned()).or_insert(path.display().to_string());
        }
    }

    /// The name and verdict of each assertion in the new lines.
    pub(crate) fn read(&mut self, machines: &Machines) -> Vec<(String, Verdict)> {
        let (directory, mut lines) = (machines.host_path(&self.directory), Vec::new());
        for entry in directory.read_dir().into_iter().flatten().flatten() {
            self.offsets.entry(entry.file_name()).or_default();
        }
        for (name, offset) in &mut self.offsets {
            let mut bytes = Vec::new();
            if let Ok(mut file) = File::open(directory.join(name))
                && file.seek(SeekFrom::Start(*offset)).is_ok()
            {
                let _read_again_later = file.take(MAX_READ).read_to_end(&mut bytes);
            }
            bytes.truncate(bytes.iter().rposition(|it| *it == b'\n').map_or(0, |at| at + 1));
            *offset += bytes.len() as u64;
            lines.extend(bytes);
        }
        String::from_utf8_lossy(&lines).lines().filter_map(parse).collect()
    }
}

/// Returns `None` for other events, and for an assertion that need not be reached and was not.
fn parse(line: &str) -> Option<(String, Verdict)> {
    let assertion = match serde_json::from_str::<serde_json::Value>(line) {
        Ok(event) => Assertion::deserialize(event.get("antithesis_assert")?),
        Err(why) => line.contains("antithesis_assert").then_some(Err(why))?,
    };
    let Assertion { hit, must_hit, assert_type, message, condition, details } = match assertion {
        Ok(assertion) => assertion,
        Err(why) => {
            let why = format!("{why} in {}", last_lines(line));
            return Some((UNREADABLE.to_owned(), Verdict::Failed(why)));
        }
    };
    let (hit, must_hit) = (hit.unwrap_or(true), must_hit.unwrap_or(true));
    let details = Some(details).filter(|it| !it.is_null() && *it != serde_json::json!({}));
    let details =
        details.map(|it| format!(": {}", last_lines(&it.to_string()))).unwrap_or_default();
    let verdict = match (assert_type, hit) {
        (_, false) => must_hit.then_some(Verdict::Unreached)?,
        (Kind::Reachability, true) if must_hit => Verdict::Held,
        (Kind::Reachability, true) => {
            Verdict::Violated(format!("unreachable code was reached{details}"))
        }
        _ if condition => Verdict::Held,
        (Kind::Sometimes, true) => Verdict::Unreached,
        _ => Verdict::Violated(format!("the assertion failed{details}")),
    };
    Some((crate::secrets::mask(&message).into_owned(), verdict))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_always_and_unreachable_can_be_violated() {
        let verdict = |kind: &str, hit: bool, must_hit: bool, condition: bool| {
            let assertion = serde_json::json!({
                "assert_type": kind, "hit": hit, "must_hit": must_hit, "condition": condition, "message": "m"
            });
            parse(&serde_json::json!({ "antithesis_assert": assertion }).to_string()).map(|it| it.1)
        };
        assert!(matches!(verdict("always", true, true, false), Some(Verdict::Violated(_))));
        assert!(matches!(verdict("reachability", true, false, false), Some(Verdict::Violated(_))));
        assert_eq!(verdict("always", false, true, false), Some(Verdict::Unreached));
        assert_eq!(verdict("sometimes", true, true, false), Some(Verdict::Unreached));
        assert_eq!(verdict("sometimes", true, true, true), Some(Verdict::Held));
        assert!(matches!(verdict("never", true, true, true), Some(Verdict::Failed(_))));
        assert_eq!(verdict("reachability", false, false, false), None);
    }
}
