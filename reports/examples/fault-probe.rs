//! Reports the faults that a program can feel, for the test that each kind takes effect.
//!
//! `fault-probe server PORT PEER` is one of two servers. A client asks the first for its state again
//! and again, and lists what was unusual. `fault-probe worker ADDRESS` prints that list, and
//! `fault-probe adapter` gives it as the reason for refusing the lock `probe`.

#![expect(clippy::disallowed_methods, reason = "it measures its clocks")]

use serde_json::{Value, json};
use std::collections::BTreeSet;
use std::io::{self, BufRead, BufReader, Write, stdin};
use std::net::{TcpListener, TcpStream};
use std::sync::Mutex;
use std::time::{Duration, Instant, UNIX_EPOCH};

/// A difference of more milliseconds than this is unusual.
const TOLERANCE: i64 = 5;

/// What the server has noticed.
static NOTICED: Mutex<BTreeSet<String>> = Mutex::new(BTreeSet::new());

fn main() -> io::Result<()> {
    let words = Vec::from_iter(std::env::args().skip(1));
    match Vec::from_iter(words.iter().map(String::as_str))[..] {
        ["server", port, peer] => serve(port, peer),
        ["worker", address] => writeln!(io::stdout(), "{}", probe(address)),
        ["adapter"] => adapt(),
        _ => Err(io::Error::other("expected `server PORT PEER`, `worker ADDRESS` or `adapter`")),
    }
}

fn wall_clock() -> i64 {
    UNIX_EPOCH.elapsed().unwrap_or_default().as_millis() as i64
}

fn millis(since: Instant) -> i64 {
    since.elapsed().as_millis() as i64
}

fn ask(mut stream: &TcpStream, request: &str) -> io::Result<String> {
    stream.write_all(format!("{request}\n").as_bytes())?;
    BufReader::new(stream).lines().next().ok_or(io::ErrorKind::UnexpectedEof)?
}

fn notice(symptom: &str, is_present: bool) {
    NOTICED.lock().expect("no thread panics").extend(is_present.then(|| symptom.to_owned()));
}

fn serve(port: &str, peer: &str) -> io::Result<()> {
    notice("server-restart", std::fs::exists("started")?);
    std::fs::write("started", "")?;
    for stream in TcpListener::bind(format!("0.0.0.0:{port}"))?.incoming() {
        let (stream, peer) = (stream?, peer.to_owned());
        std::thread::spawn(move || answer(&stream, &peer));
    }
    Ok(())
}

fn answer(mut stream: &TcpStream, peer: &str) -> io::Result<()> {
    for request in BufReader::new(stream).lines() {
        let (request, began) = (request?, Instant::now());
        notice(&request, ["flush", "maintenance"].contains(&&*request));
        if request == "begin" {
            notice("second-client", std::fs::exists("begun")?);
            std::fs::write("begun", "")?;
        } else if request == "state" {
            std::fs::File::create("data")?.sync_all()?;
            let synced = millis(began);
            notice("slow-disk", synced > TOLERANCE);
            ask(&TcpStream::connect(peer)?, "ping")?;
            notice("slow-peer", millis(began) - synced > TOLERANCE);
        }
        let noticed = NOTICED.lock().expect("no thread panics").clone();
        stream.write_all(format!("{}\n", json!([wall_clock(), noticed])).as_bytes())?;
    }
    Ok(())
}

/// Such as `felt [pause]`.
fn probe(address: &str) -> String {
    let (began, epoch) = (Instant::now(), wall_clock());
    let (mut felt, mut connection) = (BTreeSet::new(), TcpStream::connect(address));
    for round in 0..12 {
        let (asked, request) = (Instant::now(), if round == 0 { "begin" } else { "state" });
        let reply = connection.as_ref().ok().and_then(|stream| ask(stream, request).ok());
        let reply = reply.and_then(|it| serde_json::from_str::<(i64, Vec<String>)>(&it).ok());
        let mut differences = vec![("slow-reply", millis(asked))];
        if let Some((server_clock, noticed)) = reply {
            felt.extend(noticed);
            differences.extend(
                (millis(asked) <= TOLERANCE).then(|| ("skew", server_clock - wall_clock())),
            );
        } else {
            felt.insert("broken-connection".to_owned());
            connection = TcpStream::connect(address);
        }
        let slept = Instant::now();
        std::thread::sleep(Duration::from_millis(100));
        differences.push(("pause", millis(slept) - 100));
        differences.push(("wall-clock", wall_clock() - epoch - millis(began)));
        differences.retain(|(_, difference)| difference.abs() > TOLERANCE);
        felt.extend(differences.into_iter().map(|(symptom, _)| symptom.to_owned()));
    }
    format!("felt [{}]", Vec::from_iter(felt).join(" "))
}

fn adapt() -> io::Result<()> {
    let mut address = String::new();
    for line in stdin().lines() {
        let request: Value = serde_json::from_str(&line?)?;
        let mut response = if let Some(first) = request["endpoints"][0].as_str() {
            first.clone_into(&mut address);
            json!({ "result": "ready", "name": "fault-probe", "version": "1", "leases": true })
        } else if request["op"] == "acquire" {
            let is_probe = request["lock"] == "probe";
            json!({ "result": "refused", "definite": true, "why": is_probe.then(|| probe(&address)) })
        } else {
            json!({ "result": "failed", "why": "it holds no lock" })
        };
        response["id"] = request["id"].clone();
        writeln!(io::stdout(), "{response}")?;
    }
    Ok(())
}
