//! A node's disk: an append-only file with checksums.
//!
//! The file starts with the 8 bytes `LKLBDSK1`, followed by records. Each has a 20-byte
//! little-endian header and a payload:
//!
//! | Bytes | Field |
//! | --- | --- |
//! | 4 | CRC-32 (IEEE) of the rest of the record |
//! | 4 | payload length |
//! | 8 | length of the file that was durable when the record was written |
//! | 4 | 0 for a single change; 1 for a snapshot that replaces all earlier records |
//!
//! `write` appends a record and `sync` calls fsync. A power failure may tear the end of the file. A
//! damaged record is truncated, with a note, only if no later record shows that it was durable;
//! otherwise the file is reported as corrupt. Recovery cannot tell whether the final sync before
//! the failure completed.
//!
//! When the file is several times larger than its contents, it is compacted into a new file, which
//! replaces it once durable.

#[cfg(test)]
mod tests;

use locklab_real::supervision::plain_file;
use std::fs::{File, OpenOptions};
use std::io::{self, Write};
use std::path::{Path, PathBuf};

const MAGIC: &[u8; 8] = b"LKLBDSK1";
const HEADER: usize = 20;

/// A file smaller than this is never written anew.
const SMALL: u64 = 256 * 1024;

/// A file is written anew once it is so many times as long as what is in it.
const TIMES: u64 = 4;

/// No file is read that is longer than this, in bytes: a node writes it anew long before.
const LONGEST: u64 = 1 << 30;

/// So many bytes are held against their checksums in search of a record that knows of a damaged one.
/// A file that asks for more was made for it.
const SEARCHED: usize = 1 << 30;

/// The content of a record.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Kind {
    Change = 0,
    Everything = 1,
}

/// The reason that a file cannot be a node's disk.
#[derive(Debug, thiserror::Error)]
pub enum DiskError {
    /// The operating system refuses.
    #[error("cannot {what} `{}`: {error}", path.display())]
    Io {
        /// The operation that was tried.
        what: &'static str,
        /// The file.
        path: PathBuf,
        /// The error of the operating system.
        error: io::Error,
    },
    /// It is not a file of this format.
    #[error("`{}` is not a node data file: missing LKLBDSK1 header", path.display())]
    Foreign {
        /// The file.
        path: PathBuf,
    },
    /// Something that was durable is damaged.
    #[error(
        "`{}` is corrupt at byte {offset}: a later record shows that this one was synced. Restore \
         the file from a good copy, or delete it to start with an empty disk",
        path.display()
    )]
    Corrupt {
        /// The file.
        path: PathBuf,
        /// The offset at which the first damaged record begins.
        offset: u64,
    },
}

/// The content that was read from a disk.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Contents {
    /// Everything, as it was when the file was last written anew.
    pub everything: Option<Vec<u8>>,
    /// The changes since, in order.
    pub changes: Vec<Vec<u8>>,
    /// A note of what was cut off, if anything was.
    pub note: Option<String>,
}

/// An open disk.
#[derive(Debug)]
pub struct DiskFile {
    path: PathBuf,
    file: File,
    length: u64,
    durable: u64,
    /// The length of the file when it had last been written anew.
    fresh: u64,
}

impl DiskFile {
    /// Opens the file, or makes a new one, and reads what is on it.
    ///
    /// # Errors
    ///
    /// If it cannot be read or written, is something else, or is corrupt.
    pub fn open(path: &Path) -> Result<(Self, Contents), DiskError> {
        let failed = |what| move |error| DiskError::Io { what, path: path.to_owned(), error };
        let mut options = OpenOptions::new();
        options.read(true).append(true).create(true);
        let mut file = plain_file::open(path, &mut options).map_err(failed("open"))?;
        let bytes = plain_file::read(&mut file, LONGEST).map_err(failed("read"))?;
        let mut contents = Contents::default();
        let torn = bytes.len() < MAGIC.len() && MAGIC.starts_with(&bytes);
        let length = if torn {
            file.set_len(0).map_err(failed("cut"))?;
            file.write_all(MAGIC).map_err(failed("write"))?;
            MAGIC.len() as u64
        } else if !bytes.starts_with(MAGIC) {
            return Err(DiskError::Foreign { path: path.to_owned() });
        } else {
            let good = read(&bytes, &mut contents);
            if later_knows(&bytes, good) {
                return Err(DiskError::Corrupt { path: path.to_owned(), offset: good as u64 });
            }
            if good < bytes.len() {
                let lost = bytes.len() - good;
                contents.note = Some(format!("truncated {lost} bytes of a torn write"));
                file.set_len(good as u64).map_err(failed("cut"))?;
            }
            good as u64
        };
        file.sync_all().map_err(failed("sync"))?;
        let fresh = contents.everything.as_ref().map_or(0, |everything| everything.len() as u64);
        let disk = Self { path: path.to_owned(), file, length, durable: length, fresh };
        Ok((disk, contents))
    }

    fn failed(&self, what: &'static str) -> impl Fn(io::Error) -> DiskError + use<> {
        let path = self.path.clone();
        move |error| DiskError::Io { what, path: path.clone(), error }
    }

    /// Appends a change. It has reached the operating system then, and is not durable.
    ///
    /// # Errors
    ///
    /// If it cannot be written.
    pub fn write(&mut self, change: &[u8]) -> Result<(), DiskError> {
        let record = record(Kind::Change, self.durable, change);
        self.file.write_all(&record).map_err(self.failed("write"))?;
        self.length += record.len() as u64;
        Ok(())
    }

    /// Makes every earlier write durable.
    ///
    /// # Errors
    ///
    /// If the operating system cannot say that it did.
    pub fn sync(&mut self) -> Result<(), DiskError> {
        self.file.sync_data().map_err(self.failed("sync"))?;
        self.durable = self.length;
        Ok(())
    }

    /// The part of the file that is durable, in bytes.
    pub(crate) fn durable(&self) -> u64 {
        self.durable
    }

    /// Returns true if it is time to [write it anew](Self::compact): everything on it is durable,
    /// and most of it is old.
    pub(crate) fn has_grown(&self) -> bool {
        self.durable == self.length && self.length > SMALL.max(TIMES * self.fresh)
    }

    /// Puts a file in its place that holds `everything` and nothing else.
    ///
    /// # Errors
    ///
    /// If that fails; the old file is still there then, unless the last step failed.
    pub(crate) fn compact(&mut self, everything: &[u8]) -> Result<(), DiskError> {
        let beside = self.path.with_extension("new");
        let mut bytes = MAGIC.to_vec();
        bytes.extend(record(Kind::Everything, 0, everything));
        let write = || {
            // One that was not finished may be there, or what somebody else put in its place.
            match std::fs::remove_file(&beside) {
                Err(error) if error.kind() != io::ErrorKind::NotFound => return Err(error),
                _ => {}
            }
            let mut file =
                plain_file::open(&beside, OpenOptions::new().write(true).create_new(true))?;
            file.write_all(&bytes)?;
            file.sync_all()?;
            std::fs::rename(&beside, &self.path)?;
            if let Some(folder) = self.path.parent() {
                File::open(folder)?.sync_all()?;
            }
            plain_file::open(&self.path, OpenOptions::new().append(true))
        };
        self.file = write().map_err(self.failed("rewrite"))?;
        self.length = bytes.len() as u64;
        self.durable = self.length;
        self.fresh = self.length;
        Ok(())
    }
}

fn record(kind: Kind, durable: u64, payload: &[u8]) -> Vec<u8> {
    let length = u32::try_from(payload.len()).expect("a record is shorter than 4 GiB");
    let mut record = vec![0; 4];
    record.extend(length.to_le_bytes());
    record.extend(durable.to_le_bytes());
    record.extend((kind as u32).to_le_bytes());
    record.extend(payload);
    let checksum = crc32fast::hash(&record[4..]);
    record[..4].copy_from_slice(&checksum.to_le_bytes());
    record
}

/// A good record.
struct Record<'a> {
    kind: Kind,
    payload: &'a [u8],
}

/// The header of something that may be a record.
struct Claim {
    checksum: u32,
    kind: Kind,
    durable: u64,
    end: usize,
}

fn claim_at(bytes: &[u8], offset: usize) -> Option<Claim> {
    let header = bytes.get(offset..)?.first_chunk::<HEADER>()?;
    let number = |at: usize| {
        header[at..at + 4].iter().rev().fold(0, |sum, byte| sum << 8 | u32::from(*byte))
    };
    let kind = match number(16) {
        0 => Kind::Change,
        1 => Kind::Everything,
        _ => return None,
    };
    let end = (offset + HEADER).checked_add(number(4) as usize)?;
    let durable = u64::from(number(12)) << 32 | u64::from(number(8));
    (end <= bytes.len()).then_some(Claim { checksum: number(0), kind, durable, end })
}

/// The record at this offset, if there is a good one.
fn record_at(bytes: &[u8], offset: usize) -> Option<Record<'_>> {
    let Claim { checksum, kind, end, .. } = claim_at(bytes, offset)?;
    let is_good = crc32fast::hash(&bytes[offset + 4..end]) == checksum;
    is_good.then(|| Record { kind, payload: &bytes[offset + HEADER..end] })
}

/// Reads records from the beginning; says where the first one that is not good begins.
fn read(bytes: &[u8], contents: &mut Contents) -> usize {
    let mut offset = MAGIC.len();
    while let Some(Record { kind, payload, .. }) = record_at(bytes, offset) {
        offset += HEADER + payload.len();
        match kind {
            Kind::Change => contents.changes.push(payload.to_vec()),
            Kind::Everything => {
                contents.changes.clear();
                contents.everything = Some(payload.to_vec());
            }
        }
    }
    offset
}

/// Returns true if any record after this offset says that something after it was durable, or if it
/// would take for ever to find that out.
fn later_knows(bytes: &[u8], damaged: usize) -> bool {
    let mut left = SEARCHED;
    (damaged + 1..bytes.len()).any(|offset| {
        let claim = claim_at(bytes, offset).filter(|claim| claim.durable > damaged as u64);
        claim.is_some_and(|claim| {
            left = left.saturating_sub(claim.end - offset);
            left == 0 || record_at(bytes, offset).is_some()
        })
    })
}
