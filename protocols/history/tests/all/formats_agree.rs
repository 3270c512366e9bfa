//! A verdict depends on the history, and not on the format in which it is written.

use crate::read;
use locklab_core::spec::Verdict;
use locklab_core::spec::linearizable::Budget;
use proptest::prelude::*;
use proptest::test_runner::{Config, RngAlgorithm, TestRng, TestRunner};
use serde_json::{Value, json};
use std::cell::RefCell;
use std::collections::BTreeSet;

const CLIENTS: usize = 3;

#[derive(Clone, Copy, Debug)]
struct Operation {
    client: usize,
    lock: &'static str,
    action: &'static str,
    called: usize,
    /// `None` if it never returns.
    end: Option<End>,
}

#[derive(Clone, Copy, Debug)]
struct End {
    at: usize,
    is_ok: bool,
    token: Option<u64>,
    /// Only some formats can write it, so it must mean the same as no error.
    error: Option<&'static str>,
}

/// Lets random clients call and return in turn, at distinct times. Most calls are sensible.
fn history(steps: &[(usize, u8)], kind: u8) -> Vec<Operation> {
    let (mut operations, mut open) = (Vec::<Operation>::new(), [None; CLIENTS]);
    let (mut holds, mut tokens) = ([false; CLIENTS], 0);
    for (at, &(client, dice)) in (1..).zip(steps) {
        let Some(index) = open[client].take() else {
            let action = match holds[client] != (dice % 16 == 0) {
                true => "release",
                false if kind == 2 && dice % 2 == 1 => "read-lock",
                false => "acquire",
            };
            let lock = if dice % 23 == 0 { "y" } else { "x" };
            open[client] = Some(operations.len());
            operations.push(Operation { client, lock, action, called: at, end: None });
            continue;
        };
        let operation: &mut Operation = &mut operations[index];
        let acquires = operation.action != "release";
        let is_ok = (acquires && holds.contains(&true)) == (dice % 5 == 0);
        holds[client] = if acquires { holds[client] || is_ok } else { !is_ok && dice % 2 == 0 };
        tokens += u64::from(dice % 9 != 0);
        let token = (kind == 1 && acquires && is_ok).then_some(tokens + 1);
        let error = (!is_ok && dice % 3 == 0).then_some("not-held");
        operation.end = Some(End { at, is_ok, token, error });
    }
    operations
}

fn record(it: &Operation) -> Value {
    let outcome = it.end.map_or("unknown", |end| if end.is_ok { "ok" } else { "fail" });
    json!({
        "client": it.client, "lock": it.lock, "action": it.action, "called": it.called,
        "returned": it.end.map(|end| end.at), "outcome": outcome,
        "token": it.end.and_then(|end| end.token), "error": it.end.and_then(|end| end.error),
    })
}

fn table(operations: &[Operation], separator: &str, time: fn(u64) -> String) -> String {
    let names = ["client", "lock", "action", "called", "returned", "outcome", "token", "error"];
    let row = |operation| {
        let record = record(operation);
        let cells = names.map(|name| match (name, &record[name]) {
            (_, Value::Null) => String::new(),
            ("called" | "returned", at) => time(at.as_u64().expect("a time")),
            (_, value) => value.as_str().map_or(value.to_string(), str::to_owned),
        });
        cells.join(separator) + "\n"
    };
    names.join(separator) + "\n" + &operations.iter().map(row).collect::<String>()
}

fn porcupine(it: &Operation) -> Value {
    json!({
        "ClientId": it.client, "Input": {"Op": it.action, "Key": it.lock}, "Call": it.called,
        "Output": it.end.map(|end| json!({"Ok": end.is_ok, "Token": end.token})),
        "Return": it.end.map_or(i64::MAX, |end| end.at as i64),
    })
}

fn jepsen_events(operations: &[Operation]) -> Vec<Value> {
    let mut events = Vec::new();
    for it in operations {
        let event = |kind, time, token: Option<u64>, error: Option<&str>| {
            json!({"type": kind, "f": it.action, "process": it.client, "time": time,
                   "value": [it.lock, token], "error": error})
        };
        events.push(event("invoke", it.called, None, None));
        let kind = |end: End| if end.is_ok { "ok" } else { "fail" };
        events.extend(it.end.map(|end| event(kind(end), end.at, end.token, end.error)));
    }
    events.sort_by_key(|event| event["time"].as_u64());
    events
}

/// Fills the fields of each event into a template, as EDN.
fn jepsen(events: &[Value], template: &str) -> String {
    let fill = |event: &Value| {
        let fields = event.as_object().expect("an object").iter();
        fields.fold(template.to_owned(), |text, (key, value)| {
            let keyword = value.as_str().map(|word| format!(":{word}"));
            let form = keyword.unwrap_or_else(|| value.to_string().replace("null", "nil"));
            text.replace(&format!("${key}"), &form)
        })
    };
    events.iter().map(fill).collect()
}

/// Dates are far enough apart that no host's clock could change their order.
fn in_every_format(operations: &[Operation]) -> Vec<String> {
    let events = jepsen_events(operations);
    let edn = "{:type $type, :f $f, :process $process, :time $time, :value $value, :error $error}";
    let columns = "$process\t$type\t$f\t$value\t$error\n";
    let psql = table(operations, " | ", |at| format!("2026-01-05 10:00:{at:02}.001+00"));
    vec![
        table(operations, ",", |at| at.to_string()),
        table(operations, ";", |at| format!("13/01/2026 23:59:{:02}", 2 * at)),
        table(operations, "\t", |at| format!("202601051000{:02}", 2 * at)),
        psql.replacen('\n', "\n---+---\n", 1) + &format!("({} rows)\n", operations.len()),
        operations.iter().map(|it| record(it).to_string() + "\n").collect(),
        format!("{:#}", json!({"rows": Value::from_iter(operations.iter().map(record))})),
        Value::from_iter(operations.iter().map(porcupine)).to_string(),
        jepsen(&events, &format!("{edn}\n")),
        format!("[{}]", jepsen(&events, &format!("#jepsen.history.Op{edn}"))),
        jepsen(&events, &format!("INFO jepsen.util - {edn}\n")),
        jepsen(&events, columns),
        jepsen(&events, &format!("10:00:00 INFO [worker 1] jepsen.util: {columns}")),
        Value::from(events.clone()).to_string(),
        format!("{:#}", json!({"history": events})),
    ]
}

/// The verdicts, without their reasons, which name lines of the file.
fn verdicts(text: &str, model: Option<&str>) -> Vec<String> {
    let model = model.map(|name| name.parse().expect("a model"));
    let report = read(text).check(model, Budget::default());
    let word = |verdict: &Verdict| match verdict {
        Verdict::Held => "held",
        Verdict::Broken { .. } => "broken",
        _ => "undecided",
    };
    let verdicts = report.verdicts.iter().map(|(it, verdict)| format!("{it} {}", word(verdict)));
    verdicts.chain([format!("{} {:?}", report.model, report.failing_prefix)]).collect()
}

#[test]
fn random_histories_get_the_same_verdicts_in_every_format() {
    let steps = prop::collection::vec((0..CLIENTS, any::<u8>()), 1..30);
    let models = vec![None, None, Some("mutex"), Some("reentrant-mutex"), Some("semaphore:2")];
    let config = Config {
        cases: 300,
        max_shrink_iters: 200,
        failure_persistence: None,
        ..Config::default()
    };
    let mut runner =
        TestRunner::new_with_rng(config, TestRng::deterministic_rng(RngAlgorithm::ChaCha));
    let seen = RefCell::new(BTreeSet::new());
    let result =
        runner.run(&(steps, 0..3_u8, prop::sample::select(models)), |(steps, kind, model)| {
            let texts = in_every_format(&history(&steps, kind));
            let expected = verdicts(&texts[0], model);
            for text in &texts[1..] {
                prop_assert_eq!(&verdicts(text, model), &expected, "\n{}\n{}", texts[0], text);
            }
            seen.borrow_mut().extend(expected);
            Ok(())
        });
    result.unwrap_or_else(|failure| panic!("{failure}"));
    for guarantee in ["linearizable", "mutual-exclusion", "token-order"] {
        for verdict in ["held", "broken"] {
            assert!(
                seen.borrow().contains(&format!("{guarantee} {verdict}")),
                "{guarantee} {verdict}"
            );
        }
    }
}
