//! Writes the traffic of a run by hand, in the real protocols, so that tests need no server.

use super::{Focus, Operation, Party, Recorder, Route, Stamp};
use locklab_contract::time::Time;
use locklab_virtual_time::{ConnectionId, START_OF_WALL_CLOCK};
use std::collections::BTreeSet;
use std::time::Duration;

const REDIS: usize = 0;
const POSTGRES: usize = 1;
const ENDPOINT: usize = 2;

#[derive(Default)]
pub(crate) struct Script {
    recorder: Recorder,
    now: Time,
    started: BTreeSet<ConnectionId>,
    /// The worker that sends. It has one connection to each server.
    pub(crate) worker: usize,
    /// Whether each write after the first of a connection is split into single bytes.
    pub(crate) splits_writes: bool,
}

pub(crate) fn resp(command: &str) -> String {
    let words = Vec::from_iter(command.split(' ').map(|it| it.replace('~', " ")));
    words
        .iter()
        .fold(format!("*{}\r\n", words.len()), |all, it| format!("{all}${}\r\n{it}\r\n", it.len()))
}

fn packet(kind: &str, body: &[u8]) -> Vec<u8> {
    [kind.as_bytes(), &(body.len() as u32 + 4).to_be_bytes(), body].concat()
}

impl Script {
    pub(crate) fn operations(&self) -> &[Operation] {
        self.recorder.operations()
    }

    /// What a check reads that sends this traffic.
    pub(crate) fn focus(&self) -> Focus {
        let mut focus = Focus::default();
        for operation in self.operations() {
            focus.record_bytes(operation.route.service, operation.route.party, 0);
            focus.record(operation);
        }
        focus
    }

    pub(crate) fn now(&self) -> Time {
        self.now
    }

    pub(crate) fn sleep(&mut self, millis: u64) {
        self.now = self.now + Duration::from_millis(millis);
    }

    fn route(&self, peer: usize) -> Route {
        let (connection, worker) = (ConnectionId((self.worker * 3 + peer) as u64), self.worker);
        let party = if peer == ENDPOINT { Party::Endpoint } else { Party::Server };
        Route { connection, worker, role: 0, is_reliable: false, peer, service: peer, party }
    }

    pub(crate) fn write(&mut self, peer: usize, is_request: bool, bytes: &[u8]) {
        let route = self.route(peer);
        let size = if self.started.insert(route.connection) || !self.splits_writes {
            bytes.len()
        } else {
            1
        };
        self.sleep(1);
        let wall_time = START_OF_WALL_CLOCK + self.now.since(Time::ZERO);
        let stamp = Stamp { sent: self.now, arrived: self.now, wall_time, ..Stamp::default() };
        bytes.chunks(size).for_each(|it| _ = self.recorder.record(route, is_request, it, stamp));
    }

    /// A `~` in a word is a space.
    pub(crate) fn redis(&mut self, command: &str, reply: &str) -> &Operation {
        self.write(REDIS, true, resp(command).as_bytes());
        self.write(REDIS, false, format!("{reply}\r\n").as_bytes());
        self.operations().last().unwrap()
    }

    pub(crate) fn post(&mut self, path: &str, body: &str) -> &Operation {
        self.write(
            ENDPOINT,
            true,
            format!("POST {path} HTTP/1.1\r\nContent-Length: {}\r\n\r\n", body.len()).as_bytes(),
        );
        self.write(ENDPOINT, true, body.as_bytes());
        self.write(ENDPOINT, false, b"HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\n{}");
        self.operations().last().unwrap()
    }

    /// A `tag` that ends with `+` leaves a transaction open, and one with `=` has a row with that value.
    fn postgres(&mut self, request: &[u8], tag: &str) -> &Operation {
        if !self.started.contains(&self.route(POSTGRES).connection) {
            self.write(POSTGRES, true, &packet("", &[0, 3, 0, 0, 0]));
            self.write(POSTGRES, false, &packet("Z", b"I"));
        }
        let (tag, state) = tag.strip_suffix('+').map_or((tag, b"I"), |it| (it, b"T"));
        let (tag, value) = tag.split_once('=').unwrap_or((tag, ""));
        let row = packet("D", &[&[0, 1, 0, 0, 0, value.len() as u8], value.as_bytes()].concat());
        self.write(POSTGRES, true, request);
        self.write(
            POSTGRES,
            false,
            &[row, packet("C", format!("{tag}\0").as_bytes()), packet("Z", state)].concat(),
        );
        self.operations().last().unwrap()
    }

    pub(crate) fn sql(&mut self, text: &str, tag: &str) -> &Operation {
        self.postgres(&packet("Q", format!("{text}\0").as_bytes()), tag)
    }

    pub(crate) fn prepare(&mut self, name: &str, text: &str) -> &Operation {
        self.postgres(
            &[packet("P", format!("{name}\0{text}\0\0\0").as_bytes()), packet("S", b"")].concat(),
            "",
        )
    }

    pub(crate) fn execute(&mut self, name: &str, value: &str, tag: &str) -> &Operation {
        let bind = format!("\0{name}\0\0\0\0\x01\0\0\0{}{value}\0\0", value.len() as u8 as char);
        self.postgres(
            &[packet("B", bind.as_bytes()), packet("E", &[0; 5]), packet("S", b"")].concat(),
            tag,
        )
    }
}
