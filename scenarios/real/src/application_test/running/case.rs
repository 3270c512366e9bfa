//! A test case: the faults of one run, and how long the application has to recover.

use crate::application_test::description::application::Application;
use crate::application_test::description::ticks::{MAX_SIZE, SECOND, duration, ticks};
use crate::application_test::observation::{Message, Route};
use crate::campaign::fault::{Action, Server, Ticks, seconds};
use crate::campaign::workload;
use locklab_contract::time::Time;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::time::Duration;

/// Faults are sized to outlast a period of the work, unless it is longer than this.
pub(crate) const LONG_PERIOD: Ticks = 300 * SECOND;

/// How long before a request its endpoint is told to fail it.
const ERROR_LEAD: Duration = Duration::from_millis(5);

pub(crate) const MAX_FAULTS: usize = 3;

pub(crate) const MAX_EXTRA_ATTEMPTS: u32 = 24;

/// A server that is down for this long is back before its cluster replaces it.
pub(crate) const QUICK_RESTART: Ticks = SECOND / 10;

/// How long before its first message a late worker is held back. It has not read its clock by then.
pub(crate) const LATE_LEAD: Duration = Duration::from_millis(250);

/// The bounds of TCP's retransmission timeout.
const MIN_RETRANSMISSION: Ticks = 250;
const MAX_RETRANSMISSION: Ticks = 120 * SECOND;

/// Everything that determines a run, apart from the programs.
#[derive(Clone, PartialEq, Debug, Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Case {
    pub(crate) seed: u64,
    /// Whether latencies vary and threads are preempted often.
    pub(crate) jitter: bool,
    /// Whether restarts and checks wait for a grid of times, at which other runs have started them too,
    /// and whether servers are paused while they have no client.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) takes_shortcuts: bool,
    /// When the run begins, if its work comes late. The time before that is simulated only once.
    pub(crate) warm_up_ms: Ticks,
    /// The microseconds that the warm-up lasts beyond that.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub(crate) warm_up_us: u64,
    /// How long the workers run at least, apart from the time of the faults.
    pub(crate) length_ms: Ticks,
    /// The time from the end of the faults to the first check.
    pub(crate) settle_ms: Ticks,
    /// How long a check may go on failing after that.
    pub(crate) recovery_ms: Ticks,
    /// How many more times a failing invariant is tried in that time, because it sees work in progress.
    pub(crate) extra_attempts: u32,
    /// The labels of the work that goes on for as long as a run without faults does.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) recurring: Vec<String>,
    /// Whether the invariants also run just after the faults, to see damage that later work overwrites.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) checks_early: bool,
    /// Whether an invariant that cannot heal is spared its retries, and the invariants are checked again
    /// after one has held late.
    pub(crate) checks_by_kind: bool,
    /// Whether a sign in the traffic gets time to end, and then violates its check.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) checks_claims: bool,
    /// The invariants that hold at every moment without faults, and so are checked during the faults too.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) watched: Vec<String>,
    /// How many copies answer each `url` invariant without faults, if that is more than one.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub(crate) answering: BTreeMap<String, usize>,
    /// Whether it stands for the search for rare jobs, and not for a run.
    #[serde(skip)]
    pub(crate) looks_ahead: bool,
    /// The faults from this position on come from a run with other timing, and must find their own messages.
    #[serde(skip)]
    pub(crate) aims_from: Option<usize>,
    /// In order of time.
    pub(crate) faults: Vec<Fault>,
}

/// A fault at one message between a worker and another node.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Fault {
    /// When the message is sent.
    pub(crate) sent_ns: u64,
    /// The worker, from 0, and the slot of the other node.
    pub(crate) worker: usize,
    pub(crate) peer: usize,
    pub(crate) is_request: bool,
    /// Whether the message is a request that gets no reply.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) is_unanswered: bool,
    /// The label of the message, by which it is found again if the run changes.
    pub(crate) message: String,
    pub(crate) action: Action,
    /// Whether TCP resumes at its next retransmission after this partition, as Linux does, instead
    /// of at once.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) backoff: bool,
    /// A pause can wait until the worker has read its wall clock this many times since the message.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub(crate) after_clock_reads: u64,
    /// Whether this delay is meant to let another connection overtake its request.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) is_race: bool,
    /// It is unknown for a case from a file.
    #[serde(skip)]
    pub(crate) site: Option<Site>,
}

/// Where in the work a fault is.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) struct Site {
    /// The name of the last step that its worker has taken.
    pub(crate) step: String,
    /// For a fault that the standard cases inject at every step, its kind and the number of its step.
    pub(crate) position: Option<(&'static str, usize)>,
}

impl Site {
    pub(crate) const RACE: &str = "race";
}

fn is_zero(count: &u64) -> bool {
    *count == 0
}

impl Fault {
    /// Only a partition can have `backoff`.
    pub(crate) fn at(message: &Message, action: Action, backoff: bool) -> Self {
        let Message { route: Route { worker, peer, .. }, is_request, is_unanswered, sent, .. } =
            *message;
        Self {
            sent_ns: sent.0,
            worker,
            peer,
            is_request,
            is_unanswered,
            message: message.label.clone(),
            action,
            backoff: backoff && action.is_partition(),
            after_clock_reads: 0,
            is_race: false,
            site: None,
        }
    }

    pub(crate) fn meets(&self, message: &Message) -> bool {
        (message.sent.0, message.route.worker, message.route.peer, message.is_request)
            == (self.sent_ns, self.worker, self.peer, self.is_request)
    }

    /// The same fault at another message.
    pub(crate) fn moved_to(&self, message: &Message) -> Self {
        Self {
            after_clock_reads: self.after_clock_reads,
            is_race: self.is_race,
            site: self.site.clone(),
            ..Self::at(message, self.action, self.backoff)
        }
    }

    /// A fault that holds back its message begins just before that is sent. Others let a reply
    /// leave, so that its request has taken effect, and likewise a request that gets none.
    pub(crate) fn start(&self) -> Time {
        let lead = match self.action {
            Action::Late(_) => LATE_LEAD,
            Action::Error => ERROR_LEAD,
            _ if self.follows_message() => return Time(self.sent_ns + 1),
            _ => Duration::from_nanos(1),
        };
        Time(self.sent_ns.saturating_sub(lead.as_nanos() as u64))
    }

    pub(crate) fn follows_message(&self) -> bool {
        (!self.is_request || self.is_unanswered)
            && !matches!(self.action, Action::Delay(_) | Action::Cut(_) | Action::CutReplies(_))
    }

    /// The longest such fault that the application must tolerate, if any.
    pub(crate) fn limit(&self, application: &Application) -> Option<Ticks> {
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
            ("delay" | "reset" | "error", ..) => limits.longest(kind, &[peer, worker]),
            _ => limits.longest(kind, &[worker]),
        }
    }

    /// The kinds in `[faults]` to which it belongs.
    pub(crate) fn kinds(&self, application: &Application) -> impl Iterator<Item = &'static str> {
        let kind = self.action.kind();
        let is_failover = kind == "server" && application.service_of(self.peer).len() > 1;
        let narrower = [("restart", self.action.stops_server()), ("failover", is_failover)];
        [(kind, true)].into_iter().chain(narrower).filter(|it| it.1).map(|it| it.0)
    }

    pub(crate) fn end(&self) -> Time {
        self.start() + duration(self.action.size())
    }

    /// How long it can hold up a worker. TCP doubles its timeout with every loss.
    pub(crate) fn outage(&self) -> Duration {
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
    pub(crate) fn first(seed: u64) -> Self {
        Self { seed, takes_shortcuts: true, checks_by_kind: true, ..Self::default() }
    }

    /// A stored case may be older than the masking of a secret in its messages.
    pub(crate) fn masked(mut self) -> Self {
        let labels = self.faults.iter_mut().map(|it| &mut it.message).chain(&mut self.recurring);
        labels.for_each(|label| *label = crate::secrets::mask_shape(label));
        self
    }

    /// The step of its first fault, if that is known.
    pub(crate) fn step(&self) -> Option<&str> {
        Some(&self.faults.first()?.site.as_ref()?.step)
    }

    /// Sets that step.
    pub(crate) fn at_step(mut self, step: Option<String>) -> Self {
        if let Some(fault) = self.faults.first_mut() {
            fault.site = step.map(|step| Site { step, position: None });
        }
        self
    }

    pub(crate) fn warm_up(&self) -> Duration {
        duration(self.warm_up_ms) + Duration::from_micros(self.warm_up_us)
    }

    pub(crate) fn with_warm_up(&self, length: Duration) -> Self {
        Self {
            warm_up_ms: ticks(length),
            warm_up_us: u64::from(length.subsec_micros() % 1000),
            ..self.clone()
        }
    }

    pub(crate) fn with_faults(&self, faults: Vec<Fault>) -> Self {
        Self { faults, ..self.clone() }
    }

    /// Such as "after a pause of 2 s and a crash".
    pub(crate) fn describe(&self) -> String {
        let name = |fault: &Fault| match fault.is_race {
            true => format!(
                "a race in which one request is {} late",
                seconds(duration(fault.action.size()))
            ),
            false => fault.action.name(duration(1)),
        };
        let names = Vec::from_iter(self.faults.iter().map(name));
        match names.is_empty() {
            true => "without any fault".to_owned(),
            false => format!("after {}", names.join(" and ")),
        }
    }

    /// Whether the application must tolerate these faults. Those with a limit add up, apart from the
    /// pauses of different workers.
    pub(crate) fn is_tolerated(&self, application: &Application) -> bool {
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
    pub(crate) fn validate(&self, application: &Application) -> Result<(), &'static str> {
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
        if times.any(|it| it > MAX_SIZE)
            || self.warm_up_us >= 1000
            || self.faults.iter().any(is_late)
        {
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
        } else if self.faults.iter().any(|it| match it.action {
            Action::Error => !it.is_request || application.endpoint_at(it.peer).is_none(),
            Action::Reject => !it.is_request || !application.is_fallible_server(it.peer),
            _ => false,
        }) {
            Err("only a request to an endpoint or a server can get an error")
        } else if self.faults.iter().any(|it| it.is_race && !matches!(it.action, Action::Delay(_)))
        {
            Err("only a delay can have `is_race`")
        } else if !self.faults.iter().all(|fault| fault.action.has_valid_percentage()) {
            Err("a percentage is out of range")
        } else if !self.faults.iter().all(fits) {
            Err("it was recorded with other workers or servers")
        } else {
            Ok(())
        }
    }
}
