//! Random sessions and faults of ordinary sizes.

use crate::library_test::case::{
    Action, BRIEF, Case, Fault, Nested, Phase, Server, Session, Ticks, Trigger,
};
use crate::library_test::profile::Profile;
use crate::library_test::suite::{self, PROBE};
use locklab_driver::declaration::LockClass;
use locklab_driver::line_protocol::v2::Mode;
use locklab_sim::rng::SimRng;
use std::time::Duration;

const MAX_SESSIONS: usize = 6;
const MAX_FAULTS: usize = 3;

/// Generates the parts of cases for one library.
pub(super) struct Generator<'a> {
    pub(super) rng: &'a mut SimRng,
    pub(super) profile: &'a Profile,
}

impl Generator<'_> {
    pub(super) fn pick<T: Copy>(&mut self, choices: &[T]) -> T {
        choices[self.rng.below(choices.len() as u64) as usize]
    }

    pub(super) fn ticks(&mut self, min: Ticks, max: Ticks) -> Ticks {
        self.rng.between(min.into(), max.into()) as Ticks
    }

    /// A size whose order of magnitude is uniformly distributed.
    pub(super) fn size(&mut self, min: u32, max: u32) -> u32 {
        let doublings = self.rng.between(0, (max / min).ilog2().into());
        let least = min << doublings;
        self.ticks(least, max.min(2 * least))
    }

    pub(super) fn any_server(&mut self) -> Server {
        Server::At(self.rng.below(self.profile.servers as u64) as usize)
    }

    pub(super) fn random_case(&mut self, lease: Duration) -> Case {
        let mut case = Case::new(lease, Vec::new());
        for _ in 0..self.rng.between(2, 4) as usize + self.profile.permits() - 1 {
            let session = self.random_session(&case.sessions);
            case.sessions.push(session);
        }
        case.shared = self.profile.features.shared_objects && self.rng.percent(40);
        match self.profile.features.concurrent && self.rng.percent(25) {
            true => suite::in_one_process(case),
            false => case,
        }
    }

    /// Races are likeliest when a session starts, or gives up, just as another one ends.
    pub(super) fn random_session(&mut self, others: &[Session]) -> Session {
        let features = self.profile.features;
        let ends = others.iter().flat_map(|it| [it.start, it.start + it.hold]);
        let anchor = self.pick(&ends.chain([0]).collect::<Vec<_>>()).min(5000);
        let offset = self.pick(&[0, 0, 2, 30, 200, 1000]);
        let start = (anchor + self.ticks(0, offset)).saturating_sub(self.ticks(0, offset));
        let until_release =
            others.first().map_or(PROBE, |it| (it.start + it.hold).saturating_sub(start));
        let wait =
            self.pick(&[None, None, None, Some(PROBE), Some(300), Some(until_release.max(BRIEF))]);
        let longest = self.pick(&[20, 100, 100, 700, 700, suite::long_hold(self.profile) + 900]);
        let nested = self.profile.description.reentrant.then_some(Nested::SameLock);
        let extends = features.extends
            && (self.profile.class() == LockClass::FixedLease || self.rng.percent(30));
        Session {
            client: self.rng.below(self.profile.contenders() as u64) as usize,
            holder: u32::from(features.concurrent && self.rng.percent(30)),
            mode: if features.modes && self.rng.percent(50) { Mode::Read } else { Mode::Write },
            start,
            wait,
            hold: self.ticks(longest / 2, longest),
            check_every: self.pick(&[None, None, Some(300)]),
            extend_every: self.pick(&[None, Some(50), Some(400), Some(1200)]).filter(|_| extends),
            skips_last_check: self.rng.percent(25),
            nested: nested.filter(|_| self.rng.percent(15)),
            rechecks: self.rng.percent(50),
            raises: self.rng.percent(10),
            ..Session::default()
        }
    }

    pub(super) fn random_fault(&mut self, session: &Session) -> Fault {
        let longest = self.pick(&[BRIEF, 150, 700, 1400, 3000]);
        let duration = self.ticks(longest / 2, longest);
        let server = self.any_server();
        let action = match self.rng.below(40) {
            0..3 => Action::Crash,
            3 => Action::PowerOff,
            4..12 if self.profile.features.cancels => Action::Cancel,
            4..16 => Action::Reset,
            16..18 if self.profile.class() == LockClass::RenewedLease => Action::Release,
            16..18 => Action::Reset,
            18..25 => Action::Delay(duration),
            25 => Action::Reorder(duration),
            26..32 => Action::Pause(duration),
            32..35 => Action::Cut(duration),
            35 => Action::Loss(self.pick(&[10, 30, 60]), duration),
            36 => Action::CutReplies(duration),
            37..39 => Action::PauseServer(server, duration),
            _ => Action::RestartServer(server, duration),
        };
        self.place(action, session)
    }

    /// Ties a fault to a random point in a session.
    pub(super) fn place(&mut self, action: Action, session: &Session) -> Fault {
        let phase = match action {
            Action::Cancel => self.pick(&[Phase::Acquire, Phase::Release]),
            Action::Release => Phase::Hold,
            _ => self.pick(&[Phase::Acquire, Phase::Acquire, Phase::Hold, Phase::Release]),
        };
        let messages = self.pick(&[1, 2, 4, 8]) * self.profile.servers as u64;
        let nth = self.rng.between(1, messages) as u32;
        let trigger = match (self.rng.below(5), phase) {
            (0, Phase::Acquire) => Trigger::After(self.ticks(0, session.wait.unwrap_or(300))),
            (0, Phase::Hold) => Trigger::After(self.ticks(0, session.hold)),
            (0, Phase::Release | Phase::Init) => Trigger::After(0),
            (1 | 2, _) => Trigger::Request(nth),
            _ => Trigger::Reply(nth),
        };
        Fault { phase, trigger, action }
    }

    pub(super) fn mutate(&mut self, case: &mut Case) {
        let index = self.rng.below(case.sessions.len() as u64) as usize;
        match self.rng.below(10) {
            0..5 if case.faults().count() < MAX_FAULTS => {
                let fault = self.random_fault(&case.sessions[index]);
                case.sessions[index].faults.push(fault);
            }
            0..5 => case.sessions[index].faults.clear(),
            5 | 6 if case.sessions.len() < MAX_SESSIONS => {
                let session = self.random_session(&case.sessions);
                case.sessions.push(session);
            }
            5..8 => {
                let faults = std::mem::take(&mut case.sessions[index].faults);
                case.sessions[index] = Session { faults, ..self.random_session(&case.sessions) };
            }
            // Only the schedule changes.
            _ => {}
        }
    }
}
