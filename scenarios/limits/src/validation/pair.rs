//! Which real library and servers each profile is compared with.

use super::Subject;
use locklab_contract::text::duration;
use locklab_protocols::profiles;
use locklab_scenarios::scenario::ScenarioError;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};
use std::collections::BTreeMap;
use std::time::Duration;

/// The faults that can be injected into both a profile and a library.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum FaultClass {
    /// The first holder pauses.
    HolderPause,
    /// The first holder crashes permanently.
    HolderCrash,
    /// The first holder is cut off from the servers.
    HolderCut,
    /// The first holder receives no replies.
    ReplyCut,
    /// The first holder's requests arrive late.
    RequestDelay,
    /// The replies to the first holder arrive late.
    ReplyDelay,
    /// The first holder's connections are reset.
    Reset,
    /// The first holder's wall clock jumps back.
    HolderClockJump,
    /// The second client pauses.
    WaiterPause,
    /// The second client is cut off from the servers.
    WaiterCut,
    /// The replies to the second client arrive late.
    WaiterReplyDelay,
    /// The second client's wall clock jumps forward.
    WaiterClockJump,
    /// All servers pause.
    ServerPause,
    /// All servers crash, and restart with their disks.
    ServerRestart,
    /// The servers' wall clocks jump forward.
    ServerClockJump,
    /// The servers' clocks run at twice the speed.
    ServerClockRate,
    /// The leader crashes permanently.
    Failover,
}

/// The range of [`Pair::lease`] in which the scenarios make sense.
const LEASES: std::ops::RangeInclusive<Duration> =
    Duration::from_secs(1)..=Duration::from_secs(3600);

/// A product's profile and the real product.
#[derive(Clone, PartialEq, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Pair {
    /// The canonical name of the product.
    pub product: String,
    /// The name of a built-in adapter, or the path of another.
    pub adapter: String,
    /// The name of a built-in server recipe, or the path of another.
    pub server: String,
    /// The adapter options that make it use the library as the profile describes.
    #[serde(default)]
    pub options: Map<String, Value>,
    /// Settings that override the profile's, to try a change.
    #[serde(default)]
    pub settings: Map<String, Value>,
    /// The library's default lease, or the lease of both sides if it has none.
    #[serde(with = "duration")]
    pub lease: Duration,
    /// How many leases pass before a dead holder's lock is free. Scenarios are scaled by it.
    #[serde(default = "one")]
    pub leases_to_expire: u8,
    /// Whether the servers have a replica that takes over.
    #[serde(default)]
    pub fails_over: bool,
    /// The faults that are not compared, each with the reason.
    #[serde(default)]
    pub omits: BTreeMap<FaultClass, String>,
    /// The scenarios in which `progress` is not compared. A safety guarantee always is.
    #[serde(default)]
    pub omits_progress: Option<ProgressOmission>,
    /// What else the comparison does not cover.
    #[serde(default)]
    pub note: String,
    /// The causes of the remaining differences.
    #[serde(default, rename = "difference")]
    pub differences: Vec<KnownDifference>,
}

/// The cause of a difference. It explains a pessimistic one, and never excuses an optimistic one.
#[derive(Clone, PartialEq, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct KnownDifference {
    /// The guarantees or limits that differ.
    pub subjects: Vec<Subject>,
    /// It applies to the scenarios that have one of these faults, or to all if there are none.
    #[serde(default)]
    pub faults: Vec<FaultClass>,
    /// Why the profile and the library differ.
    pub cause: String,
}

/// Scenarios in which `progress` says nothing about a profile.
#[derive(Clone, PartialEq, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ProgressOmission {
    /// It applies to the scenarios that have all of these faults.
    #[serde(default)]
    pub faults: Vec<FaultClass>,
    /// Why, for the published results.
    pub reason: String,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct PairsFile {
    pair: Vec<Pair>,
}

fn one() -> u8 {
    1
}

impl Pair {
    /// Returns the pairs of the built-in profiles and adapters.
    pub fn built_in() -> Vec<Self> {
        Self::parse_all("pairs.toml", locklab_validation::PAIRS)
            .expect("the built-in pairs are tested")
    }

    /// Parses a file of `[[pair]]` tables. `file` is the name used in errors.
    ///
    /// # Errors
    ///
    /// Returns a message with the line if the text is invalid.
    pub fn parse_all(file: &str, text: &str) -> Result<Vec<Self>, ScenarioError> {
        let PairsFile { pair: pairs } =
            toml::from_str(text).map_err(|error| ScenarioError::of_toml(file, text, &error))?;
        for (index, pair) in pairs.iter().enumerate() {
            let product = &pair.product;
            let (why, help) = if profiles::find(product).is_none_or(|it| it.name() != product) {
                ("is not a product's name", "`locklab list products` lists the names")
            } else if pairs[..index].iter().any(|other| other.product == *product) {
                ("has two pairs", "remove one of them")
            } else if !LEASES.contains(&pair.lease) || pair.leases_to_expire == 0 {
                ("has an invalid lease", "use 1s to 1h, and a `leases_to_expire` of at least 1")
            } else {
                continue;
            };
            let (words, why) = (format!("{product:?}"), format!("`{product}` {why}"));
            return Err(ScenarioError::of_words((file, text), &words, why, help));
        }
        Ok(pairs)
    }

    /// Returns the unit of time in which the scenarios are defined.
    pub fn time_unit(&self) -> Duration {
        self.lease * u32::from(self.leases_to_expire)
    }

    /// Returns true if the pair is compared under this fault.
    pub fn covers(&self, fault: FaultClass) -> bool {
        !self.omits.contains_key(&fault) && (fault != FaultClass::Failover || self.fails_over)
    }

    /// Returns true if `progress` is compared in a scenario with these faults.
    pub fn compares_progress(&self, faults: &[FaultClass]) -> bool {
        let applies =
            |omission: &ProgressOmission| omission.faults.iter().all(|it| faults.contains(it));
        !self.omits_progress.as_ref().is_some_and(applies)
    }

    /// Returns the recorded cause of a difference in a scenario with these faults.
    pub fn cause(&self, subject: Subject, faults: &[FaultClass]) -> Option<String> {
        let applies = |known: &&KnownDifference| {
            known.subjects.contains(&subject)
                && (known.faults.is_empty() || known.faults.iter().any(|it| faults.contains(it)))
        };
        self.differences.iter().find(applies).map(|known| known.cause.clone())
    }
}
