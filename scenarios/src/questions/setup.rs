//! What all columns of a table share: the base scenario and the sizes of the faults.
//!
//! The faults belong to the environment, so they do not grow with the lease.

use super::Question;
use super::case::Case;
use super::step::Action;
use crate::deployment::Deployment;
use crate::registry::RegisteredLock;
use crate::scenario::{Overrides, Scenario};
use crate::story::span;
use locklab_contract::text::percent::Percent;
use locklab_sim::fault::FaultSpec;
use std::time::Duration;

/// The unit of idle times, and the lease for which the starting points were found.
pub(super) const SCALE_MS: u64 = 10_000;

const JOB_MS: u64 = 16_000;
const OUTAGE_MS: u64 = 15_000;
const DOWNTIME_MS: u64 = 1_000;
const JUMP_MS: u64 = 3_600_000;
const DRIFT: Percent = Percent::whole(30);

pub(super) fn millis(time: Duration) -> u64 {
    u64::try_from(time.as_millis()).unwrap_or(u64::MAX)
}

/// The system that a table describes, and the bounds of its faults.
#[derive(Clone, Debug)]
pub struct Setup {
    pub(super) base: Scenario,
    /// The base without its own drift, because a clock has only one rate.
    steady_base: Scenario,
    numbers: Overrides,
}

impl Default for Setup {
    fn default() -> Self {
        Self::new(Scenario::default(), &Deployment::default())
    }
}

impl Setup {
    /// Moves `base`, which has the requirements and the run limits, into a deployment. Its job, its
    /// pause and its drift are the largest that are tried.
    pub fn new(base: Scenario, deployment: &Deployment) -> Self {
        let numbers = Overrides { hold: deployment.job(), ..*deployment.numbers() };
        let base = deployment.surround(numbers.put_into(base));
        let mut steady_base = base.clone();
        steady_base.faults.retain(|fault| !matches!(fault.kind, FaultSpec::ClockRate(_)));
        Self { base, steady_base, numbers }
    }

    /// Returns the setup of a lock's column. The common timeouts serve to compare products at equal
    /// leases, so a product whose lease is stated has its own, as in `lease` and `choose`.
    pub fn of(entry: &RegisteredLock, mut base: Scenario) -> Self {
        if entry.product().is_some() && entry.stated_lease().is_some() {
            base.lock.prefer_product_timeouts();
        }
        Self::new(base, entry.deployment())
    }

    /// The scenario to which each case adds its clients and faults.
    pub fn base(&self) -> &Scenario {
        &self.base
    }

    /// The rows of its table, in order.
    pub fn rows(&self) -> Vec<Question> {
        let mut rows = Question::ALL.to_vec();
        if self.base.network.topology.as_ref().is_some_and(|it| it.regions().len() > 1) {
            rows.extend(Question::REGIONAL);
        }
        rows.sort();
        rows
    }

    /// Returns the scenario of a case.
    pub fn scenario(&self, case: &Case) -> Scenario {
        case.scenario(self.base_of(case.question))
    }

    pub(super) fn base_of(&self, question: Question) -> &Scenario {
        if question == Question::ClocksDrift { &self.steady_base } else { &self.base }
    }

    /// The longest job, if the user states it.
    pub fn stated_job(&self) -> Option<Duration> {
        self.numbers.hold
    }

    /// The longest job.
    pub fn max_job_ms(&self) -> u64 {
        self.numbers.hold.map_or(JOB_MS, millis)
    }

    /// The longest pause.
    pub fn max_pause_ms(&self) -> u64 {
        self.numbers.pause.map_or(OUTAGE_MS, millis)
    }

    /// The longest partition or delay.
    pub fn max_outage_ms(&self) -> u64 {
        self.max_pause_ms().max(OUTAGE_MS)
    }

    /// The largest [size](super::step::Step::size) of an action.
    pub(super) fn max_size(&self, action: Action) -> u64 {
        match action {
            Action::Pause => self.max_pause_ms(),
            Action::Cut | Action::Mute | Action::Lag | Action::Delay => self.max_outage_ms(),
            Action::Restart | Action::Reboot | Action::Wipe => DOWNTIME_MS,
            Action::Exit | Action::Vanish => 0,
            Action::Ahead | Action::Back => JUMP_MS,
            Action::Fast | Action::Slow => self.drift().ppm(),
        }
    }

    fn drift(&self) -> Percent {
        self.numbers.clock_rate.map_or(DRIFT, Percent::from_field)
    }

    /// Describes the bound of a row's fault, as in "up to 15 s".
    pub fn bound(&self, question: Question) -> String {
        let time = |millis| span(Duration::from_millis(millis));
        let up_to = |action| format!("up to {}", time(self.max_size(action)));
        match question {
            Question::NoFault => format!("jobs up to {}", time(self.max_job_ms())),
            Question::HolderPauses => up_to(Action::Pause),
            Question::WriteDelayed => up_to(Action::Delay),
            Question::HolderPartitioned => up_to(Action::Cut),
            Question::HolderCrashes => "for good".to_owned(),
            Question::ServerRestarts => format!("any, {}", up_to(Action::Reboot)),
            Question::ServerLost | Question::RegionLost => "one, for good".to_owned(),
            Question::ServerLosesDisk => "one".to_owned(),
            Question::ServersPartitioned | Question::RegionPartitioned => {
                format!("one, {}", up_to(Action::Cut))
            }
            Question::ClockJumps => "up to an hour".to_owned(),
            Question::ClocksDrift => format!("up to {}%", self.drift()),
        }
    }
}
