//! The standard cases with one fault, at the points of the survey.

use super::faults::{all_faults, is_distinct, place};
use super::points::{Phase, Point, distinct_crashes, transaction_ends};
use super::survey::Survey;
use super::tier::{Planned, Tier};
use super::{long, races, waits};
use crate::application_test::description::application::Application;
use crate::application_test::observation::{Effect, Party};
use crate::application_test::running::{Case, Fault, QUICK_RESTART};
use crate::campaign::fault::{Action, Server};
use crate::campaign::tally::step_claim;
use std::collections::BTreeSet;

pub(crate) struct Standard {
    pub(crate) cases: Vec<Planned>,
    /// The names of the steps of the work, and the numbers of those of the start-up and of heartbeats.
    pub(crate) work: Vec<String>,
    pub(crate) start_up: usize,
    pub(crate) heartbeats: usize,
    /// Completes the sentence "The standard cases ...".
    pub(crate) claim: Option<String>,
    /// What has been left out because of its cost.
    pub(crate) omission: Option<String>,
}

struct Planner<'a> {
    application: &'a Application,
    survey: &'a Survey,
    cases: Vec<Planned>,
    seen: BTreeSet<(std::time::Duration, (u64, usize, usize, Action, u64))>,
    /// The position of the next fault at a step.
    position: usize,
}

fn in_phase<'a, 'b>(points: &'b [Point<'a>], phase: Phase) -> Vec<&'b Point<'a>> {
    points.iter().filter(|it| it.phase == phase).collect()
}

impl Standard {
    pub(crate) fn plan(application: &Application, survey: &Survey) -> Self {
        let trace = survey.trace(&survey.history);
        let points = trace.points(survey.history.start);
        let [work, start_up, heartbeats] = [Phase::Work, Phase::StartUp, Phase::Heartbeat].map(|it| in_phase(&points, it));
        let mut planner = Planner { application, survey, cases: Vec::new(), seen: BTreeSet::new(), position: 0 };
        let (base, pause) = (&survey.base, Action::Pause(survey.sizes[0]));
        planner.at_steps(Tier::Crashes, base, &distinct_crashes(&work), Action::Crash);
        planner.add(Tier::Races, base, races::faults(application, survey, &trace, survey.history.start));
        planner.at_steps(Tier::Resets, base, &work, Action::Reset);
        planner.at_steps(Tier::Pauses, base, &work, pause);
        let kinds = planner.cases.iter().flat_map(|it| &it.case.faults).filter(|it| !it.is_race);
        let mut kinds = Vec::from_iter(kinds.map(|it| it.action.kind()));
        kinds.dedup();
        planner.others(&work, &points);
        let mut early = planner.start_up(base, &start_up);
        if let Some((case, history)) = &survey.start_up {
            let mut cold = survey.trace(history).points(history.start);
            cold.retain(|own| points.iter().all(|it| it.key.step != own.key.step));
            early += planner.start_up(case, &Vec::from_iter(&cold));
            planner.add(Tier::StartUp, case, waits::late_boots(application, survey, history));
        }
        for action in [Action::Crash, Action::Reset, pause] {
            planner.at_steps(Tier::Heartbeats, base, &transaction_ends(&heartbeats), action);
        }
        planner.add(Tier::Long, base, long::outages(application, &points));
        let (beyond_leases, omission) = long::beyond_leases(application, survey, &work);
        planner.cases.extend(beyond_leases.into_iter().map(|case| Tier::Long.plan(case)));
        planner.other_kinds();
        planner.cases.sort_by_key(|it| it.tier);
        Self {
            cases: planner.cases,
            claim: step_claim(&kinds, "worker", work.len()).map(|claim| claim + " of the work"),
            work: work.iter().map(|it| it.key.step.name.clone()).collect(),
            start_up: early,
            heartbeats: heartbeats.len(),
            omission,
        }
    }
}

impl Planner<'_> {
    fn add(&mut self, tier: Tier, base: &Case, faults: impl IntoIterator<Item = Fault>) {
        for fault in faults {
            if is_distinct(self.application, &self.survey.history, &fault) && self.seen.insert((base.warm_up(), place(&fault))) {
                self.cases.push(tier.plan(base.with_faults(vec![fault])));
            }
        }
    }

    /// Adds one kind of fault after each point. Neighbours get consecutive positions.
    fn at_steps(&mut self, tier: Tier, base: &Case, points: &[&Point<'_>], action: Action) {
        for role in points.chunk_by(|a, b| a.key.step.role == b.key.step.role) {
            for mut fault in role.iter().filter_map(|it| it.after(self.application, action)) {
                fault.site.iter_mut().for_each(|site| site.position = Some((action.kind(), self.position)));
                let count = self.cases.len();
                self.add(tier, base, [fault]);
                self.position += self.cases.len() - count;
            }
            self.position += 1;
        }
    }

    /// Adds a reset for each transaction, and a crash for each that changes something. Returns their number.
    fn start_up(&mut self, base: &Case, points: &[&Point<'_>]) -> usize {
        let ends = transaction_ends(points);
        let changes = Vec::from_iter(ends.iter().copied().filter(|it| it.operation.is_visible()));
        self.at_steps(Tier::StartUp, base, &changes, Action::Crash);
        self.at_steps(Tier::StartUp, base, &ends, Action::Reset);
        ends.len()
    }

    fn others(&mut self, work: &[&Point<'_>], all: &[Point<'_>]) {
        let Self { application, survey, .. } = *self;
        let (base, size) = (&survey.base, survey.sizes[0]);
        let restart = Action::RestartServer(Server::Leader, QUICK_RESTART);
        self.add(Tier::Others, base, long::last_of_each_service(all).filter_map(|it| it.after(application, restart)));
        self.add(Tier::Others, base, waits::blocked(survey).filter_map(|it| it.fault(application, restart)));
        self.add(Tier::Others, base, waits::late_starts(application, survey));
        let changes = Vec::from_iter(work.iter().copied().filter(|it| it.operation.is_visible()));
        self.at_steps(Tier::Others, base, &distinct_crashes(&changes), Action::Stop);
        // The other end of a step is slow or fails, or a failover loses its change.
        for point in changes.iter().filter(|it| !it.operation.is_uncommitted) {
            let faults = match point.operation.route.party {
                Party::Server if point.operation.effect == Effect::Change => {
                    [point.before(application, Action::IsolateServer(Server::Leader, size)), None]
                }
                _ => [point.after(application, Action::Delay(size)), point.before(application, Action::Error)],
            };
            self.add(Tier::Others, base, faults.into_iter().flatten());
        }
        self.add(Tier::Others, base, waits::stalls(application, survey));
    }

    /// Adds the most promising fault of each kind that no case has.
    fn other_kinds(&mut self) {
        let known = self.cases.iter().flat_map(|it| &it.case.faults).filter(|it| !it.is_race);
        let mut kinds = BTreeSet::from_iter(known.map(|it| it.action.kind()));
        let faults = all_faults(self.application, self.survey).into_iter().filter(|it| kinds.insert(it.action.kind()));
        self.add(Tier::Others, &self.survey.base, faults);
    }
}
