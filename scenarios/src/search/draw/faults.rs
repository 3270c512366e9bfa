//! Generates faults of every kind.

use crate::any_lock::AnyLock;
use crate::scenario::Scenario;
use locklab_contract::contract::{Span, Trigger};
use locklab_sim::fault::{
    Crash, Cut, DiskLoss, Fault, FaultDuration, FaultSpec, KindInfo, Pause, Sampler, Slow,
    StrikeTime, Target, Targets,
};
use locklab_sim::rng::SimRng;
use std::time::Duration;

/// The number of attempts to draw a fault that can be injected into the lock.
const MAX_DRAWS: usize = 16;

fn millis(millis: u64) -> Duration {
    Duration::from_millis(millis)
}

/// Returns true for a timed pause of a client at its own grant or check.
fn is_classic(fault: &Fault) -> bool {
    let at_own_event = matches!(
        fault.when,
        StrikeTime::Event { event: Trigger::Checked | Trigger::Granted, after: Duration::ZERO, .. }
    );
    at_own_event
        && matches!(&fault.kind, FaultSpec::Pause(Pause { target, lasting: FaultDuration::For(_) })
            if *target == Target::Subject.into())
}

/// Returns true for a cut that starts some time after a grant, and so may hit a renewal.
pub(super) fn is_cut_at_a_renewal(fault: &Fault) -> bool {
    let later = |after: &Duration| !after.is_zero();
    matches!(&fault.kind, FaultSpec::Cut(_))
        && matches!(&fault.when, StrikeTime::Event { event: Trigger::Granted, after, .. } if later(after))
}

/// Returns the trigger with an additional delay.
fn later(when: &StrikeTime, by: Duration) -> StrikeTime {
    when.with_delay(when.delay() + by)
}

/// Draws the faults of one scenario.
pub(super) struct FaultDraw<'a> {
    sampler: Sampler<'a>,
    lock: &'a dyn AnyLock,
    /// The kinds of fault that are enabled in this scenario.
    kinds: Vec<&'static KindInfo>,
    /// The events that can trigger them.
    triggers: &'static [Trigger],
}

impl<'a> FaultDraw<'a> {
    /// Enables each common kind of fault with a probability of `share` percent, and always at least
    /// one.
    pub(super) fn new(
        rng: &'a mut SimRng,
        scenario: &Scenario,
        lock: &'a dyn AnyLock,
        share: u32,
    ) -> Self {
        let whole = |duration: Duration| u64::try_from(duration.as_millis()).unwrap_or(u64::MAX);
        let usual = || FaultSpec::ALL.iter().filter(|kind| !kind.few_feel_it);
        let kinds: Vec<_> = usual().filter(|_| rng.percent(share)).collect();
        let mut sampler = Sampler {
            rng,
            clients: scenario.clients,
            servers: lock.servers(),
            heal_at: whole(scenario.heal_at),
            lease: whole(scenario.lock.lease_or_default()),
        };
        let kinds = match kinds.is_empty() {
            true => usual().nth(sampler.below(usual().count())).into_iter().collect(),
            false => kinds,
        };
        Self { sampler, lock, kinds, triggers: Trigger::REPORTED }
    }

    /// Replaces the enabled kinds with all that match `kinds`, and sets their trigger events.
    pub(super) fn of_kinds(
        self,
        kinds: impl Fn(&KindInfo) -> bool,
        triggers: &'static [Trigger],
    ) -> Self {
        let kinds = FaultSpec::ALL.iter().filter(|kind| kinds(kind)).collect();
        Self { kinds, triggers, ..self }
    }

    /// Generates a fault of an enabled kind. `before` lists the faults that the scenario already
    /// has.
    pub(super) fn draw(&mut self, before: &[Fault]) -> Option<Fault> {
        let lock = self.lock;
        let mut draws = std::iter::repeat_with(|| self.draw_any(before)).take(MAX_DRAWS);
        let drawn = draws.find(|fault| lock.unsupported_fault(fault).is_none())?;
        self.over_by_the_heal(drawn)
    }

    /// Shortens a fault so that it ends by the heal. Returns `None` if it would not start before
    /// the heal.
    fn over_by_the_heal(&self, fault: Fault) -> Option<Fault> {
        let begins = fault.when.delay();
        let left =
            millis(self.sampler.heal_at).checked_sub(begins).filter(|left| !left.is_zero())?;
        match fault.kind.lasting() {
            FaultDuration::For(time) if time > left => Some(fault.lasting(left)),
            _ => Some(fault),
        }
    }

    fn draw_any(&mut self, before: &[Fault]) -> Fault {
        if let Some(classic) = before.last().filter(|fault| is_classic(fault)).cloned()
            && self.sampler.rng.percent(50)
        {
            return self.companion(&classic);
        }
        let kind = self.sampler.one_of(&self.kinds);
        if let Some(typical) = kind.draw_typical(&mut self.sampler) {
            return typical;
        }
        let tied = before.last().filter(|_| self.sampler.rng.percent(25)).cloned();
        let (when, lasting) = match tied {
            Some(other) => self.around(&other),
            None => {
                let when = self.when();
                let lasting = self.lasting(&when);
                (when, lasting)
            }
        };
        let by_event = when.event().is_some();
        Fault { kind: kind.draw(&mut self.sampler, lasting, by_event), when }
    }

    /// Usually returns a hold time that outlasts the lease. It is for scenarios with a cut at a
    /// renewal, because only then does it matter whether the lock is renewed again.
    pub(super) fn long_hold(&mut self) -> Option<Span> {
        let lease = self.sampler.lease;
        let (one, other) = (
            self.sampler.rng.between(lease * 11 / 10, lease * 25 / 10),
            self.sampler.rng.between(lease * 11 / 10, lease * 25 / 10),
        );
        let span = millis(one.min(other))..=millis(one.max(other));
        self.sampler.rng.percent(70).then(|| span.into())
    }

    /// Generates a fault that overlaps the end of a client's pause, and can make it worse. The
    /// storage or a server is down, the servers are unreachable, or the storage is so slow that the
    /// late write races with the next owner's first write.
    fn companion(&mut self, classic: &Fault) -> Fault {
        let (when, lasting) = self.about_the_end_of(classic);
        let disk = self.sampler.one_of(&[DiskLoss::Kept, DiskLoss::UnsyncedLost]);
        let kind = match self.sampler.below(6) {
            0 | 1 => FaultSpec::Crash(Crash {
                target: Target::Storage.into(),
                lasting,
                disk,
                flush: false,
            }),
            2 => FaultSpec::Crash(Crash {
                target: self.sampler.server().into(),
                lasting,
                disk,
                flush: false,
            }),
            3 | 4 => {
                let step = millis(self.sampler.one_of(&[20, 60, 150]));
                FaultSpec::Slow(Slow { target: Target::Storage.into(), step, lasting })
            }
            _ => {
                let (from, to) = (Target::Subject.into(), Target::Servers.into());
                FaultSpec::Cut(Cut {
                    from,
                    to,
                    one_way: self.sampler.rng.percent(40),
                    lasting,
                    reset: None,
                })
            }
        };
        Fault { when, kind }
    }

    /// Returns a start and a duration that overlap another fault. The new fault starts with it,
    /// during it, or shortly before its end. Deep bugs need two overlapping faults.
    fn around(&mut self, other: &Fault) -> (StrikeTime, FaultDuration) {
        let lasts = self.millis_of(other.kind.lasting());
        let after = match self.sampler.below(4) {
            0 => 0,
            1 | 2 => self.sampler.rng.between(0, lasts),
            _ => return self.about_the_end_of(other),
        };
        let when = later(&other.when, millis(after.min(self.sampler.heal_at / 2)));
        let lasting = self.lasting(&when);
        (when, lasting)
    }

    /// Returns a start and a duration that span the end of another fault.
    fn about_the_end_of(&mut self, other: &Fault) -> (StrikeTime, FaultDuration) {
        let lasts = self.millis_of(other.kind.lasting());
        let ahead = self.sampler.rng.between(1, (self.sampler.lease / 2).min(lasts).max(1));
        let beyond = self.sampler.rng.between(1, 1_500);
        let when = later(&other.when, millis(lasts.saturating_sub(ahead)));
        (when, FaultDuration::For(millis(ahead + beyond)))
    }

    fn millis_of(&self, lasting: FaultDuration) -> u64 {
        match lasting {
            FaultDuration::For(time) => {
                u64::try_from(time.as_millis()).unwrap_or(self.sampler.heal_at)
            }
            FaultDuration::UntilHeal | FaultDuration::ForEver => self.sampler.heal_at / 2,
        }
    }

    /// Chooses when a fault starts. This is usually at or shortly after an event, because most deep
    /// bugs need a fault right after one.
    fn when(&mut self) -> StrikeTime {
        if self.sampler.rng.percent(35) {
            return StrikeTime::At(millis(
                self.sampler.rng.between(100, self.sampler.heal_at * 3 / 4),
            ));
        }
        let nth = match self.sampler.rng.below(3) {
            0 => 1,
            1 => self.sampler.rng.between(1, 4),
            _ => self.sampler.rng.between(1, 25),
        };
        let after = match self.sampler.rng.below(4) {
            0 | 1 => 0,
            2 => self.sampler.rng.between(1, 12),
            _ => self.sampler.rng.between(1, self.sampler.lease.min(self.sampler.heal_at / 4)),
        };
        StrikeTime::Event {
            event: self.trigger(),
            nth: nth as u32,
            at: Targets::default(),
            after: millis(after),
        }
    }

    /// Chooses a trigger event. Two-phase commit events are used only for a lock with several
    /// servers.
    fn trigger(&mut self) -> Trigger {
        use Trigger::{Began, Decided, InDoubt, Prepared, Voted};
        let agrees = [Began, Prepared, Voted, Decided, InDoubt];
        loop {
            let event = self.sampler.one_of(self.triggers);
            if self.sampler.servers > 1 || !agrees.contains(&event) {
                return event;
            }
        }
    }

    /// Chooses a duration that ends by the heal: brief, a large part of a lease, longer than a
    /// lease, or until the heal.
    fn lasting(&mut self, when: &StrikeTime) -> FaultDuration {
        let begins = u64::try_from(when.delay().as_millis()).unwrap_or(0);
        let left = self.sampler.heal_at.saturating_sub(begins).max(1);
        let lease = self.sampler.lease;
        let lasts = match self.sampler.rng.below(8) {
            0 => return FaultDuration::UntilHeal,
            1 | 2 => self.sampler.rng.between(1, 100),
            3..5 => self.sampler.rng.between(lease / 20 + 1, lease / 4 + 2),
            5 | 6 => self.sampler.rng.between(lease / 4 + 1, lease + 1),
            _ => self.sampler.rng.between(lease, lease * 3),
        };
        FaultDuration::For(millis(lasts.min(left)))
    }
}
