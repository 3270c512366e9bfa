//! Says which claims a test has followed, and what it has never tried.

use crate::application_test::checking::claims::applies;
use crate::application_test::description::application::Application;
use crate::application_test::observation::Party;
use crate::application_test::observation::claims::Kind;
use crate::application_test::planning::Survey;
use std::collections::BTreeSet;

/// How many claims of each kind are named.
const MAX_NAMES: usize = 4;

pub(super) fn claims(application: &Application, survey: &Survey) -> String {
    let list = |(noun, kinds): (&str, &[Kind])| {
        let all = BTreeSet::from_iter(
            kinds
                .iter()
                .filter(|it| applies(application, &survey.norm, **it))
                .flat_map(|it| survey.norm.subjects(*it)),
        );
        let mut names = Vec::from_iter(all.iter().take(MAX_NAMES).map(|it| format!("`{it}`")));
        names
            .extend((all.len() > MAX_NAMES).then(|| format!("and {} more", all.len() - MAX_NAMES)));
        (!all.is_empty()).then(|| format!("{noun} {}", names.join(", ")))
    };
    let groups: [(_, &[_]); 4] = [
        ("the locks", &[Kind::Intrusion, Kind::TwoHolders]),
        ("the jobs from", &[Kind::Redelivery]),
        ("the recurring steps", &[Kind::Stall, Kind::Silence]),
        ("the values of", &[Kind::Repetition]),
    ];
    match Vec::from_iter(groups.into_iter().filter_map(list)).join("; ") {
        lists if lists.is_empty() => "No lock or job was recognised in the traffic.".to_owned(),
        lists => format!("The test followed {lists}."),
    }
}

/// Lists what a declaration in `app.toml` would add to the test, if anything.
pub(super) fn untried(application: &Application, survey: &Survey) -> Option<String> {
    let file = &application.file;
    let has_jobs = !survey.norm.subjects(Kind::Redelivery).is_empty();
    let has_calls = survey.history.operations().iter().any(|it| it.route.party == Party::Endpoint);
    let has_rivals =
        file.workers.iter().filter(|it| !it.reliable).map(|it| it.count).sum::<usize>() > 1;
    let all = [
        (survey.base.checks_claims, "a check of the data (add an `[[invariant]]`)"),
        (!has_rivals, "two workers that compete (set `count = 2`)"),
        (has_jobs && !has_calls, "a job that outlasts its lease (let it call an `[[endpoint]]`)"),
        (
            has_jobs && survey.base.recurring.is_empty(),
            "new jobs during a fault or a long job (add a worker with `reliable = true` that keeps adding them)",
        ),
    ];
    let untried = Vec::from_iter(all.into_iter().filter(|it| it.0).map(|it| it.1));
    (!untried.is_empty()).then(|| format!("Never tried: {}.", untried.join("; ")))
}
