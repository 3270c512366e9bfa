//! Applies the log to the table, and keeps its snapshot.

use crate::table::{Command, Table};
use crate::{Types, disk};
use futures_util::{Stream, TryStreamExt};
use lease_service::wire::Operation;
use openraft::EntryPayload;
use openraft::storage::{EntryResponder, RaftSnapshotBuilder, RaftStateMachine};
use openraft::type_config::alias::{LogIdOf, SnapshotMetaOf, SnapshotOf, StoredMembershipOf};
use serde::{Deserialize, Serialize};
use std::io;
use std::sync::Arc;
use tokio::sync::Mutex;

const FILE: &str = "snapshot";

pub type Snapshot = SnapshotOf<Types, Table>;

#[derive(Clone, Default, Serialize, Deserialize)]
pub struct State {
    meta: SnapshotMetaOf<Types>,
    table: Table,
}

impl State {
    fn load() -> io::Result<Option<Self>> {
        let bytes = disk::read(FILE)?;
        Ok((!bytes.is_empty()).then(|| serde_json::from_slice(&bytes)).transpose()?)
    }

    fn save(&self) -> io::Result<()> {
        disk::replace(FILE, &serde_json::to_vec(self)?).map(drop)
    }
}

impl From<State> for Snapshot {
    fn from(state: State) -> Self {
        Self { meta: state.meta, snapshot: state.table }
    }
}

impl From<Snapshot> for State {
    fn from(snapshot: Snapshot) -> Self {
        Self { meta: snapshot.meta, table: snapshot.snapshot }
    }
}

#[derive(Clone)]
pub struct Machine(Arc<Mutex<State>>);

impl Machine {
    pub fn open() -> io::Result<Self> {
        Ok(Self(Arc::new(Mutex::new(State::load()?.unwrap_or_default()))))
    }

    pub async fn propose(&self, operation: Operation) -> Command {
        self.0.lock().await.table.propose(operation)
    }
}

impl RaftSnapshotBuilder<Types> for Machine {
    type SnapshotData = Table;

    async fn build_snapshot(&mut self) -> io::Result<Snapshot> {
        let state = self.0.lock().await;
        state.save()?;
        Ok(state.clone().into())
    }
}

impl RaftStateMachine<Types> for Machine {
    type SnapshotData = Table;
    type SnapshotBuilder = Self;

    async fn applied_state(
        &mut self,
    ) -> io::Result<(Option<LogIdOf<Types>>, StoredMembershipOf<Types>)> {
        let meta = &self.0.lock().await.meta;
        Ok((meta.last_log_id, meta.last_membership.clone()))
    }

    async fn apply<S>(&mut self, mut entries: S) -> io::Result<()>
    where
        S: Stream<Item = io::Result<EntryResponder<Types>>> + Unpin + Send,
    {
        while let Some((entry, responder)) = entries.try_next().await? {
            let State { meta, table } = &mut *self.0.lock().await;
            meta.last_log_id = Some(entry.log_id);
            let outcome = match entry.payload {
                EntryPayload::Normal(command) => table.apply(command),
                EntryPayload::Membership(members) => {
                    meta.last_membership =
                        StoredMembershipOf::<Types>::new(meta.last_log_id, members);
                    None
                }
                EntryPayload::Blank => None,
            };
            if let Some(responder) = responder {
                responder.send(outcome);
            }
        }
        Ok(())
    }

    async fn get_snapshot_builder(&mut self) -> Self {
        self.clone()
    }

    async fn install_snapshot(
        &mut self,
        meta: &SnapshotMetaOf<Types>,
        table: Table,
    ) -> io::Result<()> {
        let mut state = self.0.lock().await;
        *state = State { meta: meta.clone(), table };
        state.save()
    }

    async fn get_current_snapshot(&mut self) -> io::Result<Option<Snapshot>> {
        Ok(State::load()?.map(Snapshot::from))
    }
}
