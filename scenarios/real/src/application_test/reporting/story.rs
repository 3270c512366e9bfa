//! Turns a run into a finding and its story.
//!
//! A run has thousands of messages, and a story has room for a few dozen lines. `record` joins the operations
//! of each write, `trail` follows the harmed job through them, `evidence` ranks them by comparing the run
//! with the same case without faults, and `lines` writes as many of them as fit.

mod differences;
mod evidence;
mod exceptions;
mod harm;
mod ids;
mod lines;
mod record;
mod rivals;
mod stalls;
mod statements;
mod steps;
#[cfg(test)]
mod tests;
mod trail;
mod words;

pub(crate) use lines::trace;

use crate::application_test::checking::claims::{CHECKS, describe, is_violation};
use crate::application_test::description::application::Application;
use crate::application_test::description::config::{PROGRESS, RECOVERY};
use crate::application_test::observation::claims::{Kind, Sign, Strength, Symptom, session_signs};
use crate::application_test::running::{Case, Fault, History, Mode, Run, Runner};
use crate::campaign::fault::Action;
use crate::campaign::story;
use crate::secrets::{mask, mask_report};
use locklab_contract::time::Time;
use locklab_test_report::{Rule, StoryLine, StoryLineKind, TestFinding};
use record::{Nodes, Record};
use std::time::Duration;

/// How long a run continues after the message that it is meant to show.
const MARGIN: Duration = Duration::from_secs(1);

const LAPSE: &str = "The check held again later, but without faults it holds at every moment. If it may \
                     fail for a while, set `always = false`";

const REDELIVERY: &str = "The worker of the first request crashed before the second. If your queue may then \
                          deliver a job again, set `delivery = \"at-least-once\"` in app.toml";

/// The guarantee of a lock that is closest to a check, for readers of reports who know only those.
pub(crate) fn guarantee(name: &str) -> Rule {
    let is_stall = |it: &(&str, Kind)| it.0 == name && matches!(it.1, Kind::Orphan | Kind::Stall);
    if [PROGRESS, RECOVERY].contains(&name) || CHECKS.iter().any(is_stall) {
        Rule::NoLeak
    } else {
        Rule::MutualExclusion
    }
}

impl Run {
    /// Its case, with each fault named for what it did. Only a worker that has not begun is late.
    pub(crate) fn as_injected(&self) -> Case {
        let named = |fault: &Fault| match (fault.action, self.history.pauses.get(&fault.sent_ns)) {
            (Action::Late(_), Some(&action)) => Fault { action, ..fault.clone() },
            _ => fault.clone(),
        };
        self.case.with_faults(self.case.faults.iter().map(named).collect())
    }

    /// The symptom of the sign that violates a built-in check, or that precedes the violation of another.
    pub(crate) fn symptom(&self, check: &str) -> Option<Symptom> {
        let violates =
            |it: &&Sign| CHECKS.contains(&(check, it.kind)) && it.strength == Strength::Proof;
        let own = self.history.signs.iter().filter(violates).find(|it| it.key_use.is_some());
        own.or_else(|| self.explanation(check)).map(Sign::symptom)
    }

    /// The sign that precedes the violation of an invariant, if every worker was healthy until then.
    pub(crate) fn explanation(&self, check: &str) -> Option<&Sign> {
        let (violated, _) = self.history.violation(check)?;
        self.history.signs.iter().find(|sign| {
            let shown = sign.evidence.map(|it| self.history.operations()[it].end());
            matches!(sign.kind, Kind::Intrusion | Kind::Redelivery)
                && !CHECKS.iter().any(|it| it.0 == check)
                && shown.is_some_and(|at| {
                    at <= violated && self.history.disturbed_from.is_none_or(|from| at < from)
                })
        })
    }
}

/// Describes a check that is violated, or could not run. Its story has only the result of the check.
pub(crate) fn outline(application: &Application, run: &Run, name: &str) -> TestFinding {
    let (at, reason) = run.history.violation(name).unwrap_or((run.history.end, "it could not run"));
    let text = format!("{name:?} is violated: {}", mask(reason));
    let end = StoryLine { at: at.0, node: "check".to_owned(), kind: StoryLineKind::Call, text };
    let erased = run.history.erased_server.map(|slot| data_loss(application.target_name(slot)));
    let invariant = application.file.invariants.iter().find(|it| it.name == name);
    let case = run.as_injected();
    let sentences = [format!("{}, {}", mask(reason), case.describe())].into_iter();
    let sentences =
        sentences.chain(invariant.and_then(|it| it.test.details())).chain(erased.clone());
    let (history, sign) = (&run.history, run.explanation(name));
    let check = sign
        .filter(|it| is_violation(application, it))
        .and_then(|sign| CHECKS.iter().find(|it| it.1 == sign.kind));
    let sign = sign.map(|it| describe(application, history.operations(), it, history.end));
    let sentences = sentences.chain(sign.map(|it| format!("Before that, {it}")));
    let sentences = sentences.chain(history.redeliveries.get(name).map(|_| REDELIVERY.to_owned()));
    let sentences = sentences.chain(run.history.retries.get(name).map(ToString::to_string));
    let sentences = sentences.chain(run.history.lapses.get(name).map(|_| LAPSE.to_owned()));
    let summary = mask_report(&Vec::from_iter(sentences).join(". ")).into_owned();
    let mut faults = story::fault_kinds(case.faults.iter().map(|it| it.action));
    faults.extend(erased.map(|_| TestFinding::DATA_LOSS.to_owned()));
    TestFinding {
        rule: Rule::Invariant,
        invariant: Some(name.to_owned()),
        preceded_by: check.map(|it| it.0.to_owned()),
        faults,
        story: vec![end],
        ..TestFinding::new(guarantee(name), summary)
    }
}

/// The [`outline`] of a violation, with its story.
pub(crate) fn finding(runner: &mut Runner<'_>, run: &Run, name: &str) -> TestFinding {
    let mut finding = outline(runner.application, run, name);
    let later = run.history.retries.get(name).map_or("", |it| &it.reason);
    let violation = run.history.violation(name).map(|(at, why)| (at, words::lasting(why, later)));
    finding.story.splice(..0, story(runner, run, violation.as_ref().map(|it| (it.0, &*it.1))));
    finding
}

fn data_loss(server: &str) -> String {
    let durable = match server {
        "redis" | "valkey" => "the server `redis-synced`, which",
        _ => "a configuration that",
    };
    format!(
        "The restart erased the data of {server}, but that need not be the cause. To find out, test again \
         with {durable} keeps its data"
    )
}

/// The steps that explain a run, up to its violation if it has one.
///
/// It takes one further run for each fault. If those fail, the story has less evidence.
pub(crate) fn story(
    runner: &mut Runner<'_>,
    run: &Run,
    violation: Option<(Time, &str)>,
) -> Vec<StoryLine> {
    let (application, faults) = (runner.application, &run.case.faults);
    let until = violation.map_or(run.history.end, |(at, _)| at);
    let without = |(index, fault): (usize, &Fault)| {
        let end = if index == 0 { until } else { Time(fault.sent_ns) } + MARGIN;
        let case = run.case.with_faults(faults[..index].to_vec());
        runner.run_in(case, Mode::Survey(end)).ok().map(|it| it.history)
    };
    let earlier = Vec::from_iter(faults.iter().enumerate().map(without));
    let lost = Vec::from_iter(
        faults
            .iter()
            .zip(&earlier)
            .filter_map(|(fault, earlier)| record::lost(fault, &run.history, earlier.as_ref()?))
            .flatten(),
    );
    let history = &run.history;
    let nodes = Nodes::of(application);
    let mut steps =
        record::steps(&nodes, &history.focus, &Record::of(history, until), faults, &lost);
    let requests = faults.iter().zip(&earlier).map(|(fault, earlier)| {
        let mut messages = run.history.messages().chain(earlier.iter().flat_map(History::messages));
        (fault, messages.find(|it| fault.meets(it)))
    });
    requests.for_each(|(fault, message)| record::name_request(&mut steps, fault, message));
    let of_history =
        |it: &History| record::steps(&nodes, &history.focus, &Record::of(it, it.end), &[], &[]);
    let usual = earlier.first().and_then(Option::as_ref).map(of_history);
    let reason = violation.map_or("", |(_, reason)| reason);
    let runs = evidence::Runs::new(&nodes, faults, &steps, usual.as_deref(), reason);
    let warm_up =
        history.log.first().filter(|(at, _)| *at > Time::ZERO + MARGIN).map(|(at, _)| StoryLine {
            at: at.0,
            node: String::new(),
            kind: StoryLineKind::Detail,
            text: "(earlier steps belong to the warm-up, and are not recorded)".to_owned(),
        });
    // A replay may have followed no other claims.
    let mut signs = session_signs(history.operations(), |it| history.focus.covers(it));
    signs.truncate(1);
    let others =
        history.signs.iter().filter(|it| !matches!(it.kind, Kind::TwoHolders | Kind::Leak));
    signs.extend(others.filter(|it| it.strength > Strength::Hint).cloned());
    let picks = runs.picks(history.operations(), &signs);
    lines::fit(&nodes, &steps, &picks, warm_up, reason)
}
