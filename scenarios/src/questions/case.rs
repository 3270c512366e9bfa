//! One point in the space of a row: a workload and its faults.

use super::Question;
use super::step::{Action, Group, HOLDER, Step};
use crate::deployment::delays;
use crate::scenario::{ClientSettings, Scenario};
use crate::story::span;
use locklab_contract::contract::Fencing;
use locklab_sim::fault::Target;
use locklab_sim::network::{Delay, Link, Network, Transport};
use std::time::Duration;

/// The longest job that is too short to make other clients wait noticeably.
pub(super) const SHORT_JOB_MS: u64 = 60;

/// The time that the messages of an acquire and a release take on a fast network.
const MIN_EXCHANGE_MS: u64 = 60;

/// The largest share of the time for which clients want the lock in a run that measures a stall.
const MAX_BUSY_PERCENT: u64 = 60;

/// The number of jobs after which any client stops. It bounds the cost of a run that takes hours.
const MAX_JOBS: u32 = 300;

/// Returns the time that the messages of an acquire and a release take in a system.
pub(super) fn exchange_ms(base: &Scenario) -> u64 {
    let delay = delays(&base.network).map(Delay::usual).max().unwrap_or_default();
    super::setup::millis((delay + base.service_time.usual() + base.sync_time) * 5)
        .max(MIN_EXCHANGE_MS)
}

/// Returns the time that is allowed for acquiring and releasing the lock.
fn handover_ms(base: &Scenario) -> u64 {
    200 + exchange_ms(base) * 5
}

/// The jobs of the clients.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) struct Load {
    /// The number of the holder's jobs that faults are aimed at.
    pub(super) jobs: u64,
    /// Whether the holder continues with further jobs, as its rivals do.
    pub(super) continues: bool,
    /// The holder's idle time before each job.
    pub(super) idle_ms: u64,
    pub(super) job_ms: u64,
    pub(super) rivals: u64,
    /// A rival's shortest idle time before each job.
    pub(super) rival_idle_ms: u64,
    /// The maximum random time added to `rival_idle_ms`. Without it, the rivals' first requests
    /// collide.
    pub(super) jitter_ms: u64,
    pub(super) rival_job_ms: u64,
}

/// A scenario of a row. Its [name](Self::name) is enough to rebuild it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Case {
    pub(super) question: Question,
    pub(super) load: Load,
    pub(super) steps: Vec<Step>,
    /// How long the run continues after the holder's jobs and the faults.
    pub(super) watch_ms: u64,
    /// The number of servers, if it is not the lock's default.
    pub(super) servers: Option<usize>,
    /// Whether the holder's messages to the storage take the network's longest delay, and all other
    /// messages its shortest. A handover can then overtake a write, which is otherwise rare.
    pub(super) has_slow_writes: bool,
    /// Whether a lock whose native links carry datagrams runs on connections instead.
    pub(super) is_on_connections: bool,
    pub(super) is_fenced: bool,
}

impl Load {
    /// Returns true if the rivals rarely wait for each other.
    pub(super) fn has_short_rivals(&self) -> bool {
        self.rival_job_ms <= SHORT_JOB_MS
    }

    /// Returns true if a long wait can only be due to a fault. Near saturation, a polling client
    /// starves by chance, and a search would find the fault that changes its luck.
    pub(super) fn measures_stall(&self, exchange_ms: u64) -> bool {
        let share = |job, idle| 100 * (job + exchange_ms) / (job + exchange_ms + idle);
        let of_rivals =
            self.rivals * share(self.rival_job_ms, self.rival_idle_ms + self.jitter_ms / 2);
        self.is_short() && of_rivals + share(self.job_ms, self.idle_ms) <= MAX_BUSY_PERCENT
    }

    /// Returns true if all jobs are short.
    pub(super) fn is_short(&self) -> bool {
        self.has_short_rivals() && self.job_ms <= SHORT_JOB_MS
    }

    /// The time by which the holder has finished, if there is no fault.
    fn busy_ms(&self, handover_ms: u64) -> u64 {
        self.jobs * (self.idle_ms + self.rivals * self.rival_job_ms + self.job_ms + handover_ms)
    }
}

impl Case {
    /// Its row.
    pub fn question(&self) -> Question {
        self.question
    }

    /// Adds its clients and faults to a scenario, which supplies the network and the settings.
    pub(crate) fn scenario(&self, base: &Scenario) -> Scenario {
        let about = format!(
            "A run in which {}. Client 1 needs the lock for {}, and the other clients for {}.",
            self.question.clause(),
            span(Duration::from_millis(self.load.job_ms)),
            span(Duration::from_millis(self.load.rival_job_ms)),
        );
        Scenario { name: self.name(), about, ..self.unnamed(base) }
    }

    /// Like [`scenario`](Self::scenario), without the name and description. The case's own faults
    /// come first.
    pub(super) fn unnamed(&self, base: &Scenario) -> Scenario {
        let millis = Duration::from_millis;
        let load = &self.load;
        let holder = ClientSettings {
            think: Some(millis(load.idle_ms).into()),
            hold: Some(millis(load.job_ms).into()),
            sections: Some(if load.continues { MAX_JOBS } else { load.jobs as u32 }),
            ..ClientSettings::default()
        };
        let mut scenario = base.clone().clients(1 + load.rivals as usize).client(HOLDER, holder);
        let idle = millis(load.rival_idle_ms)..=millis(load.rival_idle_ms + load.jitter_ms);
        scenario.workload.think = idle.into();
        scenario.workload.hold = millis(load.rival_job_ms).into();
        scenario.workload.sections = Some(MAX_JOBS);
        scenario.servers = self.servers.or(base.servers);
        scenario.fencing = if self.is_fenced { Fencing::ReadsAndWrites } else { Fencing::None };
        if self.has_slow_writes {
            slow_down_writes(&mut scenario.network);
        }
        if self.is_on_connections {
            scenario.network.transport = Transport::Connections;
        }
        scenario.faults.splice(..0, self.steps.iter().flat_map(|step| step.faults(load.rivals)));

        // The heal would correct the clocks, so their faults are watched before it.
        let is_on_clocks = self.steps.iter().any(|step| step.shape.action.is_on_clock());
        let settle = if is_on_clocks { self.watch_ms.min(1) } else { self.watch_ms };
        let heal_at = self.faulty_ms(handover_ms(base)) + self.watch_ms - settle;
        scenario.heal_at(millis(heal_at)).progress_within(millis(settle)).settle(millis(settle + 1))
    }

    /// Returns true if it has a partition in which a connection can hold back a write.
    pub(super) fn cuts_off_storage(&self) -> bool {
        self.steps
            .iter()
            .any(|it| it.shape.action.is_partition() && it.shape.involves(Group::Storage))
    }

    /// Returns it with a job that takes this long in true time, although the holder's clock drifts.
    pub(super) fn with_job_of(&self, true_ms: u64) -> Self {
        let own = self.steps.iter().filter(|step| step.shape.nodes == [Group::Holder]);
        let errors = own.map(|step| match step.shape.action {
            Action::Fast => step.size as f64,
            Action::Slow => -(step.size as f64),
            _ => 0.0,
        });
        let job_ms = (true_ms as f64 * (1.0 + errors.sum::<f64>() / 1e6)) as u64;
        Self { load: Load { job_ms, ..self.load }, ..self.clone() }
    }

    /// Returns the cases that are simpler in one respect.
    pub(super) fn simpler(&self, min_rivals: u64) -> Vec<Self> {
        let mut cases = Vec::new();
        let mut add = |change: &dyn Fn(&mut Self)| {
            let mut case = self.clone();
            change(&mut case);
            cases.extend((case != *self).then_some(case));
        };
        for (index, step) in self.steps.iter().enumerate() {
            let next = self.steps.get(index + 1);
            if index > 0 || next.is_some_and(|next| next.shape.action.is_on_clock()) {
                add(&|case| drop(case.steps.remove(index)));
            }
            if step.faults(self.load.rivals).len() > 1 {
                add(&|case| case.steps[index].shape.peers.clear());
            }
        }
        add(&|case| case.has_slow_writes = false);
        add(&|case| case.is_on_connections = false);
        add(&|case| case.load.continues = false);
        add(&|case| case.load.jobs = (case.load.jobs - 1).max(1));
        add(&|case| case.load.rivals = (case.load.rivals - 1).max(min_rivals));
        cases
    }

    /// The time by which the holder's jobs and the faults have ended.
    fn faulty_ms(&self, handover_ms: u64) -> u64 {
        let busy = self.load.busy_ms(handover_ms);
        let end = |step: &Step| {
            let after = step.moment.after_ms;
            let start = match step.moment.event {
                Some(_) => busy + after.saturating_sub(self.load.job_ms),
                None => after,
            };
            start + step.duration_ms() + handover_ms
        };
        self.steps.iter().map(end).fold(busy, u64::max)
    }
}

/// See [`Case::has_slow_writes`]. Only a uniform delay has both extremes.
pub(super) fn slow_down_writes(network: &mut Network) {
    let (Delay::Uniform(shortest, longest), None) = (network.delay, &network.topology) else {
        return;
    };
    network.delay = Delay::Constant(shortest);
    network.links.insert(
        0,
        Link {
            from: Target::Client(HOLDER).into(),
            to: Target::Storage.into(),
            delay: Delay::Constant(longest),
            loss_percent: network.loss_percent,
            duplicate_percent: network.duplicate_percent,
        },
    );
}
