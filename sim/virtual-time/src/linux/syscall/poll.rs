//! `poll`, `select` and `epoll`.

use super::super::abi::MAX_FDS;
use super::super::file::{Events, FileId, FileKind, Interest};
use super::memory::field;
use super::time::Unit;
use super::{Outcome, Stop, Turn, Wait, fail};
use libc::*;
use std::collections::BTreeMap;

/// Reported whether or not they were asked for.
const ALWAYS: Events = EPOLLERR | EPOLLHUP;

/// What makes a descriptor a member of each of `select`'s three results.
const SELECT_EVENTS: [Events; 3] = [EPOLLIN | ALWAYS, EPOLLOUT | EPOLLERR, EPOLLPRI];

/// How deeply epoll sets may be nested, as in Linux.
const MAX_NESTING: u32 = 4;

impl Turn<'_> {
    pub(super) fn poll_call(&mut self, number: c_long) -> Option<Outcome> {
        Some(match number {
            SYS_poll | SYS_ppoll => self.set_limits(number).and_then(|()| self.poll()),
            SYS_select => self.set_limits(number).and_then(|()| self.select(Unit::Micros)),
            SYS_pselect6 => self.set_limits(number).and_then(|()| self.select(Unit::Nanos)),
            SYS_epoll_wait | SYS_epoll_pwait | SYS_epoll_pwait2 => {
                self.set_limits(number).and_then(|()| self.epoll_wait())
            }
            SYS_epoll_create => self.open(FileKind::Epoll(BTreeMap::new()), 0),
            SYS_epoll_create1 => self.open(FileKind::Epoll(BTreeMap::new()), self.int(0)),
            SYS_epoll_ctl => self.epoll_ctl(),
            _ => return None,
        })
    }

    /// Reads the timeout and the signal mask, which each variant of these calls passes differently.
    fn set_limits(&mut self, number: c_long) -> Outcome<()> {
        let millis = |value: i32| u64::try_from(value).ok().map(|millis| millis * 1_000_000);
        let (timeout, mask_address) = match number {
            SYS_poll => (millis(self.int(2)), 0),
            SYS_ppoll => (self.read_timeout(self.arg(2), Unit::Nanos)?, self.arg(3)),
            SYS_select => (self.read_timeout(self.arg(4), Unit::Micros)?, 0),
            SYS_pselect6 => {
                let [mask] = if self.arg(5) == 0 { [0] } else { self.read_words(self.arg(5))? };
                (self.read_timeout(self.arg(4), Unit::Nanos)?, mask)
            }
            SYS_epoll_wait => (millis(self.int(3)), 0),
            SYS_epoll_pwait => (millis(self.int(3)), self.arg(4)),
            _ => (self.read_timeout(self.arg(3), Unit::Nanos)?, self.arg(4)),
        };
        self.set_timeout(timeout);
        if mask_address != 0 {
            self.request.signal_mask = Some(self.read_words::<1>(mask_address)?[0]);
        }
        Ok(())
    }

    /// Blocks unless something is ready or the time is up.
    fn await_any(&mut self, ready: usize) -> Outcome {
        if ready > 0 || self.has_timed_out() { Ok(ready as i64) } else { self.block(Wait::Change) }
    }

    /// What a descriptor is ready for. A real file is always ready.
    fn events(&mut self, fd: i32) -> Outcome<Events> {
        match self.lookup(fd) {
            Some(file) => Ok(self.kernel.readiness(file, self.tid).0),
            None => {
                self.execute(SYS_fcntl, &[fd as u64, F_GETFD as u64]).map(|_| EPOLLIN | EPOLLOUT)
            }
        }
    }

    fn poll(&mut self) -> Outcome {
        let count = (self.int(1) as u32 as usize).min(MAX_FDS as usize);
        let mut entries = self.read(self.arg(0), count * size_of::<pollfd>())?;
        let mut ready = 0;
        for entry in entries.chunks_mut(size_of::<pollfd>()) {
            let (fd, wanted) =
                (i32::from_le_bytes(field(entry, 0)), u16::from_le_bytes(field(entry, 4)));
            let mut events = match if fd < 0 { Ok(0) } else { self.events(fd) } {
                Err(Stop::Errno(EBADF)) => POLLNVAL.into(),
                events => events?,
            };
            events |= if events & EPOLLIN != 0 { EPOLLRDNORM } else { 0 };
            events |= if events & EPOLLOUT != 0 { EPOLLWRNORM } else { 0 };
            events &= Events::from(wanted) | ALWAYS | Events::from(POLLNVAL);
            entry[6..].copy_from_slice(&(events as u16).to_le_bytes());
            if events != 0 {
                ready += 1;
                self.expect_use_of(fd);
            }
        }
        self.await_any(ready).inspect(|_| self.write(self.arg(0), &entries))
    }

    fn select(&mut self, unit: Unit) -> Outcome {
        let count = usize::try_from(self.int(0)).or(fail(EINVAL))?.min(MAX_FDS as usize);
        let (mut results, mut ready) = (Vec::new(), 0);
        for (index, wanted) in SELECT_EVENTS.into_iter().enumerate() {
            let address = self.arg(index + 1);
            let asked =
                self.read(address, if address == 0 { 0 } else { count.div_ceil(64) * 8 })?;
            let mut set = vec![0; asked.len()];
            for fd in 0..count.min(asked.len() * 8) {
                if asked[fd / 8] & 1 << (fd % 8) != 0 && self.events(fd as i32)? & wanted != 0 {
                    set[fd / 8] |= 1 << (fd % 8);
                    ready += 1;
                }
            }
            results.push((address, set));
        }
        let outcome = self.await_any(ready);
        if outcome.is_ok() {
            results.iter().for_each(|(address, set)| self.write(*address, set));
        }
        if let (Ok(_) | Err(Stop::Errno(_)), Some(left)) = (&outcome, self.time_left()) {
            self.write_words(self.arg(4), &unit.split(left));
        }
        outcome
    }

    fn interests(&mut self, epoll: FileId) -> Outcome<&mut BTreeMap<(i32, FileId), Interest>> {
        match &mut self.kernel.file(epoll).kind {
            FileKind::Epoll(interests) => Ok(interests),
            _ => fail(EINVAL),
        }
    }

    fn epoll_ctl(&mut self) -> Outcome {
        let (epoll, operation, fd) = (self.target()?, self.int(1), self.int(2));
        let Some(file) = self.lookup(fd) else {
            self.execute(SYS_fcntl, &[fd as u64, F_GETFD as u64])?;
            return fail(EPERM);
        };
        let is_member = self.interests(epoll)?.contains_key(&(fd, file));
        match (operation, is_member) {
            (EPOLL_CTL_ADD, true) => return fail(EEXIST),
            (EPOLL_CTL_MOD | EPOLL_CTL_DEL, false) => return fail(ENOENT),
            (EPOLL_CTL_ADD, false) if self.would_loop(file, epoll, 0) => return fail(ELOOP),
            (EPOLL_CTL_DEL, true) => drop(self.interests(epoll)?.remove(&(fd, file))),
            (EPOLL_CTL_ADD | EPOLL_CTL_MOD, _) => {
                let event = self.read(self.arg(3), size_of::<epoll_event>())?;
                let interest = Interest {
                    events: i32::from_le_bytes(field(&event, 0)) | ALWAYS,
                    data: u64::from_le_bytes(field(&event, 4)),
                    reported: None,
                    turn: self.kernel.next_serial(),
                };
                self.interests(epoll)?.insert((fd, file), interest);
                if self.kernel.ready_events(file, &interest, self.tid).is_some() {
                    self.kernel.notify(self.node);
                }
            }
            _ => return fail(EINVAL),
        }
        Ok(0)
    }

    /// Whether adding `file` to `epoll` would make a cycle or nest sets too deeply.
    fn would_loop(&self, file: FileId, epoll: FileId, depth: u32) -> bool {
        let Some(FileKind::Epoll(interests)) = self.kernel.files.get(&file).map(|it| &it.kind)
        else {
            return false;
        };
        file == epoll
            || depth == MAX_NESTING
            || interests.keys().any(|&(_, inner)| self.would_loop(inner, epoll, depth + 1))
    }

    fn epoll_wait(&mut self) -> Outcome {
        let epoll = self.target()?;
        let limit =
            usize::try_from(self.int(2)).ok().filter(|&it| it > 0).ok_or(Stop::Errno(EINVAL))?;
        let FileKind::Epoll(interests) = &self.kernel.files[&epoll].kind else {
            return fail(EINVAL);
        };
        let (mut ready, mut closed) = (Vec::new(), Vec::new());
        for (&key, interest) in interests {
            match self.kernel.ready_events(key.1, interest, self.tid) {
                Some((events, changes)) => ready.push((interest.turn, key, events, changes)),
                None if !self.kernel.files.contains_key(&key.1) => closed.push(key),
                None => {}
            }
        }
        ready.sort_unstable();
        ready.truncate(limit.min(MAX_FDS as usize));
        for key in closed {
            self.interests(epoll)?.remove(&key);
        }

        let mut bytes = Vec::new();
        for &(_, key, events, changes) in &ready {
            let turn = self.kernel.next_serial();
            self.interests(epoll)?.entry(key).and_modify(|interest| {
                bytes.extend(events.to_le_bytes().into_iter().chain(interest.data.to_le_bytes()));
                (interest.reported, interest.turn) = (Some(changes), turn);
                if interest.events & EPOLLONESHOT != 0 {
                    interest.events = 0;
                }
            });
        }
        if let Some(&(_, (fd, _), ..)) = ready.first() {
            self.expect_use_of(fd);
        }
        self.write(self.arg(1), &bytes);
        self.await_any(ready.len())
    }
}
