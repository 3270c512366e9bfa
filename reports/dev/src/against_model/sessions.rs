//! Compares the models of four servers with session-scoped locks with the real servers.
//!
//! Sessions acquire locks, wait, give up, release and end, in random order. After each step both
//! sides must agree on the responses, the waiters, the holder of each lock, and whether its token
//! increased.
//!
//! Time plays no part. No lease expires, and a session counts as waiting only when the server
//! reports that, never because a response is late. A busy machine therefore only makes a run
//! slower.

mod etcd;
mod mariadb;
mod models;
mod postgres;
#[cfg(test)]
mod tests;
mod zookeeper;

use super::ServerProduct;
use locklab_contract::id::LockId;
use locklab_driver::RealError;
use locklab_protocols::locks::database_session::DatabaseLockKind;
use locklab_real::Site;
use locklab_real::single_server::SingleServer;
use locklab_real::supervision::clocks::Epoch;
use locklab_sim::rng::SimRng;
use models::{DatabaseModel, SessionModel, TableModel};
use std::collections::BTreeMap;
use std::net::{Ipv4Addr, TcpStream};
use std::time::Duration;
use std::{fmt, io};

/// The number of sessions, of locks, and of steps in a run.
const SESSIONS: usize = 5;
const LOCKS: usize = 3;
const STEPS: usize = 40;

/// So long an answer may take.
const PATIENCE: Duration = Duration::from_secs(60);

/// A step of a session.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum SessionStep {
    Lock(LockId),
    Unlock(LockId),
    /// It waits no longer for this lock.
    Cancel(LockId),
    /// It ends, and another one takes its place.
    End,
}

impl fmt::Display for SessionStep {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Lock(lock) => write!(f, "locks {lock}"),
            Self::Unlock(lock) => write!(f, "unlocks {lock}"),
            Self::Cancel(lock) => write!(f, "waits no longer for {lock}"),
            Self::End => write!(f, "ends"),
        }
    }
}

/// An answer to a session, in words that all servers share.
#[derive(Clone, PartialEq, Eq, Debug)]
enum SessionAnswer {
    /// It has the lock; with a token, if the server gives any.
    Granted(Option<u64>),
    Released,
    NotHeld,
    Cancelled,
    Deadlocked,
    /// Anything else, as it was said.
    Other(String),
}

/// The answers that one step brings about, by the sessions that hear them.
type Answers = BTreeMap<usize, SessionAnswer>;

/// A session of a real server. The `observer` is another one, which never takes a lock.
trait RealSession: Sized {
    /// True if the server spares a session in a deadlock because it was the victim of an earlier one. No model does, so
    /// such a session ends with the next step.
    const SPARES_VICTIMS: bool = false;

    fn open(port: u16) -> io::Result<Self>;

    /// Returns the number by which the server knows it.
    fn id(&self) -> u64;

    /// Asks for a lock, and does not wait for the answer.
    fn lock(&mut self, lock: LockId) -> io::Result<()>;

    /// Returns the answer to that; `None` if the server has it wait for another session.
    fn outcome(&mut self, lock: LockId, observer: &mut Self) -> io::Result<Option<SessionAnswer>>;

    fn unlock(&mut self, lock: LockId) -> io::Result<SessionAnswer>;

    /// Gives up waiting, and returns when it has left the queue.
    fn cancel(&mut self, lock: LockId, observer: &mut Self) -> io::Result<SessionAnswer>;

    /// Ends it, and returns when the server has freed its locks.
    fn end(self, observer: &mut Self) -> io::Result<()>;

    /// Asks the server for the number of the session that holds a lock.
    fn holder(&mut self, lock: LockId) -> io::Result<Option<u64>>;
}

/// Plays the run of a number on the server at a port and on a model. Returns the number of steps, and the difference.
type Play = fn(u16, &mut dyn SessionModel, u64) -> io::Result<(u64, Option<String>)>;

/// A real server with sessions that is asked what its model is asked.
#[derive(Debug)]
pub(crate) struct RealSessionServer {
    server: SingleServer,
    /// The lock of a database that is its model; `None` if that is the lock table of a replicated log.
    kind: Option<DatabaseLockKind>,
    play: Play,
    /// The name of the product.
    pub product: &'static str,
    /// The number of steps that both took.
    pub steps: u64,
}

impl RealSessionServer {
    /// Starts a server of this product.
    ///
    /// # Errors
    ///
    /// If the product has no sessions, or the server does not start.
    pub(crate) fn start(site: &Site, product: ServerProduct) -> Result<Self, RealError> {
        use DatabaseLockKind::{MySql, Postgres};
        let name = product.recipe();
        let failed = |how: String| RealError::Server { name: name.to_owned(), how };
        let (product, kind, play): (_, _, Play) = match product {
            ServerProduct::Postgres => ("PostgreSQL", Some(Postgres), play::<postgres::PgSession>),
            ServerProduct::MariaDb => ("MariaDB", Some(MySql), play::<mariadb::MariaDbSession>),
            ServerProduct::Etcd => ("etcd", None, play::<etcd::EtcdSession>),
            ServerProduct::ZooKeeper => ("ZooKeeper", None, play::<zookeeper::ZooKeeperSession>),
            ServerProduct::Redis => return Err(failed("has no model with sessions".to_owned())),
        };
        Ok(Self { server: SingleServer::start(site, name, false)?, kind, play, product, steps: 0 })
    }

    /// Ends it.
    pub(crate) fn end(self) {
        self.server.end();
    }

    /// Does the same to both, as chance of this number has it. Returns the first difference, if there is one.
    ///
    /// # Errors
    ///
    /// If the server cannot be asked.
    pub(crate) fn play(&mut self, number: u64) -> Result<Option<String>, RealError> {
        self.play_beside(self.model().as_mut(), number)
    }

    fn model(&self) -> Box<dyn SessionModel> {
        match self.kind {
            Some(kind) => Box::new(DatabaseModel::new(kind)),
            None => Box::new(TableModel::new()),
        }
    }

    fn play_beside(
        &mut self,
        model: &mut dyn SessionModel,
        number: u64,
    ) -> Result<Option<String>, RealError> {
        let port = self.server.port()?;
        let (steps, difference) = (self.play)(port, model, number).map_err(|error| {
            let how = format!("cannot be asked in run {number}: {error}");
            RealError::Server { name: self.server.name().to_owned(), how }
        })?;
        self.steps += steps;
        Ok(difference)
    }
}

fn play<S: RealSession>(
    port: u16,
    model: &mut dyn SessionModel,
    number: u64,
) -> io::Result<(u64, Option<String>)> {
    let mut rng = SimRng::new(number, &"sessions of a server");
    let mut run = SessionRun::<S>::begin(port)?;
    let (mut steps, mut difference) = (0, None);
    while steps < STEPS && difference.is_none() {
        let Some((session, step)) = run.draw(&mut rng, model) else { continue };
        steps += 1;
        let real = run.take(session, step)?;
        let expected = model.take(session, step, &real);
        let what = run.other_answer(&expected, &real).or(run.other_holder(model)?);
        difference = what.map(|what| format!("step {steps}, session {session} {step}: {what}"));
    }
    // The next run finds no lock of this one.
    run.sessions.into_iter().try_for_each(|session| session.end(&mut run.observer))?;
    Ok((steps as u64, difference))
}

/// The real sessions of a run.
struct SessionRun<S> {
    port: u16,
    observer: S,
    sessions: Vec<S>,
    /// The lock for which a session waits.
    waits: BTreeMap<usize, LockId>,
    /// The last token of each lock: that of the model, and the real one.
    tokens: BTreeMap<LockId, (u64, u64)>,
    /// The session that was the victim of a deadlock in the last step.
    victim: Option<usize>,
}

impl<S: RealSession> SessionRun<S> {
    fn begin(port: u16) -> io::Result<Self> {
        let sessions = (0..SESSIONS).map(|_| S::open(port)).collect::<io::Result<_>>()?;
        let observer = S::open(port)?;
        Ok(Self {
            port,
            observer,
            sessions,
            waits: BTreeMap::new(),
            tokens: BTreeMap::new(),
            victim: None,
        })
    }

    /// Draws a session and its step; `None` if it goes on waiting.
    fn draw(&self, rng: &mut SimRng, model: &dyn SessionModel) -> Option<(usize, SessionStep)> {
        if let Some(victim) = self.victim.filter(|_| S::SPARES_VICTIMS) {
            return Some((victim, SessionStep::End));
        }
        let session = rng.below(SESSIONS as u64) as usize;
        let lock = LockId::at(rng.below(LOCKS as u64) as usize);
        let holds = model.holder(lock) == Some(session);
        let step = match (self.waits.get(&session), rng.below(20)) {
            (_, 0) => SessionStep::End,
            (Some(awaited), 1..3) => SessionStep::Cancel(*awaited),
            (Some(_), _) => return None,
            (None, 1..6) if model.is_reentrant() => SessionStep::Lock(lock),
            (None, 1..16) if !holds => SessionStep::Lock(lock),
            (None, _) => SessionStep::Unlock(lock),
        };
        Some((session, step))
    }

    /// Takes a step, and returns when each session is answered or known to wait.
    fn take(&mut self, session: usize, step: SessionStep) -> io::Result<Answers> {
        let mut answers = Answers::new();
        let (own, observer) = (&mut self.sessions[session], &mut self.observer);
        self.waits.remove(&session);
        match step {
            SessionStep::Lock(lock) => {
                own.lock(lock)?;
                self.waits.insert(session, lock);
                answers.extend(own.outcome(lock, observer)?.map(|answer| (session, answer)));
            }
            SessionStep::Unlock(lock) => _ = answers.insert(session, own.unlock(lock)?),
            SessionStep::Cancel(lock) => _ = answers.insert(session, own.cancel(lock, observer)?),
            SessionStep::End => std::mem::replace(own, S::open(self.port)?).end(observer)?,
        }
        for (&other, &lock) in self.waits.iter().filter(|(other, _)| **other != session) {
            let answer = self.sessions[other].outcome(lock, observer)?;
            answers.extend(answer.map(|answer| (other, answer)));
        }
        self.victim =
            (answers.get(&session) == Some(&SessionAnswer::Deadlocked)).then_some(session);
        Ok(answers)
    }

    /// Takes in the answers to a step, and tells of the first that differs. Of tokens only the order counts.
    fn other_answer(&mut self, expected: &Answers, real: &Answers) -> Option<String> {
        use SessionAnswer::Granted;
        let said = |answer: Option<&SessionAnswer>| {
            answer.map_or("nothing".to_owned(), |it| format!("{it:?}"))
        };
        (0..SESSIONS).find_map(|session| {
            let (expected, real) = (expected.get(&session), real.get(&session));
            let awaited = real.and_then(|_| self.waits.remove(&session));
            if let (Some(Granted(Some(ours))), Some(Granted(Some(theirs))), Some(lock)) =
                (expected, real, awaited)
            {
                let (our_last, their_last) = self.tokens.insert(lock, (*ours, *theirs))?;
                return (ours.cmp(&our_last) != theirs.cmp(&their_last)).then(|| {
                    format!(
                        "the token of {lock} goes from {our_last} to {ours} in the model, \
                         and from {their_last} to {theirs} on the server"
                    )
                });
            }
            (expected != real).then(|| {
                let (expected, real) = (said(expected), said(real));
                format!("to session {session} the model says {expected}, and the server {real}")
            })
        })
    }

    /// Tells of the first lock that has another holder than in the model.
    fn other_holder(&mut self, model: &dyn SessionModel) -> io::Result<Option<String>> {
        for lock in (0..LOCKS).map(LockId::at) {
            let expected = model.holder(lock).map(|session| self.sessions[session].id());
            let real = self.observer.holder(lock)?;
            if expected != real {
                let [expected, real] = [expected, real].map(|id| self.name(id));
                return Ok(Some(format!(
                    "{lock} is held by {expected} in the model, and by {real} on the server"
                )));
            }
        }
        Ok(None)
    }

    fn name(&self, id: Option<u64>) -> String {
        match id.map(|id| self.sessions.iter().position(|session| session.id() == id)) {
            None => "nobody".to_owned(),
            Some(None) => "a session that has ended".to_owned(),
            Some(Some(session)) => format!("session {session}"),
        }
    }
}

fn connect(port: u16) -> io::Result<TcpStream> {
    let stream = TcpStream::connect((Ipv4Addr::LOCALHOST, port))?;
    stream.set_nodelay(true)?;
    stream.set_read_timeout(Some(PATIENCE))?;
    Ok(stream)
}

/// Returns true if there is something to read.
fn has_answer(stream: &TcpStream) -> io::Result<bool> {
    stream.set_nonblocking(true)?;
    let peeked = stream.peek(&mut [0]);
    stream.set_nonblocking(false)?;
    match peeked {
        Err(error) if error.kind() == io::ErrorKind::WouldBlock => Ok(false),
        other => other.map(|_| true),
    }
}

/// Asks again and again until something is so.
fn until(what: &str, mut is_so: impl FnMut() -> io::Result<bool>) -> io::Result<()> {
    let begun = Epoch::now();
    while !is_so()? {
        if begun.elapsed() > PATIENCE {
            return Err(io::Error::other(format!("it takes more than a minute until {what}")));
        }
        std::thread::sleep(Duration::from_millis(1));
    }
    Ok(())
}

fn readable(bytes: &[u8]) -> String {
    String::from_utf8_lossy(bytes).replace('\0', " ")
}
