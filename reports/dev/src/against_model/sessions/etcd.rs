//! A client of etcd's lock service, through its JSON gateway
//! (<https://etcd.io/docs/v3.4/dev-guide/api_concurrency_reference_v3/>).

use super::{RealSession, SessionAnswer, connect, has_answer, until};
use base64::prelude::{BASE64_STANDARD, Engine};
use locklab_contract::id::LockId;
use serde_json::{Value, json};
use std::io::{self, Read, Write};
use std::net::TcpStream;

/// A lease that outlasts the run.
pub(super) struct EtcdSession {
    port: u16,
    lease: u64,
    /// The connection on which it waits for a lock.
    call: Option<TcpStream>,
}

impl EtcdSession {
    fn send(&self, path: &str, body: &Value) -> io::Result<TcpStream> {
        let (mut stream, body) = (connect(self.port)?, body.to_string());
        let head = format!("POST /v3/{path} HTTP/1.0\r\nContent-Length: {}\r\n\r\n", body.len());
        stream.write_all((head + &body).as_bytes())?;
        Ok(stream)
    }

    fn ask(&self, path: &str, body: &Value) -> io::Result<Value> {
        answer(self.send(path, body)?)
    }

    /// Returns the leases that have a key under the name of a lock, that of the oldest key first.
    fn queue(&self, lock: LockId) -> io::Result<Vec<u64>> {
        let [from, to] = ['/', '0'].map(|end| BASE64_STANDARD.encode(format!("{lock}{end}")));
        let range = json!({ "key": from, "range_end": to, "sort_target": "CREATE", "sort_order": "ASCEND" });
        let found = self.ask("kv/range", &range)?;
        found["kvs"].as_array().into_iter().flatten().map(|key| number(&key["lease"])).collect()
    }
}

impl RealSession for EtcdSession {
    fn open(port: u16) -> io::Result<Self> {
        let mut session = Self { port, lease: 0, call: None };
        session.lease = number(&session.ask("lease/grant", &json!({ "TTL": 3600 }))?["ID"])?;
        Ok(session)
    }

    fn id(&self) -> u64 {
        self.lease
    }

    fn lock(&mut self, lock: LockId) -> io::Result<()> {
        let name = BASE64_STANDARD.encode(lock.to_string());
        let request = json!({ "name": name, "lease": self.lease.to_string() });
        self.call = Some(self.send("lock/lock", &request)?);
        Ok(())
    }

    fn outcome(&mut self, lock: LockId, _: &mut Self) -> io::Result<Option<SessionAnswer>> {
        let Some(call) = self.call.take() else { return Ok(None) };
        until("a call is answered or waits", || {
            Ok(has_answer(&call)? || self.queue(lock)?.iter().skip(1).any(|it| *it == self.lease))
        })?;
        if !has_answer(&call)? {
            self.call = Some(call);
            return Ok(None);
        }
        let token = number(&answer(call)?["header"]["revision"])?;
        Ok(Some(SessionAnswer::Granted(Some(token))))
    }

    fn unlock(&mut self, lock: LockId) -> io::Result<SessionAnswer> {
        let key = json!({ "key": BASE64_STANDARD.encode(format!("{lock}/{:x}", self.lease)) });
        // It does not say if it has deleted anything, but only then there is a new revision.
        let revision = |path| number(&self.ask(path, &key)?["header"]["revision"]);
        let has_deleted = revision("kv/range")? < revision("lock/unlock")?;
        Ok(if has_deleted { SessionAnswer::Released } else { SessionAnswer::NotHeld })
    }

    fn cancel(&mut self, lock: LockId, _: &mut Self) -> io::Result<SessionAnswer> {
        // The server deletes the key of a call whose connection closes, but only if that call has heard that its key was
        // made. It has, once a later entry of the log is applied.
        self.ask("kv/deleterange", &json!({ "key": BASE64_STANDARD.encode("nothing") }))?;
        self.call = None;
        until("a key is deleted", || Ok(!self.queue(lock)?.contains(&self.lease)))?;
        Ok(SessionAnswer::Cancelled)
    }

    fn end(self, _: &mut Self) -> io::Result<()> {
        self.ask("lease/revoke", &json!({ "ID": self.lease.to_string() })).map(drop)
    }

    fn holder(&mut self, lock: LockId) -> io::Result<Option<u64>> {
        Ok(self.queue(lock)?.first().copied())
    }
}

fn answer(mut stream: TcpStream) -> io::Result<Value> {
    let mut said = String::new();
    stream.read_to_string(&mut said)?;
    match said.split_once("\r\n\r\n") {
        Some((head, body)) if head.contains(" 200 ") => Ok(serde_json::from_str(body)?),
        _ => Err(io::Error::other(said)),
    }
}

/// Reads a number, which the gateway writes as text.
fn number(value: &Value) -> io::Result<u64> {
    value.as_str().unwrap_or_default().parse().map_err(io::Error::other)
}
