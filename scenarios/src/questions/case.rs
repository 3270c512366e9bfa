//! One point in the space of a row: a workload and its faults.

use super::Question;
use super::setup::Setup;
use super::step::{Action, Group, HOLDER, Step};
use crate::deployment::delays;
use crate::scenario::{ClientSettings, Scenario};
use crate::story::span;
use locklab_contract::contract::Fencing;
use locklab_contract::id::ClientId;
use locklab_contract::text::percent::Percent;
use locklab_sim::fault::Target;
use locklab_sim::network::{Delay, Link, Network, Transport};
use std::time::Duration;

/// The longest job that is too short to make other clients wait noticeably.
pub(super) const SHORT_JOB_MS: u64 = 60;

/// The time that the messages of an acquire and a release take on a fast network.
const MIN_EXCHANGE_MS: u64 = 60;

/// The number of jobs after which any client stops. It bounds the cost of a run that takes hours.
const MAX_JOBS: u32 = 300;

/// The number of times that a client polls in a run that takes hours.
const MAX_POLLS: u32 = 2_000;

/// Returns the time in which a message is delivered and handled on the slowest link.
pub(super) fn hop(base: &Scenario) -> Duration {
    let delay = delays(&base.network).map(Delay::usual).max().unwrap_or_default();
    delay + base.service_time.usual() + base.sync_time
}

/// Returns the time that the messages of an acquire and a release take in a system.
pub(super) fn exchange_ms(base: &Scenario) -> u64 {
    super::setup::millis(hop(base) * 5).max(MIN_EXCHANGE_MS)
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
    /// The time at which one more rival arrives, for one job.
    pub(super) late_ms: Option<u64>,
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
    /// Whether a product has its own default timeouts, and not the common ones.
    pub(super) has_own_timeouts: bool,
    /// The time at which its faults are healed, even if a job continues.
    pub(super) until_ms: Option<u64>,
    pub(super) is_fenced: bool,
}

impl Load {
    /// The number of clients besides the holder.
    pub(super) fn others(&self) -> u64 {
        self.rivals + u64::from(self.late_ms.is_some())
    }

    /// Returns true if all jobs are short.
    pub(super) fn is_short(&self) -> bool {
        self.rival_job_ms.max(self.job_ms) <= SHORT_JOB_MS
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

    /// The [size](super::Limit) of the row's own fault; zero if there is none.
    pub fn size(&self) -> u64 {
        self.steps.first().map_or(0, |step| step.size)
    }

    /// The length of the holder's job, or of the part that the run shows.
    pub fn job_ms(&self) -> u64 {
        self.load.job_ms.min(self.until_ms.unwrap_or(u64::MAX))
    }

    /// Returns its scenario in a system.
    pub(super) fn scenario(&self, setup: &Setup) -> Scenario {
        let about = format!(
            "A run in which {}. Client 1 needs the lock for {}, and the other clients for {}.",
            self.describe(),
            span(Duration::from_millis(self.load.job_ms)),
            span(Duration::from_millis(self.load.rival_job_ms)),
        );
        Scenario { name: self.name(), about, ..self.unnamed(setup) }
    }

    /// Like [`scenario`](Self::scenario), without the name and description. The case's own faults
    /// come first.
    pub(super) fn unnamed(&self, setup: &Setup) -> Scenario {
        let millis = Duration::from_millis;
        let mut scenario = self.add_clients(setup);
        scenario.servers = self.servers.or(scenario.servers);
        scenario.fencing = if self.is_fenced { Fencing::ReadsAndWrites } else { Fencing::None };
        if self.has_slow_writes {
            slow_down_writes(&mut scenario.network);
        }
        if self.is_on_connections {
            scenario.network.transport = Transport::Connections;
        }
        if self.has_own_timeouts {
            scenario.lock.prefer_product_timeouts();
        }
        // The heal would correct the clocks, so their faults are watched before it.
        let is_on_clocks = self.steps.iter().any(|step| step.shape.action.is_on_clock());
        let settle = if is_on_clocks && self.until_ms.is_none() {
            self.watch_ms.min(1)
        } else {
            self.watch_ms
        };
        let usual_end = || self.faulty_ms(handover_ms(&setup.base)) + self.watch_ms - settle;
        let heal_at = millis(self.until_ms.unwrap_or_else(usual_end));
        let drift = self.usual_drift(setup);
        let steps = self.steps.iter().chain(&drift);
        let faults = steps.flat_map(|step| step.faults_until(self.load.others(), self.until_ms));
        scenario.faults.splice(..0, faults);
        if heal_at / MAX_POLLS > scenario.workload.retry.longest {
            scenario.workload.retry = (heal_at / MAX_POLLS).into();
        }
        scenario.heal_at(heal_at).progress_within(millis(settle)).settle(millis(settle + 1))
    }

    /// Idle times are true times under a [drift](Action::Drift), so the order of arrivals is kept.
    fn add_clients(&self, setup: &Setup) -> Scenario {
        let (load, drift) = (&self.load, self.drift(setup));
        let millis = Duration::from_millis;
        let fast = |time| millis(time).mul_f64(1.0 + drift);
        let client = |think: Duration, job_ms, sections| ClientSettings {
            think: Some(think.into()),
            hold: Some(millis(job_ms).into()),
            sections: Some(sections),
            ..ClientSettings::default()
        };
        let jobs = if load.continues { MAX_JOBS } else { load.jobs as u32 };
        let holder = client(millis(load.idle_ms).mul_f64(1.0 - drift), load.job_ms, jobs);
        let clients = 1 + load.others() as usize;
        let mut scenario = setup.base.clone().clients(clients).client(HOLDER, holder);
        if let Some(arrival) = load.late_ms {
            scenario = scenario.client(ClientId::at(clients - 1), client(fast(arrival), 1, 1));
        }
        let idle = fast(load.rival_idle_ms)..=fast(load.rival_idle_ms + load.jitter_ms);
        scenario.workload.think = idle.into();
        scenario.workload.hold = millis(load.rival_job_ms).into();
        // A second job would get a newer token, which fences off the holder even if the first did not.
        let is_single = self.is_fenced && self.until_ms.is_some();
        scenario.workload.sections = Some(if is_single { 1 } else { MAX_JOBS });
        scenario
    }

    /// Returns the system's own drift, unless the row varies that. A clock has only one rate.
    fn usual_drift(&self, setup: &Setup) -> Option<Step> {
        setup.drift_ppm().filter(|_| self.question != Question::ClocksDrift).map(Step::drift)
    }

    /// The fraction by which the holder's clock is slow, and all others are fast.
    fn drift(&self, setup: &Setup) -> f64 {
        let usual = self.usual_drift(setup);
        let step = self.steps.iter().chain(&usual).find(|it| it.shape.action == Action::Drift);
        step.map_or(0.0, |step| step.size as f64 / Percent::ALL.ppm() as f64)
    }

    /// Returns the rate of the holder's clock, which times its jobs.
    pub(super) fn holder_rate(&self, setup: &Setup) -> f64 {
        let own = self.steps.iter().filter(|step| step.shape.nodes == [Group::Holder]);
        let errors = own.map(|step| match step.shape.action {
            Action::Fast => step.size as f64,
            Action::Slow => -(step.size as f64),
            _ => 0.0,
        });
        1.0 - self.drift(setup) + errors.sum::<f64>() / Percent::ALL.ppm() as f64
    }

    /// Returns it with another load.
    pub(super) fn with_load(&self, change: impl FnOnce(&mut Load)) -> Self {
        let mut case = self.clone();
        change(&mut case.load);
        case
    }

    /// Returns true if a fault stops the holder or cuts it off, so that no lock could serve it.
    pub(super) fn disables_holder(&self) -> bool {
        let is_victim =
            |side: &[Group]| side.contains(&Group::Holder) && !side.contains(&Group::Rivals);
        let mut shapes = self.steps.iter().map(|step| &step.shape);
        shapes.any(|it| !it.action.is_on_clock() && (is_victim(&it.nodes) || is_victim(&it.peers)))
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
            if step.faults(1).len() > 1 && !step.shape.action.is_rate() {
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
