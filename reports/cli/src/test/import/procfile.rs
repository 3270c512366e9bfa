//! Turns a Procfile into workers, and finds their servers in `.env` or among their dependencies.

use super::build::Build;
use super::draft::{Draft, Program, Server, Variables, shell};
use super::servers;
use locklab_scenarios::real::application_test::read_env_file;
use locklab_scenarios::real::server_name;
use std::path::Path;

const MANIFESTS: [&str; 5] =
    ["requirements.txt", "pyproject.toml", "package.json", "Gemfile", "go.mod"];

/// Words in a manifest that name a client of a server.
const CLIENTS: [(&str, &[&str]); 2] = [
    ("redis", &["redis", "ioredis", "bull", "bullmq", "rq", "sidekiq", "resque", "asynq"]),
    ("postgres", &["pg", "pgx", "pq", "psycopg", "psycopg2", "asyncpg"]),
];

/// The port that tools such as foreman give to the first process.
const PORT: &str = "5000";

pub(super) fn translate(file: &Path, draft: &mut Draft) -> Result<(), String> {
    draft.sources.push(draft.shown(file));
    let dotenv = draft.env_file(&draft.root.join(".env"));
    let variables = dotenv.as_deref().map(read_env_file).transpose()?.unwrap_or_default();
    let mut build = Build::new(&draft.root, "app");
    build.add_manifests(&draft.root);
    let mut path = Vec::from_iter(build.path());
    path.extend(
        draft.root.join("package.json").is_file().then(|| draft.root.join("node_modules/.bin")),
    );
    let mut started = Vec::new();
    for (number, line) in (1..).zip(super::read(file)?.lines().map(str::trim)) {
        if line.is_empty() || line.starts_with('#') {
            continue;
        }
        let is_name = |it: &str| {
            !it.is_empty() && it.chars().all(|it| it.is_ascii_alphanumeric() || "-_".contains(it))
        };
        let entry = line
            .split_once(':')
            .filter(|(name, command)| is_name(name) && !command.trim().is_empty());
        let (name, command) =
            entry.ok_or(format!("{}:{number}: expected `NAME: COMMAND`", file.display()))?;
        let first = command.split_whitespace().next().unwrap_or_default();
        if let Some(config) =
            server_name(first).filter(|_| first.ends_with("-server") || first == "postgres")
        {
            draft.note(format!("Locklab's own {config} takes the place of `{}`.", command.trim()));
            started.push(config);
            continue;
        }
        let has_port = name == "web" && !variables.contains_key("PORT");
        let program = Program {
            name: name.to_owned(),
            command: shell(command.trim()),
            directory: draft.root.clone(),
            path: path.clone(),
            env_files: Vec::from_iter(dotenv.clone()),
            env: Variables::from_iter(has_port.then(|| ("PORT".to_owned(), PORT.to_owned()))),
            keys: Vec::new(),
        };
        if name == "release" { draft.setup.push(program) } else { draft.workers.push(program) }
    }
    draft.builds.push(build);
    add_servers(&variables, started, draft);
    Ok(())
}

fn add_servers(variables: &Variables, mut named: Vec<String>, draft: &mut Draft) {
    // These workers run outside Compose, and so use the ports that it publishes.
    for server in &mut draft.servers {
        if let Some(port) = server.published {
            server.keys.retain(|it| it.0 != "port");
            server.keys.push(("port", i64::from(port).into()));
        }
    }
    for (key, server) in
        variables.iter().filter_map(|(key, url)| Some((key, servers::of_url(url)?)))
    {
        if let Some(known) = draft.servers.iter_mut().find(|it| it.config == server.config) {
            let new =
                Vec::from_iter(server.hosts.into_iter().filter(|it| !known.hosts.contains(it)));
            known.hosts.extend(new);
            continue;
        }
        if server.keys.iter().any(|it| it.0 == "password") {
            draft.note(format!(
                "The password in {key} is copied into app.toml. Change it before you commit that."
            ));
        }
        draft.servers.push(server);
    }
    for (key, _) in variables
        .iter()
        .filter(|(_, url)| url.starts_with("rediss://") || url.starts_with("amqps://"))
    {
        draft.note(format!("{key} asks for TLS, which the servers do not offer. Set it in `env`."));
    }
    if draft.servers.is_empty() && named.is_empty() {
        let text = String::from_iter(
            MANIFESTS.map(|it| super::read(&draft.root.join(it)).unwrap_or_default()),
        );
        let uses = |clients: &[&str]| {
            text.split(|it: char| !it.is_ascii_alphanumeric()).any(|it| clients.contains(&it))
        };
        for (config, _) in CLIENTS.iter().filter(|(_, clients)| uses(clients)) {
            draft.note(format!("The server {config} is guessed from the project's dependencies."));
            named.push((*config).to_owned());
        }
    }
    for config in named {
        if draft.servers.iter().all(|it| it.config != config) {
            draft.servers.push(Server {
                config,
                hosts: Vec::new(),
                keys: Vec::new(),
                published: None,
            });
        }
    }
}
