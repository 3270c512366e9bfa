//! The Rust kit's side of the line protocol, with a lock that chooses its behaviour by the lock's name.

use locklab::kit::{Feature, Lock, Request, Result, Settings};
use locklab_kits::rust::serve_on;
use serde_json::{Value, json};
use std::future::pending;
use std::io::{BufRead, BufReader, Lines, PipeReader, PipeWriter, Write, pipe};
use std::thread::{self, JoinHandle};
use std::time::Duration;

struct Fake;

/// It reports its own drop as `suspect`.
struct Guard(Request);

impl Drop for Guard {
    fn drop(&mut self) {
        self.0.name.starts_with("hangs").then(|| self.0.report_suspect());
    }
}

impl Lock for Fake {
    type Guard = Guard;
    const FEATURES: &[Feature] = &[Feature::Leases, Feature::Permits(2), Feature::Extends];

    async fn connect(settings: &Settings) -> Result<Self> {
        assert_eq!((settings.lease, settings.incarnation), (Duration::from_millis(1500), 3));
        Ok(Self)
    }
    async fn acquire(&self, request: &Request) -> Result<Option<Guard>> {
        let guard = Guard(request.clone());
        match &*request.name {
            "hangs" => pending().await,
            "taken" => Ok(None),
            "error" => Err("timeout".into()),
            "panics" => panic!("a bug in the library"),
            _ => Ok(Some(guard)),
        }
    }
    async fn check(&self, guard: &mut Guard) -> Result<bool> {
        Ok(!guard.0.is_read)
    }
    async fn release(&self, guard: Guard) -> Result<Option<bool>> {
        if guard.0.name == "hangs later" { pending().await } else { Ok(Some(guard.0.holder == 1)) }
    }
    async fn release_by_error(&self, _: Guard) -> Result<Option<bool>> {
        Err("raised".into())
    }
    fn token(guard: &Guard) -> Option<u64> {
        Some(guard.0.wait.as_millis() as u64)
    }
}

struct Host(PipeWriter, Lines<BufReader<PipeReader>>, JoinHandle<std::io::Result<()>>);

impl Host {
    fn start() -> Self {
        let ((input, requests), (responses, output)) = (pipe().unwrap(), pipe().unwrap());
        let adapter = thread::spawn(|| serve_on::<Fake>(("fake", "1"), input, output));
        let mut host = Self(requests, BufReader::new(responses).lines(), adapter);
        host.talk(
            r#"> {"id":1,"op":"init","client":2,"life":3,"locks":[],"lease_ms":1500,"endpoints":[],"options":{}}
            < {"id":1,"result":"ready","name":"fake","version":"1","leases":true,"permits":2,"extends":true,"cancels":true}"#,
        );
        host
    }

    /// Sends the lines that start with `>`, and expects those that start with `<`.
    fn talk(&mut self, dialogue: &str) {
        for (direction, line) in dialogue.lines().map(|line| line.trim().split_at(2)) {
            if direction == "> " {
                writeln!(self.0, "{line}").unwrap();
                continue;
            }
            let mut response: Value = self.1.next().unwrap().unwrap().parse().unwrap();
            response.as_object_mut().unwrap().retain(|_, value| *value != json!(null));
            assert_eq!(response, line.parse::<Value>().unwrap());
        }
    }
}

#[test]
fn only_none_is_a_definite_refusal() {
    Host::start().talk(
        r#"> {"id":2,"op":"acquire","lock":"taken","wait_ms":0}
        < {"id":2,"result":"refused","definite":true}
        > {"id":3,"op":"acquire","lock":"error","wait_ms":0}
        < {"id":3,"result":"refused","definite":false,"why":"timeout"}
        > {"id":4,"op":"acquire","lock":"hangs","wait_ms":0}
        < {"event":"suspect","lock":"hangs","holder":1}
        < {"id":4,"result":"refused","definite":false,"why":"still waiting at the deadline"}"#,
    );
}

#[test]
fn each_holder_and_mode_has_its_own_guards() {
    Host::start().talk(
        r#"> {"id":2,"op":"acquire","lock":"L1","wait_ms":7}
        < {"id":2,"result":"granted","token":7}
        > {"id":3,"op":"acquire","lock":"L1","wait_ms":8,"mode":"read"}
        < {"id":3,"result":"granted","token":8}
        > {"id":4,"op":"acquire","lock":"L1","wait_ms":9,"holder":2}
        < {"id":4,"result":"granted","token":9}
        > {"id":5,"op":"check","lock":"L1"}
        < {"id":5,"result":"held"}
        > {"id":6,"op":"check","lock":"L1","mode":"read"}
        < {"id":6,"result":"lost"}
        > {"id":7,"op":"release","lock":"L1"}
        < {"id":7,"result":"released","outcome":"done"}
        > {"id":8,"op":"release","lock":"L1","holder":2}
        < {"id":8,"result":"released","outcome":"failed"}
        > {"id":9,"op":"extend","lock":"L1","mode":"read"}
        < {"id":9,"result":"failed","why":"`Lock::FEATURES` requires `Lock::extend`, which is not implemented"}
        > {"id":10,"op":"release","lock":"L1","mode":"read","raises":true}
        < {"id":10,"result":"released","outcome":"unknown","why":"raised"}"#,
    );
}

#[test]
fn a_cancellation_drops_the_future_of_its_own_call() {
    Host::start().talk(
        r#"> {"id":2,"op":"acquire","lock":"hangs","wait_ms":9000000,"holder":2}
        > {"id":3,"op":"acquire","lock":"hangs later","wait_ms":0}
        < {"id":3,"result":"granted","token":0}
        > {"id":3,"op":"cancel"}
        > {"id":4,"op":"release","lock":"hangs later"}
        > {"id":4,"op":"cancel"}
        < {"event":"suspect","lock":"hangs later","holder":1}
        < {"id":4,"result":"cancelled"}
        > {"id":5,"op":"release","lock":"hangs later"}
        < {"id":5,"result":"released","outcome":"unknown"}
        > {"id":2,"op":"cancel"}
        < {"event":"suspect","lock":"hangs","holder":2}
        < {"id":2,"result":"cancelled"}"#,
    );
}

#[test]
fn a_panic_in_a_call_ends_the_adapter() {
    let mut host = Host::start();
    host.talk(r#"> {"id":2,"op":"acquire","lock":"panics","wait_ms":0}"#);
    assert_eq!(host.2.join().unwrap().unwrap_err().to_string(), "a call panicked");
}
