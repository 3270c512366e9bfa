//! The other names of the built-in server configurations: those of products, packages and images.

use super::shipped::recipe_text;

const ALIASES: [(&str, &[&str]); 9] = [
    ("redis", &["redis-server"]),
    ("valkey", &["valkey-server"]),
    ("postgres", &["postgresql", "pg", "pgsql", "psql"]),
    ("mariadb", &["mariadb-server", "maria"]),
    ("mysql", &["mysql-server"]),
    ("mongodb", &["mongo", "mongod", "mongodb-community-server"]),
    ("rabbitmq", &["rabbitmq-server", "rabbit"]),
    ("zookeeper", &["zk", "cp-zookeeper"]),
    ("kubernetes", &["k8s", "kube-apiserver"]),
];

/// Any other text with a slash is a path.
const PUBLISHERS: [&str; 4] = ["docker.io/", "library/", "bitnami/", "valkey/"];

/// The built-in configuration that a name such as `PostgreSQL` or `redis:7-alpine` stands for.
pub fn server_name(typed: &str) -> Option<String> {
    let typed = typed.trim().to_ascii_lowercase();
    let image = PUBLISHERS.iter().fold(&*typed, |it, prefix| it.strip_prefix(prefix).unwrap_or(it));
    let name = image.split(':').next().filter(|_| !image.contains(['/', '@']))?;
    let alias = ALIASES.iter().find(|(_, aliases)| aliases.contains(&name));
    let name = alias.map_or(name, |(name, _)| name);
    recipe_text(name).is_ok().then(|| name.to_owned())
}

#[cfg(test)]
mod tests {
    use crate::recipe;

    #[test]
    fn the_names_of_products_and_images_select_a_configuration_but_paths_do_not() {
        for (typed, called) in [
            ("Redis", "redis"),
            ("redis:7-alpine", "redis"),
            ("docker.io/library/postgres:16", "postgres"),
            ("PostgreSQL@16.4", "postgres@16.4"),
            ("mongo", "mongodb"),
        ] {
            assert_eq!(recipe(typed).unwrap().called, called);
        }
        for typed in ["./redis", "servers/redis", "redis.toml", "redis:7/x", "redsi"] {
            assert!(recipe(typed).is_err(), "{typed}");
        }
    }
}
