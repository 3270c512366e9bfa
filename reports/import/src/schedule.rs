//! When Compose starts, restarts and stops each program.

use super::compose::{Project, Service, is_optional, text};
use super::draft::{Draft, Program};
use locklab_contract::text::parse_duration;
use serde_json::Value;

/// A service with one of these words in its name runs once, unless it always restarts.
const ONE_SHOT: [&str; 9] = [
    "migrate",
    "migration",
    "migrations",
    "migrator",
    "seed",
    "seeder",
    "init",
    "setup",
    "createdb",
];

/// Puts the programs that run once into the setup, after those on which they depend. The others are workers.
pub(super) fn schedule(
    project: &Project,
    mut programs: Vec<(&Service, Program)>,
    draft: &mut Draft,
) {
    let restart = |service: &Service| {
        text(&service.keys["deploy"]["restart_policy"]["condition"]).or(service.text("restart"))
    };
    let is_service = |service: &Service| {
        restart(service).is_some_and(|it| ["always", "unless-stopped", "any"].contains(&&*it))
    };
    programs.iter_mut().for_each(|(service, it)| tolerate_failure(project, service, it, draft));
    let runs_once = |service: &Service| {
        !waits_for(project, service).is_empty()
            || !is_service(service)
                && service.name.split(['-', '_', '.']).any(|it| ONE_SHOT.contains(&it))
    };
    while let Some(position) = programs.iter().position(|(service, _)| {
        runs_once(service)
            && service.dependencies().all(|(name, _)| programs.iter().all(|it| it.0.name != *name))
    }) {
        let (service, mut step) = programs.remove(position);
        draft.note(format!("{} runs once, before the workers and without faults.", service.name));
        if step.keys.iter().any(|it| it.0 == "count") {
            draft
                .note(format!("The replicas of {} do not race, because only one runs.", step.name));
        }
        step.keys.clear();
        draft.setup.push(step);
    }
    for (service, mut worker) in programs {
        match restart(service).as_deref() {
            _ if is_service(service) => {}
            Some("no" | "none" | "false") => worker.keys.push(("restart", "never".into())),
            stated => {
                worker.keys.push(("restart", "on-failure".into()));
                if stated.is_none() {
                    draft.note(r#"A service without `restart` is restarted when it fails. Set `restart = "always"` to test rolling deploys too."#);
                }
            }
        }
        worker.keys.extend(max_restarts(service, draft).map(|it| ("max_restarts", it.into())));
        if runs_once(service) {
            draft.note(format!(
                "{} needs a worker, so it is a worker too, but gets no faults.",
                service.name
            ));
            worker.keys.push(("reliable", true.into()));
        }
        // Compose waits for 10 s, which is less than Locklab's default.
        let grace = service.text("stop_grace_period").unwrap_or("10s".to_owned());
        match parse_duration(&grace) {
            Ok(time) if time.as_millis() >= 100 => worker.keys.push(("grace", grace.into())),
            _ => draft.note(format!("`stop_grace_period` of {} is not translated.", service.name)),
        }
        draft.workers.push(worker);
    }
    super::start_order::translate(project, draft);
}

/// The entries of `depends_on` that wait for the end of a service.
fn waits_for<'a>(project: &'a Project, service: &Service) -> Vec<&'a Value> {
    let all = project.services.iter().flat_map(Service::dependencies);
    let own = all.filter(|(name, _)| **name == service.name).map(|it| it.1);
    own.filter(|it| it["condition"] == "service_completed_successfully").collect()
}

/// Compose only warns if a service fails that all others wait for with `required: false`.
fn tolerate_failure(
    project: &Project,
    service: &Service,
    program: &mut Program,
    draft: &mut Draft,
) {
    let waits = waits_for(project, service);
    if !waits.is_empty() && waits.into_iter().all(is_optional) {
        program.command.splice(0..0, ["sh", "-c", r#""$@" || true"#, "sh"].map(str::to_owned));
        draft.note(format!("{} may fail, because no service requires it.", service.name));
    }
}

/// Docker takes 0 for no limit.
fn max_restarts(service: &Service, draft: &mut Draft) -> Option<u32> {
    let short = service.keys["restart"].as_str().and_then(|it| it.strip_prefix("on-failure:"));
    let limit =
        service.keys["deploy"]["restart_policy"]["max_attempts"].as_str().or(short)?.parse();
    if limit.is_err() {
        draft.note(format!(
            "The limit on the restarts of {} is not a number, so it has none.",
            service.name
        ));
    }
    limit.ok().filter(|it| *it > 0)
}
