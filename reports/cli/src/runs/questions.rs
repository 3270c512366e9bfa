//! The runs behind the table of `compare`.

mod searches;

pub(crate) use searches::Plan;

use crate::error::CliError;
use crate::options::named::library;
use crate::options::named::table::runs_case;
use crate::runs::Pairs;
use locklab_contract::text::parse_duration;
use locklab_formats::outcomes::Answer;
use locklab_formats::report::{Report, Seeds};
use locklab_limits::advice::LimitTable;
use locklab_scenarios::any_lock::hosted::Host;
use locklab_scenarios::catalogue;
use locklab_scenarios::questions::{COST, Question, Setup};
use locklab_scenarios::registry::{RegisteredLock, Registry};
use locklab_scenarios::replay_commands::ReplayCommands;
use locklab_scenarios::scenario::{LEASE, Scenario, SettingsTable};
use locklab_scenarios::story::span;
use serde_json::Value;
use std::sync::atomic::AtomicBool;

/// The settings besides the lease that decide the outcome of a fault.
const DECISIVE_SETTINGS: [&str; 3] = ["expiry", "keepalive", "persist"];

/// Selects each lock's share of the default scenarios. It does not depend on the other locks.
pub(crate) fn default_pairs(
    locks: &Registry,
    scenarios: &[Scenario],
    calls: &ReplayCommands,
) -> Pairs {
    let cases = Vec::from_iter(
        Question::ALL.into_iter().flat_map(|it| locklab_comparison::fixed::cases(it, None)),
    );
    let mut pairs = Pairs::new();
    for scenario in scenarios {
        let name = calls.call(&scenario.name);
        let case = cases.iter().find(|case| case.scenario.name == name);
        let is_standard = name == COST || catalogue::FOR_LIBRARIES.contains(&&*name);
        let locks = locks.entries().iter().filter(|lock| match case {
            Some(case) => runs_case(lock, case),
            None if library::is_library(lock.name()) => is_standard,
            None => !is_only_for_libraries(&name),
        });
        pairs.extend(locks.map(|lock| (lock.name().to_owned(), scenario.name.clone())));
    }
    pairs
}

/// Returns true for a default scenario of libraries that simulated locks do not run.
fn is_only_for_libraries(scenario: &str) -> bool {
    catalogue::FOR_LIBRARIES.contains(&scenario) && !catalogue::contains(scenario)
}

/// Measures the limits of the simulated locks at the worst timing; `None` if there are none.
pub(crate) fn limits(locks: &Registry) -> Option<LimitTable> {
    let simulated =
        Vec::from_iter(locks.entries().iter().filter(|it| !library::is_library(it.name())));
    (!simulated.is_empty()).then(|| LimitTable::of_locks(&simulated))
}

/// Begins the description of each lock in a report with its configuration.
pub(crate) fn state_configurations(report: &mut Report, locks: &Registry) {
    for (described, lock) in report.protocols.iter_mut().zip(locks.entries()) {
        described.about = format!("{}; {}", configuration(lock), described.about);
    }
}

fn configuration(entry: &RegisteredLock) -> String {
    let setup = Setup::of(entry, Scenario::default());
    let lock = entry.build(setup.base());
    let fields = entry.settings(setup.base()).unwrap_or_default();
    let value = |key: &str| {
        let setting = entry.description().settings.iter().find(|setting| setting.key == key)?;
        let text = |value: &Value| value.as_str().map_or(value.to_string(), str::to_owned);
        Some(fields.get(key).filter(|it| !it.is_null()).map_or(setting.default.clone(), text))
    };
    let kind = if lock.semantics().renews { "renewed" } else { "fixed" };
    let has_lease = fields.get(LEASE).is_none_or(|lease| !lease.is_null());
    let lease = match value(LEASE).and_then(|it| parse_duration(&it).ok()).filter(|_| has_lease) {
        Some(lease) => format!("{kind} {} lease", span(lease)),
        None => "no lease setting".to_owned(),
    };
    let settings =
        DECISIVE_SETTINGS.into_iter().filter_map(|key| Some(format!("{key} = {}", value(key)?)));
    let check = kind_of_check(&fields, lock.host()).map(str::to_owned);
    Vec::from_iter([lease].into_iter().chain(settings).chain(check)).join(", ")
}

/// Says how a client checks its lock before a write, unless it uses its local view.
fn kind_of_check(fields: &SettingsTable, host: Host) -> Option<&'static str> {
    let is_silent = fields.get("reports_loss").is_some_and(|reports| *reports == false);
    match host {
        Host::Simulator => is_silent.then_some("no check before a write"),
        _ => Some("its own `check` before a write"),
    }
}

/// Computes one cell as `compare` does by default. The registry has one lock.
pub(crate) fn answer(
    question: Question,
    registry: &Registry,
    quiet: bool,
) -> Result<Answer, CliError> {
    if !Setup::new(Scenario::default(), registry.deployment()).rows().contains(&question) {
        return Err(CliError::Asked(format!(
            "`{}` needs several regions; pass `--servers-in` or `--system`",
            question.name()
        )));
    }
    let mut rows = vec![Question::NoFault, Question::HolderPauses, question];
    // A product's known limits depend on its pause limit.
    rows.retain(|row| {
        *row != Question::HolderPauses || !library::any_in(registry) || *row == question
    });
    rows.sort();
    rows.dedup();
    let (seeds, calls) = (Seeds::while_in_doubt(1), ReplayCommands::default());
    let plan = Plan { seeds, shard: None, calls, registry, rows: &rows, required: &[], quiet };
    let searches = plan.search_rows(&AtomicBool::new(false));
    Ok(Answer::searched(&searches, registry.names()[0], question).expect("its row was searched"))
}
