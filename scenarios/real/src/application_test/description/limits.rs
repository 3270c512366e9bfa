//! The faults that an application must tolerate: the `[faults]` table of `app.toml`.

use super::error::ApplicationError;
use super::ticks::{MAX_SIZE, duration};
use crate::campaign::fault::{Ticks, seconds};
use crate::error::InvalidValue;
use locklab_contract::text::parse_duration;
use locklab_sim::names::unknown;
use serde::Deserialize;
use std::collections::BTreeMap;

/// The kinds of fault, each with the kind whose limit it has by default.
pub(super) const KINDS: [(&str, Option<&str>); 13] = [
    ("pause", None),
    ("late", Some("pause")),
    ("crash", None),
    ("stop", Some("crash")),
    ("deploy", Some("stop")),
    ("reset", None),
    ("error", Some("reset")),
    ("delay", None),
    ("partition", None),
    ("clock", None),
    ("server", None),
    ("restart", Some("server")),
    ("failover", Some("server")),
];

const WITHOUT_DURATION: [&str; 4] = ["crash", "stop", "reset", "error"];
const OF_CONNECTIONS: [&str; 3] = ["reset", "error", "delay"];
const OF_SERVERS: [&str; 3] = ["server", "restart", "failover"];

/// What a table of limits can be about.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Target {
    Worker,
    Server,
    Endpoint,
}

#[derive(Debug, Default, Deserialize)]
#[serde(transparent)]
pub(crate) struct Limits(
    BTreeMap<String, Entry>,
    /// The only kinds to inject, unless it is empty.
    #[serde(skip)]
    Vec<String>,
);

#[derive(Debug, Deserialize)]
#[serde(try_from = "toml::Value")]
enum Entry {
    /// The longest fault of a kind, or `None` if there must be none.
    Kind(Option<Ticks>),
    Target(Limits),
}

impl TryFrom<toml::Value> for Entry {
    type Error = String;

    fn try_from(value: toml::Value) -> Result<Self, String> {
        match value {
            toml::Value::Boolean(is_on) => Ok(Self::Kind(is_on.then_some(MAX_SIZE))),
            toml::Value::String(text) => {
                let millis = parse_duration(&text).map_err(|why| why.to_string())?.as_millis();
                let size = Ticks::try_from(millis).ok().filter(|it| (1..=MAX_SIZE).contains(it));
                size.map(|it| Self::Kind(Some(it)))
                    .ok_or("a fault lasts from 1ms to 1day".to_owned())
            }
            toml::Value::Table(table) if !table.values().any(toml::Value::is_table) => {
                let entries =
                    table.into_iter().map(|(kind, limit)| Ok((kind, Self::try_from(limit)?)));
                entries
                    .collect::<Result<_, String>>()
                    .map(|all| Self::Target(Limits(all, Vec::new())))
            }
            _ => Err(r#"expected `true`, `false` or the longest duration, such as "5s""#.into()),
        }
    }
}

impl Target {
    fn suffers(self, kind: &str) -> bool {
        match self {
            Self::Worker => !OF_SERVERS.contains(&kind),
            Self::Server => OF_SERVERS.contains(&kind) || OF_CONNECTIONS.contains(&kind),
            Self::Endpoint => OF_CONNECTIONS.contains(&kind),
        }
    }
}

impl Limits {
    /// The longest fault of a kind to inject, if any.
    pub(crate) fn longest(&self, kind: &str, targets: &[&str]) -> Option<Ticks> {
        // `server` is the only kind that includes others.
        let is_selected = |it: &String| it == kind || it == "server" && OF_SERVERS.contains(&kind);
        if !self.1.is_empty() && !self.1.iter().any(is_selected) {
            return None;
        }
        self.tolerated(kind, targets)
    }

    /// The longest fault of a kind that must be tolerated, if any, even if the kind is not selected. The
    /// first target that has a limit of its own decides.
    pub(crate) fn tolerated(&self, kind: &str, targets: &[&str]) -> Option<Ticks> {
        let tables = targets.iter().filter_map(|name| match self.0.get(*name)? {
            Entry::Target(table) => Some(table),
            Entry::Kind(_) => None,
        });
        tables.chain([self]).find_map(|table| table.stated(kind)).unwrap_or(Some(MAX_SIZE))
    }

    /// Excludes all other kinds, and admits these even if the table excludes them for all targets.
    pub(crate) fn select(&mut self, selected: &[String]) -> Result<(), ApplicationError> {
        let kinds = KINDS.map(|(kind, _)| kind);
        if let Some(kind) = selected.iter().find(|it| !kinds.contains(&it.as_str())) {
            return Err(ApplicationError::UnknownFault(kind.clone()));
        }
        for kind in selected {
            if self.stated(kind) == Some(None) {
                self.0.insert(kind.clone(), Entry::Kind(Some(MAX_SIZE)));
            }
        }
        self.1 = selected.to_vec();
        Ok(())
    }

    /// Gives a server the table that one of its other host names has.
    pub(crate) fn rename(&mut self, hosts: &[String], name: &str) -> Result<(), InvalidValue> {
        for host in hosts {
            if let Some(Entry::Target(_)) = self.0.get(host)
                && let Some(table) = self.0.remove(host)
                && self.0.insert(name.to_owned(), table).is_some()
            {
                let why =
                    format!("{host} is the server {name}, which has other limits too; join them");
                return Err(InvalidValue::new(format!("faults.{host}"), why));
            }
        }
        Ok(())
    }

    fn stated(&self, kind: &str) -> Option<Option<Ticks>> {
        match self.0.get(kind) {
            Some(Entry::Kind(limit)) => Some(*limit),
            _ => self.stated(KINDS.iter().find(|(name, _)| *name == kind)?.1?),
        }
    }

    pub(crate) fn check(&self, targets: &BTreeMap<&str, Target>) -> Result<(), InvalidValue> {
        let kinds = KINDS.map(|(kind, _)| kind);
        for (key, entry) in &self.0 {
            match entry {
                Entry::Kind(_) if !kinds.contains(&&**key) => {
                    return Err(InvalidValue::new(key.clone(), unknown("fault", key, kinds)));
                }
                Entry::Kind(Some(..MAX_SIZE)) if WITHOUT_DURATION.contains(&&**key) => {
                    return Err(InvalidValue::new(
                        format!("{key} ="),
                        format!("a {key} has no duration; use `true` or `false`"),
                    ));
                }
                Entry::Kind(_) => {}
                Entry::Target(table) => {
                    let unknown =
                        || InvalidValue::new(key, unknown("target", key, targets.keys().copied()));
                    let target = targets.get(&**key).ok_or_else(unknown)?;
                    table.check(targets)?;
                    if let Some(kind) = table.0.keys().find(|kind| !target.suffers(kind)) {
                        let own =
                            Vec::from_iter(kinds.into_iter().filter(|kind| target.suffers(kind)));
                        let why = format!(
                            "`{kind}` does not apply to {key}; its faults are {}",
                            own.join(", ")
                        );
                        return Err(InvalidValue::new(format!("faults.{key}"), why));
                    }
                }
            }
        }
        Ok(())
    }

    /// Such as "no crash faults". It is empty if nothing is limited.
    pub(crate) fn describe(&self) -> String {
        let parts = self.0.iter().map(|(key, entry)| match entry {
            Entry::Kind(None) => format!("no {key} faults"),
            Entry::Kind(Some(MAX_SIZE)) => format!("any {key} fault"),
            Entry::Kind(Some(limit)) => {
                format!("{key} faults of at most {}", seconds(duration(*limit)))
            }
            Entry::Target(table) => format!("for {key} ({})", table.describe()),
        });
        Vec::from_iter(parts).join(", ")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_target_overrides_the_table_and_a_kind_its_parent() {
        let text = "delay = '5s'\ncrash = false\nrestart = '1s'\npartner.delay = true\nredis.server = false";
        let limits: Limits = toml::from_str(text).unwrap();
        assert_eq!(limits.longest("delay", &["redis", "worker"]), Some(5000));
        assert_eq!(limits.longest("delay", &["partner", "worker"]), Some(MAX_SIZE));
        assert_eq!(limits.longest("deploy", &["worker"]), None);
        assert_eq!(limits.longest("restart", &["redis"]), None);
        assert_eq!(limits.longest("restart", &["postgres"]), Some(1000));
        assert_eq!(limits.longest("failover", &["postgres"]), Some(MAX_SIZE));
    }

    #[test]
    fn a_selection_keeps_durations_and_the_limits_of_targets() {
        let text = "pause = '5s'\ncrash = false\nweb.crash = false";
        let mut limits: Limits = toml::from_str(text).unwrap();
        limits.select(&["crash", "pause", "server"].map(str::to_owned)).unwrap();
        assert_eq!(limits.longest("pause", &["worker"]), Some(5000));
        assert_eq!(limits.longest("crash", &["worker"]), Some(MAX_SIZE));
        assert_eq!(limits.longest("restart", &["redis"]), Some(MAX_SIZE));
        for (kind, target) in [("crash", "web"), ("stop", "worker"), ("delay", "worker")] {
            assert_eq!(limits.longest(kind, &[target]), None, "{kind}");
        }
    }
}
