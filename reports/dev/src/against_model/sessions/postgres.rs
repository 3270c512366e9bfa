//! A minimal PostgreSQL client for advisory locks
//! (<https://www.postgresql.org/docs/current/protocol.html>).

use super::{RealSession, SessionAnswer, connect, readable};
use locklab_contract::id::LockId;
use std::io::{self, Read, Write};
use std::net::TcpStream;

/// A session looks for a deadlock as soon as it waits, and tells its client when it has found none. Until then no other
/// may take a step: who looks first in a circle is the victim.
const SETTINGS: &str = "SET deadlock_timeout = 1; SET log_lock_waits = on; SET client_min_messages = log; \
                        SET lc_messages = 'C'";

/// A connection, and the process that serves it.
pub(super) struct PgSession {
    stream: TcpStream,
    process: u64,
    /// True if its statement has looked for a deadlock, and went on waiting.
    has_looked: bool,
}

impl PgSession {
    fn message(&mut self) -> io::Result<(u8, Vec<u8>)> {
        let mut head = [0; 5];
        self.stream.read_exact(&mut head)?;
        let length = u32::from_be_bytes([head[1], head[2], head[3], head[4]]);
        let mut body = vec![0; (length as usize).saturating_sub(4)];
        self.stream.read_exact(&mut body)?;
        Ok((head[0], body))
    }

    fn send(&mut self, query: &str) -> io::Result<()> {
        self.has_looked = false;
        let length = (query.len() as u32 + 5).to_be_bytes();
        self.stream.write_all(&[b"Q", &length[..], query.as_bytes(), b"\0"].concat())
    }

    /// Reads the first value of the last row, or what was wrong; `None` when it first hears that the statement waits.
    fn answer(&mut self) -> io::Result<Option<Result<String, String>>> {
        let mut answer = Ok(String::new());
        loop {
            match self.message()? {
                // The number of values, the length of the first, and the first.
                (b'D', body) if body.len() >= 6 => answer = Ok(readable(&body[6..])),
                (b'E', body) => answer = Err(readable(&body)),
                (b'N', body) if !self.has_looked && readable(&body).contains("still waiting") => {
                    self.has_looked = true;
                    return Ok(None);
                }
                (b'Z', _) => return Ok(Some(answer)),
                _ => {}
            }
        }
    }

    /// Reads the answer, however long the statement waits.
    fn last_answer(&mut self) -> io::Result<Result<String, String>> {
        loop {
            if let Some(answer) = self.answer()? {
                return Ok(answer);
            }
        }
    }

    fn ask(&mut self, query: &str) -> io::Result<String> {
        self.send(query)?;
        self.last_answer()?.map_err(io::Error::other)
    }
}

impl RealSession for PgSession {
    fn open(port: u16) -> io::Result<Self> {
        let mut session = Self { stream: connect(port)?, process: 0, has_looked: false };
        // Version 3.0 of the protocol.
        let startup = b"\0\x03\0\0user\0postgres\0database\0postgres\0\0";
        session.stream.write_all(&(startup.len() as u32 + 4).to_be_bytes())?;
        session.stream.write_all(startup)?;
        session.last_answer()?.map_err(io::Error::other)?;
        let process = session.ask(&format!("{SETTINGS}; SELECT pg_backend_pid()"))?;
        session.process = process.parse().map_err(io::Error::other)?;
        Ok(session)
    }

    fn id(&self) -> u64 {
        self.process
    }

    fn lock(&mut self, lock: LockId) -> io::Result<()> {
        self.send(&format!("SELECT pg_advisory_lock({})", lock.0))
    }

    fn outcome(&mut self, _: LockId, observer: &mut Self) -> io::Result<Option<SessionAnswer>> {
        // Who frees a lock hands it on before its own statement ends.
        let waits = format!("SELECT 1 FROM pg_locks WHERE NOT granted AND pid = {}", self.process);
        if self.has_looked && observer.ask(&waits)? == "1" {
            return Ok(None);
        }
        Ok(self.answer()?.map(meaning))
    }

    fn unlock(&mut self, lock: LockId) -> io::Result<SessionAnswer> {
        self.send(&format!("SELECT pg_advisory_unlock({})", lock.0))?;
        self.last_answer().map(meaning)
    }

    fn cancel(&mut self, _: LockId, observer: &mut Self) -> io::Result<SessionAnswer> {
        observer.ask(&format!("SELECT pg_cancel_backend({})", self.process))?;
        // The signal goes to the process and to its group: both have been sent by now, and none meets a later statement.
        self.last_answer().map(meaning)
    }

    fn end(mut self, observer: &mut Self) -> io::Result<()> {
        observer.ask(&format!("SELECT pg_terminate_backend({})", self.process))?;
        // The connection is the last thing that its process gives up.
        self.stream.read_to_end(&mut Vec::new()).map(drop)
    }

    fn holder(&mut self, lock: LockId) -> io::Result<Option<u64>> {
        let held = "SELECT pid FROM pg_locks WHERE locktype = 'advisory' AND granted";
        Ok(self.ask(&format!("{held} AND objid = {}", lock.0))?.parse().ok())
    }
}

fn meaning(said: Result<String, String>) -> SessionAnswer {
    match said {
        Ok(value) if value.is_empty() => SessionAnswer::Granted(None),
        Ok(value) if value == "t" => SessionAnswer::Released,
        Ok(value) if value == "f" => SessionAnswer::NotHeld,
        Err(error) if error.contains("deadlock detected") => SessionAnswer::Deadlocked,
        Err(error) if error.contains("canceling statement") => SessionAnswer::Cancelled,
        Ok(other) | Err(other) => SessionAnswer::Other(other),
    }
}
