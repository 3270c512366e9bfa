use super::*;
use crate::source::parse_nanos;
use locklab_core::spec::linearizable::{Budget, History, HistoryVerdict, MutexSemantics, check};

fn read_porcupine(text: &str) -> Result<History, String> {
    let source = parse_porcupine(&text, &mut parse_nanos).map_err(|error| error.to_string())?;
    Ok(source.to_history_in_nanos())
}

const TWO_HOLDERS: &str = r#"
    {"ClientId":0,"Input":{"op":"lock","key":"a"},"Call":1,"Output":{"ok":true},"Return":2}
    {"ClientId":1,"Input":{"op":"lock","key":"a"},"Call":3,"Output":{"ok":true},"Return":4}"#;

fn fits(text: &str, semantics: MutexSemantics) -> bool {
    match check(&read_porcupine(text).expect("a history"), semantics, Budget::default()) {
        HistoryVerdict::Unknown { reason } => panic!("{reason}"),
        verdict => verdict == HistoryVerdict::Fits,
    }
}

/// Client 0 locks, unlocks with the given ending, and locks again after client 1 had its turn.
fn with_unlock(ending: &str) -> String {
    format!(
        r#"[{{"ClientId":0,"Input":"lock","Call":1,"Output":true,"Return":2}},
            {{"ClientId":0,"Input":"unlock","Call":3,{ending}}},
            {{"ClientId":1,"Input":"lock","Call":5,"Output":true,"Return":6}},
            {{"ClientId":1,"Input":"unlock","Call":7,"Output":true,"Return":8}},
            {{"ClientId":0,"Input":"lock","Call":9,"Output":true,"Return":10}}]"#
    )
}

#[test]
fn each_key_is_a_lock() {
    let plain = |text: &str| fits(text, MutexSemantics::PLAIN);
    assert!(!plain(TWO_HOLDERS));
    assert!(plain(&TWO_HOLDERS.replacen("\"a\"", "\"b\"", 1)));
    assert!(!plain(&TWO_HOLDERS.replace("\"ok\"", "\"Ok\"").replace("\"key\"", "\"Name\"")));
    assert!(!plain(&format!("[{}]", TWO_HOLDERS.trim().replace('\n', ","))));
}

#[test]
fn unknown_outcomes_as_go_programs_write_them() {
    for ending in [
        r#""Output":{"Ok":false}"#,
        r#""Output":{"Ok":false},"Return":9223372036854775807"#,
        r#""Output":{"Ok":false},"Return":9223372036854776000"#,
        r#""Output":{"Ok":false},"Return":0"#,
        r#""Output":{"Ok":false},"Return":-1"#,
        r#""Output":{"Ok":false,"Unknown":true},"Return":4"#,
        r#""Output":{"Ok":false,"timed_out":true},"Return":1000"#,
        r#""Output":{"Ok":false,"Err":"context deadline exceeded"},"Return":4"#,
        r#""Output":{"Err":{}},"Return":4"#,
    ] {
        let text = with_unlock(ending);
        let outcome = read_porcupine(&text).expect("a history").operations[1].outcome;
        assert_eq!(outcome, OperationOutcome::Unknown, "{ending}");
        assert!(fits(&text, MutexSemantics::PLAIN), "{ending}");
    }
    let failed = with_unlock(r#""Output":{"Ok":false,"Unknown":false,"Err":""},"Return":4"#);
    assert!(!fits(&failed, MutexSemantics::PLAIN));
}

#[test]
fn unlock_without_a_result_succeeded() {
    for output in ["null", "{}", r#"{"Err":null}"#] {
        let history = read_porcupine(&with_unlock(&format!(r#""Output":{output},"Return":4"#)));
        assert_eq!(history.unwrap().operations[1].outcome, OperationOutcome::Ok(None));
    }
}

#[test]
fn reads_tokens_and_reports_other_fields() {
    let parse = |fields: &str| {
        let text = TWO_HOLDERS.replace("true", &format!("true,{fields}"));
        let text = text.replace(r#""key""#, r#""TTL":5,"key""#);
        parse_porcupine(&text.as_str(), &mut parse_nanos).expect("a history")
    };
    let fenced = parse(r#""Fence":7,"Epoch":1"#);
    assert_eq!(fenced.operations.get(0).outcome, OperationOutcome::Ok(Some(Token(7))));
    assert_eq!(Vec::from_iter(fenced.ignored_fields), ["Input.TTL", "Output.Epoch"]);
    assert_eq!(fenced.operations.get(1).call.line, 3);
    let unset = parse(r#""Fence":0"#);
    assert_eq!(
        (unset.operations.get(0).outcome, unset.notes.len()),
        (OperationOutcome::Ok(None), 1)
    );
}

#[test]
fn readers_share_a_read_write_lock() {
    let readers = TWO_HOLDERS.replace("\"lock\",", "\"RLock\",");
    assert!(fits(&readers, MutexSemantics::READ_WRITE));
    assert!(!fits(&readers, MutexSemantics::PLAIN));
    assert!(!fits(&TWO_HOLDERS.replacen("\"lock\",", "\"RLock\",", 1), MutexSemantics::READ_WRITE));
}

#[test]
fn errors_name_the_place_and_the_problem() {
    for (from, to, expected) in [
        ("\"Call\":3,", "", "line 3: operation 2: `Call` is missing"),
        ("\"lock\"", "0", "line 2: operation 1: its input is"),
        ("{\"ok\":true}", "\"done\"", "neither true nor false"),
        ("\"ok\"", "\"status\"", "neither true nor false"),
        ("true}", "true,\"token\":\"x\"}", "`token` is \"x\""),
        ("{\"ok\":true},\"Return\":4", "null,\"Return\":4", "line 3: this acquire has no result"),
        ("\"key\"", "\"shard\"", "its input has `shard`"),
        ("4}", "4", "line 3: invalid JSON"),
        ("{\"ClientId\":0", "[{\"ClientId\":0", "the array is not closed"),
    ] {
        let error = read_porcupine(&TWO_HOLDERS.replace(from, to)).expect_err(expected);
        assert!(error.contains(expected), "{error}");
    }
}
