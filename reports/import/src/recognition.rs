//! Decides which services are servers, and finds the addresses that no longer lead anywhere.

use super::compose::{Project, Service, list, text};
use super::draft::{DEFAULT_PORTS, Draft};
use super::services::Container;
use super::sidecars::{is_sidecar, started_server};
use super::{has, servers};
use locklab_real::server_name;

/// Parts of the names of images that speak a server's protocol, but keep no data.
const PROXIES: &str = "proxy nginx traefik envoy pgpool pgcat bouncer odyssey socat router";

/// A host that a service's variables or command name.
pub(super) struct Address {
    /// The service that uses it.
    user: String,
    host: String,
    /// The server that the scheme of its URL stands for.
    config: Option<String>,
}

pub(super) fn addresses(container: &Container<'_>, draft: &Draft) -> Vec<Address> {
    let Container { service, image, of_files, .. } = container;
    let variables = image.env.iter().chain(of_files).map(|(key, it)| (key.as_str(), it));
    let mut all = Vec::new();
    for (key, value) in variables.chain(image.command.iter().map(|it| ("", it))) {
        for word in draft.references.resolve(value).split([' ', '"', '\'']) {
            let (config, rest) = match word.split_once("://") {
                Some((scheme, rest)) => {
                    let scheme = scheme.rsplit(['=', ':']).next().unwrap_or_default();
                    (servers::of_url(&format!("{scheme}://")).map(|it| it.config), rest)
                }
                None if key.contains("HOST") => (None, word),
                None => continue,
            };
            let address = rest.rsplit('@').next().unwrap_or_default();
            let host = address.split([':', '/', '?', ',']).next().unwrap_or_default().to_owned();
            all.push(Address { user: service.name.clone(), host, config });
        }
    }
    all
}

/// The servers whose usual ports a service publishes or exposes.
fn of_ports(service: &Service) -> impl Iterator<Item = &'static str> {
    let entries = list(&service.keys["ports"]).iter().chain(list(&service.keys["expose"]));
    let ports = entries.filter_map(|it| text(it).or_else(|| text(&it["target"])));
    let ports =
        ports.filter_map(|it| it.split('/').next()?.rsplit(':').next()?.parse::<i64>().ok());
    let known = ports.filter_map(|port| DEFAULT_PORTS.iter().find(|it| it.1 == port));
    known.flat_map(|it| it.0.split(' '))
}

/// The configuration of the server that a service is, if it is one.
pub(super) fn server(
    container: &Container<'_>,
    all: &[Address],
    draft: &mut Draft,
) -> Option<String> {
    let Container { service, image, hosts, .. } = container;
    let incoming = all.iter().filter(|it| it.user != service.name && hosts.contains(&it.host));
    let of_url = incoming.filter_map(|it| it.config.clone()).next();
    if let Some(config) = servers::of_product(image) {
        let is_used = of_url.is_some() || of_ports(service).any(|it| it == config);
        return (!is_sidecar(image, &config, is_used)).then_some(config);
    }
    if container.is_runnable() {
        return None;
    }
    let is_proxy = PROXIES.split(' ').any(|it| image.product().contains(it))
        || service.dependencies().next().is_some();
    let is_confirmed = |config: &&str| {
        let mut variables = image.env.keys().chain(container.of_files.keys());
        image.base.contains(config) || variables.any(|it| servers::reads_variable(config, it))
    };
    let of_port = of_ports(service).find(is_confirmed).and_then(server_name);
    let evidence = [
        (started_server(image), "its command"),
        (of_url.filter(|_| !is_proxy), "a URL that leads to it"),
        (of_port.filter(|_| !is_proxy), "its port"),
    ];
    let mut found = evidence.into_iter().filter_map(|(config, why)| Some((config?, why)));
    let (config, why) = found.find(|it| servers::is_single(&it.0))?;
    draft.note(format!("{} is taken for a plain {config}, judging by {why}.", service.name));
    Some(config)
}

/// Notes the services and servers that a worker uses, but that the draft lacks.
pub(super) fn note_missing_hosts(project: &Project, all: &[Address], draft: &mut Draft) {
    let mut present = Vec::from_iter(draft.servers.iter().map(|it| it.config.clone()));
    present.extend(draft.servers.iter().flat_map(|it| it.hosts.clone()));
    let workers = draft.workers.iter().filter_map(|it| project.service(&it.name));
    present.extend(workers.flat_map(|it| project.hosts(it)));
    for Address { user, host, config } in all {
        let is_used = draft.workers.iter().chain(&draft.setup).any(|it| it.name == *user);
        let is_local = host.is_empty() || host == user || has("localhost 127.0.0.1 0.0.0.0", host);
        let is_service = project.services.iter().any(|it| project.hosts(it).contains(host));
        let fix = match config {
            _ if !is_used || is_local || present.contains(host) => continue,
            Some(config) => format!("Add it to the `hosts` of a {config} server"),
            None if is_service => {
                "Add a server, a worker or an `[[endpoint]]` with that name".into()
            }
            None => continue,
        };
        draft.note(format!("{user} uses the host {host}, which does not exist here. {fix}."));
    }
}
