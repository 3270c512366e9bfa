//! A file is read in pieces, and it must not matter where they end.

use locklab_core::spec::linearizable::Budget;
use locklab_history::{ReadOptions, RecordedHistory, Text};

/// A text in pieces of this many characters.
struct Cut<'a>(&'a str, usize);

impl Text for Cut<'_> {
    fn pieces(&self) -> Box<dyn Iterator<Item = String> + '_> {
        let signs = Vec::from_iter(self.0.chars());
        Box::new(Vec::from_iter(signs.chunks(self.1).map(String::from_iter)).into_iter())
    }
}

fn outcome(text: &dyn Text) -> String {
    match RecordedHistory::read_pieces(text, &ReadOptions::default()) {
        Ok(history) => {
            let report = history.check(None, Budget::default());
            format!("{} {:?} {report:?}", history.fingerprint(), history.notes())
        }
        Err(error) => format!("{error} {:?}", text.line(error.line)),
    }
}

#[track_caller]
fn assert_pieces_do_not_matter(text: &str) {
    let whole = outcome(&Cut(text, usize::MAX));
    for length in [1, 2, 3, 7, 50] {
        assert_eq!(outcome(&Cut(text, length)), whole, "pieces of {length} in\n{text}");
    }
}

#[test]
fn every_fixture_is_read_alike_even_with_other_line_endings_or_without_its_end() {
    let folder = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/files");
    for entry in std::fs::read_dir(folder).expect("the fixtures") {
        let text = std::fs::read_to_string(entry.expect("a fixture").path()).expect("text");
        assert_pieces_do_not_matter(&text);
        assert_pieces_do_not_matter(&text.replace('\n', "\r\u{feff}\n"));
        assert_pieces_do_not_matter(&text[..text.floor_char_boundary(text.len() - 9)]);
    }
}

#[test]
fn records_may_span_lines_and_pieces() {
    let grant = r#"{"time": "2026-01-05T10:00:00Z", "client": "a", "event": "acquired"}"#;
    let spread = grant.replace(", ", ",\n  ").replace("\"a\"", "\"b\"");
    for text in [
        format!("[\n{grant},\n\n{spread}]"),
        format!("[{grant}, 1234567]"),
        format!("{grant}\n,\n{spread}\nthe end"),
        format!("```json\n{grant}\n{spread}\n```\n"),
        format!("{{\"history\":\n[{grant},{spread}]}}"),
        "A title\n\ntime,client,event\n\n1,\"a\nb\",acquired\n\n\n2,c,acquired\n3,c,x".to_owned(),
        "; note\n[#_{} ^:m {:process 0\n:type :invoke :f :lock} ; }\n\
         {:process 0 :type :ok :f :lock :time 12345}]"
            .to_owned(),
    ] {
        assert_pieces_do_not_matter(&text);
    }
}
