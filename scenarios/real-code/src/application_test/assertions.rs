//! Reads the assertions that workers write in the JSON Lines format of the Antithesis SDKs.

use super::outcome::{Verdict, last_lines};
use serde::Deserialize;
use std::fs::File;
use std::io::{Read, Seek, SeekFrom};
use std::path::{Path, PathBuf};

/// The number of bytes that are read at once.
const MAX_READ: u64 = 16 << 20;

#[derive(Deserialize)]
struct Line {
    antithesis_assert: Assertion,
}

#[derive(Deserialize)]
struct Assertion {
    /// False for a line that only declares the assertion.
    hit: bool,
    must_hit: bool,
    assert_type: String,
    message: String,
    condition: bool,
    #[serde(default)]
    details: serde_json::Value,
}

/// The file of one process.
#[derive(Clone, Debug)]
pub(super) struct AssertionFile {
    /// As the process sees it.
    pub(super) path: PathBuf,
    offset: u64,
}

impl AssertionFile {
    pub(super) fn new(directory: &Path) -> Self {
        Self { path: directory.join("sdk.jsonl"), offset: 0 }
    }

    /// The name and verdict of each assertion in the new lines. `path` is where the file really is.
    pub(super) fn read(&mut self, path: &Path) -> Vec<(String, Verdict)> {
        let length = path.metadata().map_or(0, |it| it.len());
        // A child process that opens the file again truncates it.
        if length < self.offset {
            self.offset = 0;
        }
        let mut bytes = Vec::new();
        if length > self.offset
            && let Ok(mut file) = File::open(path)
            && file.seek(SeekFrom::Start(self.offset)).is_ok()
        {
            let _read_again_later = file.take(MAX_READ).read_to_end(&mut bytes);
        }
        bytes.truncate(bytes.iter().rposition(|it| *it == b'\n').map_or(0, |at| at + 1));
        self.offset += bytes.len() as u64;
        String::from_utf8_lossy(&bytes)
            .lines()
            .filter_map(|it| parse(it.trim_start_matches('\0')))
            .collect()
    }
}

/// Returns `None` for other events, and for an assertion that need not be reached and was not.
fn parse(line: &str) -> Option<(String, Verdict)> {
    let Assertion { hit, must_hit, assert_type, message, condition, details } =
        serde_json::from_str::<Line>(line).ok()?.antithesis_assert;
    let details = Some(details).filter(|it| !it.is_null() && *it != serde_json::json!({}));
    let details =
        details.map(|it| format!(": {}", last_lines(&it.to_string()))).unwrap_or_default();
    let verdict = match (assert_type.as_str(), hit) {
        (_, false) => must_hit.then_some(Verdict::Unreached)?,
        ("reachability", true) if must_hit => Verdict::Held,
        ("reachability", true) => {
            Verdict::Violated(format!("unreachable code was reached{details}"))
        }
        _ if condition => Verdict::Held,
        ("sometimes", true) => Verdict::Unreached,
        _ => Verdict::Violated(format!("the assertion failed{details}")),
    };
    Some((message, verdict))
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
        assert_eq!(verdict("reachability", false, false, false), None);
    }
}
