//! Turns a Procfile into workers, and finds their servers in `.env` or among their dependencies.

use super::build::{Build, MANIFESTS};
use super::draft::{Draft, EnvFile, Program, Server, Variables, shell};
use super::error::Error;
use super::references::Origin;
use super::servers;
use locklab_real::application_test::env_file;
use locklab_real::server_name;
use std::path::Path;

/// Words in a manifest that name a client of a server.
const CLIENTS: [(&str, &[&str]); 2] = [
    ("redis", &["redis", "ioredis", "bull", "bullmq", "rq", "sidekiq", "resque", "asynq"]),
    ("postgres", &["pg", "pgx", "pq", "psycopg", "psycopg2", "asyncpg"]),
];

/// The names of processes that a person starts in a terminal, and the last words of their commands.
const INTERACTIVE: &str = "console dbconsole shell shell_plus dbshell repl irb tinker";

/// The port that tools such as foreman give to the first process.
const PORT: &str = "5000";

pub(super) fn translate(file: &Path, draft: &mut Draft) -> Result<(), Error> {
    draft.sources.push(draft.shown(file));
    draft.files.push(file.to_owned());
    let dotenv = draft.env_file(&draft.root.join(".env"));
    let mut variables = Variables::new();
    dotenv.iter().try_for_each(|it| env_file::read(it, false, &|_| None, &mut variables))?;
    let env_files = Vec::from_iter(dotenv.map(|path| EnvFile { path, is_raw: false }));
    let mut build = Build::new(&draft.root, "app", &draft.root, "the project".to_owned());
    build.add_manifests(&draft.root);
    let directory = build.moved(&draft.root);
    let mut path = Vec::from_iter(build.path());
    path.extend(
        draft.root.join("package.json").is_file().then(|| directory.join("node_modules/.bin")),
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
            entry.ok_or(Error::Procfile { file: file.to_owned(), line: number })?;
        let first = command.split_whitespace().next().unwrap_or_default();
        if let Some(config) =
            server_name(first).filter(|_| first.ends_with("-server") || first == "postgres")
        {
            draft.note(format!("Locklab's own {config} takes the place of `{}`.", command.trim()));
            started.push(config);
            continue;
        }
        // After an option, such a word is its value, as in `--log console`.
        let last = command
            .split([' ', '/'])
            .next_back()
            .filter(|_| !command.contains(" -") && !name.contains("work"));
        if [name].into_iter().chain(last).any(|it| super::has(INTERACTIVE, it)) {
            draft.note(format!("{name} is left out, because it is interactive."));
            continue;
        }
        let has_port = name == "web" && !variables.contains_key("PORT");
        let program = Program {
            name: name.to_owned(),
            command: shell(command.trim()),
            directory: directory.clone(),
            path: path.clone(),
            env_files: env_files.clone(),
            env: Variables::from_iter(has_port.then(|| ("PORT".to_owned(), PORT.to_owned()))),
            ..Program::default()
        };
        if name == "release" { draft.setup.push(program) } else { draft.workers.push(program) }
    }
    draft.builds.push(build);
    add_servers(&variables, &env_files, started, draft);
    Ok(())
}

/// Adds the server of the URL in the variable `key`, unless an earlier one has its address.
fn add_server(key: &str, mut server: Server, draft: &mut Draft) {
    let mut alike = draft.servers.iter().filter(|it| it.config == server.config);
    let is_second = alike.clone().next().is_some();
    let is_same = |it: &&Server| {
        it.port() == server.port() && server.hosts.iter().all(|host| it.hosts.contains(host))
    };
    let Some(known) = alike.find(is_same) else {
        if is_second && server.hosts.is_empty() {
            server.hosts.push(format!("{}-{}", server.config, server.port().unwrap_or_default()));
        }
        return draft.servers.push(server);
    };
    let value = |server: &Server, key| server.text(key).map(|it| draft.references.resolve(it));
    let new = |key| value(&server, key).filter(|it| Some(it) != value(known, key).as_ref());
    if server.config != "postgres" {
        if ["user", "password", "database"].into_iter().any(|it| new(it).is_some()) {
            draft.note(format!(
                "{key} has a second account or database on {}. Create it in `setup`.",
                server.config
            ));
        }
        return;
    }
    let env = servers::client_variables(known);
    let programs = [("database", "createdb --"), ("user", "createuser --superuser --")];
    for (kind, program, name) in programs.map(|it| (it.0, it.1, new(it.0))) {
        let Some(name) = name.filter(|it| it != "postgres") else { continue };
        let command = Vec::from_iter(program.split(' ').map(str::to_owned).chain([name]));
        if draft.setup.iter().all(|it| it.command != command || it.env != env) {
            let name = format!("the {kind} of {key}");
            let directory = draft.root.clone();
            let env = env.clone();
            draft.setup.insert(0, Program { name, command, directory, env, ..Program::default() });
        }
    }
}

fn add_servers(
    variables: &Variables,
    files: &[EnvFile],
    mut named: Vec<String>,
    draft: &mut Draft,
) {
    // These workers run outside Compose, and so use the ports that it publishes.
    for server in &mut draft.servers {
        if let Some(port) = server.published {
            let mut scripts = Vec::from_iter(draft.setup.iter_mut().map(|it| &mut it.env));
            let old = servers::client_variables(server);
            scripts.retain(|env| old.iter().all(|(key, it)| env.get(key) == Some(it)));
            server.keys.retain(|it| it.0 != "port");
            server.keys.push(("port", i64::from(port).into()));
            scripts.into_iter().for_each(|env| env.extend(servers::client_variables(server)));
        }
    }
    let mut urls = Vec::from_iter(
        variables.iter().filter_map(|(key, url)| Some((key, servers::of_url(url)?))),
    );
    // An `sql` invariant uses the first database.
    urls.sort_by_key(|(key, _)| !super::has("DATABASE_URL REDIS_URL", key));
    for (key, mut server) in urls {
        if let Some((_, password)) = server.keys.iter_mut().find(|it| it.0 == "password") {
            let origin = Origin::Password(key.clone(), draft.env_files(files));
            *password =
                draft.references.placeholder(origin, password.as_str().unwrap_or_default()).into();
        }
        add_server(key, server, draft);
    }
    for (key, _) in variables
        .iter()
        .filter(|(_, url)| url.starts_with("rediss://") || url.starts_with("amqps://"))
    {
        draft.note(format!("{key} asks for TLS, which the servers do not offer. Set it in `env`."));
    }
    if draft.servers.is_empty() && named.is_empty() {
        let text = String::from_iter(
            MANIFESTS.map(|it| super::read(&draft.root.join(it.0)).unwrap_or_default()),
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
