//! A minimal ZooKeeper client for the lock recipe (apache/zookeeper, `zookeeper.jute`).
//!
//! ZooKeeper has no locks, so this module implements the recipe, and polls the queue where a
//! library would watch it. The order of the nodes, their owners, their deletion with a session and
//! their transaction ids all come from the server.

use super::{RealSession, SessionAnswer, connect, readable};
use locklab_contract::id::LockId;
use std::collections::BTreeMap;
use std::io::{self, Read, Write};
use std::net::TcpStream;

/// The numbers of operations.
const CREATE: i32 = 1;
const DELETE: i32 = 2;
const EXISTS: i32 = 3;
const CHILDREN: i32 = 8;
const CLOSE: i32 = -11;

/// The error that there is no such node.
const NO_NODE: i32 = -101;

const EPHEMERAL_SEQUENTIAL: i32 = 3;
const ALL_RIGHTS: i32 = 31;
const ANY_VERSION: i32 = -1;
const NO_WATCH: u8 = 0;

/// The session timeout in milliseconds: it outlasts the run.
const TIMEOUT: i32 = 3_600_000;

/// A session, with its connection.
pub(super) struct ZooKeeperSession {
    stream: TcpStream,
    id: u64,
    /// The last node that it has made for each lock.
    nodes: BTreeMap<LockId, String>,
}

impl ZooKeeperSession {
    fn exchange(&mut self, request: &[u8]) -> io::Result<Vec<u8>> {
        self.stream.write_all(&with_length(request))?;
        read_with_length(&mut self.stream)
    }

    /// Returns the answer to an operation; `None` if there is no such node.
    fn ask(&mut self, operation: i32, fields: &[&[u8]]) -> io::Result<Option<Vec<u8>>> {
        // There is one request at a time, so all can have the same number.
        let head = [1, operation].map(i32::to_be_bytes).concat();
        let mut answer = &self.exchange(&[head, fields.concat()].concat())?[..];
        let _number_and_transaction: [u8; 12] = read(&mut answer)?;
        match i32::from_be_bytes(read(&mut answer)?) {
            0 => Ok(Some(answer.to_vec())),
            NO_NODE => Ok(None),
            error => Err(io::Error::other(format!("operation {operation} fails with {error}"))),
        }
    }

    /// Returns the session that owns the first node of a lock, and the transaction that made it.
    fn first(&mut self, lock: LockId) -> io::Result<Option<(u64, u64)>> {
        let mut list =
            &self.ask(CHILDREN, &[&with_length("/"), &[NO_WATCH]])?.unwrap_or_default()[..];
        let mut paths = Vec::new();
        for _ in 0..u32::from_be_bytes(read(&mut list)?) {
            paths.push(format!("/{}", readable(&read_with_length(&mut list)?)));
        }
        let first = paths.iter().filter(|path| path.starts_with(&prefix(lock))).min();
        let Some(first) = first else { return Ok(None) };
        let mut node =
            &self.ask(EXISTS, &[&with_length(first), &[NO_WATCH]])?.unwrap_or_default()[..];
        let made = u64::from_be_bytes(read(&mut node)?);
        let _changes_and_times: [u8; 36] = read(&mut node)?;
        Ok(Some((u64::from_be_bytes(read(&mut node)?), made)))
    }

    /// Deletes its node, and returns true if that was there.
    fn delete(&mut self, lock: LockId) -> io::Result<bool> {
        let Some(path) = self.nodes.get(&lock).map(with_length) else { return Ok(false) };
        Ok(self.ask(DELETE, &[&path, &ANY_VERSION.to_be_bytes()])?.is_some())
    }
}

impl RealSession for ZooKeeperSession {
    fn open(port: u16) -> io::Result<Self> {
        let mut session = Self { stream: connect(port)?, id: 0, nodes: BTreeMap::new() };
        // The first version and no transaction seen, the timeout, no former session, and no password of one.
        let request = [&[0; 12][..], &TIMEOUT.to_be_bytes(), &[0; 8], &with_length([0; 16])];
        let mut answer = &session.exchange(&request.concat())?[..];
        let _version_and_timeout: [u8; 8] = read(&mut answer)?;
        session.id = u64::from_be_bytes(read(&mut answer)?);
        Ok(session)
    }

    fn id(&self) -> u64 {
        self.id
    }

    fn lock(&mut self, lock: LockId) -> io::Result<()> {
        let path_and_data = [prefix(lock), String::new()].map(with_length).concat();
        let rights = [1, ALL_RIGHTS].map(i32::to_be_bytes).concat();
        let of = ["world", "anyone"].map(with_length).concat();
        let kind = EPHEMERAL_SEQUENTIAL.to_be_bytes();
        let made = self.ask(CREATE, &[&path_and_data, &rights, &of, &kind])?.unwrap_or_default();
        self.nodes.insert(lock, readable(&read_with_length(&mut &made[..])?));
        Ok(())
    }

    fn outcome(&mut self, lock: LockId, _: &mut Self) -> io::Result<Option<SessionAnswer>> {
        let own = self.first(lock)?.filter(|(owner, _)| *owner == self.id);
        Ok(own.map(|(_, made)| SessionAnswer::Granted(Some(made))))
    }

    fn unlock(&mut self, lock: LockId) -> io::Result<SessionAnswer> {
        Ok(if self.delete(lock)? { SessionAnswer::Released } else { SessionAnswer::NotHeld })
    }

    fn cancel(&mut self, lock: LockId, _: &mut Self) -> io::Result<SessionAnswer> {
        Ok(if self.delete(lock)? { SessionAnswer::Cancelled } else { SessionAnswer::NotHeld })
    }

    fn end(mut self, _: &mut Self) -> io::Result<()> {
        self.ask(CLOSE, &[]).map(drop)
    }

    fn holder(&mut self, lock: LockId) -> io::Result<Option<u64>> {
        Ok(self.first(lock)?.map(|(owner, _)| owner))
    }
}

/// Returns the path of the nodes of a lock, to which the server adds their numbers.
fn prefix(lock: LockId) -> String {
    format!("/{lock}-")
}

fn with_length(bytes: impl AsRef<[u8]>) -> Vec<u8> {
    let bytes = bytes.as_ref();
    [&(bytes.len() as u32).to_be_bytes(), bytes].concat()
}

fn read<const N: usize>(from: &mut impl Read) -> io::Result<[u8; N]> {
    let mut bytes = [0; N];
    from.read_exact(&mut bytes)?;
    Ok(bytes)
}

fn read_with_length(from: &mut impl Read) -> io::Result<Vec<u8>> {
    let mut bytes = vec![0; u32::from_be_bytes(read(from)?) as usize];
    from.read_exact(&mut bytes)?;
    Ok(bytes)
}
