//! Raft's log and vote, in a journal with one line of JSON for each change.

use crate::{Types, disk};
use openraft::storage::{IOFlushed, LogState, RaftLogReader, RaftLogStorage};
use openraft::type_config::alias::{EntryOf, LogIdOf, VoteOf};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::fs::File;
use std::io;
use std::ops::RangeBounds;
use std::sync::Arc;
use tokio::sync::Mutex;

const FILE: &str = "journal";

#[derive(Serialize, Deserialize)]
enum Change {
    Vote(VoteOf<Types>),
    Append(Vec<EntryOf<Types>>),
    TruncateAfter(Option<LogIdOf<Types>>),
    Purge(LogIdOf<Types>),
}

impl Change {
    fn line(&self) -> io::Result<Vec<u8>> {
        Ok((serde_json::to_string(self)? + "\n").into_bytes())
    }
}

#[derive(Default)]
struct Contents {
    vote: Option<VoteOf<Types>>,
    purged: Option<LogIdOf<Types>>,
    entries: BTreeMap<u64, EntryOf<Types>>,
}

impl Contents {
    fn apply(&mut self, change: Change) {
        match change {
            Change::Vote(vote) => self.vote = Some(vote),
            Change::Append(new) => {
                self.entries.extend(new.into_iter().map(|it| (it.log_id.index, it)));
            }
            Change::TruncateAfter(last) => self.entries.retain(|_, it| Some(it.log_id) <= last),
            Change::Purge(last) => {
                self.entries.retain(|index, _| *index > last.index);
                self.purged = Some(last);
            }
        }
    }

    /// Replaces the journal with the shortest one that has these contents.
    fn compact(&self) -> io::Result<File> {
        let entries = Change::Append(self.entries.values().cloned().collect());
        let changes = [self.vote.map(Change::Vote), self.purged.map(Change::Purge), Some(entries)];
        let lines: io::Result<Vec<_>> = changes.iter().flatten().map(Change::line).collect();
        disk::replace(FILE, &lines?.concat())
    }
}

#[derive(Clone)]
pub struct Log(Arc<Mutex<(Contents, File)>>);

impl Log {
    pub fn open() -> io::Result<Self> {
        let mut contents = Contents::default();
        // A power loss can tear the last line, which was never acknowledged.
        let journal = disk::read(FILE)?;
        let changes = serde_json::Deserializer::from_slice(&journal).into_iter();
        changes.map_while(Result::ok).for_each(|change| contents.apply(change));
        let file = contents.compact()?;
        Ok(Self(Arc::new(Mutex::new((contents, file)))))
    }

    async fn record(&self, change: Change) -> io::Result<()> {
        let (contents, file) = &mut *self.0.lock().await;
        disk::append(file, &change.line()?)?;
        contents.apply(change);
        Ok(())
    }
}

impl RaftLogReader<Types> for Log {
    async fn try_get_log_entries<R: RangeBounds<u64> + Send>(
        &mut self,
        range: R,
    ) -> io::Result<Vec<EntryOf<Types>>> {
        Ok(self.0.lock().await.0.entries.range(range).map(|(_, it)| it.clone()).collect())
    }

    async fn read_vote(&mut self) -> io::Result<Option<VoteOf<Types>>> {
        Ok(self.0.lock().await.0.vote)
    }
}

impl RaftLogStorage<Types> for Log {
    type LogReader = Self;

    async fn get_log_state(&mut self) -> io::Result<LogState<Types>> {
        let (contents, _) = &*self.0.lock().await;
        let last = contents.entries.last_key_value().map(|(_, it)| it.log_id);
        Ok(LogState { last_purged_log_id: contents.purged, last_log_id: last.or(contents.purged) })
    }

    async fn get_log_reader(&mut self) -> Self {
        self.clone()
    }

    async fn save_vote(&mut self, vote: &VoteOf<Types>) -> io::Result<()> {
        self.record(Change::Vote(*vote)).await
    }

    async fn append<I>(&mut self, entries: I, flushed: IOFlushed<Types>) -> io::Result<()>
    where
        I: IntoIterator<Item = EntryOf<Types>> + Send,
    {
        self.record(Change::Append(Vec::from_iter(entries))).await?;
        flushed.io_completed(Ok(()));
        Ok(())
    }

    async fn truncate_after(&mut self, last: Option<LogIdOf<Types>>) -> io::Result<()> {
        self.record(Change::TruncateAfter(last)).await
    }

    async fn purge(&mut self, last: LogIdOf<Types>) -> io::Result<()> {
        let (contents, file) = &mut *self.0.lock().await;
        contents.apply(Change::Purge(last));
        *file = contents.compact()?;
        Ok(())
    }
}
