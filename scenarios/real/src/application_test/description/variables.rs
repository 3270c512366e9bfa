//! The environment variables through which programs usually find their servers.

use crate::virtual_time::topology::Service;
use std::collections::BTreeMap;

/// Names of variables, each with its value.
type Variables = &'static [(&'static str, &'static str)];

const AMQP_URL: &str = "amqp://guest:guest@{host}:{port}/%2F";

/// By the names of servers. `{host}` and `{port}` are those of the first server, `{all}` lists the
/// addresses of all, and `{urls}` their URLs.
const USUAL: [(&[&str], Variables); 10] = [
    (
        &["redis", "valkey"],
        &[
            ("REDIS_URL", "redis://{host}:{port}"),
            ("REDIS_HOST", "{host}"),
            ("REDIS_PORT", "{port}"),
        ],
    ),
    (
        &["mariadb"],
        &[
            ("DATABASE_URL", "mysql://root@{host}:{port}/mysql"),
            ("MYSQL_HOST", "{host}"),
            ("MYSQL_TCP_PORT", "{port}"),
        ],
    ),
    (
        &["mysql"],
        &[("DATABASE_URL", "mysql://root@{host}:{port}/app"), ("MYSQL_TCP_PORT", "{port}")],
    ),
    (
        &["postgres", "pgbouncer", "patroni"],
        &[
            ("DATABASE_URL", "postgresql://postgres@{host}:{port}/postgres"),
            ("PGHOST", "{host}"),
            ("PGPORT", "{port}"),
            ("PGUSER", "postgres"),
            ("PGDATABASE", "postgres"),
            ("PGSSLMODE", "disable"),
            ("SPRING_DATASOURCE_URL", "jdbc:postgresql://{host}:{port}/postgres"),
            ("SPRING_DATASOURCE_USERNAME", "postgres"),
        ],
    ),
    (
        &["rabbitmq"],
        &[("AMQP_URL", AMQP_URL), ("RABBITMQ_URL", AMQP_URL), ("CELERY_BROKER_URL", AMQP_URL)],
    ),
    (&["etcd"], &[("ETCD_ENDPOINTS", "{urls}"), ("ETCDCTL_ENDPOINTS", "{urls}")]),
    (&["zookeeper"], &[("ZOOKEEPER_HOSTS", "{all}")]),
    (&["consul"], &[("CONSUL_HTTP_ADDR", "{host}:{port}")]),
    (
        &["kube-apiserver"],
        &[
            ("KUBERNETES_SERVICE_HOST", "{host}"),
            ("KUBERNETES_SERVICE_PORT", "{port}"),
            ("KUBECONFIG", "/run/secrets/kubernetes.io/serviceaccount/kubeconfig"),
        ],
    ),
    (
        &["moto"],
        &[
            ("AWS_ENDPOINT_URL", "http://{host}:{port}"),
            ("AWS_ACCESS_KEY_ID", "test"),
            ("AWS_SECRET_ACCESS_KEY", "test"),
            ("AWS_DEFAULT_REGION", "us-east-1"),
            ("AWS_REGION", "us-east-1"),
            ("AWS_EC2_METADATA_DISABLED", "true"),
        ],
    ),
];

/// The start of the names of a server's own variables.
pub(crate) fn prefix(server: &str) -> String {
    server.to_ascii_uppercase().replace(['-', '.'], "_")
}

/// A warning if several databases compete for `DATABASE_URL`.
pub(crate) fn ambiguity(services: &[Service]) -> Option<String> {
    let databases = USUAL.iter().filter(|(_, usual)| usual[0].0 == "DATABASE_URL");
    let is_database = |name: &&str| databases.clone().any(|(names, _)| names.contains(name));
    let names = Vec::from_iter(services.iter().map(|it| &*it.name).filter(is_database));
    let [first, .., last] = names[..] else { return None };
    Some(format!(
        "`DATABASE_URL` leads to {last}, and `{}_URL` to {first}; set `DATABASE_URL` in `env` to choose",
        prefix(first)
    ))
}

pub(crate) fn of_services(services: &[Service]) -> BTreeMap<String, String> {
    let mut variables = BTreeMap::new();
    for Service { name, addresses } in services {
        let Some((host, port)) = addresses.first() else { continue };
        let list = |scheme: &str| {
            Vec::from_iter(addresses.iter().map(|(host, port)| format!("{scheme}{host}:{port}")))
                .join(",")
        };
        let own = [("HOST", host.clone()), ("PORT", port.to_string()), ("ADDRESSES", list(""))];
        variables.extend(own.map(|(key, value)| (format!("{}_{key}", prefix(name)), value)));
        let usual = USUAL.iter().filter(|(names, _)| names.contains(&name.as_str()));
        for (key, value) in usual.flat_map(|(_, usual)| *usual) {
            let value = value.replace("{host}", host).replace("{port}", &port.to_string());
            let value = value.replace("{all}", &list("")).replace("{urls}", &list("http://"));
            if *key == "DATABASE_URL" {
                variables.insert(prefix(name) + "_URL", value.clone());
            }
            variables.insert((*key).to_owned(), value);
        }
    }
    variables
}
