//! The trace hash and the call log.

use super::abi::{
    REQUEST_LOAD_FAILED, REQUEST_LOADED, REQUEST_SIGNAL, REQUEST_SPIN, REQUEST_START,
    REQUEST_WRITE, REQUEST_YIELD,
};
use super::machine::pid_number;
use super::process::Tid;
use crate::{Call, NodeId, Time};
use locklab_contract::stable_hash::StableHasher;
use std::hash::Hasher;

/// Hashes every completed system call, and keeps them if asked to.
#[derive(Clone, Debug, Default)]
pub(super) struct Recorder {
    hasher: StableHasher,
    pub(super) keeps_calls: bool,
    pub(super) omits_data: bool,
    pub(super) calls: Vec<Call>,
}

impl Recorder {
    pub(super) fn record(
        &mut self,
        time: Time,
        node: NodeId,
        thread: Tid,
        number: u64,
        result: i64,
        data: &[u8],
    ) {
        let data = if self.omits_data { &[] } else { data };
        // Real directories gain files, such as saved findings, that a program lists but never opens.
        let hashed = if number == libc::SYS_getdents64 as u64 { result.min(1) } else { result };
        for word in [time.0, u64::from(thread) << 32 ^ number, hashed as u64] {
            self.hasher.write_u64(word);
        }
        if !data.is_empty() {
            self.hasher.write(data);
        }
        if self.keeps_calls {
            let (name, thread) = (call_name(number), pid_number(thread));
            self.calls.push(Call { time, node, thread, name, result, data: data.to_vec() });
        }
    }

    /// Adds the calls that another recorder has seen.
    pub(super) fn append(&mut self, other: &Self) {
        self.hasher.write_u64(other.hash());
        self.calls.extend_from_slice(&other.calls);
    }

    pub(super) fn hash(&self) -> u64 {
        self.hasher.finish()
    }
}

pub(super) fn call_name(number: u64) -> &'static str {
    match number {
        REQUEST_START => "<start>",
        REQUEST_LOADED | REQUEST_LOAD_FAILED => "<load>",
        REQUEST_YIELD | REQUEST_SPIN => "<yield>",
        REQUEST_SIGNAL => "<signal>",
        REQUEST_WRITE => "<write>",
        _ => syscalls::Sysno::new(number as usize).map_or("<unknown>", |call| call.name()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_size_of_a_directory_listing_is_left_out() {
        let hash = |call: i64, result| {
            let mut recorder = Recorder::default();
            recorder.record(Time::ZERO, NodeId(0), 1, call as u64, result, &[]);
            recorder.hash()
        };
        assert_eq!(hash(libc::SYS_getdents64, 200), hash(libc::SYS_getdents64, 232));
        assert_ne!(hash(libc::SYS_getdents64, 200), hash(libc::SYS_getdents64, 0));
        assert_ne!(hash(libc::SYS_read, 200), hash(libc::SYS_read, 232));
    }
}
