//! When Compose starts, restarts and stops each program.

use super::compose::{Project, Service, text};
use super::draft::{Draft, Program};
use locklab_sim::text::parse_duration;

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
    let is_awaited = |service: &Service| {
        let mut all = project.services.iter().flat_map(Service::dependencies);
        all.any(|(name, it)| {
            *name == service.name && it["condition"] == "service_completed_successfully"
        })
    };
    let runs_once = |service: &Service| {
        is_awaited(service)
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
