//! Pushes a scenario to the limits of a promise's assumptions.
//!
//! A lock is weakest when it has no slack: clock drift uses up its margin, and a pause uses up the
//! rest. Randomly chosen values rarely reach one such limit and almost never two. Some scenarios
//! therefore set a few values to exactly the promised limit, and add other faults on top.

use super::{Draw, millis};
use crate::promise;
use crate::scenario::Scenario;
use locklab_contract::contract::{Assumption, Promise, Trigger};
use locklab_contract::id::ServerId;
use locklab_contract::text::SignedDuration;
use locklab_sim::fault::{
    ClockJump, ClockRate, Crash, DiskLoss, Fault, FaultDuration, FaultSpec, Pause, SlowLinks,
    StrikeTime, Target, Targets,
};
use locklab_sim::network::Delay;
use std::time::Duration;

/// The maximum number of clients, because more make a run slow.
const MAX_CLIENTS: u32 = 8;

impl Draw {
    /// Moves a random subset of the scenario's values to the limits that the promise allows.
    pub(super) fn at_the_border(&mut self, mut scenario: Scenario, aim: &Promise) -> Scenario {
        let share = self.one_of(&[25, 50, 90]);
        for assumption in &aim.assumes {
            if !self.rng.percent(share) {
                continue;
            }
            let mut nearer = scenario.clone();
            self.use_up(*assumption, &mut nearer);
            if promise::inside(aim, &nearer).is_ok() {
                scenario = nearer;
            }
        }
        scenario
    }

    fn jump_clocks(&mut self, target: Target, most: Duration, scenario: &mut Scenario) {
        let by = SignedDuration { back: self.rng.percent(60), by: most };
        let when = StrikeTime::At(self.moment(scenario));
        let kind =
            ClockJump { target: target.into(), by, lasting: FaultDuration::UntilHeal }.into();
        scenario.faults.extend((!most.is_zero()).then_some(Fault { when, kind }));
    }

    /// Changes the scenario so that it only just satisfies the assumption, where possible.
    fn use_up(&mut self, assumption: Assumption, scenario: &mut Scenario) {
        match assumption {
            Assumption::ClientPauseAtMost(most) => {
                let events = [Trigger::Checked, Trigger::Checked, Trigger::Granted];
                let event = self.one_of(&events);
                self.pause_at(event, most, scenario);
            }
            Assumption::ServerPauseAtMost(most) => {
                let event = self.one_of(&[Trigger::LeaseGranted, Trigger::Renewed]);
                self.pause_at(event, most, scenario);
            }
            Assumption::SyncAtMost(most) => scenario.sync_time = most,
            Assumption::DelayAtMost(most) => {
                if let Some(left) = most.checked_sub(promise::delay(scenario)) {
                    let ends = [Target::All, Target::Clients, Target::Servers, Target::Storage];
                    let [from, to] = [(); 2].map(|()| Targets::from(self.one_of(&ends)));
                    let (by, lasting) = (Delay::Constant(left), FaultDuration::UntilHeal);
                    let slow = SlowLinks { from, to, by, lasting };
                    let when = StrikeTime::At(millis(self.rng.between(0, 2_000)));
                    scenario.faults.push(Fault { when, kind: slow.into() });
                }
            }
            Assumption::UsualDelayAtMost(most) => {
                scenario.network.delay = Delay::Uniform(most / 8, most);
            }
            Assumption::ClockRateWithinPercent(percent) => self.wrong_clocks(percent, scenario),
            Assumption::ClocksJumpAtMost(most) | Assumption::ServerClocksJumpAtMost(most) => {
                self.jump_clocks(Target::Servers, most, scenario);
            }
            Assumption::ClientClocksJumpAtMost(most) => {
                self.jump_clocks(Target::Clients, most, scenario);
            }
            Assumption::ServersGoneAtMost(most) => self.lose_servers(most, scenario),
            Assumption::UsualLossAtMostPercent(most) => scenario.network.loss_percent = most,
            Assumption::HoldAtMost(most) => {
                let hold = &mut scenario.workload.hold;
                *hold = (hold.shortest.min(most)..=most).into();
            }
            Assumption::ReadsAtMostPercent(most) => scenario.workload.reads = most,
            Assumption::ClientsAtMost(most) => scenario.clients = most.min(MAX_CLIENTS) as usize,
            // One random wait in 100,000 exceeds the estimate, and a search sees more waits than
            // that, so allow twice the estimate.
            Assumption::TimeFor(_) | Assumption::TimeForUndeclaredPace { .. } => {
                if let Some(pace) = assumption.pace()
                    && let Some(needed) = promise::time_needed(pace, scenario)
                {
                    scenario.progress_within = (needed * 2).min(scenario.progress_within);
                }
            }
            Assumption::FencingAtLeast(least) => scenario.fencing = least,
            // These have no numeric limit, or limit a value that only `draw_anything` varies.
            Assumption::TimeForQuestions(_)
            | Assumption::ServiceTimeAtMost(_)
            | Assumption::DisksKeepSyncedWrites
            | Assumption::DisksKeepUnsyncedWrites
            | Assumption::ServersStayUp
            | Assumption::ClientsStayUp
            | Assumption::ClientsComeBack
            | Assumption::ClientDisksKeepSyncedWrites
            | Assumption::OneLockAtATime
            | Assumption::NoPartition
            | Assumption::NoReset
            | Assumption::LosslessLinks
            | Assumption::NoLoss
            | Assumption::NoDuplication
            | Assumption::StorageKeepsWrites
            | Assumption::StorageComesBack
            | Assumption::NoSessionEnded
            | Assumption::NoLockDeleted
            | Assumption::OutageAtMost(_) => {}
        }
    }

    /// Crashes `count` servers permanently.
    fn lose_servers(&mut self, count: u32, scenario: &mut Scenario) {
        for number in 1..=count {
            let (target, lasting) =
                (Target::Server(ServerId(number)).into(), FaultDuration::ForEver);
            let kind = Crash { target, lasting, disk: DiskLoss::Kept, flush: false };
            let when = StrikeTime::At(self.moment(scenario));
            scenario.faults.push(Fault { when, kind: kind.into() });
        }
    }

    /// Returns a random time before the heal.
    fn moment(&mut self, scenario: &Scenario) -> Duration {
        let heal_at = u64::try_from(scenario.heal_at.as_millis()).unwrap_or(u64::MAX);
        millis(self.rng.between(0, heal_at.saturating_sub(1)))
    }

    /// Pauses a node for exactly `lasts` after one of its events.
    fn pause_at(&mut self, event: Trigger, lasts: Duration, scenario: &mut Scenario) {
        if lasts.is_zero() || lasts >= scenario.heal_at {
            return;
        }
        let nth = self.rng.between(1, 6) as u32;
        let when = StrikeTime::Event { event, nth, at: Targets::default(), after: Duration::ZERO };
        let pause = Pause { target: Target::Subject.into(), lasting: FaultDuration::For(lasts) };
        scenario.faults.push(Fault { when, kind: pause.into() });
    }

    /// Makes client and server clocks drift by `percent`, usually in opposite directions.
    fn wrong_clocks(&mut self, percent: u32, scenario: &mut Scenario) {
        let (slow, fast) = (100_u32.saturating_sub(percent).max(1), 100 + percent);
        let (clients, servers) =
            self.one_of(&[(slow, fast), (slow, fast), (fast, slow), (slow, slow)]);
        if percent == 0 {
            return;
        }
        for (target, percent) in [(Target::Clients, clients), (Target::Servers, servers)] {
            let rate =
                ClockRate { target: target.into(), percent, lasting: FaultDuration::UntilHeal };
            let kind = FaultSpec::from(rate);
            scenario.faults.push(Fault { when: StrikeTime::At(Duration::ZERO), kind });
        }
    }
}
