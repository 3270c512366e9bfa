//! The simulated servers, stepped by hand: a database, and the lock table of a replicated log.

use super::{Answers, SESSIONS, SessionAnswer, SessionStep};
use locklab_contract::contract::{Effect, Effects, Input, Node, Protocol};
use locklab_contract::id::{ClientId, Incarnation, LockId, NodeId, Owner, ServerId};
use locklab_protocols::locks::database_session::{
    ConnectionId, ConnectionRequest, DatabaseDisk, DatabaseLock, DatabaseLockKind, DatabaseMessage,
    DatabaseServer, SessionTimer, Statement, StatementResult,
};
use locklab_protocols::locks::raft::lock_table::{
    Answer, Consequence, LockTable, Operation, RaftRequest, Reply, Sequence, SessionId,
};
use locklab_protocols::locks::raft::log::Index;
use std::collections::BTreeMap;

/// A simulated server with its sessions open.
pub(super) trait SessionModel {
    /// Takes a step. Where the model leaves a choice to chance, it chooses as the `real` server did.
    fn take(&mut self, session: usize, step: SessionStep, real: &Answers) -> Answers;

    /// Returns the session that holds a lock.
    fn holder(&self, lock: LockId) -> Option<usize>;

    /// Returns true if the real server counts how often a session has taken a lock.
    fn is_reentrant(&self) -> bool;
}

/// The simulated database, and what it has answered.
pub(super) struct DatabaseModel {
    server: DatabaseServer,
    connections: BTreeMap<usize, ConnectionId>,
    requests: u64,
    /// The number of draws for which it waits.
    draws: usize,
    /// The look for a deadlock that it has put off.
    check: Option<SessionTimer>,
    answers: Answers,
}

impl DatabaseModel {
    pub(super) fn new(kind: DatabaseLockKind) -> Self {
        let server = DatabaseLock::with(kind).server(ServerId(1), &DatabaseDisk::default());
        let (connections, answers) = (BTreeMap::new(), Answers::new());
        let mut model = Self { server, connections, requests: 0, draws: 0, check: None, answers };
        model.step(Input::Started(Incarnation(1)));
        (0..SESSIONS).for_each(|session| model.open(session));
        model
    }

    fn step(&mut self, input: Input<DatabaseMessage, SessionTimer>) {
        let mut fx = Effects::<DatabaseServer>::default();
        self.server.step(input, &mut fx);
        for effect in fx.drain() {
            match effect {
                Effect::Send { to: NodeId::Client(to), body } => self.hear(to.index(), &body),
                Effect::Arm { timer: timer @ SessionTimer::DeadlockCheck(_), .. } => {
                    self.check = Some(timer);
                }
                Effect::Draw(_) => self.draws += 1,
                _ => {}
            }
        }
    }

    fn hear(&mut self, session: usize, message: &DatabaseMessage) {
        match message {
            DatabaseMessage::Accepted(_, id) => _ = self.connections.insert(session, *id),
            DatabaseMessage::Result(_, result) => {
                let answer = match result {
                    StatementResult::Locked(None) => SessionAnswer::Granted(None),
                    StatementResult::Unlocked(true) => SessionAnswer::Released,
                    StatementResult::Unlocked(false) => SessionAnswer::NotHeld,
                    StatementResult::TimedOut => SessionAnswer::Cancelled,
                    StatementResult::Deadlocked => SessionAnswer::Deadlocked,
                    other => SessionAnswer::Other(format!("{other:?}")),
                };
                self.answers.insert(session, answer);
            }
            _ => {}
        }
    }

    fn say(&mut self, session: usize, body: DatabaseMessage) {
        self.step(Input::Message { from: ClientId::at(session).into(), body });
    }

    fn open(&mut self, session: usize) {
        self.requests += 1;
        let request = ConnectionRequest { owner: owner(session), number: self.requests };
        self.say(session, DatabaseMessage::Connect(request));
    }

    fn execute(&mut self, session: usize, statement: Statement) {
        let id = self.connections[&session];
        self.say(session, DatabaseMessage::Execute(id, statement));
    }

    /// Returns the place of the waiter that the real server has answered, in the queue of the first lock that is free.
    fn chosen(&self, real: &Answers) -> Option<usize> {
        let (_, free) = self.server.locks().iter().find(|(_, lock)| lock.granted.is_empty())?;
        free.queue.iter().position(|waiter| real.contains_key(&waiter.owner.client.index()))
    }
}

impl SessionModel for DatabaseModel {
    fn take(&mut self, session: usize, step: SessionStep, real: &Answers) -> Answers {
        let id = self.connections[&session];
        match step {
            SessionStep::Lock(lock) => self.execute(session, Statement::Lock(lock)),
            SessionStep::Unlock(lock) => self.execute(session, Statement::Unlock(lock)),
            SessionStep::Cancel(_) => self.step(Input::Fired(SessionTimer::LockTimeout(id.number))),
            SessionStep::End => {
                self.say(session, DatabaseMessage::Terminate(id));
                self.open(session);
            }
        }
        if let Some(check) = self.check.take() {
            self.step(Input::Fired(check));
        }
        for _ in 0..std::mem::take(&mut self.draws) {
            self.step(Input::Drawn(self.chosen(real).unwrap_or(0) as u32));
        }
        std::mem::take(&mut self.answers)
    }

    fn holder(&self, lock: LockId) -> Option<usize> {
        self.server.locks().owners(lock).first().map(|owner| owner.client.index())
    }

    fn is_reentrant(&self) -> bool {
        true
    }
}

/// The lock table that stands for the keys of etcd and the nodes of ZooKeeper.
pub(super) struct TableModel {
    table: LockTable,
    entries: u64,
    /// The id of each session, and the number of its last command.
    sessions: BTreeMap<usize, (SessionId, Sequence)>,
}

impl TableModel {
    pub(super) fn new() -> Self {
        let mut model = Self { table: LockTable::default(), entries: 0, sessions: BTreeMap::new() };
        (0..SESSIONS).for_each(|session| model.open(session));
        model
    }

    fn open(&mut self, session: usize) {
        let (owner, attempt) = (owner(session), self.entries);
        self.apply(&Operation::OpenSession { owner, attempt, instead_of: None });
    }

    fn apply(&mut self, operation: &Operation) -> Answers {
        let (mut then, mut answers) = (Vec::new(), Answers::new());
        self.entries += 1;
        self.table.apply(Index(self.entries), operation, false, &mut then);
        for consequence in then {
            let Consequence::Answered(to, reply) = consequence else { continue };
            let answer = match reply {
                Reply::Opened { session, .. } => {
                    self.sessions.insert(to.client.index(), (session, Sequence::default()));
                    continue;
                }
                Reply::Answer { answer, .. } => match answer {
                    Answer::Queued => continue,
                    Answer::Granted { token } => SessionAnswer::Granted(Some(token.0)),
                    Answer::Released => SessionAnswer::Released,
                    Answer::NotHeld => SessionAnswer::NotHeld,
                    Answer::Cancelled => SessionAnswer::Cancelled,
                    other => SessionAnswer::Other(format!("{other:?}")),
                },
                other => SessionAnswer::Other(format!("{other:?}")),
            };
            answers.insert(to.client.index(), answer);
        }
        answers
    }
}

impl SessionModel for TableModel {
    fn take(&mut self, session: usize, step: SessionStep, _: &Answers) -> Answers {
        let (id, last) = self.sessions[&session];
        let request = match step {
            SessionStep::Lock(lock) => RaftRequest::Acquire { locks: lock.into(), wait: true },
            SessionStep::Unlock(lock) => RaftRequest::Release { lock },
            SessionStep::Cancel(_) => RaftRequest::Cancel { acquire: last },
            SessionStep::End => {
                let answers = self.apply(&Operation::CloseSession { session: id });
                self.open(session);
                return answers;
            }
        };
        let (owner, sequence) = (owner(session), Sequence(last.0 + 1));
        self.sessions.insert(session, (id, sequence));
        self.apply(&Operation::Command {
            owner,
            session: id,
            sequence,
            answered_below: last,
            request,
        })
    }

    fn holder(&self, lock: LockId) -> Option<usize> {
        self.table.owner(lock).map(|owner| owner.client.index())
    }

    /// Where a lock of these may be taken again, it is the client's library that counts.
    fn is_reentrant(&self) -> bool {
        false
    }
}

fn owner(session: usize) -> Owner {
    Owner::first(ClientId::at(session))
}
