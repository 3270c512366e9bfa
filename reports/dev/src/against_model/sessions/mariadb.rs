//! A minimal MariaDB client for `GET_LOCK` (<https://mariadb.com/kb/en/clientserver-protocol/>).

use super::{RealSession, SessionAnswer, connect, has_answer, readable, until};
use locklab_contract::id::LockId;
use std::io::{self, Read, Write};
use std::net::TcpStream;

/// The capabilities of this client: `CLIENT_MYSQL`, `PROTOCOL_41` and `SECURE_CONNECTION`.
const CAPABILITIES: u32 = 0x8201;

/// The first bytes of packets.
const OK: u8 = 0;
const QUERY: u8 = 3;
const NULL: u8 = 0xfb;
const END: u8 = 0xfe;
const ERROR: u8 = 0xff;

/// A connection, and its number.
pub(super) struct MariaDbSession {
    stream: TcpStream,
    id: u64,
}

impl MariaDbSession {
    fn packet(&mut self) -> io::Result<Vec<u8>> {
        let mut head = [0; 4];
        self.stream.read_exact(&mut head)?;
        let mut body = vec![0; u32::from_le_bytes([head[0], head[1], head[2], 0]) as usize];
        self.stream.read_exact(&mut body)?;
        Ok(body)
    }

    fn write(&mut self, number: u8, body: &[u8]) -> io::Result<()> {
        let length = (body.len() as u32).to_le_bytes();
        self.stream.write_all(&[&length[..3], &[number], body].concat())
    }

    fn send(&mut self, query: &str) -> io::Result<()> {
        self.write(0, &[&[QUERY], query.as_bytes()].concat())
    }

    /// Reads the one short value that was asked for, which is empty if there is none, or what was wrong.
    fn answer(&mut self) -> io::Result<Result<String, String>> {
        let (mut value, mut are_rows) = (String::new(), false);
        loop {
            match (&self.packet()?[..], are_rows) {
                ([ERROR, _, _, error @ ..], _) => return Ok(Err(readable(error))),
                ([OK, ..], false) | ([END, ..], true) => return Ok(Ok(value)),
                // The columns have been described.
                ([END, ..], false) => are_rows = true,
                ([length, text @ ..], true) if *length != NULL => value = readable(text),
                _ => {}
            }
        }
    }

    fn ask(&mut self, query: &str) -> io::Result<String> {
        self.send(query)?;
        self.answer()?.map_err(io::Error::other)
    }

    /// Returns true if the server knows a connection of which this is true.
    fn lists(&mut self, id: u64, condition: &str) -> io::Result<bool> {
        let all = "SELECT 1 FROM information_schema.processlist";
        Ok(self.ask(&format!("{all} WHERE id = {id} AND {condition}"))? == "1")
    }

    /// Reads the answer to `GET_LOCK`.
    fn locked(&mut self) -> io::Result<SessionAnswer> {
        Ok(match self.answer()? {
            Ok(value) if value == "1" => SessionAnswer::Granted(None),
            Ok(value) if value.is_empty() => SessionAnswer::Cancelled,
            Err(error) if error.contains("interrupted") => SessionAnswer::Cancelled,
            Err(error) if error.contains("Deadlock") => SessionAnswer::Deadlocked,
            Ok(other) | Err(other) => SessionAnswer::Other(other),
        })
    }
}

impl RealSession for MariaDbSession {
    const SPARES_VICTIMS: bool = true;

    fn open(port: u16) -> io::Result<Self> {
        let mut session = Self { stream: connect(port)?, id: 0 };
        let _greeting = session.packet()?;
        // No wishes about packets and characters, the user, and no password.
        session.write(1, &[&CAPABILITIES.to_le_bytes()[..], &[0; 28], b"root\0\0"].concat())?;
        session.answer()?.map_err(io::Error::other)?;
        session.id = session.ask("SELECT CONNECTION_ID()")?.parse().map_err(io::Error::other)?;
        Ok(session)
    }

    fn id(&self) -> u64 {
        self.id
    }

    fn lock(&mut self, lock: LockId) -> io::Result<()> {
        self.send(&format!("SELECT GET_LOCK('{lock}', 3600)"))
    }

    fn outcome(&mut self, lock: LockId, observer: &mut Self) -> io::Result<Option<SessionAnswer>> {
        until("a statement is answered or waits", || {
            // It is in this state after it has looked for a deadlock, and until it wakes up with the lock.
            Ok(has_answer(&self.stream)?
                || (observer.lists(self.id, "state = 'User lock'")?
                    && observer.holder(lock)?.is_some_and(|holder| holder != self.id)))
        })?;
        has_answer(&self.stream)?.then(|| self.locked()).transpose()
    }

    fn unlock(&mut self, lock: LockId) -> io::Result<SessionAnswer> {
        Ok(match self.ask(&format!("SELECT RELEASE_LOCK('{lock}')"))?.as_str() {
            "1" => SessionAnswer::Released,
            _ => SessionAnswer::NotHeld,
        })
    }

    fn cancel(&mut self, _: LockId, observer: &mut Self) -> io::Result<SessionAnswer> {
        observer.ask(&format!("KILL QUERY {}", self.id))?;
        self.locked()
    }

    fn end(self, observer: &mut Self) -> io::Result<()> {
        observer.ask(&format!("KILL {}", self.id))?;
        until("a session has ended", || Ok(!observer.lists(self.id, "TRUE")?))
    }

    fn holder(&mut self, lock: LockId) -> io::Result<Option<u64>> {
        Ok(self.ask(&format!("SELECT IS_USED_LOCK('{lock}')"))?.parse().ok())
    }
}
