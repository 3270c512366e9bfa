//! The hash that tells whether two runs had the same scenario.

use locklab_contract::stable_hash::StableHasher;
use locklab_scenarios::scenario::Scenario;
use serde::{Deserialize, Serialize};

/// The version of the hash. Raise it with any change that gives a scenario another hash, such as
/// a renamed key. Stored files then match their scenarios by name.
const VERSION: &str = "2";

/// A hash of everything in a scenario that affects a run or its verdict, after its version, as in
/// `2:0123456789abcdef`.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(transparent)]
pub struct ScenarioHash(pub(crate) String);

impl ScenarioHash {
    /// Hashes a scenario's settings. Its name, its prose and the layout of its file do not count.
    pub fn of(scenario: &Scenario) -> Self {
        let (name, about, source) = Default::default();
        let text = Scenario { name, about, source, ..scenario.clone() }.to_toml();
        let mut settings: serde_json::Value = toml::from_str(&text).expect("it is TOML");
        settings.sort_all_objects();
        Self(format!("{VERSION}:{:016x}", StableHasher::hash_of(&settings.to_string())))
    }

    /// Returns true if both have one version. Otherwise they say nothing about their scenarios.
    pub(crate) fn is_comparable(&self, other: &Self) -> bool {
        self.version() == other.version()
    }

    /// Returns true if the scenarios are known to differ.
    pub(crate) fn differs_from(&self, other: &Self) -> bool {
        self.is_comparable(other) && self != other
    }

    fn version(&self) -> Option<&str> {
        self.0.split_once(':').map(|(version, _)| version)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn hash(text: &str) -> ScenarioHash {
        ScenarioHash::of(&Scenario::from_toml("a.toml", text).expect("a scenario"))
    }

    #[test]
    fn prose_and_spelling_do_not_count() {
        let plain = "name = 'a'\nmax_events = 9000\nworkload.hold = { min = '1s', max = '2s' }";
        let reworded = "name = 'b'\nabout = 'New.'\nsource = 'A paper.'\nmost_events = 9000\n\
                        [workload.hold]\nmost = '2000ms'\nleast = '1s'";
        assert_eq!(hash(plain), hash(reworded));
    }

    #[test]
    fn every_setting_and_expectation_counts() {
        let hashes = [
            "",
            "clients = 4",
            "servers = 3\nprotocols = ['raft']",
            "protocols = ['raft']",
            "group_commit = true",
            "lock.lease = '4s'",
            "workload.asks_owner = true",
            "workload.aged = true",
            "require = ['mutual-exclusion']",
            "expect.ttl.progress = 'broken'",
            "sometimes.holder-paused = true",
            "fault = [{ when = '1s', pause = { target = 'holder', for = '1s' } }]",
            "fault = [{ when = '1s', crash = { target = 'holder', for = '1s' } }]",
        ]
        .map(|line| hash(&format!("name = 'a'\n{line}")));
        for (index, one) in hashes.iter().enumerate() {
            assert!(hashes[..index].iter().all(|other| one.differs_from(other)), "{index}");
        }
    }
}
