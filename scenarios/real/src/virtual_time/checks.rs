//! Runs a recipe's `ready`, `leads` and `flush` checks and its failover command inside a world.
//!
//! They run on the operator's node, which no fault affects, so they show what a server itself
//! claims. A command sees its server's files. Every check has a timeout.

use super::engine_error;
use super::layout::Layout;
use crate::ServerCheck;
use locklab_contract::time::Time;
use locklab_driver::RealError;
use locklab_virtual_time::{Event, NodeId, ProcessId, RequestId, World};
use memchr::memmem;
use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

/// The time that a server has to reply to a request.
const REPLY_TIMEOUT: Duration = Duration::from_millis(300);

/// The time that a command may take, unless its caller sets another.
const COMMAND_TIMEOUT: Duration = Duration::from_secs(120);

/// How a check ended.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Answer {
    Yes,
    No,
    /// It timed out, or its connection ended, without any reply.
    Silence,
}

/// Why a check is run.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Purpose {
    /// To find out whether this process of the server is ready.
    Ready(ProcessId),
    Leads,
    /// To inject this fault.
    Flush(usize),
    Failover,
}

/// A check of the server in `slot`.
#[derive(Clone, Copy, Debug)]
pub(super) struct Check {
    pub(super) slot: usize,
    pub(super) purpose: Purpose,
    /// The time that a command may take.
    pub(super) timeout: Option<Duration>,
}

impl Check {
    pub(super) fn new(slot: usize, purpose: Purpose) -> Self {
        Self { slot, purpose, timeout: None }
    }
}

#[derive(Clone, Debug)]
struct OpenRequest {
    check: Check,
    /// The text that the reply must contain. `None` if connecting is enough.
    expected: Option<String>,
    reply: Vec<u8>,
    deadline: Time,
}

impl OpenRequest {
    /// Returns true if these bytes complete the expected text. A reply can be a long page of metrics.
    fn receive(&mut self, bytes: &[u8]) -> bool {
        let searched =
            self.reply.len().saturating_sub(self.expected.as_ref().map_or(0, String::len));
        self.reply.extend_from_slice(bytes);
        let rest = &self.reply[searched..];
        self.expected.as_ref().is_some_and(|text| memmem::find(rest, text.as_bytes()).is_some())
    }
}

/// The checks in progress.
#[derive(Clone, Debug)]
pub(super) struct Checks {
    operator: NodeId,
    /// The running commands, with their deadlines.
    commands: BTreeMap<ProcessId, (Check, Time)>,
    requests: BTreeMap<RequestId, OpenRequest>,
    finished: VecDeque<(Check, Answer)>,
}

impl Checks {
    pub(super) fn new(operator: NodeId) -> Self {
        let (commands, requests) = (BTreeMap::new(), BTreeMap::new());
        Self { operator, commands, requests, finished: VecDeque::new() }
    }

    pub(super) fn start(
        &mut self,
        world: &mut World,
        layout: &Layout,
        check: Check,
        definition: &ServerCheck,
    ) -> Result<(), RealError> {
        if !definition.run.is_empty() {
            let words = layout.check_words(check.slot, &definition.run);
            return self.start_command(world, layout, check, &words);
        }
        let name = definition.port.as_deref().unwrap_or_default();
        let unknown = || layout.server_error(check.slot, format!("has no port named `{name}`"));
        let address = layout.address(check.slot, name).ok_or_else(unknown)?;
        let text = definition.ask.as_deref().unwrap_or_default();
        let request = world.request_to(self.operator, address, text.as_bytes());
        let expected = Some(definition.hears.clone()).filter(|text| !text.is_empty());
        let deadline = world.now() + REPLY_TIMEOUT;
        self.requests.insert(request, OpenRequest { check, expected, reply: Vec::new(), deadline });
        Ok(())
    }

    /// Starts a check that passes if the command exits with status 0.
    pub(super) fn start_command(
        &mut self,
        world: &mut World,
        layout: &Layout,
        check: Check,
        words: &[String],
    ) -> Result<(), RealError> {
        let command = layout.server_command(check.slot, words)?;
        let process = world.spawn_with_files(self.operator, NodeId(check.slot), &command);
        let process = process.map_err(engine_error)?;
        world.close_stdin(process);
        let deadline = world.now() + check.timeout.unwrap_or(COMMAND_TIMEOUT);
        self.commands.insert(process, (check, deadline));
        Ok(())
    }

    /// Handles an event if it belongs to a check.
    pub(super) fn handle(&mut self, world: &mut World, event: &Event) {
        match event {
            Event::Exited { process, status } => {
                let answer = if status.success() { Answer::Yes } else { Answer::No };
                self.finished.extend(self.commands.remove(process).map(|(it, _)| (it, answer)));
            }
            Event::Connected { request }
                if self.requests.get(request).is_some_and(|open| open.expected.is_none()) =>
            {
                self.finish(world, *request, true);
            }
            Event::Reply { request, bytes } => {
                let Some(open) = self.requests.get_mut(request) else { return };
                if open.receive(bytes) {
                    self.finish(world, *request, true);
                }
            }
            Event::Closed { request } => self.finish(world, *request, false),
            _ => {}
        }
    }

    pub(super) fn next_deadline(&self) -> Option<Time> {
        let commands = self.commands.values().map(|(_, deadline)| *deadline);
        self.requests.values().map(|open| open.deadline).chain(commands).min()
    }

    /// Takes the next finished check. A command that has timed out is killed.
    pub(super) fn pop_finished(&mut self, world: &mut World) -> Option<(Check, Answer)> {
        let expired = self.requests.iter().find(|(_, open)| open.deadline <= world.now());
        if let Some((&request, _)) = expired {
            self.finish(world, request, false);
        }
        let now = world.now();
        for (process, (check, _)) in self.commands.extract_if(.., |_, (_, at)| *at <= now) {
            world.kill(process);
            self.finished.push_back((check, Answer::Silence));
        }
        self.finished.pop_front()
    }

    fn finish(&mut self, world: &mut World, request: RequestId, passed: bool) {
        if let Some(open) = self.requests.remove(&request) {
            world.close_request(request);
            let failure = if open.reply.is_empty() { Answer::Silence } else { Answer::No };
            self.finished.push_back((open.check, if passed { Answer::Yes } else { failure }));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_expected_text_may_arrive_in_pieces() {
        let (check, expected) = (Check::new(0, Purpose::Leads), Some("leader 1".to_owned()));
        let mut open = OpenRequest { check, expected, reply: Vec::new(), deadline: Time::ZERO };
        let pieces = ["leader 0, is_le", "a", "der ", "1, more"];
        assert_eq!(pieces.map(|it| open.receive(it.as_bytes())), [false, false, false, true]);
    }
}
