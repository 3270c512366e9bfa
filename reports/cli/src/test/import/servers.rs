//! Recognises servers: by their images, or by the URLs that lead to them.

use super::build::quote;
use super::dockerfile::{Image, expand};
use super::draft::{Draft, Keys, Program, Server, Variables, shell};
use locklab_scenarios::real::{recipe, server_name};
use percent_encoding::percent_decode_str;
use std::path::Path;

/// Images of a server with extensions.
const EXTENDED: [(&str, &str); 6] = [
    ("postgis", "postgres"),
    ("pgvector", "postgres"),
    ("timescaledb", "postgres"),
    ("timescaledb-ha", "postgres"),
    ("redis-stack", "redis"),
    ("redis-stack-server", "redis"),
];

/// For each key of a server, the variables from which its images take it.
const ACCOUNTS: [(&[&str], &str, &[&str]); 10] = [
    (&["postgres"], "user", &["POSTGRES_USER", "POSTGRESQL_USERNAME"]),
    (&["postgres"], "password", &["POSTGRES_PASSWORD", "POSTGRESQL_PASSWORD"]),
    (&["postgres"], "database", &["POSTGRES_DB", "POSTGRESQL_DATABASE", "POSTGRES_USER"]),
    (&["mariadb", "mysql"], "user", &["MARIADB_USER", "MYSQL_USER"]),
    (&["mariadb", "mysql"], "password", &["MARIADB_PASSWORD", "MYSQL_PASSWORD"]),
    (&["mariadb", "mysql"], "database", &["MARIADB_DATABASE", "MYSQL_DATABASE"]),
    (&["mariadb", "mysql"], "root_password", &["MARIADB_ROOT_PASSWORD", "MYSQL_ROOT_PASSWORD"]),
    (&["rabbitmq"], "user", &["RABBITMQ_DEFAULT_USER", "RABBITMQ_USERNAME"]),
    (&["rabbitmq"], "password", &["RABBITMQ_DEFAULT_PASS", "RABBITMQ_PASSWORD"]),
    (&["rabbitmq"], "database", &["RABBITMQ_DEFAULT_VHOST", "RABBITMQ_VHOST"]),
];

/// The programs for which the image of a server is also used.
const CLIENTS: [&str; 9] = [
    "psql",
    "pg_isready",
    "pg_restore",
    "createdb",
    "redis-cli",
    "valkey-cli",
    "mysql",
    "mariadb",
    "mongosh",
];

/// The options of Redis that Locklab sets itself.
const OWN_OPTIONS: [&str; 6] =
    ["bind", "dir", "daemonize", "logfile", "loglevel", "protected-mode"];

const INIT_DIRECTORY: &str = "/docker-entrypoint-initdb.d";

/// The configuration for an image, unless it is not that of a server or only runs a client.
pub(super) fn config(image: &Image) -> Option<String> {
    let mut words =
        image.entrypoint.iter().chain(&image.command).flat_map(|it| it.split_whitespace());
    of_product(image).filter(|_| !words.any(|it| CLIENTS.contains(&it)))
}

/// A service is one process, so an image such as `redis-sentinel` does not stand for a whole cluster.
pub(super) fn of_product(image: &Image) -> Option<String> {
    let extended = EXTENDED.iter().find(|(name, _)| *name == image.product());
    let is_single = |name: &String| {
        recipe(name).is_ok_and(|it| matches!(&it.processes[..], [one] if one.count == 1))
    };
    server_name(extended.map_or(image.product(), |it| it.1)).filter(is_single)
}

/// Translates a service whose variables are all in `image`.
pub(super) fn of_image(
    config: String,
    hosts: Vec<String>,
    image: &Image,
    draft: &mut Draft,
) -> Server {
    let (name, mut keys) = (&hosts[0], Keys::new());
    let value =
        |names: &[&str]| names.iter().find_map(|it| image.env.get(*it).filter(|it| !it.is_empty()));
    for (_, key, names) in ACCOUNTS.iter().filter(|it| it.0.contains(&&*config)) {
        keys.extend(value(names).map(|it| (*key, it.as_str().into())));
    }
    if EXTENDED.iter().any(|it| it.0 == image.product()) {
        draft.note(format!(
            "{name} is a plain {config}. Install the extensions of {} yourself.",
            image.base
        ));
    }
    if value(&["MONGO_INITDB_ROOT_USERNAME"]).is_some() {
        draft.note(format!(
            "{name} has no user. Remove the user from its URL, or create it in `setup`."
        ));
    }
    let mut words = [&image.entrypoint[..], &image.command].concat();
    if let [.., flag, line] = &words[..]
        && flag == "-c"
        && words[0].ends_with("sh")
    {
        words = shlex::split(&expand(line, &image.env)).unwrap_or_default();
    }
    let programs = [
        "exec",
        "docker-entrypoint.sh",
        "redis-server",
        "valkey-server",
        "postgres",
        "mysqld",
        "mariadbd",
        "mongod",
        "memcached",
    ];
    words.drain(..words.iter().take_while(|it| programs.contains(&it.as_str())).count());
    let is_plain =
        |it: &String| !it.contains('/') && !it.starts_with("ssl") && !it.contains("preload");
    let left = match &*config {
        "redis" | "valkey" => {
            if image.base.contains("bitnami") {
                let password = value(&["REDIS_PASSWORD", "VALKEY_PASSWORD"]).into_iter();
                words.extend(password.flat_map(|it| ["--requirepass".to_owned(), it.clone()]));
            }
            redis_options(&words, &mut keys)
        }
        "postgres"
            if !words.is_empty()
                && words.chunks(2).all(|it| it[0] == "-c" && it.iter().all(is_plain)) =>
        {
            keys.push(("arguments", words.into()));
            Vec::new()
        }
        _ => words,
    };
    if !left.is_empty() {
        draft.note(format!(
            "{name} starts without `{}`. Add the options that matter to its `arguments`.",
            left.join(" ")
        ));
    }
    let server = Server { config, hosts, keys, published: None };
    add_init_scripts(&server, image, draft);
    server
}

/// Returns the words that are not translated.
fn redis_options(words: &[String], keys: &mut Keys) -> Vec<String> {
    let (mut arguments, mut left) = (Vec::new(), Vec::new());
    let words = Vec::from_iter(words.iter().flat_map(|it| match it.split_once(' ') {
        Some((option, value)) if option.starts_with("--") => {
            vec![option.to_owned(), value.to_owned()]
        }
        _ => vec![it.clone()],
    }));
    for option in words.chunk_by(|_, next| !next.starts_with("--")) {
        match (option[0].strip_prefix("--"), &option[1..]) {
            (Some("requirepass"), []) => {}
            (Some("requirepass"), [password]) => {
                keys.extend((!password.is_empty()).then(|| ("password", password.as_str().into())));
            }
            (Some("port"), [port]) if let Ok(port) = port.parse::<u16>() => {
                keys.push(("port", i64::from(port).into()))
            }
            (Some(name), _) if OWN_OPTIONS.contains(&name) => {}
            (Some(_), values) if !values.concat().contains('/') => {
                arguments.extend_from_slice(option)
            }
            _ => left.extend_from_slice(option),
        }
    }
    keys.extend((!arguments.is_empty()).then(|| ("arguments", arguments.into())));
    left
}

/// Adds the scripts that the image would run on its first start to the setup.
fn add_init_scripts(server: &Server, image: &Image, draft: &mut Draft) {
    let directory = Path::new(INIT_DIRECTORY);
    let listed = image.files.find(directory).map(|it| super::entries(&it)).unwrap_or_default();
    let mut scripts = image.files.below(directory);
    scripts.extend(listed.into_iter().filter_map(|it| Some((it.file_name()?.into(), it))));
    let key = |key| server.keys.iter().find(|it| it.0 == key).and_then(|it| it.1.as_str());
    let option = |name: &str, value: Option<&str>| {
        value.map(|it| format!(" {}", quote(&format!("--{name}={it}"))))
    };
    let host = option("host", Some(&server.hosts[0]));
    for (name, file) in
        std::collections::BTreeMap::from_iter(scripts).into_iter().filter(|it| it.1.is_file())
    {
        let (shown, mut env) = (draft.shown(&file), Variables::new());
        let (program, options) =
            match (&*server.config, name.extension().and_then(|it| it.to_str())) {
                ("postgres", Some("sql")) => (
                    "psql -Xq --set=ON_ERROR_STOP=1",
                    vec![
                        host.clone(),
                        option("username", key("user")),
                        option("dbname", key("database")),
                    ],
                ),
                (client @ ("mariadb" | "mysql"), Some("sql")) => (
                    client,
                    vec![
                        host.clone(),
                        option("user", Some("root")),
                        option("password", key("root_password")),
                        option("database", key("database")),
                    ],
                ),
                ("postgres", Some("sh")) => {
                    env.clone_from(&image.env);
                    for (variable, name) in [("POSTGRES_USER", "user"), ("POSTGRES_DB", "database")]
                    {
                        env.insert(variable.to_owned(), key(name).unwrap_or("postgres").to_owned());
                    }
                    env.insert("PGHOST".to_owned(), server.hosts[0].clone());
                    ("bash -e", Vec::new())
                }
                _ => {
                    draft.note(format!("{shown} does not run when {} starts.", server.hosts[0]));
                    continue;
                }
            };
        let input = if options.is_empty() { "" } else { "< " };
        let line = format!(
            "{program}{} {input}{}",
            String::from_iter(options.into_iter().flatten()),
            quote(&shown)
        );
        let (command, directory) = (shell(&line), draft.root.clone());
        draft.setup.push(Program { name: shown, command, directory, env, ..Program::default() });
    }
}

/// The server to which a URL such as `postgres://user:password@host:5432/database` leads.
pub(super) fn of_url(url: &str) -> Option<Server> {
    let (scheme, rest) = url.trim_start_matches("jdbc:").split_once("://")?;
    let config = match scheme.split('+').next()? {
        "amqp" | "pyamqp" => "rabbitmq",
        "mysql2" => "mysql",
        product => product,
    };
    let config = server_name(config)?;
    let rest = rest.split('?').next()?;
    let (login, rest) = rest.rsplit_once('@').unwrap_or(("", rest));
    let (address, database) = rest.split_once('/').unwrap_or((rest, ""));
    let (host, port) = address.split_once(':').unwrap_or((address, ""));
    let (user, password) = login.split_once(':').unwrap_or((login, ""));
    let has_account = ACCOUNTS.iter().any(|it| it.0.contains(&&*config));
    let mut keys =
        Keys::from_iter(port.parse::<u16>().map(|port| ("port", i64::from(port).into())));
    for (key, value) in [("user", user), ("password", password), ("database", database)] {
        if !value.is_empty() && (has_account || key == "password" && config == "redis") {
            keys.push((key, (&*percent_decode_str(value).decode_utf8_lossy()).into()));
        }
    }
    let is_name = host.starts_with(|it: char| it.is_ascii_alphabetic()) && host != "localhost";
    Some(Server {
        config,
        hosts: Vec::from_iter(is_name.then(|| host.to_owned())),
        keys,
        published: None,
    })
}
