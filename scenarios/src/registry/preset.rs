//! Settings in the name of a lock, as in `raft:servers=3,lease=30s`.
//!
//! The whole text is the lock's name, so reports, baselines and replay commands need no other field.

use crate::scenario::{LEASE, Scenario, SettingsTable};
use locklab_contract::family::{Description, InvalidSetting, Values};
use locklab_contract::text::parse_duration;
use locklab_sim::names::unknown;
use serde_json::Value;
use std::collections::BTreeSet;
use std::time::Duration;

const SERVERS: &str = "servers";

/// Why the settings in a lock's name are invalid.
#[derive(Debug, thiserror::Error)]
pub(super) enum PresetError {
    #[error("`{0}` is not a setting; write `LOCK:KEY=VALUE,KEY=VALUE`")]
    NotAPair(String),
    #[error("`{0}` is set twice; remove one of them")]
    SetTwice(String),
    #[error("`{0}` has a fixed number of servers")]
    FixedServers(&'static str),
    #[error("this lock has no settings")]
    NoSettings,
    #[error("{}", unknown("setting", key, known.iter().map(String::as_str)))]
    UnknownKey { key: String, known: Vec<String> },
    #[error("`{key}` is `{text}`, but must be {allowed}")]
    BadValue { key: String, text: String, allowed: Values },
    #[error(transparent)]
    Rejected(#[from] InvalidSetting),
}

/// Settings that override those of every scenario.
#[derive(Clone, Debug)]
pub(crate) struct Preset {
    /// The name of the lock with these settings.
    pub(crate) name: String,
    /// The name of the lock without them.
    lock: &'static str,
    /// The settings as they were written.
    pub(super) text: String,
    settings: SettingsTable,
    /// The number of servers, if the lock's own setting has another name, and that name.
    servers: Option<(usize, &'static str)>,
}

impl Preset {
    /// Returns a preset that changes nothing.
    pub(super) fn empty(lock: &Description) -> Self {
        Self {
            name: lock.name.to_owned(),
            lock: lock.name,
            text: String::new(),
            settings: SettingsTable::new(),
            servers: None,
        }
    }

    /// Parses the text after the colon.
    pub(super) fn parse(lock: &Description, text: &str) -> Result<Self, PresetError> {
        let mut preset = Self::empty(lock);
        let mut pairs = Vec::new();
        let mut keys = BTreeSet::new();
        for pair in text.split([',', ':']) {
            let Some((key, value)) = pair.split_once('=') else {
                return Err(PresetError::NotAPair(pair.to_owned()));
            };
            let key = key.trim().replace('-', "_");
            let value = value.trim().trim_matches('"');
            preset.set(lock, &key, value)?;
            pairs.push(format!("{key}={value}"));
            if !keys.insert(if key == SERVERS { lock.servers_key.to_owned() } else { key.clone() })
            {
                return Err(PresetError::SetTwice(key));
            }
        }
        preset.text = pairs.join(",");
        preset.name = format!("{}:{}", lock.name, preset.text);
        Ok(preset)
    }

    fn set(&mut self, lock: &Description, key: &str, text: &str) -> Result<(), PresetError> {
        // Check with the lock first, because it can explain why it rejects this number of servers.
        if let (SERVERS, Ok(count @ 1..100)) = (key, text.parse()) {
            lock.check(&SettingsTable::new(), Some(count))?;
        }
        match lock.settings.iter().find(|setting| setting.key == key) {
            Some(setting) => {
                drop(self.settings.insert(key.to_owned(), value(key, text, &setting.values)?))
            }
            None if key == SERVERS && lock.chooses_servers => {
                let count = value(key, text, &Values::Number { min: 1, max: 99 })?.as_u64();
                self.servers = count.map(|count| (count as usize, lock.servers_key));
            }
            None if key == SERVERS => {
                return Err(PresetError::FixedServers(lock.name));
            }
            None if lock.settings.is_empty() => return Err(PresetError::NoSettings),
            None => {
                let known = lock.settings.iter().map(|it| it.key.clone()).collect();
                return Err(PresetError::UnknownKey { key: key.to_owned(), known });
            }
        }
        Ok(())
    }

    pub(super) fn lease(&self) -> Option<Duration> {
        parse_duration(self.settings.get(LEASE)?.as_str()?).ok()
    }

    /// Checks that a lock can run with these settings alone.
    pub(super) fn check(&self, lock: &Description) -> Result<(), PresetError> {
        let servers = self.servers.map(|(count, _)| count);
        Ok(lock.check(&self.settings, servers)?)
    }

    /// Returns a scenario with these settings in place of its own.
    pub(crate) fn apply(&self, scenario: &Scenario) -> Scenario {
        let mut scenario = scenario.clone();
        for (key, value) in &self.settings {
            scenario.lock.set_of(self.lock, key, value.clone());
        }
        if let Some(lease) = self.lease() {
            scenario.lock.set_lease(lease);
        }
        if let Some((count, key)) = self.servers {
            scenario.lock.unset_everywhere(key);
            scenario.servers = Some(count);
        }
        scenario
    }
}

fn value(key: &str, text: &str, allowed: &Values) -> Result<Value, PresetError> {
    let value = match allowed {
        Values::Number { .. } => text.trim_end_matches('%').parse::<u64>().ok().map(Value::from),
        Values::Flag => text.parse::<bool>().ok().map(Value::from),
        Values::Duration { .. } | Values::Word(_) => Some(text.into()),
    };
    let valid = value.filter(|value| allowed.check(value).is_ok());
    valid.ok_or_else(|| PresetError::BadValue {
        key: key.to_owned(),
        text: text.to_owned(),
        allowed: allowed.clone(),
    })
}
