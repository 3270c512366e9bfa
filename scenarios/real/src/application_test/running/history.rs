//! What has happened in a run.

use super::driver::{StartOrder, Worker};
use super::patience::Patience;
use crate::application_test::checking::outcome::Verdict;
use crate::application_test::description::application::Application;
use crate::application_test::observation::claims::Sign;
use crate::application_test::observation::{Focus, Message, Operation, Recorder};
use crate::campaign::fault::Action;
use locklab_contract::time::Time;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::ops::RangeInclusive;
use std::sync::Arc;
use std::time::Duration;

#[derive(Clone, Debug)]
pub(crate) enum Entry {
    Message(Arc<Message>),
    /// A line of a worker's output.
    Output(usize, String),
    /// What happened to the node in a slot.
    Fault(usize, String),
    Event(usize, String),
}

/// How long a failing check has been retried.
#[derive(Clone, Debug, Default)]
pub(crate) struct Retries {
    /// The time from the end of the faults to the last attempt.
    pub(super) waited: Duration,
    /// How far all clocks were then moved ahead, for one more attempt.
    pub(super) jump: Duration,
    /// Whether the last attempt has succeeded.
    pub(super) has_held: bool,
    /// What an invariant has said in the last attempt that failed.
    pub(crate) reason: String,
    /// How far the run has been continued beyond its recovery time, if at all.
    pub(super) continued: Option<Patience>,
}

impl fmt::Display for Retries {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "The check still failed after {} s", self.waited.as_secs())?;
        match self.jump.as_secs() / 3600 {
            _ if self.continued.is_none() => write!(f, ", when the `recovery` time had ended"),
            0 => Ok(()),
            hours => write!(f, ", and after all clocks were moved {hours} h ahead"),
        }
    }
}

#[derive(Clone, Debug, Default)]
pub(crate) struct History {
    pub(crate) log: Vec<(Time, Entry)>,
    pub(crate) workers: Vec<Worker>,
    /// By the name of the check or assertion, with the time.
    pub(crate) verdicts: BTreeMap<String, (Time, Verdict)>,
    /// What the traffic shows at the end of the checks.
    pub(crate) signs: Vec<Sign>,
    /// When a fault has first made some worker unhealthy.
    pub(crate) disturbed_from: Option<Time>,
    /// The `at_most_once` invariants whose duplicates each follow the crash of their worker.
    pub(crate) redeliveries: BTreeSet<String>,
    pub(crate) focus: Focus,
    /// The first server that has lost its data in a restart.
    pub(crate) erased_server: Option<usize>,
    /// The pauses that late faults have turned out to be, by the time of their message.
    pub(crate) pauses: BTreeMap<u64, Action>,
    /// When the run left its snapshot.
    pub(crate) start: Time,
    /// The last number that the progress command printed.
    pub(crate) progress: Option<f64>,
    /// When the last invariant first held at the end.
    pub(crate) held_at: Time,
    /// Whether an invariant failed, and held a moment later.
    pub(crate) has_flickered: bool,
    /// The checks of data that have failed for a while, with the time from their first failure to their last.
    pub(crate) forgiven: BTreeMap<String, Duration>,
    /// The first failure of each watched invariant before the final checks, with its time and its reason.
    pub(crate) lapses: BTreeMap<String, (Time, String)>,
    /// The violated checks that might have come to hold in a longer run.
    pub(crate) retries: BTreeMap<String, Retries>,
    /// The checks for which the case has been given a longer recovery time, with the time that each took.
    pub(crate) slow_recoveries: BTreeMap<String, Duration>,
    /// How many copies have answered each `url` invariant, if a survey has asked them all.
    pub(crate) answering: BTreeMap<String, usize>,
    /// The invariants that have asked a worker, which must be running for that.
    pub(crate) asks_worker: BTreeSet<String>,
    /// Those that have held with the answers of workers that could change nothing.
    pub(crate) served_while_halted: BTreeSet<String>,
    pub(crate) end: Time,
    pub(crate) hash: u64,
    /// The engine's steps before the run, in the run, and while its faults lasted.
    pub(crate) load_steps: u64,
    pub(crate) steps: u64,
    pub(crate) fault_steps: u64,
    pub(crate) effective_faults: usize,
    /// Whether a worker is still running or scheduled at the end.
    pub(crate) has_work_left: bool,
    /// When the faults had ended, and the workers had been restarted.
    pub(crate) healed: Time,
    /// When the final checks began.
    pub(crate) checked_from: Option<Time>,
    /// When the invariants have run, if the case has no fault.
    pub(crate) checks: Vec<RangeInclusive<Time>>,
    /// Whether some servers elect a leader.
    pub(crate) has_leaders: bool,
    pub(crate) leader_changes: u64,
    /// When a probe has moved the clocks ahead.
    pub(crate) jumps: Vec<Time>,
    /// Why the probe ended before it had made and watched all its jumps.
    pub(crate) probe_failure: Option<String>,
    pub(super) start_order: StartOrder,
    /// How many commands have run on the machine of the checks.
    pub(super) commands: u32,
    /// The traffic of the workers, and that of the checks.
    pub(super) recorder: Recorder,
    pub(super) check_recorder: Recorder,
}

impl History {
    /// Those of the workers, from the end of the warm-up on.
    pub(crate) fn operations(&self) -> &[Operation] {
        self.recorder.operations()
    }

    pub(crate) fn messages(&self) -> impl DoubleEndedIterator<Item = &Message> {
        self.log.iter().filter_map(
            |(_, entry)| if let Entry::Message(it) = entry { Some(&**it) } else { None },
        )
    }

    /// The name and state of a worker that has only ever failed, as have all with its command.
    pub(crate) fn broken_worker<'a>(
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

    /// How a worker fails in a run without faults, if it cannot start.
    pub(crate) fn why_broken(&self, application: &Application) -> Option<String> {
        let (name, worker) = self.broken_worker(application)?;
        Some(format!("{name} fails without any fault: {}", worker.last_failure))
    }

    pub(crate) fn violation(&self, name: &str) -> Option<(Time, &str)> {
        match self.verdicts.get(name)? {
            (at, Verdict::Violated(reason)) => Some((*at, reason)),
            _ => None,
        }
    }
}
