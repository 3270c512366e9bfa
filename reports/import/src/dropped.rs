//! Notes each key of a service that changes what it does, but is not translated.

use super::compose::{Project, Service, Volume, entries, list};
use super::draft::Draft;
use serde_json::Value;
use std::collections::BTreeSet;

/// The paths of the keys that are translated, or have a note of their own. `*` is any name.
const TRANSLATED: &str = "image working_dir restart scale stop_grace_period stop_signal container_name \
    hostname user init extends command entrypoint environment links profiles networks.*.aliases \
    build.context build.dockerfile build.dockerfile_inline build.target build.args \
    env_file.path env_file.required env_file.format depends_on.*.condition \
    healthcheck.test healthcheck.disable healthcheck.interval healthcheck.timeout \
    volumes.type volumes.source volumes.target volumes.read_only \
    secrets.source secrets.target configs.source configs.target \
    deploy.replicas deploy.restart_policy.condition deploy.restart_policy.max_attempts";

/// The keys that concern only Compose's own commands, the host, or the scheduler's priorities. Locklab
/// waits for a health check longer than its `retries` and `start_period` would.
const IRRELEVANT: &str = "annotations attach develop expose label_file labels logging platform ports \
    pull_policy pull_refresh_after cpu_shares mem_reservation oom_score_adj \
    build.cache_from build.cache_to build.labels build.no_cache build.platforms build.provenance \
    build.pull build.sbom build.tags depends_on.*.required depends_on.*.restart \
    healthcheck.retries healthcheck.start_period healthcheck.start_interval \
    volumes.bind volumes.consistency deploy.labels deploy.placement deploy.resources.reservations";

/// Adds the outermost keys below `path` that neither list has. The items of a list share its path.
fn collect(value: &Value, path: &[&str], dropped: &mut BTreeSet<String>) {
    let patterns = TRANSLATED.split_whitespace().chain(IRRELEVANT.split_whitespace());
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
                collect(inner, &[path, &[key.as_str()]].concat(), dropped);
            }
        }
    }
}

fn networks(service: &Service) -> BTreeSet<&str> {
    let names = BTreeSet::from_iter(entries(&service.keys["networks"]).map(|it| it.0.as_str()));
    if names.is_empty() { ["default"].into() } else { names }
}

/// For a service that becomes a server, a worker or a step of the setup.
pub(super) fn note_keys(project: &Project, service: &Service, draft: &mut Draft) {
    let mut dropped = BTreeSet::new();
    collect(&service.keys, &[], &mut dropped);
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
    let volumes = service.volumes().into_iter().filter(|it| !matches!(it.0, Volume::Empty(_)));
    for target in volumes.map(|it| it.1).chain(service.secrets.keys().cloned()) {
        let target = target.to_string_lossy();
        if ["conf", ".cnf"].iter().any(|it| target.contains(it)) {
            draft.note(format!(
                "{name} does not read {target}. Add the settings that matter to its `arguments`."
            ));
        }
    }
}
