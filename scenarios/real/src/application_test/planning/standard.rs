//! The standard cases with one fault, at the points of the survey.

use super::faults::{Place, all_faults, is_distinct, place};
use super::points::{Phase, Point, Trace, one_per_transaction, repeats_crash, transaction_ends};
use super::survey::Survey;
use super::tier::{Planned, Tier};
use super::{all_copies, backlog, long, order, races, rejections, slow, waits};
use crate::application_test::description::application::Application;
use crate::application_test::observation::{Effect, Party};
use crate::application_test::running::{Case, Fault, QUICK_RESTART, Site};
use crate::campaign::fault::{Action, Server};
use crate::campaign::tally::step_claim;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

/// The standard cases of the start-up may take this many of the engine's steps, but are never fewer than this.
const START_UP_STEPS: u64 = 600_000;
const MIN_START_UP_CASES: usize = 12;

/// The standard races with further rivals are at most this many, or one for every second step of the work.
const MIN_FURTHER_RACES: usize = 5;

pub(crate) struct Standard {
    pub(crate) cases: Vec<Planned>,
    /// The names of the steps of the work, and the numbers of those of the start-up and of heartbeats.
    pub(crate) work: Vec<String>,
    pub(crate) start_up: usize,
    pub(crate) heartbeats: usize,
    /// Completes the sentence "The standard cases ...".
    pub(crate) claim: Option<String>,
    /// What has been left out because of its cost.
    pub(crate) omissions: Vec<String>,
    /// The cases that directly follow the standard ones.
    pub(crate) deferred: Vec<Case>,
    /// The cases that become standard ones if the workers of a command turn out to have several tasks.
    pub(crate) for_tasks: Vec<(usize, Case)>,
}

struct Planner<'a> {
    application: &'a Application,
    survey: &'a Survey,
    cases: Vec<Planned>,
    deferred: Vec<Case>,
    /// The faults so far, each with the warm-up of its case.
    seen: BTreeSet<(Duration, Place)>,
    /// The position of the next fault at a step.
    position: usize,
}

fn in_phase<'a, 'b>(points: &'b [Point<'a>], phase: Phase) -> Vec<&'b Point<'a>> {
    points.iter().filter(|it| it.phase == phase).collect()
}

fn by_role<'a, 'b>(points: &'b [&'b Point<'a>]) -> impl Iterator<Item = &'b [&'b Point<'a>]> {
    points.chunk_by(|a, b| a.key.step.role == b.key.step.role)
}

impl Standard {
    pub(crate) fn plan(application: &Application, survey: &Survey) -> Self {
        let trace = survey.trace(&survey.history);
        let points = trace.points(survey.history.start);
        let [work, start_up, heartbeats] =
            [Phase::Work, Phase::StartUp, Phase::Heartbeat].map(|it| in_phase(&points, it));
        let work = one_per_transaction(&work);
        let mut planner = Planner {
            application,
            survey,
            cases: Vec::new(),
            deferred: Vec::new(),
            seen: BTreeSet::new(),
            position: 0,
        };
        let (base, pause) = (&survey.base, Action::Pause(survey.sizes[0]));
        planner.crashes(&work, &trace);
        planner.races(&trace, work.len());
        planner.at_steps(Tier::Resets, base, &work, Action::Reset);
        planner.at_steps(Tier::Pauses, base, &work, pause);
        planner.add(Tier::LateStarts, base, waits::late_starts(application, survey));
        let for_tasks = planner.slow_replies(&work, &trace);
        planner.add(Tier::Others, base, rejections::faults(application, &points));
        planner.others(&work, &points);
        let sites = planner
            .cases
            .iter()
            .flat_map(|it| &it.case.faults)
            .filter_map(|it| it.site.as_ref()?.position);
        let mut kinds = Vec::from_iter(sites.map(|it| it.0).filter(|it| *it != Site::RACE));
        kinds.dedup();
        let mut early =
            Vec::from_iter(transaction_ends(&start_up).into_iter().map(|it| (base, it.clone())));
        planner.boot();
        if let Some((case, history)) = &survey.start_up {
            let mut cold = survey.trace(history).points(history.start);
            cold.retain(|own| points.iter().all(|it| it.key.step != own.key.step));
            early.splice(
                ..0,
                transaction_ends(&Vec::from_iter(&cold)).into_iter().map(|it| (case, it.clone())),
            );
            planner.add(Tier::StartUp, case, waits::late_boots(application, survey, history));
        }
        let deferral = Some(planner.start_up(&early)).filter(|it| *it > 0);
        for action in [Action::Crash, Action::Reset, pause] {
            planner.at_steps(Tier::Heartbeats, base, &transaction_ends(&heartbeats), action);
        }
        planner.outages(&points, &trace);
        let (beyond_leases, omission) = long::beyond_leases(application, survey, &work);
        planner.cases.extend(beyond_leases.into_iter().map(|case| Tier::Long.plan(case)));
        planner.other_kinds();
        order::sort(&mut planner.cases);
        let deferral = deferral.map(|count| {
            format!(
                "The start-up is long, so {count} of its faults are not among the standard cases."
            )
        });
        Self {
            cases: planner.cases,
            claim: step_claim(&kinds, "worker", work.len()).map(|claim| claim + " of the work"),
            work: work.iter().map(|it| it.key.step.name.clone()).collect(),
            start_up: early.len(),
            heartbeats: heartbeats.len(),
            omissions: omission.into_iter().chain(deferral).collect(),
            deferred: planner.deferred,
            for_tasks,
        }
    }
}

impl Planner<'_> {
    fn add(&mut self, tier: Tier, base: &Case, faults: impl IntoIterator<Item = Fault>) {
        for fault in faults {
            if is_distinct(self.application, &self.survey.history, &fault)
                && self.seen.insert((base.warm_up(), place(&fault)))
            {
                self.cases.push(tier.plan(base.with_faults(vec![fault])));
            }
        }
    }

    fn at_step(&mut self, tier: Tier, base: &Case, point: &Point<'_>, action: Action) {
        let (mut fault, known) = (point.after(self.application, action), self.cases.len());
        fault
            .iter_mut()
            .flat_map(|it| &mut it.site)
            .for_each(|site| site.position = Some((action.kind(), self.position)));
        self.add(tier, base, fault);
        self.position += self.cases.len() - known;
    }

    /// Adds one kind of fault after each point. Neighbours get consecutive positions.
    fn at_steps(&mut self, tier: Tier, base: &Case, points: &[&Point<'_>], action: Action) {
        for role in by_role(points) {
            role.iter().for_each(|point| self.at_step(tier, base, point, action));
            self.position += 1;
        }
    }

    /// Adds a crash after each point. One that repeats another shares its position, and runs later.
    fn crashes(&mut self, work: &[&Point<'_>], trace: &Trace<'_>) {
        for role in by_role(work) {
            let first = self.position;
            for point in role {
                let next = self.position;
                if next > first && repeats_crash(point, work, trace) {
                    self.position -= 1;
                    self.at_step(Tier::Others, &self.survey.base, point, Action::Crash);
                    self.position = next;
                } else {
                    self.at_step(Tier::Crashes, &self.survey.base, point, Action::Crash);
                }
            }
            self.position += 1;
        }
    }

    fn races(&mut self, trace: &Trace<'_>, steps: usize) {
        let mut races =
            races::faults(self.application, trace, self.survey.history.start, &|_| true);
        let later =
            races.further.split_off(races.further.len().min(MIN_FURTHER_RACES.max(steps / 2)));
        let base = &self.survey.base;
        self.add(Tier::Races, &Case { checks_early: true, ..base.clone() }, races.nearest);
        self.add(Tier::Races, base, races.further);
        self.deferred
            .extend(later.into_iter().chain(races.others).map(|it| base.with_faults(vec![it])));
    }

    /// Adds the long jobs, and one late reply for each command. Returns the other late replies.
    fn slow_replies(&mut self, work: &[&Point<'_>], trace: &Trace<'_>) -> Vec<(usize, Case)> {
        let Self { application, survey, .. } = *self;
        self.add(Tier::SlowReplies, &survey.base, slow::jobs(application, survey, work));
        let (mut replies, mut roles) = (slow::replies(application, trace, work), BTreeSet::new());
        let probes = replies.extract_if(.., |it| roles.insert(it.0));
        self.add(Tier::SlowReplies, &survey.base, probes.map(|it| it.1));
        replies.into_iter().map(|(role, it)| (role, survey.base.with_faults(vec![it]))).collect()
    }

    /// Adds a long outage of each server, and one that finds the workers idle although a job is left.
    fn outages(&mut self, points: &[Point<'_>], trace: &Trace<'_>) {
        let Self { application, survey, .. } = *self;
        let outages = long::outages(application, points);
        self.add(Tier::Long, &survey.base, outages.clone());
        for outage in outages {
            let mut blocked =
                waits::blocked(survey).filter_map(|it| it.fault(application, outage.action));
            let idle = blocked.find(|it| it.peer == outage.peer).unwrap_or(outage);
            let cases = backlog::cases(application, survey, trace, &idle);
            self.cases.extend(cases.into_iter().map(|case| Tier::Long.plan(case)));
        }
    }

    /// Adds the faults that hit all workers while they boot.
    fn boot(&mut self) {
        let Self { application, survey, .. } = *self;
        let (base, history) =
            survey.start_up.as_ref().map_or((&survey.base, &survey.history), |it| (&it.0, &it.1));
        let trace = survey.trace(history);
        let mut resets = all_copies::resets(application, base, &trace, history.start);
        if application.file.warm_up.is_none() {
            self.add(
                Tier::StartUp,
                base,
                all_copies::boot_outages(application, &trace, history.start),
            );
            let first = resets.drain(..resets.len().min(1));
            self.cases.extend(first.map(|it| Tier::StartUp.plan(it)));
        }
        self.deferred = order::in_turn(std::mem::take(&mut self.deferred), resets);
    }

    /// Adds a reset for each transaction, and a crash for each that changes something. If they are too many,
    /// the first of each verb on each table are kept, and changes of the schema come last. If they are few,
    /// the changes of data get a pause too, because they may be the start of a job that runs only once.
    /// Returns the number of cases that it has deferred.
    fn start_up(&mut self, points: &[(&Case, Point<'_>)]) -> usize {
        let (mut ranked, mut counts) = (Vec::new(), BTreeMap::<_, usize>::new());
        for action in [Action::Crash, Action::Reset] {
            for (base, point) in
                points.iter().filter(|it| action == Action::Reset || it.1.operation.is_visible())
            {
                let (operation, known) = (point.operation, self.cases.len());
                self.at_step(Tier::StartUp, base, point, action);
                let table = operation
                    .accesses()
                    .next()
                    .filter(|_| !operation.changes_schema())
                    .map(|it| &it.name);
                let count = counts.entry((action, &operation.request.verb, table)).or_default();
                *count += 1;
                let is_repeated_change = action == Action::Reset && operation.is_visible();
                ranked.extend(
                    self.cases
                        .drain(known..)
                        .map(|it| ((*count, is_repeated_change, operation.changes_schema()), it)),
                );
            }
            self.position += 1;
        }
        let first = self.cases.len();
        let mut order = Vec::from_iter(0..ranked.len());
        order.sort_by_key(|it| ranked[*it].0);
        let affordable = (START_UP_STEPS / self.survey.steps_of_cold_run().max(1)) as usize;
        let later = order.split_off(affordable.max(MIN_START_UP_CASES).min(order.len()));
        let changes = points
            .iter()
            .filter(|it| it.1.operation.is_visible() && !it.1.operation.changes_schema());
        for (base, point) in changes.rev().take(MIN_START_UP_CASES.saturating_sub(order.len())) {
            self.at_step(Tier::StartUp, base, point, Action::Pause(self.survey.sizes[0]));
        }
        let deferred = later.iter().map(|it| ranked[*it].1.case.clone()).collect();
        self.deferred = super::in_turn(deferred, std::mem::take(&mut self.deferred));
        let kept = ranked.into_iter().enumerate().filter(|it| order.contains(&it.0));
        self.cases.splice(first..first, kept.map(|it| it.1.1));
        later.len()
    }

    fn others(&mut self, work: &[&Point<'_>], all: &[Point<'_>]) {
        let Self { application, survey, .. } = *self;
        let (base, size) = (&survey.base, survey.sizes[0]);
        let restart = Action::RestartServer(Server::Leader, QUICK_RESTART);
        // The other jobs are then still waiting, so a check notices workers that do not reconnect.
        let first_job = work.iter().position(|it| survey.focus.covers(it.operation));
        let in_job = first_job.and_then(|end| {
            work[..=end].iter().rev().find_map(|it| it.after(application, restart))
        });
        self.add(Tier::Others, base, in_job);
        self.add(
            Tier::Others,
            base,
            long::last_of_each_service(all).filter_map(|it| it.after(application, restart)),
        );
        self.add(
            Tier::Others,
            base,
            waits::blocked(survey).filter_map(|it| it.fault(application, restart)),
        );
        let changes = Vec::from_iter(work.iter().copied().filter(|it| it.operation.is_visible()));
        self.at_steps(Tier::Others, base, work, Action::Stop);
        // The other end of a step is slow or fails, or a failover loses its change.
        let calls = all
            .iter()
            .filter(|it| it.phase == Phase::Heartbeat && it.operation.route.party != Party::Server);
        for point in changes.iter().copied().chain(calls).filter(|it| !it.operation.is_uncommitted)
        {
            let faults = match point.operation.route.party {
                Party::Server if point.operation.effect == Effect::Change => {
                    [point.before(application, Action::IsolateServer(Server::Leader, size)), None]
                }
                _ => [
                    point.after(application, Action::Delay(size)),
                    point.before(application, Action::Error),
                ],
            };
            self.add(Tier::Others, base, faults.into_iter().flatten());
        }
        self.add(Tier::Others, base, waits::stalls(application, survey));
    }

    /// Adds the most promising fault of each kind that no case has.
    fn other_kinds(&mut self) {
        let known = self.cases.iter().flat_map(|it| &it.case.faults).filter(|it| !it.is_race);
        let mut kinds = BTreeSet::from_iter(known.map(|it| it.action.kind()));
        let faults = all_faults(self.application, self.survey)
            .into_iter()
            .filter(|it| kinds.insert(it.action.kind()));
        self.add(Tier::Others, &self.survey.base, faults);
    }
}
