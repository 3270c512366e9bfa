//! An application's case as a TOML file that users can edit, with the names that its story uses.
//!
//! It is a rewriting of the case's serialized form, so a new field needs no code here.

use super::artifact::ApplicationReplay;
use super::story::{finding, story};
use crate::application_test::checking::outcome::Verdict;
use crate::application_test::description::application::{Application, failure};
use crate::application_test::description::context::Overrides;
use crate::application_test::observation::request_label;
use crate::application_test::planning::Survey;
use crate::application_test::running::{Case, Fault, Runner};
use crate::campaign::case_file::{
    CaseFileError, Scale, Table, duration, read_action, table, tables, write_action, write_table,
};
use crate::campaign::fault::Action;
use locklab_contract::time::Time;
use locklab_driver::RealError;
use serde_json::{Value, json};
use std::time::Duration;

const MILLISECONDS: Scale = Scale(Duration::from_secs(1));

const FAULT_KEYS: &str = "`worker`, `peer`, `near`, either `request` or `reply`";

/// The editable case of a finding in an application.
#[derive(Clone, Debug)]
pub struct ApplicationScenario(Table);

pub(crate) fn write(application: &Application, case: &Case) -> String {
    let (mut top, mut text) = (table(json!(case)), String::new());
    top.retain(|key, _| !["faults", "checks_claims"].contains(&&**key));
    let readable = |(key, value): (String, Value)| match key.strip_suffix("_ms") {
        Some(key) => (key.to_owned(), MILLISECONDS.write(&value)),
        None => (key, value),
    };
    let mut top = Table::from_iter(top.into_iter().map(readable));
    top.insert("application".to_owned(), json!(application.name()));
    let Overrides { env, secrets, .. } = application.overrides.without_secrets();
    top.extend((!env.is_empty()).then(|| ("env".to_owned(), json!(env))));
    top.extend((!secrets.is_empty()).then(|| ("secrets".to_owned(), json!(secrets))));
    write_table(&mut text, top, &["application"]);
    for fault @ Fault { sent_ns, worker, peer, is_request, message, action, .. } in &case.faults {
        let (name, mut settings) = write_action(json!(action), MILLISECONDS);
        if let Some(crate::campaign::fault::Server::At(slot)) = action.server() {
            settings.insert("target".to_owned(), json!(application.node_name(slot)));
        }
        let mut all = table(json!(fault));
        all.retain(|key, _| !["sent_ns", "is_request", "message", "action"].contains(&&**key));
        all.extend(table(json!({
            "worker": application.node_name(application.slot(*worker)),
            "peer": application.node_name(*peer),
            if *is_request { "request" } else { "reply" }: message,
            "near": format!("{sent_ns}ns"),
            name: settings,
        })));
        text += "\n[[fault]]\n";
        write_table(&mut text, all, &["worker", "peer", "request", "reply", "near"]);
    }
    text
}

/// The slot of the node that a value names.
fn slot(
    application: &Application,
    key: &'static str,
    name: &Value,
) -> Result<usize, CaseFileError> {
    let slots = match key {
        "worker" => application.slot(0)..application.slot(application.workers.len()),
        "target" => 0..application.slot(0),
        _ => 0..application.slot(application.workers.len()),
    };
    let names = Vec::from_iter(slots.clone().map(|it| application.node_name(it)));
    let position = names.iter().position(|it| name == it).map(|it| slots.start + it);
    position.ok_or_else(|| CaseFileError::UnknownNode { key, name: name.clone(), nodes: names })
}

fn read_fault(application: &Application, fault: Table) -> Result<Fault, CaseFileError> {
    let (mut action, mut fault): (Table, Table) =
        fault.into_iter().partition(|it| it.1.is_object());
    let [worker, peer, near, request, reply] =
        ["worker", "peer", "near", "request", "reply"].map(|key| fault.remove(key));
    let is_request = request.is_some();
    let (Some(worker), Some(peer), Some(Value::String(near)), Some(Value::String(message)), 1) =
        (worker, peer, near, request.xor(reply), action.len())
    else {
        return Err(CaseFileError::IncompleteFault { keys: FAULT_KEYS });
    };
    let target = action.values_mut().find_map(|settings| settings.get_mut("target"));
    if let Some(target) = target.filter(|it| *it != "leader" && *it != "follower") {
        *target = json!(format!("server {}", slot(application, "target", target)? + 1));
    }
    let near = duration("near", &near)?;
    fault.extend(table(json!({
        "sent_ns": u64::try_from(near.as_nanos()).unwrap_or(u64::MAX),
        "worker": slot(application, "worker", &worker)? - application.slot(0),
        "peer": slot(application, "peer", &peer)?,
        "is_request": is_request,
        "message": if is_request && !message.contains('#') { request_label(&message) } else { message },
        "action": read_action(action, MILLISECONDS)?,
    })));
    let mut fault: Fault = serde_json::from_value(fault.into())
        .map_err(|why| CaseFileError::Field { message: why.to_string() })?;
    // A file has one name for the errors of servers and of endpoints.
    if fault.action == Action::Reject && application.endpoint_at(fault.peer).is_some() {
        fault.action = Action::Error;
    }
    Ok(fault)
}

impl ApplicationScenario {
    /// Returns `None` if the text is another kind of scenario.
    ///
    /// # Errors
    ///
    /// If it is not valid TOML.
    pub fn parse(text: &str) -> Result<Option<Self>, CaseFileError> {
        let is_name = |line: &str| {
            line.split_once('=').is_some_and(|(key, value)| {
                key.trim() == "application" && value.trim().starts_with(['"', '\''])
            })
        };
        let parse = || Ok(Self(toml::from_str(text)?));
        text.lines().take_while(|it| !it.starts_with('[')).any(is_name).then(parse).transpose()
    }

    /// The variables that the application must be opened with.
    ///
    /// # Errors
    ///
    /// If `env` is not a table of strings.
    pub fn overrides(&self) -> Result<Overrides, CaseFileError> {
        let env = self.0.get("env").cloned().map(serde_json::from_value).transpose();
        let env = env
            .map_err(|_| CaseFileError::Overrides { key: "env", expected: "a table of strings" })?;
        let secrets = self.0.get("secrets").cloned().map(serde_json::from_value).transpose();
        let secrets = secrets.map_err(|_| CaseFileError::Overrides {
            key: "secrets",
            expected: "a list of names",
        })?;
        Ok(Overrides {
            env: env.unwrap_or_default(),
            secrets: secrets.unwrap_or_default(),
            ..Overrides::default()
        })
    }

    fn case(&self, application: &Application) -> Result<Case, CaseFileError> {
        let (mut top, mut case) = (self.0.clone(), table(json!(Case::default())));
        top.retain(|key, _| !["application", "env", "secrets"].contains(&&**key));
        let read = |(number, fault)| {
            read_fault(application, fault).map_err(|why| why.in_table("fault", number))
        };
        let mut faults =
            (1..).zip(tables(&mut top, "fault")?).map(read).collect::<Result<Vec<_>, _>>()?;
        faults.sort_by_key(|it| it.sent_ns);
        if top.contains_key("checks_claims") {
            let message = "unknown field `checks_claims`; a scenario always checks the claims";
            return Err(CaseFileError::Field { message: message.to_owned() });
        }
        for (key, value) in top {
            match (
                case.get_mut(&format!("{key}_ms")),
                value.as_str().and_then(|it| it.parse::<u64>().ok()),
            ) {
                (Some(ticks), _) => *ticks = MILLISECONDS.read(&key, &value)?,
                // TOML's integers are signed, so a large seed is a string.
                (None, large) => _ = case.insert(key, large.map_or(value, Value::from)),
            }
        }
        let wrong = |why: serde_json::Error| CaseFileError::Field {
            message: why.to_string().replace("_ms`", "`").replace("`faults`", "`fault`"),
        };
        let case = Case { faults, ..serde_json::from_value(case.into()).map_err(wrong)? };
        case.validate(application).map_err(|reason| CaseFileError::Unfit { reason })?;
        Ok(case.masked())
    }

    /// Runs the case once, with each fault at the nearest message of its kind.
    ///
    /// # Errors
    ///
    /// If the file does not fit the application, a fault finds no such message, or a run ends early.
    pub fn run(&self, application: &Application) -> Result<ApplicationReplay, RealError> {
        let invalid = |why| failure("run the scenario", why);
        let asked = self.case(application).map_err(|why| invalid(why.to_string()))?;
        let (asked, mut runner) = (Case { checks_claims: true, ..asked }, Runner::new(application));
        Survey::take(&mut runner, asked.seed)?;
        let case = runner.aim(asked.clone(), 0, None)?;
        let is_found = |it: &&Fault| {
            case.faults.iter().any(|new| (&new.message, new.worker) == (&it.message, it.worker))
        };
        if let Some(fault) = asked.faults.iter().find(|it| !is_found(it)) {
            let nearest = case
                .faults
                .iter()
                .min_by_key(|it| it.sent_ns.abs_diff(fault.sent_ns))
                .unwrap_or(fault);
            let [worker, other] =
                [fault, nearest].map(|it| application.node_name(application.slot(it.worker)));
            return Err(invalid(format!(
                "{worker} has no message `{}` near {}; the closest is `{}`, of {other} at {}",
                fault.message,
                Time(fault.sent_ns),
                nearest.message,
                Time(nearest.sent_ns)
            )));
        }
        let run = runner.run(case)?;
        let history = &run.history;
        let violated = history.verdicts.keys().find(|name| history.violation(name).is_some());
        let finding = violated.map(|name| finding(&mut runner, &run, name));
        let failed = history.verdicts.iter().find_map(|(name, (_, verdict))| match verdict {
            Verdict::Failed(why) => Some(format!("{name:?} could not be checked: {why}")),
            _ => None,
        });
        let missed = (history.effective_faults < run.case.faults.len())
            .then(|| "a fault had no effect".to_owned());
        let unchecked = history
            .verdicts
            .values()
            .all(|it| it.1 != Verdict::Held)
            .then(|| "nothing was checked".to_owned());
        let notes = (!run.case.is_tolerated(application))
            .then(|| "these faults exceed the limits in `[faults]`".to_owned());
        let story =
            finding.as_ref().map_or_else(|| story(&mut runner, &run, None), |it| it.story.clone());
        Ok(ApplicationReplay {
            finding,
            story,
            doubt: failed.or(missed).or(unchecked),
            notes: Vec::from_iter(notes),
        })
    }
}
