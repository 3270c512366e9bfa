//! The life cycle of a recipe's servers in a world: prepare, start, wait until ready, fail over.
//!
//! Nothing here blocks, because a server may restart in the middle of a run. The cluster advances
//! when it is given an event or polled.

use super::checks::{Check, Checks, Purpose};
use super::engine_error;
use super::layout::{LEADER_PORT, Layout};
use super::leader::{LeaderWatch, Round};
use super::output::Log;
use crate::RealError;
use locklab_host::environment::Notice;
use locklab_protocols::id::ServerId;
use locklab_protocols::time::Time;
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

/// The servers of a world. A server's node id is its slot.
#[derive(Clone, Debug)]
pub(super) struct Cluster {
    layout: Arc<Layout>,
    servers: Vec<Server>,
    checks: Checks,
    /// `None` if the recipe has no `leads` check: the first server always leads.
    watch: Option<LeaderWatch>,
    is_failing_over: bool,
}

impl Cluster {
    pub(super) fn new(layout: Arc<Layout>, operator: NodeId) -> Self {
        let server = Server {
            phase: Phase::Down,
            is_prepared: false,
            is_paused: false,
            was_ever_ready: false,
            retry_at: None,
            log: Log::default(),
        };
        let elects = layout.servers.iter().any(|server| server.leads.is_some());
        Self {
            servers: vec![server; layout.servers.len()],
            layout,
            checks: Checks::new(operator),
            watch: elects.then(LeaderWatch::default),
            is_failing_over: false,
        }
    }

    /// The first of the servers up to `last` that is not ready.
    pub(super) fn first_unready(&self, last: usize) -> Option<usize> {
        self.servers[..=last].iter().position(|it| !matches!(it.phase, Phase::Ready { .. }))
    }

    pub(super) fn leaders(&self) -> Vec<ServerId> {
        let slots = self.watch.as_ref().map_or(&[0][..], LeaderWatch::leaders);
        slots.iter().map(|slot| ServerId::at(*slot)).collect()
    }

    /// Looks for a new leader soon, because a fault began or ended.
    pub(super) fn expect_leader_change(&mut self, now: Time) {
        self.watch.iter_mut().for_each(|watch| watch.hurry(now));
    }

    /// An error that names a server, with the end of its output.
    pub(super) fn error(&self, slot: usize, what: &str) -> RealError {
        let tail = self.servers[slot].log.tail();
        let tail: String = tail.iter().map(|line| format!("\n  {line}")).collect();
        self.layout.server_error(slot, format!("{what}{tail}"))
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
        let command = self.layout.server_command(slot, prepare.unwrap_or(&recipe.start))?;
        let process = world.spawn(NodeId(slot), &command).map_err(engine_error)?;
        world.close_stdin(process);
        let server = &mut self.servers[slot];
        server.is_prepared = prepare.is_none();
        (server.phase, server.retry_at) = match prepare {
            Some(_) => (Phase::Preparing { step, process }, None),
            None => {
                let since = world.now();
                (Phase::Starting { process, since }, Some(since + MIN_READY_INTERVAL))
            }
        };
        Ok(())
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
        let check = Check { slot, purpose: Purpose::Flush(fault) };
        self.checks.start((world, &self.layout), check, flush)
    }

    /// The slot and the log of the server that a process belongs to.
    pub(super) fn log_of(&mut self, process: ProcessId) -> Option<(usize, &mut Log)> {
        let slot = self.slot_of(process)?;
        Some((slot, &mut self.servers[slot].log))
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
        match event {
            Event::Exited { process, status } => match self.slot_of(*process) {
                Some(slot) => self.exited(world, slot, status),
                None => Ok(()),
            },
            _ => Ok(()),
        }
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
        let round = self.watch.as_ref().and_then(LeaderWatch::next_round);
        retries.chain(round).chain(self.checks.next_deadline()).min()
    }

    /// Acts on finished checks, and starts those that are due.
    pub(super) fn poll(
        &mut self,
        world: &mut World,
        notices: &mut Vec<Notice>,
    ) -> Result<(), RealError> {
        while let Some((Check { slot, purpose }, passed)) = self.checks.pop_finished(world) {
            match purpose {
                Purpose::Ready(process) => notices.extend(self.ready(world, slot, process, passed)),
                Purpose::Leads => self.leads(world, slot, passed)?,
                Purpose::Flush(fault) => notices.push(Notice::Hits { fault, count: passed.into() }),
                Purpose::Failover => {
                    self.is_failing_over = false;
                    self.expect_leader_change(world.now());
                }
            }
        }
        let now = world.now();
        for slot in 0..self.servers.len() {
            if self.servers[slot].retry_at.take_if(|at| *at <= now).is_some() {
                self.retry(world, slot)?;
            }
        }
        let is_due = |watch: &&mut LeaderWatch| watch.next_round().is_some_and(|at| at <= now);
        if let Some(watch) = self.watch.as_mut().filter(is_due) {
            let servers = self.layout.servers.iter().enumerate();
            let all: Vec<_> =
                servers.filter_map(|(slot, it)| Some((slot, it.leads.as_ref()?))).collect();
            watch.begin_round(all.len());
            for (slot, leads) in all {
                let check = Check { slot, purpose: Purpose::Leads };
                self.checks.start((world, &self.layout), check, leads)?;
            }
        }
        Ok(())
    }

    fn retry(&mut self, world: &mut World, slot: usize) -> Result<(), RealError> {
        let Phase::Starting { process, .. } = self.servers[slot].phase else {
            return self.start(world, slot);
        };
        let check = Check { slot, purpose: Purpose::Ready(process) };
        self.checks.start((world, &self.layout), check, &self.layout.servers[slot].ready)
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
        (server.phase, server.was_ever_ready) = (Phase::Ready { process }, true);
        if self.servers.iter().all(|server| server.was_ever_ready) {
            self.expect_leader_change(now);
        }
        Some(Notice::ServerReady(slot))
    }

    fn leads(&mut self, world: &mut World, slot: usize, passed: bool) -> Result<(), RealError> {
        match self.watch.as_mut().and_then(|watch| watch.record(world.now(), slot, passed)) {
            Some(Round::Leader(leader)) => self.send_clients_to(world, leader),
            Some(Round::Leaderless(duration)) => self.fail_over(world, duration)?,
            None => {}
        }
        Ok(())
    }

    /// Forwards new connections on the leader's port to this server.
    pub(super) fn send_clients_to(&self, world: &mut World, slot: usize) {
        if let Some(port) = self.layout.port(slot, "") {
            world.forward_port(LEADER_PORT, port);
        }
    }

    /// Promotes the first available server, if the recipe has a command for that and it is due.
    fn fail_over(&mut self, world: &mut World, leaderless: Duration) -> Result<(), RealError> {
        let failover = self.layout.recipe.fail_over.as_ref();
        let failover = failover.filter(|it| leaderless >= it.after && !self.is_failing_over);
        let candidate =
            self.servers.iter().zip(&self.layout.servers).position(|(server, recipe)| {
                recipe.leads.is_some()
                    && matches!(server.phase, Phase::Ready { .. })
                    && !server.is_paused
            });
        let (Some(failover), Some(slot)) = (failover, candidate) else { return Ok(()) };
        self.is_failing_over = true;
        let check = Check { slot, purpose: Purpose::Failover };
        self.checks.start_command((world, &self.layout), check, &failover.run)
    }
}
