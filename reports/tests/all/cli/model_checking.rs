//! `locklab check` and `locklab explore`.

use super::{names, path};
use crate::program::{command, locklab, stderr, stdout};

#[test]
fn a_check_says_what_is_exhausted_and_tells_the_shortest_break() {
    let folder = tempfile::tempdir().expect("a folder");
    let file = path(&folder, "check.json");
    let output = locklab(&["check", "storage", "--details", "--json", &file]);
    assert_eq!(output.status.code(), Some(0), "a break that is known is no complaint");
    let text = stdout(&output);
    for part in [
        "storage: no servers, 2 clients, no fencing, 1 crash",
        "fenced-writes     broken after 12 steps",
        "fenced-writes     holds within bounds",
        "steps pruned by bounds: acquires",
        "Counterexample for fenced-writes\n    1  c1 requests L1; c1 is granted L1 with token 1\n",
        "12  storage accepts c1's write to L1, based on version 0, as version 2",
        "3 configurations, 181610 states; all results are as expected.",
    ] {
        assert!(text.contains(part), "no `{part}` in:\n{text}");
    }
    assert!(text.lines().all(|line| line.chars().count() <= 100), "{text}");
    assert_eq!(stderr(&output), "");
    let json = std::fs::read_to_string(&file).expect("a report");
    let report: serde_json::Value = serde_json::from_str(&json).expect("JSON");
    assert_eq!(report["schema"], "locklab/check/1");
    let judged = &report["checks"][0]["guarantees"][0];
    assert_eq!(judged["verdict"], "broken");
    assert_eq!(judged["story"].as_array().map(Vec::len), Some(12));
    assert_eq!(report["checks"][1]["guarantees"][0]["verdict"], "exhausted");
    assert_eq!(names(folder.path()), ["check.json"]);
}

#[test]
fn a_check_of_what_has_no_model_says_so() {
    let crowd = ["check", "--servers", "5", "--clients", "3"];
    let timed = ["check", "ttl", "--timed", "--servers", "5"];
    let cases: [(&[&str], &str); 11] = [
        (&timed, "error: `ttl` has no model with 5 servers; omit `--servers`"),
        (
            &crowd,
            "error: 5 servers, 3 clients and the storage make 9 nodes, but a model supports at \
             most 8",
        ),
        (&["check", "tttl"], "error: unknown lock `tttl`; did you mean `ttl`?\n"),
        (
            &["run", "ttl", "calm"],
            "error: `calm` is a scenario, not a lock; the scenario comes first: `run calm ttl`\n",
        ),
        (&["check", "theorem", "--clients", "3"], "error: `theorem` has fixed sizes; "),
        (&["check", "theorem", "--timed"], "error: `theorem` has no timed model, because "),
        (
            &["check", "theorem", "--walks", "1"],
            "error: `theorem` can only be checked exhaustively",
        ),
        (
            &["check", "redisson", "--servers", "3"],
            "error: `ttl-watchdog-silent` has no model with 3 servers; omit `--servers`",
        ),
        (
            &["check", "ttl", "--servers", "3"],
            "error: `ttl` has no model with 3 servers; omit `--servers`",
        ),
        (&["check", "--clients", "1"], "error: invalid value '1' for '--clients <N>'"),
        (
            &["explore", "ttl", "--configuration", "99"],
            "error: configuration 99 does not exist: `ttl` has 16 configurations\n",
        ),
    ];
    for (arguments, message) in cases {
        let output = locklab(arguments);
        assert_eq!(output.status.code(), Some(2), "{arguments:?}");
        assert_eq!(stdout(&output), "", "{arguments:?}");
        assert!(stderr(&output).starts_with(message), "{arguments:?}: {}", stderr(&output));
    }
}

#[test]
fn the_explorer_answers_a_browser() {
    use std::io::{Read, Write};
    use std::net::{TcpListener, TcpStream};
    let free = TcpListener::bind("127.0.0.1:0").expect("a port");
    let address = free.local_addr().expect("its address");
    drop(free);
    let port = address.port().to_string();
    let mut explorer = command(&["explore", "ttl", "--port", &port]);
    let mut running = explorer.stderr(std::process::Stdio::null()).spawn().expect("starts");
    let mut tries = 0;
    let mut stream = loop {
        match TcpStream::connect(address) {
            Ok(stream) => break stream,
            Err(_) if tries < 100 => std::thread::sleep(std::time::Duration::from_millis(100)),
            Err(error) => panic!("nobody listens at {address}: {error}"),
        }
        tries += 1;
    };
    stream.write_all(b"GET /state HTTP/1.0\r\n\r\n").expect("sent");
    let mut answer = String::new();
    stream.read_to_string(&mut answer).expect("an answer");
    running.kill().expect("it runs");
    running.wait().expect("it ends");
    assert!(answer.contains("c1 requests L1"), "{answer}");
}
