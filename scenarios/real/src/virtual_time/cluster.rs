//! The life cycle of a recipe's servers in a world: prepare, start, set up, fail over.
//!
//! Nothing here blocks, because a server may restart in the middle of a run. The cluster advances
//! when it is given an event or polled.

use super::callers::Callers;
use super::checks::{Answer, Check, Checks, Purpose};
use super::engine_error;
use super::failover::Failover;
use super::layout::Layout;
use super::leader::Role;
use super::output::Log;
use locklab_contract::id::ServerId;
use locklab_contract::time::Time;
use locklab_driver::RealError;
use locklab_driver::environment::{Notice, OPERATOR_FAULT};
use locklab_virtual_time::{Event, ExitStatus, NodeId, ProcessId, World};
use std::sync::Arc;
use std::time::Duration;

/// The bounds of the interval between `ready` checks, which grows with the time since the start.
const MIN_READY_INTERVAL: Duration = Duration::from_millis(20);
const MAX_READY_INTERVAL: Duration = Duration::from_secs(1);

/// The delay before a wiped server is prepared again after a failure.
const PREPARE_RETRY_DELAY: Duration = Duration::from_secs(1);

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Phase {
    Down,
    /// This `prepare` command is running.
    Preparing {
        step: usize,
        process: ProcessId,
    },
    Starting {
        process: ProcessId,
        since: Time,
    },
    Ready {
        process: ProcessId,
    },
}

#[derive(Clone, Debug)]
struct Server {
    phase: Phase,
    is_prepared: bool,
    is_paused: bool,
    was_ever_ready: bool,
    /// The time of the next `ready` check, or of the next attempt to prepare.
    retry_at: Option<Time>,
    log: Log,
}

impl Server {
    fn is_running(&self) -> bool {
        matches!(self.phase, Phase::Ready { .. }) && !self.is_paused
    }
}

#[derive(Clone, Debug)]
struct Setup {
    slot: usize,
    process: ProcessId,
    status: Option<ExitStatus>,
    log: Log,
}

/// The servers of a world. A server's node id is its slot.
#[derive(Clone, Debug)]
pub(super) struct Cluster {
    layout: Arc<Layout>,
    servers: Vec<Server>,
    checks: Checks,
    /// One for each recipe that has a `leads` check. In others, the first server always leads.
    failover: Vec<Failover>,
    /// Known only in runs that report their traffic.
    pub(super) callers: Callers,
    /// Whether the servers have had the time to show their first leader in their traffic.
    pub(super) has_awaited_leader: bool,
    /// The latest `setup` command.
    setup: Option<Setup>,
}

impl Cluster {
    /// The nodes between the servers and `operator` are clients.
    pub(super) fn new(layout: Arc<Layout>, operator: NodeId) -> Self {
        let server = Server {
            phase: Phase::Down,
            is_prepared: false,
            is_paused: false,
            was_ever_ready: false,
            retry_at: None,
            log: Log::default(),
        };
        let failover = |group| Failover::new(&layout, group, layout.servers.len()..operator.0);
        Self {
            servers: vec![server; layout.servers.len()],
            failover: layout.groups.iter().filter_map(failover).collect(),
            callers: Callers::new(layout.servers.len()),
            has_awaited_leader: false,
            layout,
            checks: Checks::new(operator),
            setup: None,
        }
    }

    /// The first of the servers up to `last` that is not ready.
    pub(super) fn first_unready(&self, last: usize) -> Option<usize> {
        self.servers[..=last].iter().position(|it| !matches!(it.phase, Phase::Ready { .. }))
    }

    /// The slots of the leaders, in the recipes that have a `leads` check.
    pub(super) fn elected(&self) -> Vec<usize> {
        self.failover.iter().flat_map(|it| it.watch.last_known()).copied().collect()
    }

    pub(super) fn leaders(&self) -> Vec<ServerId> {
        let slots = self.elected().into_iter();
        slots.chain(self.failover.is_empty().then_some(0)).map(ServerId::at).collect()
    }

    /// Whether every server has answered whether it leads, and one does.
    pub(super) fn has_first_leader(&self) -> bool {
        let mut watches = self.failover.iter().map(|failover| &failover.watch);
        watches.all(|watch| watch.has_checked_all() && !watch.last_known().is_empty())
    }

    /// Looks for a new leader soon, because a fault began or ended.
    pub(super) fn expect_leader_change(&mut self, now: Time) {
        self.failover.iter_mut().for_each(|failover| failover.watch.hurry(now));
    }

    /// Records which directions between two slots are cut, after a link fault began or ended.
    pub(super) fn set_cuts(&mut self, world: &mut World, is_cut: impl Fn(usize, usize) -> bool) {
        for failover in &mut self.failover {
            failover.set_cuts(world, &self.layout, &is_cut);
        }
    }

    /// An error that names a server, with its first error and the end of its output.
    pub(super) fn error(&self, slot: usize, what: &str) -> RealError {
        self.error_with(slot, what, &self.servers[slot].log)
    }

    fn error_with(&self, slot: usize, what: &str, log: &Log) -> RealError {
        let tail: String = log.tail().iter().map(|line| format!("\n  {line}")).collect();
        let is_starting = !self.servers[slot].was_ever_ready;
        let saved = is_starting.then(|| log.save(&self.layout.server_name(slot))).flatten();
        let saved = saved.map(|path| format!("\n  its log is in {}", path.display()));
        let what = crate::secrets::mask_report(what);
        self.layout.server_error(slot, format!("{what}{tail}{}", saved.unwrap_or_default()))
    }

    /// Starts a server that is down, preparing its directory first if necessary.
    pub(super) fn start(&mut self, world: &mut World, slot: usize) -> Result<(), RealError> {
        let is_prepared =
            self.servers[slot].is_prepared || self.layout.reset_directory(world, slot)?;
        let first_step = if is_prepared { self.layout.servers[slot].prepare.len() } else { 0 };
        self.run_step(world, slot, first_step)
    }

    /// Runs the `prepare` command with this index, or the server itself after the last one.
    fn run_step(&mut self, world: &mut World, slot: usize, step: usize) -> Result<(), RealError> {
        let recipe = &self.layout.servers[slot];
        let prepare = recipe.prepare.get(step);
        if prepare.is_none() {
            self.layout.save_template(world, slot)?;
        }
        // What prepared a wiped disk again counts as durable, as it does before the run.
        if self.servers[slot].was_ever_ready && !self.servers[slot].is_prepared {
            world.sync_disk(NodeId(slot));
        }
        let command = self.layout.server_command(slot, prepare.unwrap_or(&recipe.start))?;
        let process = world.spawn(NodeId(slot), &command).map_err(engine_error)?;
        world.close_stdin(process);
        let server = &mut self.servers[slot];
        (server.is_prepared, server.log) = (prepare.is_none(), Log::default());
        (server.phase, server.retry_at) = match prepare {
            Some(_) => (Phase::Preparing { step, process }, None),
            None => {
                let since = world.now();
                (Phase::Starting { process, since }, Some(since + MIN_READY_INTERVAL))
            }
        };
        Ok(())
    }

    /// Starts a `setup` command on the node of its recipe's first server.
    pub(super) fn start_setup(
        &mut self,
        world: &mut World,
        slot: usize,
        words: &[String],
    ) -> Result<(), RealError> {
        let command = self.layout.server_command(slot, words)?;
        let process = world.spawn(NodeId(slot), &command).map_err(engine_error)?;
        world.close_stdin(process);
        self.setup = Some(Setup { slot, process, status: None, log: Log::default() });
        Ok(())
    }

    /// Whether the `setup` command has succeeded. It is an error if it has failed or is overdue.
    pub(super) fn is_set_up(&self, words: &[String], is_overdue: bool) -> Result<bool, RealError> {
        let Some(setup) = &self.setup else { return Ok(true) };
        let how = match setup.status {
            Some(status) if !status.success() => status.to_string(),
            None if is_overdue => "it does not end".to_owned(),
            status => return Ok(status.is_some()),
        };
        let what = format!("cannot be set up: `{}`: {how}", words.join(" "));
        Err(self.error_with(setup.slot, &what, &setup.log))
    }

    pub(super) fn set_paused(&mut self, now: Time, slot: usize, is_paused: bool) {
        self.servers[slot].is_paused = is_paused;
        self.expect_leader_change(now);
    }

    /// Records that a server's processes were killed.
    pub(super) fn killed(&mut self, now: Time, slot: usize) {
        (self.servers[slot].phase, self.servers[slot].retry_at) = (Phase::Down, None);
        self.set_paused(now, slot, false);
    }

    /// Makes the next start of a server begin with a fresh directory.
    pub(super) fn wipe(&mut self, slot: usize) {
        self.servers[slot].is_prepared = false;
    }

    pub(super) fn flush(
        &mut self,
        world: &mut World,
        slot: usize,
        fault: usize,
    ) -> Result<(), RealError> {
        let Some(flush) = &self.layout.servers[slot].flush else { return Ok(()) };
        let check = Check::new(slot, Purpose::Flush(fault));
        self.checks.start(world, &self.layout, check, flush)
    }

    pub(super) fn maintain(&mut self, world: &mut World, slot: usize) -> Result<(), RealError> {
        let Some(command) = &self.layout.recipe.maintenance else { return Ok(()) };
        self.checks.start(
            world,
            &self.layout,
            Check::new(slot, Purpose::Flush(OPERATOR_FAULT)),
            command,
        )
    }

    /// The slot and the log of the server that a process belongs to.
    pub(super) fn log_of(&mut self, process: ProcessId) -> Option<(usize, &mut Log)> {
        match self.slot_of(process) {
            Some(slot) => Some((slot, &mut self.servers[slot].log)),
            None => self
                .setup
                .as_mut()
                .filter(|it| it.process == process)
                .map(|it| (it.slot, &mut it.log)),
        }
    }

    fn slot_of(&self, wanted: ProcessId) -> Option<usize> {
        self.servers.iter().position(|server| match server.phase {
            Phase::Down => false,
            Phase::Preparing { process, .. }
            | Phase::Starting { process, .. }
            | Phase::Ready { process } => process == wanted,
        })
    }

    /// Handles an event if it concerns a server or a check.
    pub(super) fn handle(&mut self, world: &mut World, event: &Event) -> Result<(), RealError> {
        self.checks.handle(world, event);
        let Event::Exited { process, status } = event else { return Ok(()) };
        if let Some(setup) = self.setup.as_mut().filter(|it| it.process == *process) {
            setup.status = Some(*status);
        }
        self.slot_of(*process).map_or(Ok(()), |slot| self.exited(world, slot, status))
    }

    fn exited(
        &mut self,
        world: &mut World,
        slot: usize,
        status: &ExitStatus,
    ) -> Result<(), RealError> {
        let server = &mut self.servers[slot];
        match server.phase {
            Phase::Preparing { step, .. } if status.success() => {
                self.run_step(world, slot, step + 1)
            }
            // During a run, the server that it copies from may be unreachable.
            Phase::Preparing { .. } if server.was_ever_ready => {
                server.phase = Phase::Down;
                server.retry_at = Some(world.now() + PREPARE_RETRY_DELAY);
                Ok(())
            }
            Phase::Preparing { step, .. } => {
                let command = self.layout.servers[slot].prepare[step].join(" ");
                Err(self.error(slot, &format!("cannot be prepared: `{command}`: {status}")))
            }
            _ => Err(self.error(slot, &format!("exited unexpectedly: {status}"))),
        }
    }

    /// The next time at which the cluster must be polled.
    pub(super) fn next_deadline(&self) -> Option<Time> {
        let retries = self.servers.iter().filter_map(|server| server.retry_at);
        let failover = self.failover.iter().filter_map(Failover::next_deadline);
        retries.chain(failover).chain(self.checks.next_deadline()).min()
    }

    /// Acts on finished checks, and starts those that are due.
    pub(super) fn poll(
        &mut self,
        world: &mut World,
        notices: &mut Vec<Notice>,
    ) -> Result<(), RealError> {
        let now = world.now();
        while let Some((Check { slot, purpose, .. }, answer)) = self.checks.pop_finished(world) {
            let passed = answer == Answer::Yes;
            match purpose {
                Purpose::Ready(process) => notices.extend(self.ready(world, slot, process, passed)),
                Purpose::Leads => self.leads(world, slot, answer),
                Purpose::Flush(fault) => notices.push(Notice::Hits { fault, count: passed.into() }),
                Purpose::Failover => self
                    .failover
                    .iter_mut()
                    .filter(|it| it.slots.contains(&slot))
                    .for_each(|it| it.end_promotion(now)),
            }
        }
        for slot in 0..self.servers.len() {
            if self.servers[slot].retry_at.take_if(|at| *at <= now).is_some() {
                self.retry(world, slot)?;
            }
        }
        (0..self.failover.len()).try_for_each(|index| self.poll_failover(world, index))
    }

    fn retry(&mut self, world: &mut World, slot: usize) -> Result<(), RealError> {
        let Phase::Starting { process, .. } = self.servers[slot].phase else {
            return self.start(world, slot);
        };
        let check = Check::new(slot, Purpose::Ready(process));
        self.checks.start(world, &self.layout, check, &self.layout.servers[slot].ready)
    }

    fn ready(
        &mut self,
        world: &World,
        slot: usize,
        checked: ProcessId,
        passed: bool,
    ) -> Option<Notice> {
        let (now, server) = (world.now(), &mut self.servers[slot]);
        let Phase::Starting { process, since } = server.phase else { return None };
        if process != checked {
            return None;
        }
        if !passed || server.is_paused {
            let interval = (now.since(since) / 2).clamp(MIN_READY_INTERVAL, MAX_READY_INTERVAL);
            server.retry_at = Some(now + interval);
            return None;
        }
        server.phase = Phase::Ready { process };
        if std::mem::replace(&mut server.was_ever_ready, true) {
            self.expect_leader_change(now);
        }
        Some(Notice::ServerReady(slot))
    }

    fn leads(&mut self, world: &mut World, slot: usize, answer: Answer) {
        let role = match answer {
            Answer::Yes => Role::Leader,
            Answer::No if self.servers[slot].is_running() => Role::Follower,
            Answer::No | Answer::Silence => Role::Unknown,
        };
        if let Some(failover) = self.failover.iter_mut().find(|it| it.slots.contains(&slot)) {
            failover.record(world, &self.layout, slot, role);
        }
    }

    /// Starts the `leads` checks and the promotion that are due.
    fn poll_failover(&mut self, world: &mut World, index: usize) -> Result<(), RealError> {
        let (failover, layout) = (&mut self.failover[index], &*self.layout);
        let now = world.now();
        while let Some((slot, timeout)) = failover.watch.pop_due(now) {
            if let Some(leads) = &layout.servers[slot].leads {
                let check = Check { slot, purpose: Purpose::Leads, timeout };
                self.checks.start(world, layout, check, leads)?;
            }
        }
        let is_available = |slot: usize| self.servers[slot].is_running();
        if let Some(command) = &layout.group_of(failover.slots.start).recipe.fail_over
            && let Some(slot) = failover.begin_promotion(now, command.after, is_available)
        {
            let check = Check::new(slot, Purpose::Failover);
            self.checks.start_command(world, layout, check, &command.run)?;
        }
        Ok(())
    }
}
