//! The environment of the checks: real servers, and adapters with one request at a time.

use super::outcome::Outcome;
use crate::RealError;
use crate::adapter::Adapter;
use crate::adapter_process::{AdapterProcess, HeardLines, last_words};
use crate::line_protocol::{
    AdapterDescription, AdapterEvent, AdapterLine, AdapterMessage, AdapterOperation,
    AdapterRequest, AdapterResult, AdapterSettings, LINE_PROTOCOL, ReleaseOutcome,
};
use crate::proxy::Proxy;
use crate::recipe::Recipe;
use crate::servers::{RunFolders, Servers};
use crate::supervision::clocks::Epoch;
use locklab_protocols::id::{ClientId, NodeId, ServerId};
use locklab_sim::aim::NodeSet;
use locklab_sim::fault::ResetEnds;
use std::fs::File;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

/// The maximum number of adapters that run at once.
const PLACES: usize = 3;

/// The time that an adapter may take for its start.
const STARTS_WITHIN: Duration = Duration::from_secs(30);

/// Real servers, and room for adapters.
pub(super) struct TestEnvironment<'a> {
    pub(super) adapter: &'a Adapter,
    folders: &'a RunFolders,
    pub(super) lease: Duration,
    proxy: Arc<Proxy>,
    servers: Servers,
    places: usize,
    /// The number of the attempt. Each has locks of its own, for another one may have left its own behind.
    attempt: usize,
    /// The adapter's description of itself.
    pub(super) abilities: AdapterDescription,
    /// The tokens of all grants of this attempt, in their order.
    pub(super) tokens: Vec<Option<u64>>,
}

/// One adapter that is checked.
pub(super) struct AdapterUnderTest {
    pub(super) process: AdapterProcess,
    /// Where its standard error goes.
    log: PathBuf,
    slot: usize,
    /// The lock that nearly all checks are about.
    pub(super) lock: String,
    /// Another one.
    pub(super) other_lock: String,
    requests: u64,
    /// The open request, and when it was made.
    open: Option<(u64, Epoch)>,
    /// It said that the lock is lost, by itself.
    pub(super) lost: bool,
}

/// The result of a request, and how long it took; or why nothing can be said of it.
pub(super) type Answered = Result<(AdapterResult, Duration), Outcome>;

impl<'a> TestEnvironment<'a> {
    pub(super) fn new(
        (adapter, recipe): (&'a Adapter, &Recipe),
        folders: &'a RunFolders,
        lease: Duration,
    ) -> Result<Self, RealError> {
        let servers = recipe.each().count();
        let nodes: Vec<NodeId> = (0..servers)
            .map(|slot| ServerId::at(slot).into())
            .chain((0..PLACES).map(|index| ClientId::at(index).into()))
            .chain([NodeId::Storage])
            .collect();
        let proxy = Proxy::start(&nodes, 1, 1).map_err(RealError::io("start a proxy"))?;
        let proxy = Arc::new(proxy);
        let servers = Servers::start(recipe, folders, &proxy)?;
        Ok(Self {
            adapter,
            folders,
            lease,
            proxy,
            servers,
            places: 0,
            attempt: 0,
            abilities: AdapterDescription::default(),
            tokens: Vec::new(),
        })
    }

    /// Starts an adapter, and waits until it is ready.
    pub(super) fn adapter(&mut self) -> Result<AdapterUnderTest, Outcome> {
        let refused = |what: &str, error: &dyn std::fmt::Display| {
            Outcome::Offence(format!("cannot {what}: {error}"))
        };
        let client = self.places % PLACES;
        self.places += 1;
        let slot = self.servers.all.len() + client;
        let log = self.folders.folder.join(format!("adapter-{}.log", self.places));
        let errors = File::create(&log).map_err(|error| refused("write a log", &error))?;
        let words = &self.adapter.about.command;
        let variables = self.folders.variables();
        let variables: Vec<_> =
            variables.iter().map(|(name, path)| (*name, path.as_path())).collect();
        let process = AdapterProcess::start(words, &self.folders.adapter, &variables, errors);
        let process =
            process.map_err(|error| refused(&format!("start `{}`", words.join(" ")), &error))?;
        self.folders.watch(process.control.id());
        let lock = |number: usize| format!("L{}", 2 * self.attempt + number);
        let (lock, other_lock) = (lock(1), lock(2));
        let locks = vec![lock.clone(), other_lock.clone()];
        let mut adapter = AdapterUnderTest {
            process,
            log,
            slot,
            lock,
            other_lock,
            requests: 0,
            open: None,
            lost: false,
        };
        let endpoints =
            self.servers.endpoints(slot).map_err(|error| refused("open a port", &error))?;
        let settings = AdapterSettings {
            version: LINE_PROTOCOL,
            client: u32::try_from(client + 1).unwrap_or(1),
            life: u32::try_from(self.places).unwrap_or(1),
            locks,
            lease_ms: u64::try_from(self.lease.as_millis()).unwrap_or(u64::MAX),
            endpoints,
            options: self.adapter.about.options.clone(),
        };
        match adapter.ask(AdapterOperation::Init(settings), STARTS_WITHIN)? {
            (AdapterResult::Ready(abilities), _) => self.abilities = abilities,
            (AdapterResult::Failed { why }, _) => {
                return Err(Outcome::Offence(format!("it cannot start: {why}")));
            }
            (other, _) => {
                return Err(Outcome::Offence(format!(
                    "{} is not a valid response to `init`",
                    text(&other)
                )));
            }
        }
        match adapter.lost {
            true => {
                Err(Outcome::Offence("it sent `lost` for a lock that it never held".to_owned()))
            }
            false => Ok(adapter),
        }
    }

    /// An adapter that was granted the lock.
    pub(super) fn holder(&mut self) -> Result<AdapterUnderTest, Outcome> {
        let mut adapter = self.adapter()?;
        self.acquire(&mut adapter, self.lease * 4, true)?;
        Ok(adapter)
    }

    /// Asks for the lock. If it `must` be granted, anything else is a failure.
    pub(super) fn acquire(
        &mut self,
        adapter: &mut AdapterUnderTest,
        wait: Duration,
        must: bool,
    ) -> Answered {
        let wait_ms = u64::try_from(wait.as_millis()).unwrap_or(u64::MAX);
        let asks = AdapterOperation::Acquire { lock: adapter.lock.clone(), wait_ms };
        let (result, time) =
            adapter.ask(asks, wait * 2 + self.lease * 2 + Duration::from_secs(2))?;
        match &result {
            AdapterResult::Granted { token, .. } => {
                self.tokens.push(*token);
            }
            AdapterResult::Refused { why, .. } if must => {
                let why = why.as_deref().unwrap_or("no reason was given");
                return Err(Outcome::Failed(format!("a free lock was refused: {why}")));
            }
            AdapterResult::Refused { .. } => {}
            other => {
                return Err(Outcome::Offence(format!(
                    "{} is not a valid response to `acquire`",
                    text(other)
                )));
            }
        }
        Ok((result, time))
    }

    /// Breaks all connections of an adapter.
    pub(super) fn reset(&self, adapter: &AdapterUnderTest) {
        let nodes = self.servers.all.len() + PLACES + 1;
        let only = |member: &dyn Fn(usize) -> bool| NodeSet::new((0..nodes).map(member));
        let servers = self.servers.all.len();
        self.proxy.reset(
            0,
            &only(&|slot| slot == adapter.slot),
            &only(&|slot| slot < servers),
            ResetEnds::Both,
        );
    }

    /// Starts a new attempt, with unused locks.
    pub(super) fn begin(&mut self, lease: Duration) {
        self.lease = lease;
        self.attempt += 1;
        self.tokens.clear();
    }

    pub(super) fn end(self) {
        self.servers.end();
    }
}

impl AdapterUnderTest {
    /// Sends a request, and waits for the response.
    pub(super) fn ask(&mut self, operation: AdapterOperation, patience: Duration) -> Answered {
        let name = operation.name();
        self.begin(operation);
        let heard = self.answer(patience)?;
        heard.ok_or_else(|| {
            let patience = patience.as_secs_f32();
            Outcome::Offence(format!(
                "it did not answer `{name}` within {patience:.1} s; is its output flushed after each line?"
            ))
        })
    }

    /// Sends a request.
    pub(super) fn begin(&mut self, operation: AdapterOperation) {
        self.requests += 1;
        self.open = Some((self.requests, Epoch::now()));
        self.process.ask(&AdapterRequest { id: self.requests, operation });
    }

    /// Waits for the answer to the open request; `None` if none comes in this time.
    pub(super) fn answer(
        &mut self,
        patience: Duration,
    ) -> Result<Option<(AdapterResult, Duration)>, Outcome> {
        let begun = Epoch::now();
        let mut found = None;
        loop {
            let HeardLines { lines, offence, over, .. } = self.process.hear::<AdapterLine>();
            for line in lines {
                match line {
                    AdapterLine::Notice(AdapterMessage { lock, .. })
                        if lock != self.lock && lock != self.other_lock =>
                    {
                        return Err(Outcome::Offence(format!(
                            "it sent an event for the unknown lock `{lock}`"
                        )));
                    }
                    AdapterLine::Notice(AdapterMessage { event: AdapterEvent::Lost, .. }) => {
                        self.lost = true;
                    }
                    AdapterLine::Notice(_) => {}
                    AdapterLine::Answer(answer) => match self.open.take() {
                        Some((id, asked)) if id == answer.id => {
                            self.lost &= !matches!(answer.result, AdapterResult::Granted { .. });
                            found = Some((answer.result, asked.elapsed()));
                        }
                        _ => {
                            let said = "which is not pending";
                            return Err(Outcome::Offence(format!(
                                "it answered request {}, {said}",
                                answer.id
                            )));
                        }
                    },
                }
            }
            if let Some(offence) = offence {
                return Err(Outcome::Offence(offence));
            }
            if found.is_some() {
                return Ok(found);
            }
            if over {
                let how = self.process.end();
                let last: String =
                    last_words(&self.log).iter().map(|line| format!("\n  {line}")).collect();
                return Err(Outcome::Offence(format!("during the check, {how}{last}")));
            }
            if begun.elapsed() > patience {
                return Ok(None);
            }
            std::thread::sleep(Duration::from_millis(1));
        }
    }

    /// Whether it says that it holds the lock.
    pub(super) fn says_held(&mut self) -> Result<bool, Outcome> {
        let asks = AdapterOperation::Check { lock: self.lock.clone() };
        match self.ask(asks, Duration::from_secs(20))?.0 {
            AdapterResult::Held => Ok(true),
            AdapterResult::Lost | AdapterResult::Unknown { .. } => Ok(false),
            other => Err(Outcome::Offence(format!(
                "{} is not a valid response to `check`",
                text(&other)
            ))),
        }
    }

    /// Releases the lock, and returns the outcome.
    pub(super) fn releases(&mut self) -> Result<ReleaseOutcome, Outcome> {
        Ok(self.release_with_error()?.0)
    }

    /// Releases the lock, and returns the outcome and the library's error, if any.
    pub(super) fn release_with_error(
        &mut self,
    ) -> Result<(ReleaseOutcome, Option<String>), Outcome> {
        let asks = AdapterOperation::Release { lock: self.lock.clone() };
        match self.ask(asks, Duration::from_secs(20))?.0 {
            AdapterResult::Released { outcome, why } => Ok((outcome, why)),
            other => Err(Outcome::Offence(format!(
                "{} is not a valid response to `release`",
                text(&other)
            ))),
        }
    }
}

/// A result as the adapter wrote it.
fn text(result: &AdapterResult) -> String {
    serde_json::to_string(result).unwrap_or_default()
}
