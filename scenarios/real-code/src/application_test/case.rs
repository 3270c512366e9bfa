//! A test case: the faults of one run, and how long the application has to recover.

use super::application::Application;
use super::traffic::Message;
use crate::campaign::fault::{Action, Server, Ticks};
use crate::campaign::workload;
use locklab_protocols::time::Time;
use serde::{Deserialize, Serialize};
use std::time::Duration;

/// An application declares no lease, so a tick is a millisecond.
pub(super) const SECOND: Ticks = 1000;

pub(super) const MAX_SIZE: Ticks = 86_400 * SECOND;

pub(super) const MAX_FAULTS: usize = 3;

pub(super) const MAX_EXTRA_ATTEMPTS: u32 = 24;

/// A server that is down for this long is back before its cluster replaces it.
pub(super) const QUICK_RESTART: Ticks = SECOND / 10;

/// How long before its first message a late worker is held back. It has not read its clock by then.
pub(super) const LATE_LEAD: Duration = Duration::from_millis(250);

/// The bounds of TCP's retransmission timeout.
const MIN_RETRANSMISSION: Ticks = 250;
const MAX_RETRANSMISSION: Ticks = 120 * SECOND;

pub(super) fn duration(ticks: Ticks) -> Duration {
    Duration::from_millis(ticks.into())
}

pub(super) fn ticks(duration: Duration) -> Ticks {
    duration.as_millis().min(MAX_SIZE.into()) as Ticks
}

/// Everything that determines a run, apart from the programs.
#[derive(Clone, PartialEq, Debug, Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Case {
    pub(super) seed: u64,
    /// Whether latencies vary and threads are preempted often.
    pub(super) jitter: bool,
    /// Whether restarts and checks wait for a grid of times, at which other runs have started them too,
    /// and whether servers are paused while they have no client.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(super) takes_shortcuts: bool,
    /// When the run begins, if its work comes late. The time before that is simulated only once.
    #[serde(default)]
    pub(super) warm_up_ms: Ticks,
    /// How long the workers run at least, apart from the time of the faults.
    pub(super) length_ms: Ticks,
    /// The time from the end of the faults to the first check.
    pub(super) settle_ms: Ticks,
    /// How long a check may go on failing after that.
    pub(super) recovery_ms: Ticks,
    /// How many more times a failing invariant is tried in that time, because it sees work in progress.
    #[serde(default)]
    pub(super) extra_attempts: u32,
    /// The shapes of the changes that go on for as long as a run without faults does.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(super) recurring: Vec<String>,
    /// Whether it stands for the search for rare jobs, and not for a run.
    #[serde(skip)]
    pub(super) looks_ahead: bool,
    /// In order of time.
    pub(super) faults: Vec<Fault>,
}

/// A fault at one message between a worker and another node.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Fault {
    /// When the message is sent.
    pub(super) sent_ns: u64,
    /// The worker, from 0, and the slot of the other node.
    pub(super) worker: usize,
    pub(super) peer: usize,
    pub(super) is_request: bool,
    /// Whether the message is a request that gets no reply.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(super) is_unanswered: bool,
    /// The shape of the message, by which it is found again if the run changes.
    pub(super) message: String,
    pub(super) action: Action,
    /// Whether TCP resumes at its next retransmission after this partition, as Linux does, instead
    /// of at once.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(super) backoff: bool,
    /// A pause can wait until the worker has read its wall clock this many times since the message.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub(super) after_clock_reads: u64,
}

fn is_zero(count: &u64) -> bool {
    *count == 0
}

impl Fault {
    /// Only a partition can have `backoff`.
    pub(super) fn at(message: &Message, action: Action, backoff: bool) -> Self {
        let Message { worker, peer, is_request, sent, .. } = *message;
        let is_unanswered = is_request && message.is_conclusion();
        let (message, backoff) = (message.shape.clone(), backoff && action.is_partition());
        let (sent_ns, after_clock_reads) = (sent.0, 0);
        Self {
            sent_ns,
            worker,
            peer,
            is_request,
            is_unanswered,
            message,
            action,
            backoff,
            after_clock_reads,
        }
    }

    /// The same fault at another message.
    pub(super) fn moved_to(&self, message: &Message) -> Self {
        Self {
            after_clock_reads: self.after_clock_reads,
            ..Self::at(message, self.action, self.backoff)
        }
    }

    /// A fault that holds back its message begins just before that is sent. Others let a reply
    /// leave, so that its request has taken effect, and likewise a request that gets none.
    pub(super) fn start(&self) -> Time {
        if let Action::Late(_) = self.action {
            return Time(self.sent_ns.saturating_sub(LATE_LEAD.as_nanos() as u64));
        }
        Time(if self.follows_message() { self.sent_ns + 1 } else { self.sent_ns.saturating_sub(1) })
    }

    pub(super) fn follows_message(&self) -> bool {
        (!self.is_request || self.is_unanswered)
            && !matches!(self.action, Action::Delay(_) | Action::Cut(_) | Action::CutReplies(_))
    }

    /// The longest such fault that the application must tolerate, if any.
    pub(super) fn limit(&self, application: &Application) -> Option<Ticks> {
        let (limits, kind) = (&application.file.faults, self.action.kind());
        let (worker, peer) =
            (&*application.spec(self.worker).name, application.target_name(self.peer));
        let of_server = |kind| limits.longest(kind, &[peer]);
        match (kind, self.action.stops_server(), application.service_of(self.peer).len() > 1) {
            ("server", true, true) => {
                of_server("restart").min(of_server("failover").max(Some(QUICK_RESTART)))
            }
            ("server", true, false) => of_server("restart"),
            ("server", false, true) => of_server("failover"),
            ("server", false, false) => of_server("server"),
            ("delay" | "reset", ..) => limits.longest(kind, &[peer, worker]),
            _ => limits.longest(kind, &[worker]),
        }
    }

    /// The kinds in `[faults]` to which it belongs.
    pub(super) fn kinds(&self, application: &Application) -> impl Iterator<Item = &'static str> {
        let kind = self.action.kind();
        let is_failover = kind == "server" && application.service_of(self.peer).len() > 1;
        let narrower = [("restart", self.action.stops_server()), ("failover", is_failover)];
        [(kind, true)].into_iter().chain(narrower).filter(|it| it.1).map(|it| it.0)
    }

    pub(super) fn end(&self) -> Time {
        self.start() + duration(self.action.size())
    }

    /// How long it can hold up a worker. TCP doubles its timeout with every loss.
    pub(super) fn outage(&self) -> Duration {
        let size = self.action.size();
        let wait =
            if self.backoff { (size + MIN_RETRANSMISSION).min(MAX_RETRANSMISSION) } else { 0 };
        duration(size + wait)
    }
}

impl workload::Case for Case {
    fn actions(&mut self) -> Vec<&mut Action> {
        self.faults.iter_mut().map(|fault| &mut fault.action).collect()
    }

    fn tick(&self) -> Duration {
        duration(1)
    }

    fn repeats(&self, known: &Self) -> bool {
        let is_alike =
            |a: &Fault, b: &Fault| a.message == b.message && a.action.kind() == b.action.kind();
        known.faults.iter().all(|old| self.faults.iter().any(|new| is_alike(old, new)))
    }
}

impl Case {
    /// The case of a survey, from which the others are derived.
    pub(super) fn first(seed: u64) -> Self {
        Self { seed, takes_shortcuts: true, ..Self::default() }
    }

    /// A stored case may be older than the masking of a secret in its messages.
    pub(super) fn masked(mut self) -> Self {
        let shapes = self.faults.iter_mut().map(|it| &mut it.message).chain(&mut self.recurring);
        shapes.for_each(|shape| *shape = crate::secrets::mask_shape(shape));
        self
    }

    pub(super) fn with_faults(&self, faults: Vec<Fault>) -> Self {
        Self { faults, ..self.clone() }
    }

    /// Such as "after a pause of 2 s and a crash".
    pub(super) fn describe(&self) -> String {
        let names = Vec::from_iter(self.faults.iter().map(|fault| fault.action.name(duration(1))));
        match names.is_empty() {
            true => "without any fault".to_owned(),
            false => format!("after {}", names.join(" and ")),
        }
    }

    /// Whether the application must tolerate these faults. Those with a limit add up, apart from the
    /// pauses of different workers.
    pub(super) fn is_tolerated(&self, application: &Application) -> bool {
        let share = |fault: &Fault| match fault.limit(application) {
            None => f64::INFINITY,
            Some(MAX_SIZE) => 0.0,
            Some(limit) => f64::from(fault.action.size()) / f64::from(limit),
        };
        self.faults.iter().all(|own| {
            let adds = |it: &&Fault| it.worker == own.worker || it.action.kind() != "pause";
            self.faults.iter().filter(adds).map(share).sum::<f64>() <= 1.0
        })
    }

    /// Checks that a case from a file can run with this application.
    pub(super) fn validate(&self, application: &Application) -> Result<(), &'static str> {
        let workers = application.workers.len();
        let fits = |fault: &Fault| {
            let server = fault
                .action
                .server()
                .map(|it| if let Server::At(slot) = it { slot } else { fault.peer });
            fault.worker < workers
                && fault.peer < application.slot(workers)
                && server.is_none_or(|slot| application.is_fallible_server(slot))
        };
        let times = [self.warm_up_ms, self.length_ms, self.settle_ms, self.recovery_ms].into_iter();
        let mut times = times.chain(self.faults.iter().map(|fault| fault.action.size()));
        let is_late = |fault: &Fault| Duration::from_nanos(fault.sent_ns) > duration(MAX_SIZE) * 10;
        if times.any(|it| it > MAX_SIZE) || self.faults.iter().any(is_late) {
            Err("a duration is out of range")
        } else if self.faults.len() > MAX_FAULTS || self.extra_attempts > MAX_EXTRA_ATTEMPTS {
            Err("it has too many faults or attempts")
        } else if self.faults.iter().any(|it| matches!(it.action, Action::Cancel | Action::Release))
        {
            Err("only the call of a library can be cancelled or released")
        } else if self
            .faults
            .iter()
            .any(|it| it.after_clock_reads > 0 && it.action.kind() != "pause")
        {
            Err("only a pause can have `after_clock_reads`")
        } else if !self.faults.iter().all(|fault| fault.action.has_valid_percentage()) {
            Err("a percentage is out of range")
        } else if !self.faults.iter().all(fits) {
            Err("it was recorded with other workers or servers")
        } else {
            Ok(())
        }
    }
}
