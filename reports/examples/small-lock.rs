//! A minimal lock service and its adapter, as an example of connecting a lock in any language.
//!
//! ```console
//! $ cargo build --example small-lock
//! $ cat small-lock/adapter.toml
//! name = "small-lock"
//! command = ["../target/debug/examples/small-lock", "adapter"]
//! servers = ["small-lock/servers.toml"]
//! ```
//!
//! `small-lock server PORT` keeps leases in memory and issues tokens. `small-lock adapter` is a
//! client that speaks the line protocol of `locklab adapter --help`. `--mistake NAME`, or the
//! option `mistake`, enables a common bug, for the tests of `locklab adapter check`.

#![expect(clippy::disallowed_methods, reason = "a real server has a real clock")]

use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::io::{BufRead, BufReader, Write, stdin, stdout};
use std::net::{TcpListener, TcpStream};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

/// The server's state: the owner and expiry time of each lock, and the last token.
type Locks = Arc<Mutex<(BTreeMap<String, (String, Instant)>, u64)>>;

fn main() {
    let words: Vec<String> = std::env::args().skip(1).collect();
    match words.iter().map(String::as_str).collect::<Vec<_>>()[..] {
        ["server", port] => serve(port, 0),
        ["server", port, delay] => serve(port, delay.parse().expect("a number of seconds")),
        ["adapter"] => adapt(""),
        ["adapter", "--mistake", mistake] => adapt(mistake),
        _ => eprintln!("small-lock server PORT [DELAY] | small-lock adapter [--mistake NAME]"),
    }
}

/// Serves until it is killed. Commands are lines: `take LOCK OWNER MILLIS`, `owner LOCK`, `free LOCK OWNER`.
/// After a restart, it keeps `L1` taken for `delay` seconds, because it may have forgotten a holder.
fn serve(port: &str, delay: u64) {
    let listener = TcpListener::bind(format!("127.0.0.1:{port}")).expect("the port is free");
    let locks = Locks::default();
    if delay > 0 && std::fs::File::create_new("started").is_err() {
        answer(&locks, &["take", "L1", "unknown", &(delay * 1000).to_string()]);
    }
    for stream in listener.incoming().flatten() {
        let locks = locks.clone();
        std::thread::spawn(move || {
            let mut answers = stream.try_clone().expect("a second handle");
            for line in BufReader::new(stream).lines().map_while(Result::ok) {
                let words: Vec<&str> = line.split(' ').collect();
                if writeln!(answers, "{}", answer(&locks, &words)).is_err() {
                    return;
                }
            }
        });
    }
}

fn answer(locks: &Locks, words: &[&str]) -> String {
    let (owners, token) = &mut *locks.lock().expect("nobody panics with it");
    owners.retain(|_, (_, until)| *until > Instant::now());
    match words {
        ["take", lock, _, _] if owners.contains_key(*lock) => "no".to_owned(),
        ["take", lock, owner, millis] => {
            let lease = Duration::from_millis(millis.parse().unwrap_or(0));
            owners.insert((*lock).to_owned(), ((*owner).to_owned(), Instant::now() + lease));
            *token += 1;
            token.to_string()
        }
        ["owner", lock] => owners.get(*lock).map_or("-".to_owned(), |(owner, _)| owner.clone()),
        ["free", lock, owner] if owners.get(*lock).is_some_and(|(it, _)| it == owner) => {
            owners.remove(*lock);
            "yes".to_owned()
        }
        ["free", ..] => "no".to_owned(),
        _ => "what?".to_owned(),
    }
}

/// One client.
struct Client {
    server: String,
    connection: Option<BufReader<TcpStream>>,
    me: String,
    lease: u64,
    mistake: String,
}

/// Serves the host's requests until its input ends.
fn adapt(mistake: &str) {
    let mut client = Client {
        server: String::new(),
        connection: None,
        me: String::new(),
        lease: 0,
        mistake: mistake.to_owned(),
    };
    for line in stdin().lock().lines().map_while(Result::ok) {
        let asked: Value = serde_json::from_str(&line).expect("a request");
        if let Some(mistake) = asked["options"]["mistake"].as_str() {
            mistake.clone_into(&mut client.mistake);
        }
        let mistake = &*client.mistake.clone();
        let mut answer = client.answer(&asked);
        answer["id"] = asked["id"].clone();
        match mistake {
            "prints" => println!("asked for {}", asked["op"]),
            "floods" => loop {
                println!("{}", json!({ "event": "suspect", "lock": "L1" }));
            },
            "lost-too-soon" if asked["op"] == "init" => {
                println!("{}", json!({ "event": "lost", "lock": asked["locks"][0] }));
            }
            "floods-errors" if asked["op"] == "acquire" => {
                eprint!("{}", "x".repeat(1 << 20));
                std::process::exit(7)
            }
            "says-nothing" if asked["op"] == "acquire" => continue,
            "exits" if asked["op"] == "acquire" => std::process::exit(7),
            _ => {}
        }
        if mistake == "loses-at-once" && answer["result"] == "granted" {
            // In one write, so that the host reads both together.
            let lost = json!({ "event": "lost", "lock": asked["lock"] });
            stdout().write_all(format!("{answer}\n{lost}\n").as_bytes()).expect("somebody reads");
            continue;
        }
        println!("{answer}");
        if mistake == "answers-twice" {
            println!("{answer}");
        }
        stdout().flush().expect("somebody reads");
    }
    if mistake == "stays" {
        std::thread::sleep(Duration::from_secs(3600));
    }
}

impl Client {
    fn answer(&mut self, asked: &Value) -> Value {
        let mut lock = asked["lock"].as_str().unwrap_or_default().to_owned();
        if self.mistake == "one-lock-for-all" {
            lock = "lock".to_owned();
        }
        match asked["op"].as_str() {
            Some("init") => {
                self.server = asked["endpoints"][0].as_str().unwrap_or_default().to_owned();
                self.me = format!("c{}-{}", asked["client"], asked["life"]);
                self.lease = asked["lease_ms"].as_u64().unwrap_or(0);
                let renews = self.mistake == "says-it-renews";
                json!({
                    "result": "ready", "name": "small-lock", "version": "1", "leases": true, "tokens": true,
                    "renews": renews, "reentrant": self.mistake == "does-not-count",
                })
            }
            Some("acquire") => self.acquire(&lock, asked["wait_ms"].as_u64().unwrap_or(0)),
            Some("check") => match self.ask(&format!("owner {lock}")) {
                _ if self.mistake == "always-held" => json!({ "result": "held" }),
                Some(owner) if owner == self.me => json!({ "result": "held" }),
                Some(_) => json!({ "result": "lost" }),
                None => json!({ "result": "unknown" }),
            },
            Some("release") if self.mistake == "release-raises" => {
                json!({ "result": "released", "outcome": "unknown", "why": "NameError: oops" })
            }
            Some("release") => {
                let mut me = self.me.clone();
                if self.mistake == "frees-for-others" {
                    me = self.ask(&format!("owner {lock}")).unwrap_or_default();
                }
                // It checks the owner first, and gives up if that has taken five seconds.
                let began = Instant::now();
                if self.mistake == "checks-then-frees"
                    && self.ask(&format!("owner {lock}")) == Some(me.clone())
                    && began.elapsed().as_secs() < 5
                {
                    me = self.ask(&format!("owner {lock}")).unwrap_or_default();
                }
                let asks = if self.mistake == "never-frees" { "owner" } else { "free" };
                let outcome = match self.ask(&format!("{asks} {lock} {me}")).as_deref() {
                    _ if self.mistake == "never-frees" => "done",
                    Some("yes") => "done",
                    Some(_) if self.mistake == "always-done" => "done",
                    Some(_) => "failed",
                    None => "unknown",
                };
                json!({ "result": "released", "outcome": outcome })
            }
            other => json!({ "result": "failed", "why": format!("it does not know {other:?}") }),
        }
    }

    fn acquire(&mut self, lock: &str, wait: u64) -> Value {
        let lease = match self.mistake.as_str() {
            "lease-in-seconds" => self.lease / 1000,
            "lease-in-microseconds" => self.lease * 1000,
            "rounds-lease-down" => self.lease / 1000 * 1000,
            "zero-is-for-ever" if self.lease < 1000 => u32::MAX.into(),
            "lease-twice-as-long" => self.lease * 2,
            _ => self.lease,
        };
        let wait = match self.mistake.as_str() {
            "does-not-wait" => 0,
            "waits-for-ever" => wait * 1000,
            _ => wait,
        };
        if self.mistake == "does-not-count"
            && self.ask(&format!("owner {lock}")) == Some(self.me.clone())
        {
            return json!({ "result": "granted", "token": 1 });
        }
        let early = match self.mistake.as_str() {
            "token-too-early" => self.ask("take tokens - 0"),
            _ => None,
        };
        let began = Instant::now();
        let until = began + Duration::from_millis(wait);
        loop {
            let asked = Instant::now();
            let waited = if self.mistake == "lease-runs-while-waiting" {
                asked - began
            } else {
                Duration::ZERO
            };
            let lease = lease.saturating_sub(waited.as_millis() as u64);
            match self.ask(&format!("take {lock} {} {lease}", self.me)).as_deref() {
                Some("no") if Instant::now() < until => {
                    std::thread::sleep(Duration::from_millis(if self.mistake == "spins" {
                        0
                    } else {
                        5
                    }))
                }
                Some("no") => return json!({ "result": "refused", "definite": true }),
                Some(_) if self.mistake == "same-token" => {
                    return json!({ "result": "granted", "token": 1 });
                }
                Some(_) if self.mistake == "no-token" => return json!({ "result": "granted" }),
                Some(token) => {
                    let token: u64 = early.as_deref().unwrap_or(token).parse().unwrap_or(0);
                    // The lease may have begun as soon as the request was sent.
                    let left = self.lease.saturating_sub(asked.elapsed().as_millis() as u64);
                    let valid = if self.mistake == "valid-in-seconds" { 1 } else { left };
                    return json!({ "result": "granted", "token": token, "valid_ms": valid });
                }
                None => {
                    return json!({ "result": "refused", "definite": false, "why": "no answer" });
                }
            }
        }
    }

    /// Sends a request to the server; `None` if it does not respond.
    fn ask(&mut self, question: &str) -> Option<String> {
        if self.connection.is_none() {
            let stream = TcpStream::connect(&self.server).ok()?;
            stream.set_read_timeout(Some(Duration::from_millis(self.lease))).ok()?;
            self.connection = Some(BufReader::new(stream));
        }
        let connection = self.connection.as_mut()?;
        let mut line = String::new();
        let said = writeln!(connection.get_mut(), "{question}");
        let read = said.and_then(|()| connection.read_line(&mut line));
        self.connection.take_if(|_| self.mistake == "connects-per-call");
        match read {
            Ok(1..) => Some(line.trim().to_owned()),
            _ => {
                self.connection = None;
                None
            }
        }
    }
}
