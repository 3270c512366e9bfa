//! Finds jobs that are too rare for the survey, although the checks read what they change.
//!
//! A probe moves all clocks ahead, which makes such jobs run at once. That is only a hint, because a
//! jump also provokes reactions. A job is tested only after a run has really waited for it.

use super::application::Application;
use super::case::{Case, ticks};
use super::driver::{History, Mode};
use super::plan::{single_faults, standard_cases};
use super::runner::Runner;
use super::survey::{HORIZON, LEAD, Survey};
use super::traffic::Message;
use crate::RealError;
use locklab_protocols::time::Time;
use std::collections::BTreeSet;
use std::time::Duration;

/// What a look ahead has found.
#[derive(Clone, Debug, Default)]
pub(super) struct RareWork {
    /// Further standard cases.
    pub(super) cases: Vec<Case>,
    /// Why a pass would prove too little.
    pub(super) doubt: Option<String>,
}

/// The shape of a request, without the parts of random identifiers that happen to have no digit.
pub(super) fn kind(request: &Message) -> String {
    let is_name = |word: &&str| *word != "#" && !word.chars().all(|it| it.is_ascii_hexdigit());
    Vec::from_iter(request.shape.split(' ').filter(is_name)).join(" ")
}

impl Application {
    pub(super) fn is_rare_work(&self, message: &Message) -> bool {
        self.is_work(message) && self.rare.get().is_some_and(|all| all.contains(&kind(message)))
    }
}

/// The kinds of work that first appear after the jump by hours, and after the jump by weeks.
fn hints(runner: &mut Runner<'_>, case: Case) -> Result<[BTreeSet<String>; 2], RealError> {
    let application = runner.application;
    let history = runner.run_in(case, Mode::Probe)?.history;
    let mut known = application.usual.get().cloned().unwrap_or_default();
    let mut hints = [(); 2].map(|()| BTreeSet::new());
    for request in history.messages().filter(|it| it.is_request) {
        let jumps = history.jumps.iter().filter(|at| **at <= request.sent).count();
        if known.insert(kind(request)) && jumps > 1 && application.is_work(request) {
            hints[jumps - 2].insert(kind(request));
        }
    }
    Ok(hints)
}

fn first_job(application: &Application, history: &History) -> Option<Time> {
    history.messages().find(|it| application.is_rare_work(it)).map(|it| it.sent)
}

/// The run without faults and the standard cases of a job that begins at about this time.
fn cases_at(runner: &mut Runner<'_>, case: &Case, time: Time) -> Result<Vec<Case>, RealError> {
    let application = runner.application;
    let case = Case { warm_up_ms: ticks(time.since(Time::ZERO + LEAD)), ..case.clone() };
    let history = runner.run_in(case.clone(), Mode::SeekRare(time + LEAD * 6))?.history;
    let Some(first) = first_job(application, &history) else { return Ok(Vec::new()) };
    let length_ms = ticks(history.end.since(history.start));
    let mut survey = Survey::of(application, case, history);
    survey.base.length_ms = length_ms;
    let mut cases = standard_cases(&single_faults(application, &survey).0);
    let is_at_job = |sent_ns| Time(sent_ns) + Duration::from_secs(1) >= first;
    cases.retain(|case| case.faults.iter().all(|fault| is_at_job(fault.sent_ns)));
    cases.insert(0, survey.base);
    Ok(cases)
}

pub(super) fn look_ahead(runner: &mut Runner<'_>, seed: u64) -> Result<RareWork, RealError> {
    let (application, case) = (runner.application, Case::first(seed));
    let mut found = hints(runner, case.clone())?;
    // A name that is random will not come again.
    if found.iter().any(|it| !it.is_empty()) {
        let again = hints(runner, Case::first(seed.wrapping_add(1)))?;
        found.iter_mut().zip(again).for_each(|(it, again)| it.retain(|it| again.contains(it)));
    }
    let ([hourly, daily], mut work) = (found, RareWork::default());
    let mut unreached = daily.first().cloned();
    if let Some(example) = application.rare.get_or_init(|| hourly).first() {
        let end = Time::ZERO + HORIZON;
        let history = runner.run_in(case.clone(), Mode::SeekRare(end))?.history;
        let first = first_job(application, &history);
        if let Some(time) = first {
            work.cases = cases_at(runner, &case, time)?;
        }
        let is_reaction = first.is_none() && (history.end >= end || !history.has_work_left);
        if work.cases.is_empty() && !is_reaction {
            unreached = Some(example.clone());
        }
    }
    work.doubt = unreached.map(|request| {
        format!(
            "a rare job changes what the checks read (`{request}`), but no run lasts until it \
             starts; shorten its interval, or set `duration` to test without it"
        )
    });
    Ok(work)
}
