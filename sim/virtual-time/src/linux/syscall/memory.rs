//! Access to a guest's memory, and the calls that share memory between processes.

use super::super::abi::{MAX_TRANSFER, ORDER_READ, ORDER_READ_STRING};
use super::super::channel::{Lost, Region};
use super::{Outcome, Stop, Turn, fail};
use crate::GUEST_ROOT;
use libc::*;
use std::ffi::OsStr;
use std::os::unix::ffi::OsStrExt;
use std::path::{Path, PathBuf};

/// Addresses below this are never mapped. Other bad pointers crash the guest.
const FIRST_PAGE_END: u64 = 4096;

impl Turn<'_> {
    pub(super) fn read(&mut self, address: u64, length: usize) -> Outcome<Vec<u8>> {
        if length == 0 {
            return Ok(Vec::new());
        } else if address < FIRST_PAGE_END {
            return fail(EFAULT);
        } else if length as u64 > MAX_TRANSFER {
            return fail(EINVAL);
        }
        let part = |region: &Region| {
            let start = usize::try_from(address.checked_sub(region.address)?).ok()?;
            Some(region.bytes.get(start..)?.get(..length)?.to_vec())
        };
        if let Some(bytes) = self.request.inputs.iter().find_map(part) {
            return Ok(bytes);
        }
        let region = self.fetch(ORDER_READ, address, length as u64)?;
        let bytes = part(&region).ok_or(Lost::Corrupt("a buffer has the wrong size"))?;
        // A blocked call reads its arguments on each attempt, but each part of its data once.
        if length <= PATH_MAX as usize {
            self.request.inputs.push(region);
        }
        Ok(bytes)
    }

    fn fetch(&mut self, order: u64, address: u64, length: u64) -> Outcome<Region> {
        self.guest.order(order, &[address, length])?;
        self.guest.channel.regions()?.pop().ok_or(Stop::Errno(EFAULT))
    }

    pub(super) fn read_words<const N: usize>(&mut self, address: u64) -> Outcome<[u64; N]> {
        let bytes = self.read(address, N * 8)?;
        Ok(std::array::from_fn(|index| u64::from_le_bytes(field(&bytes, index * 8))))
    }

    pub(super) fn read_int(&mut self, address: u64) -> Outcome<i32> {
        Ok(i32::from_le_bytes(field(&self.read(address, 4)?, 0)))
    }

    pub(super) fn read_path(&mut self, address: u64) -> Outcome<PathBuf> {
        let known = self.request.inputs.iter().find(|region| region.address == address).cloned();
        let region = match known {
            Some(region) => region,
            None => self.fetch(ORDER_READ_STRING, address, 0)?,
        };
        let text = region.bytes.split(|&byte| byte == 0).next().unwrap_or_default();
        if text.len() >= PATH_MAX as usize {
            return fail(ENAMETOOLONG);
        }
        Ok(OsStr::from_bytes(text).into())
    }

    /// Changes guest memory before the thread next runs. A null address is ignored, which is what
    /// optional results need.
    pub(super) fn write(&mut self, address: u64, bytes: &[u8]) {
        if address >= FIRST_PAGE_END && !bytes.is_empty() {
            self.guest.writes.push(Region { address, bytes: bytes.to_vec() });
        }
    }

    pub(super) fn write_words(&mut self, address: u64, words: &[u64]) {
        self.write(address, &words.iter().flat_map(|word| word.to_le_bytes()).collect::<Vec<_>>());
    }

    pub(super) fn write_int(&mut self, address: u64, value: i32) {
        self.write(address, &value.to_le_bytes());
    }

    pub(super) fn memory_call(&mut self, number: c_long) -> Option<Outcome> {
        Some(match number {
            SYS_mmap if self.int(3) & MAP_ANONYMOUS == 0 => self.map_file(),
            SYS_mmap => self.map_shared(self.arg(0), self.arg(1), self.int(2), self.int(3)),
            // A System V segment would have a machine-wide key and outlive a crash. Here it is
            // shared only with forked children, and its id is its size.
            SYS_shmget if self.int(2) & IPC_CREAT == 0 => fail(ENOENT),
            SYS_shmget => i32::try_from(self.arg(1)).map_or(fail(EINVAL), |size| Ok(size.into())),
            SYS_shmat => self.map_shared(0, self.int(0) as u64, PROT_READ | PROT_WRITE, MAP_SHARED),
            SYS_shmctl if self.int(1) != IPC_RMID => fail(EINVAL),
            SYS_shmctl | SYS_shmdt => Ok(0),
            _ => return None,
        })
    }

    fn map_file(&mut self) -> Outcome {
        if self.int(2) != PROT_READ
            && let Some(stored) = self.path_of(self.int(4))?
        {
            self.follow_mapping(&stored);
        }
        Err(Stop::Native)
    }

    /// Backs anonymous shared memory with a file in the world's directory, which a fork copies.
    fn map_shared(&mut self, address: u64, length: u64, protection: i32, flags: i32) -> Outcome {
        if flags & MAP_HUGETLB != 0 {
            return fail(ENOMEM);
        }
        let name = format!(".shm/anonymous-{}", self.kernel.next_serial());
        let fd = self.open_for_real(&Path::new(GUEST_ROOT).join(name), O_RDWR | O_CREAT)?;
        self.guest.execute(SYS_ftruncate, &[fd, length])?;
        let (protection, flags) = (protection as u64, (flags & !MAP_ANONYMOUS) as u64);
        let mapped = self.execute(SYS_mmap, &[address, length, protection, flags, fd, 0]);
        self.execute(SYS_close, &[fd]).and(mapped)
    }
}

/// The `N` bytes at `offset` of a structure that is known to be long enough.
pub(super) fn field<const N: usize>(bytes: &[u8], offset: usize) -> [u8; N] {
    std::array::from_fn(|index| bytes[offset + index])
}
