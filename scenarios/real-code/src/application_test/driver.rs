//! Runs one case: supervises the workers, injects the faults, and records what happens.

mod checks;
mod faults;
mod idle;
mod invariants;
mod recovery;
mod shutdown;
mod starts;
mod surveys;
mod workers;

pub(super) use checks::Mode;

use super::application::{Application, SHARED_DIRECTORY, failure};
use super::case::{Case, Fault};
use super::config::APP_FILE;
use super::focus::Focus;
use super::outcome::{Outcome, Verdict, refusal};
use super::traffic::{Effect, Message, effect, reply_shape, request_shape};
use crate::RealError;
use crate::campaign::fault::Action;
use crate::campaign::injector::Injector;
use crate::campaign::workload::MAX_ENTRIES;
use crate::virtual_time::machines::{Activity, Machines};
use locklab_host::environment::Notice;
use locklab_protocols::time::Time;
use locklab_virtual_time::{ConnectionId, Delivery, NodeId, ProcessId};
use starts::Start;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;
use std::path::Path;
use std::time::Duration;
use workers::Worker;

/// The number of bytes that are kept from the end of a command's output.
const MAX_OUTPUT: usize = 16 << 10;

/// How long workers that send nothing may run before the snapshot.
const LOAD_TIME: Duration = Duration::from_millis(900);

/// How long one worker's first packet is held back while the others load.
const MAX_HOLD: Duration = Duration::from_millis(50);

/// How many entries from the end of the warm-up every run gets a copy of.
const WARM_UP_ENTRIES: usize = 2_000;

#[derive(Clone, Debug)]
pub(super) enum Entry {
    Message(Message),
    /// A line of a worker's output.
    Output(usize, String),
    /// What happened to the node in a slot.
    Fault(usize, String),
    Event(usize, String),
}

/// What has happened in a run.
#[derive(Clone, Debug, Default)]
pub(super) struct History {
    pub(super) log: Vec<(Time, Entry)>,
    pub(super) workers: Vec<Worker>,
    /// By the name of the check or assertion, with the time.
    pub(super) verdicts: BTreeMap<String, (Time, Verdict)>,
    pub(super) focus: Focus,
    /// The first server that has lost its data in a restart.
    pub(super) erased_server: Option<usize>,
    /// The pauses that late faults have turned out to be, by the time of their message.
    pub(super) pauses: BTreeMap<u64, Action>,
    /// When the run left its snapshot.
    pub(super) start: Time,
    /// The last number that the progress command printed.
    pub(super) progress: Option<f64>,
    /// When the last invariant first held at the end.
    pub(super) held_at: Time,
    /// Whether an invariant failed, and held a moment later.
    pub(super) has_flickered: bool,
    pub(super) end: Time,
    pub(super) hash: u64,
    pub(super) steps: u64,
    pub(super) effective_faults: usize,
    /// Whether a worker is still running or scheduled at the end.
    pub(super) has_work_left: bool,
    /// When the faults had ended, and the workers had been restarted.
    pub(super) healed: Time,
    /// When the final checks began.
    pub(super) checked_from: Option<Time>,
    /// When the invariants have run, if the case has no fault.
    pub(super) checks: Vec<RangeInclusive<Time>>,
    /// Whether some servers elect a leader.
    pub(super) has_leaders: bool,
    pub(super) leader_changes: u64,
    /// When a probe has moved the clocks ahead.
    pub(super) jumps: Vec<Time>,
    /// Why the probe ended before it had made and watched all its jumps.
    pub(super) probe_failure: Option<String>,
    /// How many commands have run on the machine of the checks.
    commands: u32,
    /// The last request on each connection.
    requests: BTreeMap<ConnectionId, String>,
}

impl History {
    pub(super) fn messages(&self) -> impl DoubleEndedIterator<Item = &Message> {
        self.log
            .iter()
            .filter_map(|(_, entry)| if let Entry::Message(it) = entry { Some(it) } else { None })
    }

    /// The name and state of a worker that has only ever failed, as have all with its command.
    pub(super) fn broken_worker<'a>(
        &self,
        application: &'a Application,
    ) -> Option<(&'a str, &Worker)> {
        let machines =
            || application.workers.iter().zip(&self.workers).filter(|(_, it)| !it.is_absent);
        let is_broken = |spec| {
            let mut alike = machines().filter(|((_, own), _)| *own == spec);
            alike.all(|(_, it)| it.successes == 0 && it.failures >= it.starts.clamp(1, 2))
        };
        machines().find(|((_, spec), _)| is_broken(*spec)).map(|((name, _), it)| (&**name, it))
    }

    pub(super) fn violation(&self, name: &str) -> Option<(Time, &str)> {
        match self.verdicts.get(name)? {
            (at, Verdict::Violated(reason)) => Some((*at, reason)),
            _ => None,
        }
    }
}

pub(super) struct Driver<'a> {
    application: &'a Application,
    pub(super) machines: Machines,
    pub(super) history: History,
    case: Case,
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
    leaders: Vec<usize>,
    /// How the next command on the machine of the checks starts.
    next_command: Start,
    /// Whether the servers are paused for lack of clients, and when a check last needed them.
    are_servers_idle: bool,
    last_check: Time,
}

impl<'a> Driver<'a> {
    pub(super) fn new(application: &'a Application, machines: Machines, history: History) -> Self {
        Self {
            application,
            leaders: machines.leaders(),
            machines,
            history,
            case: Case::default(),
            armed: Vec::new(),
            watching: Vec::new(),
            injector: faults::injector(application, 0),
            command: None,
            reply: Default::default(),
            shutdowns: Vec::new(),
            loaded: BTreeSet::new(),
            next_command: Start::Aligned,
            are_servers_idle: false,
            last_check: Time::ZERO,
        }
    }

    /// Runs the setup command, and then the workers until they first try to reach another node.
    /// Their runtimes are then loaded, and all their messages are still to come.
    pub(super) fn load(&mut self, warm_up: Duration) -> Result<(), RealError> {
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
        self.history.log.drain(..self.history.log.len().saturating_sub(WARM_UP_ENTRIES));
        Ok(())
    }

    fn create_directory(&self, path: &Path) -> Result<(), RealError> {
        std::fs::create_dir_all(self.machines.host_path(path))
            .map_err(RealError::io("create a directory"))
    }

    pub(super) fn now(&self) -> Time {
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
        self.update_idle_servers();
        let timers = self.next_change().into_iter().chain(self.next_start());
        let timers = timers.chain(self.next_idle_change());
        match self.machines.next(timers.fold(deadline, Time::min))? {
            Some(Activity::Message(delivery, text)) => self.message(&delivery, text),
            Some(Activity::Output { process, bytes, is_stderr }) => match &mut self.command {
                Some((own, outcome)) if *own == process => {
                    append(&mut outcome.output, &bytes);
                    if is_stderr {
                        append(&mut outcome.stderr, &bytes)
                    } else {
                        outcome.stdout.extend(bytes)
                    }
                }
                _ => self.worker_output(process, &bytes),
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
        if self.history.log.len() > MAX_ENTRIES { Err(self.too_costly()) } else { Ok(()) }
    }

    /// The error for a full log, with the worker that has filled most of it.
    fn too_costly(&self) -> RealError {
        let mut counts = BTreeMap::new();
        for (_, entry) in &self.history.log {
            let source = match entry {
                Entry::Output(worker, _) => (*worker, "lines of output; reduce its logging"),
                Entry::Message(it) => (it.worker, "messages; make it poll less often"),
                Entry::Fault(..) | Entry::Event(..) => continue,
            };
            *counts.entry(source).or_insert(0_usize) += 1;
        }
        let mut why = format!("it exceeded {MAX_ENTRIES} messages and lines of output");
        if let Some(((worker, what), _)) = counts.into_iter().max_by_key(|it| it.1) {
            why += &format!(", mostly {}'s {what}", self.application.workers[worker].0);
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

    fn message(&mut self, delivery: &Delivery, text: Option<String>) {
        let Delivery { connection, from, to, to_server: is_request, sent, .. } = *delivery;
        let (client, peer) = if is_request { (from.0, to.0) } else { (to.0, from.0) };
        let Some(worker) = client.checked_sub(self.application.slot(0)) else { return };
        if worker >= self.history.workers.len() {
            // The servers' own health checks run on the same machine, but not for long.
            let is_healthy = self.are_servers_running();
            if let Some((_, outcome)) = &mut self.command {
                self.history.focus.record(peer, is_request, &delivery.bytes);
                if !is_request {
                    *outcome.answers.entry(peer).or_insert(true) &=
                        refusal(&delivery.bytes).is_none();
                }
                if let Some(why) = refusal(&delivery.bytes).filter(|_| !is_request && is_healthy) {
                    let server = self.application.node_name(peer);
                    outcome.refusal = Some(format!("{server} answers: {why}"));
                }
            }
            return;
        }
        let Some(text) = text else { return };
        let request = self.history.requests.entry(connection).or_default();
        let (shape, effect) = match is_request {
            true => (request_shape(&text), effect(&text, "")),
            false => (reply_shape(request, &text), effect(request, &text)),
        };
        if is_request {
            request.clone_from(&text);
            let processes = self.history.workers[worker].processes.iter_mut();
            processes.for_each(|it| it.has_begun |= effect != Effect::Chatter);
        }
        if effect == Effect::Change {
            self.read_assertions(worker);
            self.note_handlers(worker);
        }
        let clock_reads = self.machines.world().wall_clock_reads(NodeId(client));
        self.record(Entry::Message(Message {
            connection,
            worker,
            peer,
            is_request,
            sent,
            text,
            shape,
            effect,
            clock_reads,
        }));
    }
}

fn append(output: &mut Vec<u8>, bytes: &[u8]) {
    output.extend_from_slice(bytes);
    crate::secrets::cut(output, MAX_OUTPUT);
}
