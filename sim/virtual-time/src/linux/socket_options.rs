//! The values that `getsockopt` reads back, as in `socket(7)`, `ip(7)` and `tcp(7)`.

use super::tcp::BUFFER_SIZE;
use libc::*;
use std::collections::BTreeMap;

/// A level and a name, such as `(SOL_SOCKET, SO_REUSEADDR)`.
type Name = (i32, i32);

/// The options that read back as 0 or 1.
#[rustfmt::skip]
const FLAGS: &[(i32, &[i32])] = &[
    (SOL_SOCKET, &[
        SO_REUSEADDR, SO_REUSEPORT, SO_KEEPALIVE, SO_BROADCAST, SO_OOBINLINE, SO_DONTROUTE,
        SO_PASSCRED, SO_TIMESTAMP,
    ]),
    (SOL_IP, &[IP_PKTINFO, IP_RECVERR, IP_FREEBIND, IP_MULTICAST_LOOP]),
    (SOL_TCP, &[TCP_NODELAY, TCP_CORK, TCP_QUICKACK]),
];

/// The defaults other than 0.
const DEFAULTS: [(Name, i32); 10] = [
    ((SOL_SOCKET, SO_SNDBUF), BUFFER_SIZE as i32),
    ((SOL_SOCKET, SO_RCVBUF), BUFFER_SIZE as i32),
    ((SOL_SOCKET, SO_RCVLOWAT), 1),
    ((SOL_SOCKET, SO_SNDLOWAT), 1),
    ((SOL_IP, IP_TTL), 64),
    ((SOL_IP, IP_MULTICAST_TTL), 1),
    ((SOL_IP, IP_MULTICAST_LOOP), 1),
    ((SOL_TCP, TCP_MAXSEG), 536),
    ((SOL_TCP, TCP_QUICKACK), 1),
    ((SOL_TCP, TCP_SYNCNT), 6),
];

/// The least sizes of a send buffer and of a receive buffer, and the greatest of both.
const MIN_SEND_BUFFER: i32 = 4608;
const MIN_RECEIVE_BUFFER: i32 = 2304;
const MAX_BUFFER: i32 = 8 << 20;

/// The options that were set on a socket.
#[derive(Clone, Debug, Default)]
pub(super) struct SocketOptions(BTreeMap<Name, Vec<u8>>);

impl SocketOptions {
    pub(super) fn set(&mut self, name: Name, mut value: Vec<u8>) {
        // Some options of IP also take a single byte.
        if value.len() == 1 {
            value.resize(size_of::<i32>(), 0);
        }
        if let Some(number) = value.first_chunk_mut() {
            *number = normalize(name, i32::from_le_bytes(*number)).to_le_bytes();
        }
        self.0.insert(name, value);
    }

    pub(super) fn get(&self, name: Name) -> Vec<u8> {
        self.0.get(&name).cloned().unwrap_or_else(|| match name {
            (SOL_SOCKET, SO_LINGER) => vec![0; size_of::<linger>()],
            (SOL_SOCKET, SO_BINDTODEVICE) | (SOL_IP, IP_OPTIONS) => Vec::new(),
            _ => DEFAULTS.iter().find(|it| it.0 == name).map_or(0, |it| it.1).to_le_bytes().into(),
        })
    }

    pub(super) fn is_set(&self, name: Name) -> bool {
        self.0.get(&name).is_some_and(|value| value.iter().any(|&byte| byte != 0))
    }
}

/// What Linux stores for the first integer of a value.
fn normalize(name: Name, number: i32) -> i32 {
    let is_flag = FLAGS.iter().any(|(level, names)| *level == name.0 && names.contains(&name.1));
    // Linux doubles a buffer, to leave room for its own bookkeeping.
    let buffer = |least| number.saturating_mul(2).clamp(least, MAX_BUFFER);
    match name {
        (SOL_SOCKET, SO_SNDBUF) => buffer(MIN_SEND_BUFFER),
        (SOL_SOCKET, SO_RCVBUF) => buffer(MIN_RECEIVE_BUFFER),
        _ if is_flag || name == (SOL_SOCKET, SO_LINGER) => (number != 0).into(),
        _ => number,
    }
}
