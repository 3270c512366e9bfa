//! Runs one case: supervises the workers, injects the faults, and records what happens.

mod checks;
mod claims;
mod continuation;
mod duplicates;
mod faults;
mod halts;
mod idle;
mod invariants;
mod output;
mod recovery;
mod rejections;
mod shutdown;
mod start_order;
mod starts;
mod surveys;
mod traffic;
mod watch;
mod workers;

pub(crate) use checks::Mode;
pub(super) use continuation::Continuation;
pub(crate) use halts::Halt;
pub(crate) use start_order::StartOrder;
pub(crate) use workers::Worker;

use super::case::{Case, Fault};
use super::history::{Entry, History};
use crate::application_test::checking::outcome::Outcome;
use crate::application_test::description::application::{Application, SHARED_DIRECTORY, failure};
use crate::application_test::description::config::APP_FILE;
use crate::application_test::observation::claims::Norm;
use crate::campaign::injector::Injector;
use crate::campaign::workload::MAX_ENTRIES;
use crate::virtual_time::machines::{Activity, Machines};
use locklab_contract::time::Time;
use locklab_driver::RealError;
use locklab_driver::environment::Notice;
use locklab_virtual_time::ProcessId;
use starts::Start;
use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

/// The number of bytes that are kept from the end of a command's output.
const MAX_OUTPUT: usize = 16 << 10;

/// How long workers that send nothing may run before the snapshot.
const LOAD_TIME: Duration = Duration::from_millis(900);

/// How long one worker's first packet is held back while the others load.
const MAX_HOLD: Duration = Duration::from_millis(50);

/// How many entries from the end of the warm-up every run gets a copy of.
const WARM_UP_ENTRIES: usize = 2_000;

pub(crate) struct Driver<'a> {
    application: &'a Application,
    pub(crate) machines: Machines,
    pub(crate) history: History,
    case: Case,
    /// Claims are followed only once a survey has shown what they are.
    pub(crate) norm: Option<Arc<Norm>>,
    /// The faults of the case that are still to come.
    armed: Vec<Fault>,
    /// Those that have begun, but wait for their worker to read its clock.
    watching: Vec<Fault>,
    injector: Injector,
    /// The running setup command or check.
    command: Option<(ProcessId, Outcome)>,
    /// The reply to a built-in check, and whether it is complete.
    reply: (Vec<u8>, bool),
    /// The steps of graceful stops that are still to come.
    shutdowns: Vec<shutdown::Timer>,
    /// The workers that have tried to send something, before the snapshot.
    loaded: BTreeSet<usize>,
    /// The workers that are halted for an experiment.
    halted: Vec<usize>,
    /// Those of them that run for the current check, because it asks them.
    serving: BTreeSet<usize>,
    refusal: halts::Refusal,
    /// The slot of a worker that the last check has asked in vain.
    silent_worker: Option<usize>,
    leaders: Vec<usize>,
    /// How the next command on the machine of the checks starts.
    next_command: Start,
    /// Whether the servers are paused for lack of clients, and when a check last needed them.
    are_servers_idle: bool,
    last_check: Time,
    /// Whether a worker has changed what the checks read, since the last check of the watched invariants.
    has_unchecked_write: bool,
    /// The engine's steps until the first fault.
    steps_before_faults: u64,
    lines: output::Lines,
}

impl<'a> Driver<'a> {
    pub(crate) fn new(application: &'a Application, machines: Machines, history: History) -> Self {
        Self {
            application,
            leaders: machines.leaders(),
            machines,
            history,
            case: Case::default(),
            norm: None,
            armed: Vec::new(),
            watching: Vec::new(),
            injector: faults::injector(application, 0),
            command: None,
            reply: Default::default(),
            shutdowns: Vec::new(),
            loaded: BTreeSet::new(),
            halted: Vec::new(),
            serving: BTreeSet::new(),
            refusal: halts::Refusal::Nothing,
            silent_worker: None,
            next_command: Start::Aligned,
            are_servers_idle: false,
            last_check: Time::ZERO,
            has_unchecked_write: false,
            steps_before_faults: 0,
            lines: output::Lines::default(),
        }
    }

    /// Runs the setup command, and then the workers until they first try to reach another node.
    /// Their runtimes are then loaded, and all their messages are still to come.
    pub(crate) fn load(&mut self, warm_up: Duration) -> Result<(), RealError> {
        let file = &self.application.file;
        self.create_directory(Path::new(SHARED_DIRECTORY))?;
        for step in &file.setup.0 {
            let operator = self.operator();
            self.application.install(step.context(), self.machines.world(), operator)?;
            let outcome = self.execute_in(&step.command, step.context())?;
            if !outcome.is_success() {
                let name = step.name.as_ref().map(|it| format!(" at {it:?}")).unwrap_or_default();
                let why = format!("`setup` in {APP_FILE} failed{name}: {}", outcome.describe());
                return Err(failure("set up the application", why));
            }
        }
        self.machines.control().start_run();
        let (count, mut workers) = (
            self.application.initial_workers,
            vec![Worker::default(); self.application.workers.len()],
        );
        workers[count..].iter_mut().for_each(|successor| successor.is_absent = true);
        let History { verdicts, commands, .. } = std::mem::take(&mut self.history);
        self.history = History { workers, verdicts, commands, ..History::default() };
        (0..count).for_each(|worker| self.hold_back(worker));
        let mut end = Time::ZERO + LOAD_TIME;
        while self.now() < end && self.loaded.len() < count {
            self.tick(end.min(self.now() + Duration::from_millis(1)))?;
            if !self.loaded.is_empty() {
                end = end.min(self.now() + MAX_HOLD);
            }
        }
        (0..count).for_each(|worker| self.machines.control().lift_rules(worker as u64));
        self.advance(Time::ZERO + file.warm_up.unwrap_or(warm_up))?;
        self.record_backlog();
        self.history.log.drain(..self.history.log.len().saturating_sub(WARM_UP_ENTRIES));
        self.history.recorder.keep_last(WARM_UP_ENTRIES);
        Ok(())
    }

    fn create_directory(&self, path: &Path) -> Result<(), RealError> {
        std::fs::create_dir_all(self.machines.host_path(path))
            .map_err(RealError::io("create a directory"))
    }

    pub(crate) fn now(&self) -> Time {
        self.machines.now()
    }

    fn record(&mut self, entry: Entry) {
        self.history.log.push((self.now(), entry));
    }

    fn advance(&mut self, until: Time) -> Result<(), RealError> {
        while self.now() < until {
            self.tick(until)?;
        }
        Ok(())
    }

    /// Runs until something happens, at most until `deadline`.
    fn tick(&mut self, deadline: Time) -> Result<(), RealError> {
        self.fire_timers()?;
        self.start_workers()?;
        self.advance_start_order()?;
        self.enforce_halts();
        self.update_idle_servers();
        let timers = self.next_change().into_iter().chain(self.next_start());
        let timers = timers.chain(self.next_idle_change()).chain(self.next_health_check());
        match self.machines.next(timers.fold(deadline, Time::min))? {
            Some(Activity::Message(delivery)) => self.message(&delivery),
            Some(Activity::Output { process, bytes, is_stderr }) => match &mut self.command {
                Some((own, outcome)) if *own == process => {
                    append(&mut outcome.output, &bytes);
                    if is_stderr {
                        append(&mut outcome.stderr, &bytes)
                    } else {
                        outcome.stdout.extend(bytes)
                    }
                }
                _ => self.worker_output(process, &bytes)?,
            },
            Some(Activity::Exited(process, status)) => match &mut self.command {
                Some((own, outcome)) if *own == process => outcome.status = Some(status),
                _ => self.worker_exited(process, status),
            },
            Some(Activity::Reply(Some(bytes))) => self.reply.0.extend(bytes),
            Some(Activity::Reply(None)) => self.reply.1 = true,
            Some(Activity::ClockRead(slot)) => self.clock_read(slot),
            Some(Activity::Notice(Notice::ServerReady(slot))) => self.server_ready(slot),
            Some(Activity::Notice(Notice::Hits { fault, count })) => {
                self.loaded.insert(fault);
                self.injector.record_hits(fault, count);
            }
            Some(Activity::Notice(_)) | None => {}
        }
        self.note_leaders();
        let entries = self.history.log.len().saturating_sub(self.lines.recorded);
        if entries > MAX_ENTRIES { Err(self.too_costly()) } else { Ok(()) }
    }

    /// The error for a full log, with the worker that has filled most of it.
    fn too_costly(&self) -> RealError {
        let mut counts = BTreeMap::<_, usize>::new();
        self.history.messages().for_each(|it| *counts.entry(it.route.worker).or_default() += 1);
        let mut why = format!("it exceeded {MAX_ENTRIES} messages");
        if let Some((worker, _)) = counts.into_iter().max_by_key(|it| it.1) {
            let name = &self.application.workers[worker].0;
            why += &format!(", mostly {name}'s; make it poll less often");
        }
        failure("continue the run", why)
    }

    fn note_leaders(&mut self) {
        let leaders = self.machines.leaders();
        for slot in
            leaders.iter().filter(|it| !self.leaders.contains(it)).copied().collect::<Vec<_>>()
        {
            self.history.leader_changes += 1;
            self.record(Entry::Event(slot, "becomes the leader".to_owned()));
        }
        self.leaders = leaders;
    }
}

fn append(output: &mut Vec<u8>, bytes: &[u8]) {
    output.extend_from_slice(bytes);
    crate::secrets::cut(output, MAX_OUTPUT);
}
