//! The dimensions along which a case can differ from the standard ones.

use super::random::Generator;
use crate::library_test::case::{
    Action, BRIEF, Case, Fault, LEASE, Nested, Phase, Server, Session, Start, Ticks, Trigger,
};
use crate::library_test::checker::{TRANSIENT, TRANSIENT_GAP};
use crate::library_test::profile::Profile;
use crate::library_test::suite::{self, EXPIRY, PROBE};
use locklab_driver::declaration::LockClass;
use std::time::Duration;

/// The longest hold or outage.
const LONGEST: Ticks = 40 * LEASE;

const MAX_NAMES: u32 = 400;

/// The range of longer leases, as multiples of the test's own.
const LEASE_FACTORS: (u32, u32) = (5, 80);
const MAX_LEASE: Duration = Duration::from_secs(300);

/// A change to a case. Twists are applied in this order.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(in super::super) enum Twist {
    Faults,
    LongHold,
    Recurring,
    Outage,
    ServerFault,
    Failover,
    Rolling,
    Operator,
    Clock,
    Reentry,
    ShortWait,
    Quiet,
    Repetition,
    Names,
    ColdStart,
    Threads,
    EntryPoint,
    LongLease,
}

impl Twist {
    /// The twists that a library's features allow.
    pub(in super::super) fn all(profile: &Profile, varies_lease: bool) -> Vec<Self> {
        use Twist::*;
        let is_fixed = profile.class() == LockClass::FixedLease;
        let optional = [
            (LongHold, !is_fixed || profile.features.extends),
            (Recurring, profile.class() == LockClass::RenewedLease),
            (Reentry, profile.description.reentrant),
            (Threads, profile.features.concurrent),
            (EntryPoint, !profile.other_entry_points.is_empty()),
            (LongLease, varies_lease),
            (Failover, profile.failover.is_some()),
            (Rolling, profile.servers > 1),
            (Operator, profile.can_flush || profile.can_maintain),
        ];
        let optional = optional.into_iter().filter_map(|(twist, applies)| applies.then_some(twist));
        let always =
            [Faults, Outage, ServerFault, Clock, ShortWait, Quiet, Repetition, Names, ColdStart];
        always.into_iter().chain(optional).collect()
    }

    /// Its share of the work, which reflects how many different cases it has.
    pub(super) fn weight(self) -> u64 {
        match self {
            Self::Failover => 24,
            Self::Faults | Self::EntryPoint => 8,
            Self::Outage | Self::ServerFault | Self::Rolling | Self::LongLease => 3,
            Self::LongHold | Self::Operator | Self::Threads | Self::Clock => 2,
            _ => 1,
        }
    }

    pub(in super::super) fn describe(self) -> &'static str {
        match self {
            Self::Faults => "combined faults",
            Self::LongHold => "long holds",
            Self::Recurring => "recurring faults",
            Self::Outage => "long outages",
            Self::ServerFault => "server faults",
            Self::Failover => "failovers",
            Self::Rolling => "faults of several servers",
            Self::Operator => "server maintenance",
            Self::Clock => "clock faults",
            Self::Reentry => "late reentry",
            Self::ShortWait => "zero waits",
            Self::Quiet => "idle clients",
            Self::Repetition => "repeated use",
            Self::Names => "several names",
            Self::ColdStart => "cold starts",
            Self::Threads => "threads",
            Self::EntryPoint => "other entry points",
            Self::LongLease => "long leases",
        }
    }
}

impl Generator<'_> {
    pub(super) fn twist(&mut self, twist: Twist, mut case: Case, lease: Duration) -> Case {
        // The first session is usually the holder that the others depend on.
        let count = case.sessions.len() as u64;
        let any = self.rng.below(count) as usize;
        let focus = if self.rng.percent(60) { 0 } else { any };
        match twist {
            Twist::Faults => (0..self.rng.between(1, 2)).for_each(|_| self.mutate(&mut case)),
            Twist::LongHold => self.lengthen_hold(&mut case, focus),
            Twist::Recurring => self.add_recurring_fault(&mut case, focus),
            Twist::Outage => self.add_outage(&mut case, focus),
            Twist::ServerFault => self.add_server_fault(&mut case, any),
            Twist::Failover => return self.fail_over(case),
            Twist::Rolling => self.roll_through_servers(&mut case),
            Twist::Operator => self.add_operator(&mut case, focus),
            Twist::Clock => self.add_clock_fault(&mut case, focus),
            Twist::Reentry => self.reenter_late(&mut case, focus),
            Twist::ShortWait => {
                case.sessions[count as usize - 1 - focus].wait = Some(self.pick(&[0, 0, 1, 5]));
            }
            Twist::Quiet => case.quiet = 6 * LEASE,
            Twist::Repetition => self.repeat(&mut case, any),
            Twist::Names if self.rng.percent(20) => return self.use_many_names(case),
            Twist::Names => {
                // The first name is a prefix of these, and each is a neighbour of the other.
                let (client, name) = (case.sessions[any].client, self.pick(&["L10", "L11"]));
                let own = case.sessions.iter_mut().filter(|session| session.client == client);
                own.for_each(|session| session.lock = Some(name.to_owned()));
                return case.without_snapshot();
            }
            Twist::ColdStart => self.start_cold(&mut case),
            Twist::Threads => {
                case.shared = self.profile.features.shared_objects && self.rng.percent(50);
                return suite::as_threads(case, self.pick(&[2, usize::MAX]));
            }
            Twist::EntryPoint => {
                let all = &self.profile.other_entry_points;
                case.entry_point = all.get(self.rng.below(all.len() as u64) as usize).cloned();
            }
            Twist::LongLease => {
                let factor = self.size(LEASE_FACTORS.0, LEASE_FACTORS.1);
                return case.with_lease((lease * factor).min(MAX_LEASE).max(lease));
            }
        }
        case
    }

    /// Adds a client that wants the same lock as a session, from `delay` after its start.
    pub(super) fn add_rival(
        &mut self,
        case: &mut Case,
        index: usize,
        delay: Ticks,
        wait: Option<Ticks>,
    ) {
        let Session { client, start, ref lock, .. } = case.sessions[index];
        let client = (client + 1) % self.profile.contenders();
        let rival = Session::new(client, start + delay, self.pick(&[10, 700]));
        case.sessions.push(Session { wait, lock: lock.clone(), ..rival });
    }

    /// Counters overflow, errors accumulate and backoffs grow only over many renewals.
    fn lengthen_hold(&mut self, case: &mut Case, index: usize) {
        let (hold, session) = (self.size(4 * LEASE, LONGEST), &mut case.sessions[index]);
        session.hold = hold;
        if self.profile.class() == LockClass::FixedLease {
            session.extend_every = Some(400);
        }
        if self.rng.percent(50) {
            let trigger = Trigger::After(hold - PROBE);
            session.faults = vec![Fault { phase: Phase::Hold, trigger, action: Action::Crash }];
        }
        match self.rng.percent(50) {
            true => self.add_rival(case, index, 50, None),
            false => self.add_rival(case, index, hold - 400, Some(PROBE)),
        }
    }

    /// A count of errors that a success does not reset reaches its limit only after several faults.
    fn add_recurring_fault(&mut self, case: &mut Case, index: usize) {
        let (count, ticks) = (self.size(2, 12), self.ticks(BRIEF, TRANSIENT));
        let action = self.pick(&[Action::Reset, Action::Reset, Action::Cut(ticks)]);
        let period = TRANSIENT_GAP + self.ticks(2 * TRANSIENT, LEASE);
        let fault =
            |nth| Fault { phase: Phase::Hold, trigger: Trigger::After(nth * period), action };
        let session = &mut case.sessions[index];
        (session.hold, session.check_every) = ((count + 1) * period, None);
        session.faults = (1..=count).map(fault).collect();
        self.add_rival(case, index, count * period + LEASE + 2 * TRANSIENT, Some(PROBE));
    }

    /// Retry limits and circuit breakers are reached only by outages of many leases.
    fn add_outage(&mut self, case: &mut Case, index: usize) {
        let ticks = self.size(3 * LEASE, LONGEST);
        let action = self.pick(&[
            Action::Pause(ticks),
            Action::Cut(ticks),
            Action::Cut(ticks),
            Action::CutReplies(ticks),
            Action::Delay(ticks),
            Action::RestartServer(Server::Leader, ticks),
            Action::PauseServer(Server::Leader, ticks),
        ]);
        self.add_long_fault(case, index, action);
    }

    /// Adds a fault through which the session keeps working, while another client waits.
    pub(super) fn add_long_fault(&mut self, case: &mut Case, index: usize, action: Action) {
        let session = &mut case.sessions[index];
        let mut fault = self.place(action, session);
        if self.rng.percent(50) {
            (fault.phase, fault.trigger) = (Phase::Hold, Trigger::After(self.ticks(10, 600)));
        }
        if fault.phase == Phase::Hold {
            session.hold = session.hold.max(action.duration() + 2 * LEASE);
            session.check_every = Some(self.pick(&[LEASE / 2, LEASE, 2 * LEASE]));
        }
        (session.faults, session.rechecks) = (vec![fault], self.rng.percent(50));
        self.add_rival(case, index, 50, None);
    }

    /// A clock matters most while a client has nothing else to go by, so its fault often accompanies
    /// another fault.
    fn add_clock_fault(&mut self, case: &mut Case, index: usize) {
        if self.rng.percent(30) {
            self.add_outage(case, index);
        }
        let by = self.size(LEASE / 2, 64 * LEASE) as i32;
        let (by, ticks) = (self.pick(&[by, -by]), self.size(LEASE, 8 * LEASE));
        let action = match self.rng.below(10) {
            0 => Action::FreezeClock(ticks),
            1 => Action::StrobeClock(by, ticks),
            2 => Action::ClockRate(self.pick(&[50, 90, 110, 200]), ticks),
            _ => Action::JumpClock(by),
        };
        let session = &mut case.sessions[index];
        let fault = match session.faults.first() {
            Some(other) if self.rng.percent(70) => Fault { action, ..*other },
            _ if self.rng.percent(60) => {
                Fault { phase: Phase::Acquire, trigger: Trigger::After(0), action }
            }
            _ => self.place(action, session),
        };
        session.faults.push(fault);
    }

    /// The holder loses the lock without learning of it, and then acquires it again.
    fn reenter_late(&mut self, case: &mut Case, index: usize) {
        let session = &mut case.sessions[index];
        (session.nested, session.hold) = (Some(Nested::Late), EXPIRY + 2 * LEASE);
        (session.check_every, session.extend_every) = (None, None);
        let action = match self.profile.class() {
            LockClass::FixedLease => None,
            LockClass::RenewedLease => Some(Action::Pause(EXPIRY)),
            LockClass::Connection => Some(Action::Reset),
        };
        let fault = |action| Fault { phase: Phase::Hold, trigger: Trigger::After(100), action };
        session.faults = Vec::from_iter(action.map(fault));
        self.add_rival(case, index, 50, None);
    }

    /// Leaks of connections and tasks, and rare races, need many rounds.
    fn repeat(&mut self, case: &mut Case, index: usize) {
        let (rounds, mut session) = (self.size(4, 40) as usize, case.sessions[index].clone());
        session.hold = session.hold.min(BRIEF);
        session.faults.retain(|it| {
            matches!(it.action, Action::Reset | Action::Cancel | Action::Delay(..=150))
        });
        let clients = match self.rng.percent(50) {
            true => session.client..session.client + 1,
            false => 0..self.profile.contenders(),
        };
        let sessions =
            clients.cycle().take(rounds).map(|client| Session { client, ..session.clone() });
        case.sessions.extend(sessions);
    }

    /// Caches evict, and tables of subscriptions fill, only after many names. Where it can, the client
    /// holds a lock meanwhile.
    fn use_many_names(&mut self, case: Case) -> Case {
        let hold = suite::long_hold(self.profile);
        let sessions =
            vec![Session::new(0, 0, hold), Session::new(1, hold - 200, 10).waiting(PROBE)];
        let mut many = suite::case(self.profile, case.lease(), sessions);
        let holder = u32::from(self.profile.features.concurrent);
        let named = |number| Session {
            holder,
            lock: Some(format!("L{number}")),
            ..Session::new(0, BRIEF, 0)
        };
        many.sessions.extend((3..self.size(20, MAX_NAMES)).map(named));
        many.without_snapshot()
    }

    /// All clients start together on empty servers.
    fn start_cold(&mut self, case: &mut Case) {
        case.start = Start::Cold;
        let has_own_locks = self.rng.percent(40);
        let first = (0..self.profile.contenders()).map(|client| Session {
            lock: has_own_locks.then(|| format!("L{}", client + 3)),
            ..Session::new(client, 0, 30)
        });
        case.sessions.splice(0..0, first);
    }
}
