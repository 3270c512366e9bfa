//! Turns `depends_on` and `healthcheck` into the `start_after` and `health_check` of workers.

use super::compose::{Project, Service, boolean, is_optional, list, text};
use super::dockerfile::Image;
use super::draft::{Draft, shell};
use super::has;
use locklab_contract::text::parse_duration;
use std::collections::{BTreeMap, BTreeSet};
use toml::Table;

/// Docker's default for both the interval and the timeout of a health check.
const DEFAULT_TIME: &str = "30s";

/// A server's health check with one of these only waits until it is ready, as Locklab does.
const READINESS: [&str; 6] = ["ping", "ready", "health", "status", "diagnostics", "select 1"];

/// The health check of a container. Without a command, there is none.
#[derive(Clone, Default)]
pub(super) struct HealthCheck {
    pub(super) command: Vec<String>,
    /// By the names of the options, such as `interval`.
    pub(super) options: BTreeMap<String, String>,
}

/// The conditions of Compose, the weakest first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Condition {
    Started,
    /// The service also starts if the other turns out to be unhealthy.
    PreferablyHealthy,
    Healthy,
    Completed,
}

type Conditions<'a> = BTreeMap<&'a str, Condition>;

impl HealthCheck {
    /// Applies the `healthcheck` of a service to that of its image.
    pub(super) fn configure(&mut self, service: &Service) {
        let keys = &service.keys["healthcheck"];
        let words = Vec::from_iter(list(&keys["test"]).iter().filter_map(text));
        match words.split_first() {
            _ if boolean(&keys["disable"]) == Some(true) => self.command.clear(),
            Some((line, _)) if keys["test"].is_string() => self.command = shell(line),
            Some((kind, rest)) if kind == "CMD-SHELL" => self.command = shell(&rest.join(" ")),
            Some((kind, rest)) if kind == "CMD" => self.command = rest.to_vec(),
            Some(_) => self.command.clear(),
            None => {}
        }
        for key in ["interval", "timeout"] {
            self.options.extend(text(&keys[key]).map(|it| (key.to_owned(), it)));
        }
    }

    fn table(&self, name: &str, draft: &mut Draft) -> Table {
        let mut table = Table::from_iter([("command".to_owned(), self.command.clone().into())]);
        for key in ["interval", "timeout"] {
            let stated = self.options.get(key).map_or(DEFAULT_TIME, String::as_str);
            let is_valid = parse_duration(stated).is_ok_and(|it| it.as_millis() >= 100);
            if is_valid {
                table.insert(key.to_owned(), stated.into());
            } else {
                draft.note(format!("`healthcheck.{key}` of {name} is not translated."));
            }
        }
        table
    }
}

fn dependencies(service: &Service) -> impl Iterator<Item = (&str, Condition)> {
    service.dependencies().map(|(name, keys)| {
        let condition = match keys["condition"].as_str() {
            Some("service_healthy") if is_optional(keys) => Condition::PreferablyHealthy,
            Some("service_healthy") => Condition::Healthy,
            Some("service_completed_successfully") => Condition::Completed,
            _ => Condition::Started,
        };
        (name.as_str(), condition)
    })
}

/// What a service waits for, also through the dependencies that are not workers.
fn conditions<'a>(project: &'a Project, service: &'a Service, draft: &Draft) -> Conditions<'a> {
    let mut all = Conditions::new();
    let mut pending = Vec::from_iter(dependencies(service));
    while let Some((name, condition)) = pending.pop() {
        if !all.contains_key(name) && draft.workers.iter().all(|it| it.name != name) {
            pending.extend(project.service(name).into_iter().flat_map(dependencies));
        }
        all.entry(name).and_modify(|it| *it = condition.max(*it)).or_insert(condition);
    }
    all
}

/// Returns the `start_after` of a worker, with a note for each condition that is lost.
fn start_after(name: &str, conditions: &Conditions<'_>, draft: &mut Draft) -> Table {
    let mut table = Table::new();
    for (&other, &condition) in conditions {
        let Some(worker) = draft.workers.iter().find(|it| it.name == other) else {
            let is_ready = draft.servers.iter().any(|it| it.hosts[0] == other)
                || draft.setup.iter().any(|it| it.name == other);
            if !is_ready && condition != Condition::Started {
                draft.note(format!("{name} does not wait for {other}, which is left out."));
            }
            continue;
        };
        let state = match condition {
            Condition::Started => "started",
            Condition::PreferablyHealthy => {
                draft.note(format!(
                    "{name} does not wait until {other} is healthy, because it does not require it."
                ));
                "started"
            }
            Condition::Healthy if worker.health_check.command.is_empty() => {
                draft.note(format!(
                    "{name} does not wait until {other} is healthy, because the project has no health check for it. Add a `health_check`."
                ));
                "started"
            }
            Condition::Healthy => "healthy",
            Condition::Completed => "completed",
        };
        table.insert(other.to_owned(), state.into());
    }
    table
}

/// Adds the keys to the workers of a draft.
pub(super) fn translate(project: &Project, draft: &mut Draft) {
    let mut tables = Vec::new();
    for name in Vec::from_iter(draft.workers.iter().map(|it| it.name.clone())) {
        let conditions = project.service(&name).map(|it| conditions(project, it, draft));
        tables.push(start_after(&name, &conditions.unwrap_or_default(), draft));
    }
    let entries = || tables.iter().flatten();
    let checked =
        BTreeSet::from_iter(entries().filter(|it| it.1.as_str() == Some("healthy")).map(|it| it.0));
    // Without a stronger condition anywhere, all workers start at once anyway.
    if entries().all(|it| it.1.as_str() == Some("started")) {
        return;
    }
    let mut workers = std::mem::take(&mut draft.workers);
    for (worker, table) in workers.iter_mut().zip(&tables) {
        worker.keys.extend((!table.is_empty()).then(|| ("start_after", table.clone().into())));
        if checked.contains(&worker.name) {
            let check = worker.health_check.table(&worker.name, draft);
            worker.keys.push(("health_check", check.into()));
        }
    }
    draft.workers = workers;
}

/// Notes what is lost because servers start first, and are awaited only until they accept requests.
pub(super) fn note_server(project: &Project, service: &Service, image: &Image, draft: &mut Draft) {
    let name = &service.name;
    for (other, _) in dependencies(service).filter(|it| it.1 != Condition::Started) {
        draft.note(format!("{name} is a server, so it starts without waiting for {other}."));
    }
    let mut all = project.services.iter().flat_map(dependencies);
    let is_awaited = all.any(|it| it.0 == name && it.1 != Condition::Started);
    let command = image.health_check.command.join(" ").to_lowercase();
    let is_readiness = READINESS.iter().any(|it| command.contains(it)) || has(&command, "nc");
    if is_awaited && !command.is_empty() && !is_readiness {
        draft.note(format!(
            "The health check of {name} is not run. The workers start when it accepts requests and `setup` has ended."
        ));
    }
}
