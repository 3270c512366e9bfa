//! An entry of `servers` in `app.toml`: a configuration, with the names and the account that the
//! application expects it to have.

use super::config::Words;
use super::context::Step;
use super::invariant::sql_command;
use crate::placeholder::literal;
use crate::virtual_time::topology::Service;
use crate::{ConfigError, Durability, Recipe, ServerCheck, recipe, recipe_text, secrets};
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use serde::Deserialize;
use std::collections::BTreeMap;
use std::num::NonZeroU16;
use std::path::Path;

const RESERVED_IN_URLS: &AsciiSet =
    &NON_ALPHANUMERIC.remove(b'-').remove(b'_').remove(b'.').remove(b'~');

/// Logs in to MySQL, given a host, a port, and pairs of a user and a password. Without TLS, most clients
/// can use a password only after one such login, which a restart forgets. An account may not exist yet.
/// MySQL then picks a random plugin for it, and denies access (1045) or says that the plugin is not loaded (1524).
const MYSQL_LOGIN: &str = r#"host=$1 port=$2
while shift 2 && [ $# -gt 0 ]; do
    said=$(mysql --host="$host" --port="$port" --user="$1" --password="$2" --loose-get-server-public-key -e 'DO 0' 2>&1) ||
        case $said in *'ERROR 1045'* | *'ERROR 1524'*) ;; *) echo "$said"; exit 1 ;; esac
done"#;

#[derive(Debug, Deserialize)]
#[serde(try_from = "toml::Value")]
pub(crate) struct Entry(pub(crate) Server);

#[derive(Debug, Default, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Server {
    pub(crate) config: String,
    /// Further host names.
    #[serde(default)]
    pub(crate) hosts: Vec<String>,
    pub(crate) port: Option<NonZeroU16>,
    user: Option<String>,
    password: Option<String>,
    root_password: Option<String>,
    database: Option<String>,
    /// Further arguments of its program.
    #[serde(default)]
    arguments: Vec<String>,
    /// The name of the process to which clients connect, once the configuration has been read.
    #[serde(skip)]
    pub(crate) name: String,
    /// The name of that process in the configuration. A second server of one kind is renamed.
    #[serde(skip)]
    program: String,
}

/// Why an entry cannot be used.
#[derive(Debug, thiserror::Error)]
pub(crate) enum ServerError {
    #[error(transparent)]
    Config(#[from] ConfigError),
    #[error("`{config}` takes no `{key}`; create it in `setup`")]
    UnsupportedKey { config: String, key: &'static str },
    #[error("`{key}` of `{config}` must be text that is not empty")]
    EmptyKey { config: String, key: &'static str },
    #[error("`{0}` is a cluster, so it takes no `port`")]
    PortOfCluster(String),
    #[error("`{0}` starts with a script, so it takes no `arguments`")]
    ArgumentsOfScript(String),
    #[error("{0}; leave out the braces, or write `{{brace}}` for `{{`")]
    Placeholder(String),
}

impl TryFrom<toml::Value> for Entry {
    type Error = String;

    fn try_from(value: toml::Value) -> Result<Self, String> {
        match value {
            toml::Value::String(config) => Ok(Self(Server { config, ..Server::default() })),
            toml::Value::Table(table) => {
                table.try_into().map(Self).map_err(|why| why.message().to_owned())
            }
            _ => Err(r#"expected the name of a server, such as "redis", or a table"#.to_owned()),
        }
    }
}

impl Server {
    pub(crate) fn add_secrets(&self) {
        let mut known = secrets::known();
        self.password.iter().chain(&self.root_password).for_each(|it| known.add("PASSWORD", it));
        known.add_variable("ARGUMENT", &self.arguments.join(" "));
    }

    pub(crate) fn names(&self) -> impl Iterator<Item = &String> {
        self.hosts.iter().chain([&self.config]).chain(&self.user).chain(&self.database)
    }

    /// Reads its configuration. `earlier` are those of the servers before it.
    pub(crate) fn recipe(
        &mut self,
        directory: &Path,
        earlier: &[Recipe],
    ) -> Result<Recipe, ServerError> {
        let beside = directory.join(&self.config);
        let is_file = recipe_text(&self.config).is_err() && beside.is_file();
        let mut recipe =
            recipe(&if is_file { beside.display().to_string() } else { self.config.clone() })?;
        let serving = recipe.processes.iter().find(|it| it.serves).or(recipe.processes.first());
        self.program = serving.map(|it| it.name.clone()).unwrap_or_default();
        self.name.clone_from(&self.program);
        self.check_keys(&recipe)?;
        self.configure(&mut recipe)?;
        let is_taken = earlier.iter().flat_map(|it| &it.processes).any(|it| it.name == self.name);
        if is_taken && recipe.each().count() == 1 && !self.hosts.is_empty() {
            self.port = self.port.or(recipe.ports.get(&self.name).copied());
            self.name = self.hosts.remove(0);
            recipe.processes[0].name.clone_from(&self.name);
        }
        self.hosts.retain(|host| *host != self.name);
        Ok(recipe)
    }

    fn check_keys(&self, recipe: &Recipe) -> Result<(), ServerError> {
        let is_single = recipe.each().count() == 1;
        let supported: &[&str] = match &*self.program {
            "redis" | "valkey" if is_single => &["password"],
            "postgres" | "rabbitmq" => &["user", "password", "database"],
            "mariadb" | "mysql" => &["user", "password", "database", "root_password"],
            _ => &[],
        };
        let given = [
            ("user", &self.user),
            ("password", &self.password),
            ("root_password", &self.root_password),
            ("database", &self.database),
        ];
        for (key, value) in given.into_iter().filter_map(|(key, it)| Some((key, it.as_ref()?))) {
            if !supported.contains(&key) {
                return Err(ServerError::UnsupportedKey { config: self.config.clone(), key });
            } else if value.is_empty() || value.contains('\0') {
                return Err(ServerError::EmptyKey { config: self.config.clone(), key });
            }
        }
        match self.port.is_some() && !is_single {
            true => Err(ServerError::PortOfCluster(self.config.clone())),
            false => Ok(()),
        }
    }

    /// Applies what a server must know when it starts.
    fn configure(&self, recipe: &mut Recipe) -> Result<(), ServerError> {
        for process in recipe.processes.iter_mut().filter(|it| it.name == self.program) {
            let is_script = process.start.first().is_some_and(|it| it == "sh" || it == "bash");
            if is_script && !self.arguments.is_empty() && !process.start.concat().contains("$@") {
                return Err(ServerError::ArgumentsOfScript(self.config.clone()));
            }
            process.start.extend(self.arguments.iter().cloned());
            match &*self.program {
                "redis" | "valkey" => {
                    // The simulated disk then decides which writes a power loss takes.
                    if self.arguments.windows(2).any(|it| it == ["--appendonly", "yes"]) {
                        process.power_failure = Durability::Everything;
                    }
                    if let Some(password) = &self.password {
                        process.start.extend(["--requirepass".to_owned(), literal(password)]);
                        let login =
                            format!("*2\r\n$4\r\nAUTH\r\n${}\r\n{password}\r\n", password.len());
                        process.ready.ask.iter_mut().for_each(|ask| ask.insert_str(0, &login));
                    }
                }
                "mysql" => {
                    if let Some(Words(run)) = self.mysql_login("127.0.0.1", "{port}", literal) {
                        process.ready =
                            ServerCheck { ask: None, port: None, hears: String::new(), run };
                    }
                }
                "rabbitmq" => {
                    let keys =
                        [("USER", &self.user), ("PASS", &self.password), ("VHOST", &self.database)];
                    let given = keys.into_iter().filter_map(|(key, it)| {
                        Some(format!("RABBITMQ_DEFAULT_{key}={}", literal(it.as_ref()?)))
                    });
                    let prefix = Vec::from_iter(["env".to_owned()].into_iter().chain(given));
                    let commands = process.prepare.iter_mut().chain([&mut process.start]);
                    for command in commands.filter(|_| prefix.len() > 1) {
                        command.splice(0..0, prefix.iter().cloned());
                    }
                }
                _ => {}
            }
        }
        recipe.check().map_err(|invalid| ServerError::Placeholder(invalid.reason))
    }

    fn address<'a>(&self, services: &'a [Service]) -> Option<&'a (String, u16)> {
        services.iter().find(|it| it.name == self.name)?.addresses.first()
    }

    fn mysql_login(&self, host: &str, port: &str, escape: fn(&str) -> String) -> Option<Words> {
        let own = self.user.as_deref().zip(self.password.as_deref());
        let logins = own.into_iter().chain(self.root_password().map(|it| ("root", it)));
        let logins = Vec::from_iter(logins.flat_map(|(user, password)| [user, password]));
        let words = ["sh", "-c", MYSQL_LOGIN, "sh", host, port].map(str::to_owned).into_iter();
        (self.program == "mysql" && !logins.is_empty())
            .then(|| Words(words.chain(logins.into_iter().map(escape)).collect()))
    }

    /// The commands that make its account usable.
    pub(crate) fn setup(&self, services: &[Service]) -> impl Iterator<Item = Step> + use<> {
        let login = self
            .address(services)
            .and_then(|(host, port)| self.mysql_login(host, &port.to_string(), str::to_owned));
        let login = login.map(|it| Step::new(Some(format!("the login to {}", self.name)), it));
        self.account(services).into_iter().chain(login)
    }

    /// The command that creates the user and the database of an SQL server, as its image does.
    fn account(&self, services: &[Service]) -> Option<Step> {
        let (host, port) = self.address(services)?;
        let mut words = match &*self.program {
            "postgres" => {
                let statements = self.postgres_statements();
                let mut words = sql_command(statements.first()?, |it| it == "postgres")?.0;
                words.extend(statements[1..].iter().map(|it| format!("--command={it}")));
                let options = ["--set=ON_ERROR_STOP=1", "--username=postgres", "--dbname=postgres"];
                words.extend(options.map(str::to_owned));
                words
            }
            "mariadb" | "mysql" => {
                let statements = Some(self.mysql_statements()).filter(|it| !it.is_empty())?;
                sql_command(&statements.join("; "), |it| it == self.program)?.0
            }
            _ => return None,
        };
        words.extend([format!("--host={host}"), format!("--port={port}")]);
        Some(Step::new(Some(format!("the account of {}", self.name)), Words(words)))
    }

    /// The server trusts every client, so it needs no password.
    fn postgres_statements(&self) -> Vec<String> {
        let name = |name: &str| format!("\"{}\"", name.replace('"', "\"\""));
        let is_new = |name: &&str| *name != "postgres";
        let (user, database) = (self.user.as_deref(), self.database.as_deref());
        let owner = name(user.unwrap_or("postgres"));
        let role = user.filter(is_new).map(|_| format!("CREATE ROLE {owner} SUPERUSER LOGIN"));
        let database =
            database.filter(is_new).map(|it| format!("CREATE DATABASE {} OWNER {owner}", name(it)));
        role.into_iter().chain(database).collect()
    }

    fn mysql_statements(&self) -> Vec<String> {
        let text = |text: &str| format!("'{}'", text.replace('\\', "\\\\").replace('\'', "''"));
        let database = self.database.as_ref().map(|it| format!("`{}`", it.replace('`', "``")));
        let mut statements =
            Vec::from_iter(database.iter().map(|it| format!("CREATE DATABASE IF NOT EXISTS {it}")));
        if let Some(user) = self.user.as_deref().filter(|it| *it != "root").map(text) {
            let password = text(self.password.as_deref().unwrap_or_default());
            statements.push(format!("CREATE USER {user}@'%' IDENTIFIED BY {password}"));
            statements.push(format!(
                "GRANT ALL ON {}.* TO {user}@'%'",
                database.as_deref().unwrap_or("*")
            ));
        }
        if let Some(password) = self.root_password().map(text) {
            statements.extend(["%", "localhost", "127.0.0.1"].map(|host| {
                format!("ALTER USER IF EXISTS root@'{host}' IDENTIFIED BY {password}")
            }));
        }
        statements
    }

    fn root_password(&self) -> Option<&str> {
        let is_root = self.user.as_deref().is_none_or(|it| it == "root");
        self.root_password.as_deref().or(self.password.as_deref().filter(|_| is_root))
    }

    /// The options with which an `sql` invariant reaches the application's database.
    pub(crate) fn sql_options(&self) -> Vec<String> {
        let options = match &*self.name {
            "postgres" => {
                [("username", self.user.as_deref()), ("dbname", self.database.as_deref())]
            }
            "mariadb" | "mysql" => {
                [("password", self.root_password()), ("database", self.database.as_deref())]
            }
            _ => return Vec::new(),
        };
        options.into_iter().filter_map(|(key, it)| Some(format!("--{key}={}", it?))).collect()
    }

    /// Puts its account into the variables that lead to it.
    pub(crate) fn sign(&self, services: &[Service], variables: &mut BTreeMap<String, String>) {
        let Some((host, port)) = self.address(services) else { return };
        let password = self.password.as_deref().or(self
            .root_password()
            .filter(|_| self.user.as_deref().is_none_or(|it| it == "root")));
        let (address, encode) =
            (format!("{host}:{port}"), |it| utf8_percent_encode(it, RESERVED_IN_URLS).to_string());
        for url in variables.values_mut() {
            let Some((scheme, rest)) = url.split_once("://") else { continue };
            let (login, rest) = rest.split_once('@').unwrap_or(("", rest));
            let Some(path) =
                rest.strip_prefix(&address).filter(|it| it.is_empty() || it.starts_with('/'))
            else {
                continue;
            };
            let (old_user, old_password) = login.split_once(':').unwrap_or((login, ""));
            let user = self.user.as_deref().map_or(old_user.to_owned(), encode);
            let login = match password.map_or(old_password.to_owned(), encode) {
                _ if scheme.starts_with("jdbc:") => String::new(),
                password if !password.is_empty() => format!("{user}:{password}@"),
                _ if !user.is_empty() => format!("{user}@"),
                _ => String::new(),
            };
            let path =
                self.database.as_deref().map_or(path.to_owned(), |it| format!("/{}", encode(it)));
            *url = format!("{scheme}://{login}{address}{path}");
        }
        let leads_here = |key| variables.get(key).is_some_and(|it: &String| it.contains(&address));
        let (user, database) = (self.user.as_deref(), self.database.as_deref());
        let mut own = match &*self.name {
            "postgres" => {
                vec![("PGUSER", user), ("PGPASSWORD", password), ("PGDATABASE", database)]
            }
            "redis" | "valkey" => vec![("REDISCLI_AUTH", password)],
            _ => Vec::new(),
        };
        if leads_here("SPRING_DATASOURCE_URL") {
            own.extend([
                ("SPRING_DATASOURCE_USERNAME", user),
                ("SPRING_DATASOURCE_PASSWORD", password),
            ]);
        }
        variables
            .extend(own.into_iter().filter_map(|(key, it)| Some((key.to_owned(), it?.to_owned()))));
    }
}
