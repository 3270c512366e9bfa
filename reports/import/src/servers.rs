//! Recognises servers: by their images, or by the URLs that lead to them.

use super::compose::{self, Secret, Service};
use super::dockerfile::Image;
use super::draft::{Draft, Keys, Program, Server, Variables};
use super::has;
use super::references::Origin;
use super::sidecars::PROGRAMS;
use super::words::{Dialect, split};
use locklab_real::application_test::parts::parameter;
use locklab_real::{recipe, server_name};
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

/// The variables from which the images of a server take its port.
const PORTS: [(&str, &str); 4] = [
    ("postgres", "PGPORT POSTGRESQL_PORT_NUMBER"),
    ("mariadb mysql", "MYSQL_TCP_PORT MYSQL_PORT_NUMBER MARIADB_PORT_NUMBER"),
    ("rabbitmq", "RABBITMQ_NODE_PORT RABBITMQ_NODE_PORT_NUMBER"),
    ("redis valkey", "REDIS_PORT_NUMBER VALKEY_PORT_NUMBER"),
];

/// The variables of a server that make no difference here.
const IRRELEVANT: &str = "PGDATA PGUSER POSTGRES_HOST_AUTH_METHOD ALLOW_EMPTY_PASSWORD MYSQL_ALLOW_EMPTY_PASSWORD \
                          MARIADB_ALLOW_EMPTY_ROOT_PASSWORD MYSQL_ROOT_HOST REDIS_PASSWORD VALKEY_PASSWORD";

/// The options of Redis that Locklab sets itself.
const OWN_OPTIONS: [&str; 6] =
    ["bind", "dir", "daemonize", "logfile", "loglevel", "protected-mode"];

pub(super) const INIT_DIRECTORY: &str = "/docker-entrypoint-initdb.d";

/// A service is one process, so an image such as `redis-sentinel` does not stand for a whole cluster.
pub(super) fn of_product(image: &Image) -> Option<String> {
    let extended = EXTENDED.iter().find(|(name, _)| *name == image.product());
    server_name(extended.map_or(image.product(), |it| it.1)).filter(|it| is_single(it))
}

pub(super) fn is_single(config: &str) -> bool {
    recipe(config).is_ok_and(|it| matches!(&it.processes[..], [one] if one.count == 1))
}

/// Whether the images of a server read this variable.
pub(super) fn reads_variable(config: &str, name: &str) -> bool {
    ACCOUNTS.iter().any(|it| it.0.contains(&config) && it.2.contains(&name))
        || name.starts_with(&format!("{}_", config.to_uppercase()))
}

/// A placeholder for the text of a file in the container.
fn content(path: &str, service: &Service, image: &Image, draft: &mut Draft) -> Option<String> {
    let file = match service.secrets.get(Path::new(path)) {
        Some(Secret::Text(text)) => return Some(text.clone()),
        Some(Secret::File(file)) => file.clone(),
        None => image.files.find(Path::new(path))?,
    };
    // The file is not read. Its path stands for a value that is not empty.
    Some(draft.references.placeholder(Origin::File(draft.shown(&file)), path))
}

/// Removes the empty variables, and reads those such as `POSTGRES_PASSWORD_FILE` as the images do.
fn read_variables(service: &Service, image: &mut Image, draft: &mut Draft) {
    let is_known = |key: &str| {
        ACCOUNTS.iter().any(|it| it.2.contains(&key))
            || PORTS.iter().any(|it| has(it.1, key))
            || has(IRRELEVANT, key)
    };
    image.env.retain(|_, value| !draft.references.resolve(value).is_empty());
    for (key, path) in image.env.clone() {
        let Some(plain) = key.strip_suffix("_FILE").filter(|it| is_known(it)) else { continue };
        match content(&draft.references.resolve(&path), service, image, draft) {
            Some(text) => _ = image.env.insert(plain.to_owned(), text),
            None => draft.note(format!(
                "{} starts without {key}, because the project has no {path}.",
                service.name
            )),
        }
    }
    let stated = compose::entries(&service.keys["environment"]).map(|it| &**it.0);
    let command = image.command.concat();
    let unknown =
        stated.filter(|it| !is_known(it.trim_end_matches("_FILE")) && !command.contains(it));
    let unknown = Vec::from_iter(unknown).join(", ");
    if !unknown.is_empty() {
        draft.note(format!("{} starts without the variables {unknown}.", service.name));
    }
}

/// The arguments of a server's program, also if a shell starts it.
fn arguments(service: &Service, image: &Image, draft: &mut Draft) -> Vec<String> {
    let mut words = [&image.entrypoint[..], &image.command].concat();
    if let [shell, .., flag, line] = &words[..]
        && (flag == "-c" && shell.ends_with("sh"))
    {
        let mut line = format!("{} ", line.trim());
        for path in service.secrets.keys().filter_map(|it| it.to_str()) {
            let text = content(path, service, image, draft).unwrap_or_default();
            for word in [format!(" $(cat {path}) "), format!(" \"$(cat {path})\" ")] {
                line = line.replace(&word, &format!(" {} ", super::words::quote(&text)));
            }
        }
        words = split(&line, &image.env, Dialect::Shell).unwrap_or(vec![line]);
    }
    words.into_iter().skip_while(|it| has(PROGRAMS, it)).collect()
}

/// The port that the arguments or else the variables of a server name. It is removed from the arguments.
fn take_port(config: &str, words: &mut Vec<String>, image: &Image, draft: &Draft) -> Option<u16> {
    let number = |text: &str| draft.references.resolve(text).parse().ok();
    for start in 0..words.len() {
        for end in start..words.len().min(start + 2) {
            let option = words[start..=end].join(" ");
            let forms = ["--port ", "--port=", "-p ", "-P ", "-c port="];
            if let Some(port) = forms.iter().find_map(|it| number(option.strip_prefix(it)?)) {
                words.drain(start..=end);
                return Some(port);
            }
        }
    }
    PORTS
        .iter()
        .find(|it| has(it.0, config))?
        .1
        .split(' ')
        .find_map(|it| number(image.env.get(it)?))
}

/// Translates a service whose variables are all in `image`.
pub(super) fn of_image(
    config: String,
    hosts: Vec<String>,
    service: &Service,
    mut image: Image,
    draft: &mut Draft,
) -> Server {
    let mut words = arguments(service, &image, draft);
    read_variables(service, &mut image, draft);
    for (target, secret) in &service.secrets {
        match secret {
            Secret::File(file) => image.files.add(target, file),
            Secret::Text(_) if target.starts_with(INIT_DIRECTORY) => {
                draft.note(format!("{} does not run when {} starts.", target.display(), hosts[0]));
            }
            Secret::Text(_) => {}
        }
    }
    let port = take_port(&config, &mut words, &image, draft);
    let name = &hosts[0];
    let mut keys = Keys::from_iter(port.map(|it| ("port", i64::from(it).into())));
    let value = |names: &[&str]| names.iter().find_map(|it| image.env.get(*it));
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
    let is_plain =
        |it: &String| !it.contains('/') && !it.starts_with("ssl") && !it.contains("preload");
    let left = match &*config {
        "redis" | "valkey" => {
            if image.base.contains("bitnami") {
                let password = value(&["REDIS_PASSWORD", "VALKEY_PASSWORD"]).into_iter();
                words.extend(password.flat_map(|it| ["--requirepass".to_owned(), it.clone()]));
            }
            redis_options(&words, &mut keys, draft)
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
    add_init_scripts(&server, &image, draft);
    server
}

/// Returns the words that are not translated.
fn redis_options(words: &[String], keys: &mut Keys, draft: &Draft) -> Vec<String> {
    let mut arguments = Vec::new();
    let mut left = Vec::new();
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
                keys.extend(
                    (!draft.references.resolve(password).is_empty())
                        .then(|| ("password", password.as_str().into())),
                );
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
    for (name, file) in
        std::collections::BTreeMap::from_iter(scripts).into_iter().filter(|it| it.1.is_file())
    {
        let shown = draft.shown(&file);
        let mut env = client_variables(server);
        let command = match (&*server.config, name.extension().and_then(|it| it.to_str())) {
            ("postgres", Some("sql")) => {
                vec!["psql", "-Xq", "--set=ON_ERROR_STOP=1", "--file", &shown]
            }
            (client @ ("mariadb" | "mysql"), Some("sql")) => {
                let words = ["sh", "-c", r#""$@" < "$0""#, &shown, client, "--user=root"];
                words.into_iter().chain(server.text("database")).collect()
            }
            ("postgres", Some("sh")) => {
                env = image.env.clone().into_iter().chain(env).collect();
                for (variable, key) in [("POSTGRES_USER", "user"), ("POSTGRES_DB", "database")] {
                    env.insert(
                        variable.to_owned(),
                        server.text(key).unwrap_or("postgres").to_owned(),
                    );
                }
                vec!["bash", "-e", &shown]
            }
            _ => {
                draft.note(format!("{shown} does not run when {} starts.", server.hosts[0]));
                continue;
            }
        };
        let command = command.into_iter().map(str::to_owned).collect();
        let directory = draft.root.clone();
        draft.setup.push(Program { name: shown, command, directory, env, ..Program::default() });
    }
}

/// The variables with which the client of an SQL server logs in as its administrator.
pub(super) fn client_variables(server: &Server) -> Variables {
    let host = Some(&**server.hosts.first().unwrap_or(&server.config));
    let port = server.port().map(|it| it.to_string());
    let [user, database] = ["user", "database"].map(|it| server.text(it).or(Some("postgres")));
    let all = match &*server.config {
        "postgres" => vec![
            ("PGHOST", host),
            ("PGPORT", port.as_deref()),
            ("PGUSER", user),
            ("PGDATABASE", database),
        ],
        _ => vec![
            ("MYSQL_HOST", host),
            ("MYSQL_TCP_PORT", port.as_deref()),
            ("MYSQL_PWD", server.text("root_password")),
        ],
    };
    all.into_iter().filter_map(|(key, it)| Some((key.to_owned(), it?.to_owned()))).collect()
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
        let value = parameter(url, if key == "database" { "dbname" } else { key }).unwrap_or(value);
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
