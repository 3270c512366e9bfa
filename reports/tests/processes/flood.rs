//! Floods a port with invalid frames. The tests of `locklab-dev` include this file too.

use crate::RUN;
use locklab_contract::time::Time;
use locklab_live::frame::{LONGEST, frame};
use locklab_live::mailbox::Transport;
use locklab_real::supervision::clocks::Epoch;
use locklab_sim::rng::SimRng;
use std::io::{Read, Write};
use std::net::{Ipv4Addr, Shutdown, SocketAddr, TcpStream, UdpSocket};
use std::thread::sleep;
use std::time::Duration;

/// The memory that a process may have more after the noise, in kilobytes: what a few buffers take,
/// and far less than anything that is kept of every frame.
pub(crate) const GROWTH: u64 = 4096;

pub(crate) fn frames() -> u64 {
    let asked = std::env::var("LOCKLAB_FRAMES").ok();
    asked.map_or(3000, |asked| asked.parse().expect("LOCKLAB_FRAMES is a number"))
}

/// The memory of a process, in kilobytes.
pub(crate) fn memory_of(process: u32) -> u64 {
    let status = std::fs::read_to_string(format!("/proc/{process}/status")).expect("it lives");
    let line = status.lines().find_map(|line| line.strip_prefix("VmRSS:")).expect("its memory");
    line.trim().trim_end_matches(" kB").parse().expect("a number")
}

/// Bytes of every sort that is no message: noise, headers that lie, and whole frames of noise.
fn noise(rng: &mut SimRng) -> Vec<u8> {
    let length = usize::try_from(rng.below(120)).expect("small");
    let bytes: Vec<u8> = (0..=length).map(|_| rng.number() as u8).collect();
    let mut whole = frame(RUN, &bytes);
    match rng.below(7) {
        0 => bytes,
        1 => {
            let flip = usize::try_from(rng.below(whole.len() as u64)).expect("small");
            whole[flip] ^= 1 << rng.below(8);
            whole
        }
        2 => {
            // Not even its own sender.
            let mut payload = vec![1, 200];
            payload.extend(bytes);
            frame(RUN, &payload)
        }
        3 => whole,
        4 => frame(RUN + 1, &bytes),
        5 => {
            // Far more is claimed than comes.
            whole[13..17].copy_from_slice(&LONGEST.to_le_bytes());
            whole
        }
        _ => {
            whole[13..17].copy_from_slice(&u32::MAX.to_le_bytes());
            whole
        }
    }
}

pub(crate) fn flood(port: SocketAddr, transport: Transport, frames: u64, rng: &mut SimRng) {
    match transport {
        Transport::Tcp => (0..frames).for_each(|_| connect_and_say(port, &noise(rng))),
        Transport::Udp => {
            let socket = UdpSocket::bind((Ipv4Addr::LOCALHOST, 0)).expect("a port");
            for number in 0..frames {
                socket.send_to(&noise(rng), port).expect("sent");
                // More at once would be lost on the way, and nobody would have to refuse it.
                if number % 64 == 63 {
                    wait_until("it reads", || bytes_at(port) == 0);
                }
            }
        }
    }
}

pub(crate) fn connect_and_say(port: SocketAddr, bytes: &[u8]) {
    let mut stream = TcpStream::connect(port).expect("it takes connections");
    // It may have closed already.
    let _closed = stream.write_all(bytes);
    let _closed = stream.shutdown(Shutdown::Write);
    let _closed = stream.read(&mut [0]);
}

/// The lines of a table of sockets of the kernel: local address, state, bytes that wait, inode.
pub(crate) fn sockets(transport: Transport) -> Vec<(SocketAddr, String, u64, String)> {
    let table = if transport == Transport::Tcp { "/proc/net/tcp" } else { "/proc/net/udp" };
    let table = std::fs::read_to_string(table).expect("it is there");
    let line = |line: &str| {
        let words: Vec<&str> = line.split_whitespace().collect();
        let (address, port) = words[1].split_once(':').expect("an address");
        let address = u32::from_str_radix(address, 16).expect("a number").to_ne_bytes();
        let port = u16::from_str_radix(port, 16).expect("a number");
        let (_, waiting) = words[4].split_once(':').expect("two numbers");
        let waiting = u64::from_str_radix(waiting, 16).expect("a number");
        (SocketAddr::from((address, port)), words[3].to_owned(), waiting, words[9].to_owned())
    };
    table.lines().skip(1).map(line).collect()
}

/// The number of bytes that wait at a port until they are read.
fn bytes_at(port: SocketAddr) -> u64 {
    let all = sockets(Transport::Udp);
    all.iter().find(|(address, ..)| *address == port).map_or(0, |(_, _, waiting, _)| *waiting)
}

/// Waits until something is so.
pub(crate) fn wait_until(what: &str, is_so: impl Fn() -> bool) {
    let begun = Epoch::now();
    while !is_so() {
        assert!(begun.time() < Time::ZERO + Duration::from_secs(40), "still not: {what}");
        sleep(Duration::from_micros(100));
    }
}
