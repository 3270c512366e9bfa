//! The validation status that `about` shows, and the templates of adapters.

use crate::program::{locklab_in, stderr, stdout};
use tempfile::TempDir;

#[track_caller]
fn assert_prints(directory: &TempDir, line: &str, code: i32, phrase: &str) {
    let output = locklab_in(directory.path(), &line.split(' ').collect::<Vec<_>>());
    let text =
        (stdout(&output) + &stderr(&output)).split_whitespace().collect::<Vec<_>>().join(" ");
    assert_eq!(output.status.code(), Some(code), "{text}");
    assert!(text.contains(phrase), "no `{phrase}` in: {text}");
}

#[test]
fn about_shows_the_status() {
    let directory = tempfile::tempdir().expect("a directory");
    assert_prints(&directory, "about redsync --details", 0, "Status: compared with redsync 4.");
    assert_prints(
        &directory,
        "about terraform --details",
        0,
        "Status: modelled from documentation only",
    );
}

#[test]
fn every_language_has_a_template() {
    let directory = tempfile::tempdir().expect("a directory");
    let files = [
        ("python", "adapter.py"),
        ("node", "adapter.js"),
        ("java", "kit/Locklab.java"),
        ("go", "kit/protocol.go"),
        ("rust", "src/main.rs"),
    ];
    for (language, file) in files {
        let line = format!("adapter new {language} --language {language}");
        assert_prints(&directory, &line, 0, "Copied");
        assert!(directory.path().join(language).join(file).exists(), "{file}");
    }
}
