//! How the work of `locklab judge` grows, for histories with a violation or a possible overlap.
//!
//! ```text
//! cargo bench -p locklab-history --bench judge [-- MAX_OPERATIONS]
//! ```
//!
//! Each measurement reads the text, checks it and writes the failing prefix. "Growth" is the time
//! per operation relative to the smallest size: 1 is linear, and quadratic would be 10 per row.

use locklab_core::spec::linearizable::Budget;
use locklab_history::{ReadOptions, RecordedHistory};
use std::hint::black_box;
use std::time::{Duration, Instant};

/// One operation of critical section `section`, starting at `time` milliseconds.
struct Operation {
    section: usize,
    action: &'static str,
    time: usize,
}

struct Shape {
    name: &'static str,
    header: &'static str,
    line: fn(Operation) -> String,
    /// The bound on the skew, in milliseconds.
    skew: Option<u64>,
}

const SHAPES: [Shape; 7] = [
    Shape { name: "JSON, 5 clients, tokens", header: "", line: json, skew: None },
    Shape {
        name: "CSV, ISO times, many locks",
        header: "client,lock,action,called,returned,outcome\n",
        line: csv,
        skew: None,
    },
    Shape { name: "Jepsen, many processes", header: "", line: edn, skew: None },
    Shape { name: "Porcupine, unknown outcomes", header: "", line: porcupine, skew: None },
    Shape {
        name: "Events, leases and crashes",
        header: "time_ms,client,event,ttl,job\n",
        line: event,
        skew: None,
    },
    Shape {
        name: "Events, wide skew",
        header: "time_ms,client,event,ttl,job\n",
        line: event,
        skew: Some(10_000),
    },
    Shape { name: "Text log, unknown lease", header: "", line: text, skew: None },
];

fn json(Operation { section, action, time }: Operation) -> String {
    let (client, returned) = (section % 5, time + 1);
    format!(
        r#"{{"client":{client},"lock":1,"action":"{action}","called":{time},"returned":{returned},"outcome":"ok","token":{section}}}"#
    )
}

fn iso(ms: usize) -> String {
    let (hour, minute, second) = (ms / 3_600_000, ms / 60_000 % 60, ms / 1000 % 60);
    format!("2026-01-05T{hour:02}:{minute:02}:{second:02}.{:03}Z", ms % 1000)
}

/// Every seventh holder falls silent after a renewal, and its lease expires.
fn event(Operation { section, action, time }: Operation) -> String {
    let event = match action {
        "acquire" => "acquired",
        _ if section % 7 == 0 => "renewed",
        _ => "released",
    };
    format!("{time},pod-{},{event},5ms,job-{}", section % 5, section / 1000)
}

fn text(Operation { section, action, time }: Operation) -> String {
    let message = match action {
        "acquire" => "Acquired",
        _ if section % 7 == 0 => "Refreshing",
        _ => "Releasing",
    };
    format!("pod-{}.log:{} INFO {message} Lock('billing').", section % 5, iso(time))
}

fn csv(Operation { section, action, time }: Operation) -> String {
    format!(
        "pod-{},order-{},{action},{},{},ok",
        section % 5,
        section / 10,
        iso(time),
        iso(time + 1)
    )
}

fn edn(Operation { section, action, time }: Operation) -> String {
    let event = |kind, time| {
        format!("{{:type :{kind}, :f :{action}, :process {section}, :time {time}000000}}")
    };
    format!("{}\n{}", event("invoke", time), event("ok", time + 1))
}

/// Unknown outcomes make the checker search instead of sweep.
fn porcupine(Operation { section, action, time }: Operation) -> String {
    let client = section % 5;
    let unknown = action == "acquire" && section % 100 == 50;
    let returned = if unknown { i64::MAX as usize } else { time + 1 };
    format!(
        r#"{{"ClientId":{client},"Input":"{action}","Call":{time},"Output":true,"Return":{returned}}}"#
    )
}

fn history(shape: &Shape, operations: usize) -> String {
    let sections = operations / 2;
    let mut text = shape.header.to_owned();
    for section in 0..sections {
        let actions =
            if section + 2 == sections { &["acquire"][..] } else { &["acquire", "release"] };
        for (step, action) in actions.iter().enumerate() {
            text += &(shape.line)(Operation { section, action, time: section * 10 + step * 2 });
            text.push('\n');
        }
    }
    text
}

#[expect(clippy::disallowed_methods, reason = "a benchmark measures real time")]
fn seconds(text: &str, shape: &Shape) -> f64 {
    let start = Instant::now();
    let options =
        ReadOptions { skew: shape.skew.map(Duration::from_millis), ..ReadOptions::default() };
    let history = RecordedHistory::read(text, &options);
    let history = history.expect("a history");
    let report = history.check(None, Budget::default());
    assert!(!report.is_held(), "no finding: {report:?}");
    assert!(!format!("{report:?}").contains("--budget"), "the checker gave up: {report:?}");
    black_box(report.failing_prefix.map(|events| history.prefix_as_json_lines(events)));
    start.elapsed().as_secs_f64()
}

fn main() {
    let max = std::env::args().find_map(|arg| arg.parse().ok()).unwrap_or(1_000_000);
    println!("{:<28} {:>10} {:>9} {:>7}", "history", "operations", "seconds", "growth");
    for shape in &SHAPES {
        let mut smallest = None;
        for operations in [10_000, 100_000, 1_000_000].into_iter().filter(|size| *size <= max) {
            let seconds = seconds(&history(shape, operations), shape);
            let each = seconds / operations as f64;
            let growth = each / *smallest.get_or_insert(each);
            println!("{:<28} {operations:>10} {seconds:>9.3} {growth:>7.2}", shape.name);
        }
    }
}
