//! Notes each key of a service that changes what it does, but is not translated.

use super::compose::{Project, Service, Volume, entries, list};
use super::draft::Draft;
use super::has;
use super::servers::INIT_DIRECTORY;
use serde_json::Value;
use std::collections::BTreeSet;

/// The paths of the keys that are translated, or have a note of their own. `*` is any name.
const TRANSLATED: &str = "image working_dir restart scale stop_grace_period stop_signal container_name \
    hostname user init extends command entrypoint environment links profiles networks.*.aliases \
    build.context build.dockerfile build.dockerfile_inline build.target build.args \
    env_file.path env_file.required env_file.format depends_on.*.condition depends_on.*.required \
    healthcheck.test healthcheck.disable healthcheck.interval healthcheck.timeout \
    volumes.type volumes.source volumes.target volumes.read_only \
    secrets.source secrets.target configs.source configs.target \
    deploy.replicas deploy.restart_policy.condition deploy.restart_policy.max_attempts";

/// The keys that concern only Compose's own commands, the host, or the scheduler's priorities. Locklab
/// waits for a health check longer than its `retries` and `start_period` would.
const IRRELEVANT: &str = "annotations attach develop expose label_file labels logging platform ports \
    pull_policy pull_refresh_after cpu_shares mem_reservation oom_score_adj \
    build.cache_from build.cache_to build.labels build.no_cache build.platforms build.provenance \
    build.pull build.sbom build.tags depends_on.*.restart \
    healthcheck.retries healthcheck.start_period healthcheck.start_interval \
    volumes.bind volumes.consistency deploy.labels deploy.placement deploy.resources.reservations";

/// The keys outside the services that are of either kind.
const OF_THE_PROJECT: &str = "services version name include \
    secrets.*.file secrets.*.environment secrets.*.content secrets.*.external secrets.*.name secrets.*.labels \
    configs.*.file configs.*.environment configs.*.content configs.*.external configs.*.name configs.*.labels \
    volumes.*.name volumes.*.labels volumes.*.driver \
    networks.*.name networks.*.labels networks.*.driver networks.*.attachable networks.*.external";

/// Adds the outermost keys below `path` that are not `known`. The items of a list share its path.
fn collect(known: &[&str], value: &Value, path: &[&str], dropped: &mut BTreeSet<String>) {
    let patterns = known.iter().flat_map(|it| it.split_whitespace());
    let matching = patterns
        .map(|it| Vec::from_iter(it.split('.')))
        .filter(|pattern| pattern.iter().zip(path).all(|(part, key)| part == key || *part == "*"));
    let is_unset = value.is_null() || value == "false";
    match matching.map(|pattern| pattern.len()).min() {
        _ if is_unset || path.last().is_some_and(|it| it.starts_with("x-")) => {}
        None => _ = dropped.insert(path.join(".")),
        Some(length) if length <= path.len() => {}
        Some(_) => {
            for (key, inner) in list(value).iter().flat_map(entries) {
                collect(known, inner, &[path, &[key.as_str()]].concat(), dropped);
            }
        }
    }
}

fn networks(service: &Service) -> BTreeSet<&str> {
    let names = BTreeSet::from_iter(entries(&service.keys["networks"]).map(|it| it.0.as_str()));
    if names.is_empty() { ["default"].into() } else { names }
}

/// For the keys outside the services.
pub(super) fn note_project_keys(whole: &Value, draft: &mut Draft) {
    let mut dropped = BTreeSet::new();
    collect(&[OF_THE_PROJECT], whole, &[], &mut dropped);
    dropped.iter().for_each(|key| draft.note(format!("`{key}` is not translated.")));
}

/// For a service that becomes a server, a worker or a step of the setup.
pub(super) fn note_keys(project: &Project, service: &Service, draft: &mut Draft) {
    let mut dropped = BTreeSet::new();
    collect(&[TRANSLATED, IRRELEVANT], &service.keys, &[], &mut dropped);
    let mut check = |key: &str, value: &Value, known: &str| {
        let other = value.as_str().filter(|it| !has(known, it.split(':').next().unwrap_or(it)));
        dropped.extend(other.map(|it| format!("{key}: {it}")));
    };
    let policy = &service.keys["deploy"]["restart_policy"];
    check("restart", &service.keys["restart"], "no false always unless-stopped on-failure");
    check("deploy.restart_policy.condition", &policy["condition"], "none any on-failure");
    for (name, keys) in service.dependencies() {
        let known = "service_started service_healthy service_completed_successfully";
        check(&format!("depends_on.{name}.condition"), &keys["condition"], known);
    }
    for volume in list(&service.keys["volumes"]) {
        check("volumes.type", &volume["type"], "bind volume machine");
    }
    for key in dropped {
        draft.note(format!("`{key}` of {} is not translated.", service.name));
    }
    let mut others = project.services.iter().filter(|it| project.selects(it));
    if others.any(|other| networks(other).is_disjoint(&networks(service))) {
        draft.note("All services can reach each other, whatever their `networks`.");
    }
}

/// For the keys of which a program gets only a part.
pub(super) fn note_program_keys(service: &Service, draft: &mut Draft) {
    let name = &service.name;
    if let Some(host) = service.text("hostname") {
        draft.note(format!("{name} can be reached as {host}, but calls itself {name}-1."));
    }
    if list(&service.keys["volumes"]).iter().any(|it| it["read_only"] == "true") {
        draft.note(format!("{name} can write to its copies of read-only volumes."));
    }
}

/// For the keys that only a program gets.
pub(super) fn note_server_keys(service: &Service, count: u32, draft: &mut Draft) {
    let name = &service.name;
    if count > 1 {
        draft.note(format!("{name} is one server, not {count} replicas."));
    }
    let volumes = service.volumes().into_iter().filter_map(|(volume, target)| match volume {
        Volume::Project(source) => Some((source.exists(), target)),
        Volume::Machine(_) => Some((false, target)),
        Volume::Empty(_) => None,
    });
    for (has_data, target) in volumes.chain(service.secrets.keys().map(|it| (false, it.clone()))) {
        let target = target.to_string_lossy();
        if ["conf", ".cnf"].iter().any(|it| target.contains(it)) {
            draft.note(format!(
                "{name} does not read {target}. Add the settings that matter to its `arguments`."
            ));
        } else if has_data && !target.starts_with(INIT_DIRECTORY) {
            draft.note(format!("{name} does not get {target}. Load any data in `setup`."));
        }
    }
}
