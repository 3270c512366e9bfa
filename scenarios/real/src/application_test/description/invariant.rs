//! An `[[invariant]]` of `app.toml`: a command, or one of the checks that need no script.

use super::config::Words;
use super::limits::Target;
use super::requests::{AtLeastOnce, Requests};
use crate::error::InvalidValue;
use locklab_contract::text::optional_duration;
use locklab_sim::names::unknown;
use serde::Deserialize;
use std::collections::BTreeMap;
use std::time::Duration;

/// The names of servers, with the client that prints the rows of a query, one on each line.
const SQL_CLIENTS: [(&[&str], &[&str]); 3] = [
    (&["postgres", "pgbouncer", "patroni"], &["psql", "-XqAt", "--pset=null=NULL", "--command"]),
    (&["mariadb"], &["mariadb", "--user=root", "--database=mysql", "-NB", "--execute"]),
    (&["mysql"], &["mysql", "--user=root", "--database=app", "-NB", "--execute"]),
];

#[derive(Debug, Deserialize)]
#[serde(try_from = "Table")]
pub(crate) struct Invariant {
    pub(crate) name: String,
    pub(crate) test: Test,
    pub(crate) every: Option<Duration>,
    /// Whether it must hold at every moment, if the file says.
    pub(crate) always: Option<bool>,
}

#[derive(Debug)]
pub(crate) enum Test {
    Command(Words),
    Answers(Url),
    NoRows(String),
    AtMostOnce(Requests),
    AtLeastOnce(AtLeastOnce),
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Table {
    name: String,
    command: Option<Words>,
    url: Option<Url>,
    sql: Option<String>,
    at_most_once: Option<Requests>,
    at_least_once: Option<AtLeastOnce>,
    #[serde(default, with = "optional_duration")]
    every: Option<Duration>,
    always: Option<bool>,
}

#[derive(Debug, Deserialize)]
#[serde(try_from = "String")]
pub(crate) struct Url {
    pub(crate) host: String,
    pub(crate) port: u16,
    pub(crate) path: String,
}

impl TryFrom<Table> for Invariant {
    type Error = &'static str;

    fn try_from(table: Table) -> Result<Self, Self::Error> {
        let tests = [
            table.command.map(Test::Command),
            table.url.map(Test::Answers),
            table.sql.map(Test::NoRows),
            table.at_most_once.map(Test::AtMostOnce),
            table.at_least_once.map(Test::AtLeastOnce),
        ];
        let mut tests = tests.into_iter().flatten();
        match (tests.next(), tests.next()) {
            (Some(Test::Answers(_) | Test::AtLeastOnce(_)), None) if table.always == Some(true) => {
                Err("`url` and `at_least_once` cannot hold during a fault; remove `always`")
            }
            (Some(test), None) => {
                Ok(Self { name: table.name, test, every: table.every, always: table.always })
            }
            _ => Err(
                "an invariant needs exactly one of `command`, `url`, `sql`, `at_most_once` and `at_least_once`",
            ),
        }
    }
}

impl TryFrom<String> for Url {
    type Error = &'static str;

    fn try_from(text: String) -> Result<Self, Self::Error> {
        let why =
            r#"expected the plain HTTP address of a worker, such as "http://web:3000/health""#;
        let rest = text
            .strip_prefix("http://")
            .filter(|it| it.chars().all(|it| it.is_ascii_graphic()))
            .ok_or(why)?;
        let (address, path) = rest.split_once('/').unwrap_or((rest, ""));
        let (host, port) = address.split_once(':').unwrap_or((address, "80"));
        Ok(Self {
            host: host.to_owned(),
            port: port.parse().or(Err(why))?,
            path: format!("/{path}"),
        })
    }
}

/// The command that runs a query, if exactly one kind of SQL server is among the servers.
pub(crate) fn sql_command(query: &str, has_server: impl Fn(&str) -> bool) -> Option<Words> {
    let mut clients =
        SQL_CLIENTS.iter().filter(|(names, _)| names.iter().any(|name| has_server(name)));
    let (_, words) = clients.next().filter(|_| clients.next().is_none())?;
    Some(Words(words.iter().chain([&query]).map(|word| (*word).to_owned()).collect()))
}

impl Test {
    /// A sentence with the parts of a built-in check that the message of its violation lacks.
    pub(crate) fn details(&self) -> Option<String> {
        let line = |text: &str| Vec::from_iter(text.split_whitespace()).join(" ");
        match self {
            Self::NoRows(query) => Some(format!("The query is `{}`", line(query))),
            Self::AtMostOnce(Requests { path, .. })
            | Self::AtLeastOnce(AtLeastOnce { requests: Requests { path, .. }, .. })
                if !path.is_empty() =>
            {
                Some(format!("The check counts the requests whose path begins with `{path}`"))
            }
            _ => None,
        }
    }
}

impl Invariant {
    pub(crate) fn must_always_hold(&self) -> bool {
        self.always == Some(true)
    }

    /// Whether a later attempt can succeed after one has failed.
    pub(crate) fn can_heal(&self) -> bool {
        !self.must_always_hold() && !matches!(self.test, Test::AtMostOnce(_))
    }

    /// Whether it checks data, and may fail for a while.
    pub(crate) fn may_forgive(&self) -> bool {
        !self.must_always_hold() && matches!(self.test, Test::Command(_) | Test::NoRows(_))
    }

    /// Whether the file leaves it to the test to find out if it must hold at every moment.
    pub(crate) fn may_be_watched(&self) -> bool {
        self.may_forgive() && self.always.is_none() && self.every.is_none()
    }

    /// Checks that the application has what it names.
    pub(crate) fn check(&self, targets: &BTreeMap<&str, Target>) -> Result<(), InvalidValue> {
        let require = |wanted: Target, noun, name: &str| {
            let names = targets.iter().filter(|(_, kind)| **kind == wanted).map(|(name, _)| *name);
            match targets.get(name) == Some(&wanted) {
                true => Ok(()),
                false => Err(InvalidValue::new(name, unknown(noun, name, names))),
            }
        };
        match &self.test {
            Test::Answers(url) => require(Target::Worker, "worker", &url.host),
            Test::AtMostOnce(requests) | Test::AtLeastOnce(AtLeastOnce { requests, .. }) => {
                require(Target::Endpoint, "endpoint", &requests.endpoint)
            }
            Test::NoRows(query) if query.trim().is_empty() => {
                Err(InvalidValue::new("sql =", "`sql` must be a query"))
            }
            Test::NoRows(query)
                if sql_command(query, |name| targets.get(name) == Some(&Target::Server))
                    .is_none() =>
            {
                let why = "`sql` needs one of PostgreSQL, MySQL and MariaDB in `servers`; with several, use a `command`";
                Err(InvalidValue::new("sql =", why))
            }
            Test::Command(_) | Test::NoRows(_) => Ok(()),
        }
    }
}
