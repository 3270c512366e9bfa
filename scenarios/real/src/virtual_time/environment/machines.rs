//! An environment whose clients run any commands, instead of adapters.

use super::{Template, VirtualEnvironment};
use crate::virtual_time::engine_error;
use crate::virtual_time::scripted::{Conditions, scripted};
use crate::virtual_time::topology::Topology;
use locklab_contract::time::Time;
use locklab_driver::RealError;
use locklab_driver::environment::{Environment, Notice};
use locklab_virtual_time::{
    Command, Delivery, Event, ExitStatus, NodeId, ProcessId, RequestId, START_OF_WALL_CLOCK, World,
};
use std::collections::BTreeSet;
use std::net::SocketAddrV4;
use std::path::{Path, PathBuf};
use std::time::Duration;

/// Ready servers, a machine for each client, and then one that no fault reaches.
pub(crate) struct Machines {
    environment: VirtualEnvironment,
    /// The caller's running commands.
    commands: BTreeSet<ProcessId>,
    /// The caller's open request.
    request: Option<RequestId>,
    notices: Vec<Notice>,
}

/// A snapshot of [`Machines`]. It belongs to the caller's thread.
pub(crate) struct FrozenMachines {
    template: Template,
    commands: BTreeSet<ProcessId>,
    origin: Time,
}

pub(crate) enum Activity {
    /// A command wrote to standard output, or to standard error.
    Output {
        process: ProcessId,
        bytes: Vec<u8>,
        is_stderr: bool,
    },
    Exited(ProcessId, ExitStatus),
    /// Bytes have arrived.
    Message(Delivery),
    /// A part of the reply to the caller's request, or `None` at its end.
    Reply(Option<Vec<u8>>),
    /// The machine in this slot has made the read of its wall clock that is watched.
    ClockRead(usize),
    Notice(Notice),
}

impl Machines {
    /// Starts the servers. Client `i` gets the host names `names[i]`.
    pub(crate) fn start(
        topology: &Topology,
        conditions: Conditions,
        names: &[Vec<String>],
    ) -> Result<Self, RealError> {
        let started =
            VirtualEnvironment::start(&topology.layout, &conditions.plan(), conditions.config());
        let mut environment = scripted(started?);
        let leaders = environment.cluster.elected();
        topology.publish(&mut environment.world, &leaders);
        for (slot, names) in (topology.servers()..).zip(names) {
            names.iter().for_each(|name| _ = environment.world.add_name(NodeId(slot), name));
        }
        Ok(Self { environment, commands: BTreeSet::new(), request: None, notices: Vec::new() })
    }

    /// The inner error is why the programs cannot be forked.
    pub(crate) fn freeze(
        self,
    ) -> Result<Result<FrozenMachines, locklab_virtual_time::Error>, RealError> {
        let (origin, commands) = (self.environment.origin, self.commands);
        let template = self.environment.freeze()?;
        Ok(template.map(|template| FrozenMachines { template, commands, origin }))
    }

    /// The faults and the hash. Its methods for adapters, and `wait`, must not be used.
    pub(crate) fn control(&mut self) -> &mut dyn Environment {
        &mut self.environment
    }

    /// The machines themselves. The id of each is its slot.
    pub(crate) fn world(&mut self) -> &mut World {
        &mut self.environment.world
    }

    /// Opens a connection from a machine, and sends these bytes.
    pub(crate) fn request(&mut self, slot: usize, to: SocketAddrV4, bytes: &[u8]) {
        self.request = Some(self.world().request_to(NodeId(slot), to, bytes));
    }

    pub(crate) fn close_request(&mut self) {
        self.request.take().into_iter().for_each(|request| self.world().close_request(request));
    }

    /// The nodes to which the last machine has tried to connect since the last call.
    pub(crate) fn take_dialled(&mut self) -> BTreeSet<usize> {
        std::mem::take(&mut self.environment.network.dialled)
    }

    pub(crate) fn now(&self) -> Time {
        self.environment.now()
    }

    /// What a correct wall clock shows, since 1970.
    pub(crate) fn wall_time(&self) -> Duration {
        START_OF_WALL_CLOCK + self.environment.world.now().since(Time::ZERO)
    }

    pub(crate) fn host_path(&self, guest: &Path) -> PathBuf {
        self.environment.world.host_path(guest)
    }

    pub(crate) fn files_read(&self) -> Vec<PathBuf> {
        self.environment.world.files_read()
    }

    /// The servers that lead, in the recipes that tell.
    pub(crate) fn leaders(&self) -> Vec<usize> {
        self.environment.cluster.elected()
    }

    /// With `is_cached`, other runs that start the command at this time share the cost.
    pub(crate) fn spawn(
        &mut self,
        slot: usize,
        command: &Command,
        is_cached: bool,
    ) -> Result<ProcessId, RealError> {
        let spawn = if is_cached { World::spawn_cached } else { World::spawn };
        let process = spawn(self.world(), NodeId(slot), command).map_err(engine_error)?;
        self.environment.world.close_stdin(process);
        self.commands.insert(process);
        Ok(process)
    }

    /// Kills what is left of a command.
    pub(crate) fn end(&mut self, process: ProcessId) {
        self.commands.remove(&process);
        self.environment.world.kill(process);
    }

    /// Runs until something happens, at most until `deadline`. It may return earlier.
    pub(crate) fn next(&mut self, deadline: Time) -> Result<Option<Activity>, RealError> {
        if !self.notices.is_empty() {
            return Ok(Some(Activity::Notice(self.notices.remove(0))));
        }
        let it = &mut self.environment;
        let deadline = it.origin + deadline.since(Time::ZERO);
        let limit = it.cluster.next_deadline().map_or(deadline, |at| at.min(deadline));
        let event = it.world.run_until(limit.max(it.world.now()), &mut it.network);
        let is_own = |process| self.commands.contains(process);
        let activity = match event.map_err(engine_error)? {
            Some(Event::Delivered(delivery)) => {
                Some(Activity::Message(Delivery { sent: it.run_time(delivery.sent), ..delivery }))
            }
            Some(Event::Written(_)) => None,
            Some(Event::Stdout { process, bytes }) if self.commands.contains(&process) => {
                Some(Activity::Output { process, bytes, is_stderr: false })
            }
            Some(Event::Stderr { process, bytes }) if self.commands.contains(&process) => {
                Some(Activity::Output { process, bytes, is_stderr: true })
            }
            Some(Event::Exited { ref process, status }) if is_own(process) => {
                Some(Activity::Exited(*process, status))
            }
            Some(Event::Reply { request, bytes }) if self.request == Some(request) => {
                Some(Activity::Reply(Some(bytes)))
            }
            Some(Event::Closed { request }) if self.request == Some(request) => {
                Some(Activity::Reply(None))
            }
            Some(Event::ClockRead { node }) => Some(Activity::ClockRead(node.0)),
            Some(event) => it.handle(event).map(|_| None)?,
            None => None,
        };
        it.cluster.poll(&mut it.world, &mut self.notices)?;
        self.notices.extend(it.network.take_hits());
        Ok(activity)
    }
}

impl FrozenMachines {
    pub(crate) fn fork(&mut self, conditions: Conditions) -> Result<Machines, RealError> {
        let fork = self.template.fork(&conditions.plan(), conditions.config());
        let mut environment = scripted(fork?);
        environment.start_run();
        environment.origin = self.origin;
        Ok(Machines {
            environment,
            commands: self.commands.clone(),
            request: None,
            notices: Vec::new(),
        })
    }
}
