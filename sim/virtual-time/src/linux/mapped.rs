//! Finds what guests have written to a file through shared mappings.
//!
//! Such a write makes no system call, so the host compares the file with an earlier copy.

use super::image::nonzero_ranges;
use std::collections::{BTreeMap, BTreeSet};
use std::fs::File;
use std::io;
use std::ops::Range;
use std::os::unix::fs::{FileExt, MetadataExt};
use std::rc::Rc;

const PAGE: u64 = 4096;

/// The pages of a file that are not all zero, by offset.
type Pages = BTreeMap<u64, Vec<u8>>;

/// A file that a guest has mapped for writing.
#[derive(Clone, Debug)]
pub(super) struct MappedFile {
    pub(super) file: Rc<File>,
    known: Pages,
    /// What synchronous writes have changed since the last comparison.
    pub(super) durable: Vec<Range<u64>>,
}

impl MappedFile {
    pub(super) fn new(file: File) -> Self {
        Self { file: Rc::new(file), known: Pages::new(), durable: Vec::new() }
    }

    pub(super) fn has_name(&self) -> bool {
        self.file.metadata().is_ok_and(|status| status.nlink() > 0)
    }

    /// Returns the size of the file, and the former content of each page that has changed since the
    /// last call.
    pub(super) fn changes(&mut self) -> io::Result<(u64, Pages)> {
        let size = self.file.metadata()?.len();
        let mut before = std::mem::replace(&mut self.known, read_pages(&self.file, size)?);
        let offsets: BTreeSet<u64> = before.keys().chain(self.known.keys()).copied().collect();
        let durable = std::mem::take(&mut self.durable);
        let changed = offsets.range(..size).filter_map(|&offset| {
            let (old, new) = (before.remove(&offset), self.known.get(&offset));
            let is_changed = old.as_ref() != new && !durable.iter().any(|it| touches(it, offset));
            let mut old = is_changed.then(|| old.unwrap_or_default())?;
            old.resize(PAGE.min(size - offset) as usize, 0);
            Some((offset, old))
        });
        Ok((size, changed.collect()))
    }
}

fn touches(range: &Range<u64>, page: u64) -> bool {
    range.start < page + PAGE && page < range.end
}

fn read_pages(file: &File, size: u64) -> io::Result<Pages> {
    let mut pages = Pages::new();
    for range in nonzero_ranges(file, size)? {
        for offset in (range.start / PAGE * PAGE..range.end).step_by(PAGE as usize) {
            let mut page = vec![0; PAGE as usize];
            file.read_exact_at(&mut page[..PAGE.min(size - offset) as usize], offset)?;
            if page != [0; PAGE as usize] {
                pages.insert(offset, page);
            }
        }
    }
    Ok(pages)
}
