//! When a fault is injected: at a fixed time or after an event.

use crate::bounds::NTH;
use crate::names;
use crate::target::Targets;
use locklab_contract::contract::Trigger;
use locklab_contract::text::{duration, optional_duration, parse_duration};
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use std::fmt;
use std::time::Duration;

/// The minimum interval between injections of a recurring fault.
const SHORTEST: Duration = Duration::from_millis(10);

/// When a fault is injected.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum StrikeTime {
    /// At this simulated time.
    At(Duration),
    /// After an event.
    Event {
        /// The event.
        event: Trigger,
        /// Which occurrence of the event, starting at 1.
        nth: u32,
        /// Only events at these nodes count.
        at: Targets,
        /// The delay between the event and the injection.
        after: Duration,
    },
    /// At the inner time, or as soon after it as some node has the targeted role.
    WhenPossible(Box<Self>),
    /// Repeatedly, until all faults are healed.
    Recurring {
        /// The first injection.
        first: Box<Self>,
        /// The interval between injections.
        every: Duration,
    },
}

impl StrikeTime {
    /// Returns the underlying time or event, without the `WhenPossible` and `Recurring` wrappers.
    fn earliest(&self) -> &Self {
        match self {
            Self::At(_) | Self::Event { .. } => self,
            Self::WhenPossible(when) | Self::Recurring { first: when, .. } => when.earliest(),
        }
    }

    /// Returns the trigger event and the nodes at which it counts, if any.
    pub fn event(&self) -> Option<(Trigger, &Targets)> {
        match self.earliest() {
            Self::Event { event, at, .. } => Some((*event, at)),
            Self::At(_) | Self::WhenPossible(_) | Self::Recurring { .. } => None,
        }
    }

    /// Returns which occurrence of the event triggers the fault, starting at 1; 0 if it has a fixed
    /// time.
    pub(crate) fn nth(&self) -> u32 {
        match self.earliest() {
            Self::Event { nth, .. } => *nth,
            Self::At(_) | Self::WhenPossible(_) | Self::Recurring { .. } => 0,
        }
    }

    /// Returns the minimum delay from the start of the run, or from the trigger event if there is
    /// one.
    pub fn delay(&self) -> Duration {
        match self.earliest() {
            Self::At(moment) => *moment,
            Self::Event { after, .. } => *after,
            Self::WhenPossible(_) | Self::Recurring { .. } => Duration::ZERO,
        }
    }

    /// Returns the injection time, if it is known before the run.
    pub fn moment(&self) -> Option<Duration> {
        match self {
            Self::At(moment) => Some(*moment),
            Self::Event { .. } | Self::WhenPossible(_) | Self::Recurring { .. } => None,
        }
    }

    /// Returns true if the injection waits until some node has the targeted role.
    pub fn waits_for_a_node(&self) -> bool {
        match self {
            Self::At(_) | Self::Event { .. } => false,
            Self::WhenPossible(_) => true,
            Self::Recurring { first, .. } => first.waits_for_a_node(),
        }
    }

    /// Returns the interval between injections of a recurring fault.
    pub fn every(&self) -> Option<Duration> {
        match self {
            Self::Recurring { every, .. } => Some(*every),
            Self::At(_) | Self::Event { .. } | Self::WhenPossible(_) => None,
        }
    }

    /// Returns a copy with a different [`delay`](Self::delay).
    #[must_use]
    pub fn with_delay(&self, delay: Duration) -> Self {
        match self {
            Self::At(_) => Self::At(delay),
            Self::Event { event, nth, at, .. } => {
                Self::Event { event: *event, nth: *nth, at: at.clone(), after: delay }
            }
            Self::WhenPossible(when) => Self::WhenPossible(when.with_delay(delay).into()),
            Self::Recurring { first, every } => {
                Self::Recurring { first: first.with_delay(delay).into(), every: *every }
            }
        }
    }
}

/// In a file: `"2s"`, or a table: `{ event = "granted", nth = 3, at = "client 1", after = "10ms" }`,
/// `{ time = "2s", waits = true }`, `{ time = "2s", every = "5s" }`.
#[derive(Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct Table {
    #[serde(with = "optional_duration", default, skip_serializing_if = "Option::is_none")]
    time: Option<Duration>,
    #[serde(deserialize_with = "trigger", default, skip_serializing_if = "Option::is_none")]
    event: Option<Trigger>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    nth: Option<u64>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    at: Option<Targets>,
    #[serde(with = "optional_duration", default, skip_serializing_if = "Option::is_none")]
    after: Option<Duration>,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    waits: bool,
    #[serde(with = "optional_duration", default, skip_serializing_if = "Option::is_none")]
    every: Option<Duration>,
}

fn trigger<'de, D: Deserializer<'de>>(from: D) -> Result<Option<Trigger>, D::Error> {
    let text = String::deserialize(from)?;
    let found = Trigger::ALL.into_iter().find(|trigger| trigger.name() == text);
    let known = Trigger::ALL.into_iter().map(Trigger::name);
    let unknown = || match text.as_str() {
        // The nearest name, `acquires`, is not what these mean.
        "acquired" | "acquire" => format!(
            "unknown event `{text}`; use `granted` (a client gets a lock) or `acquires` (a client \
             requests one)"
        ),
        _ => names::unknown("event", &text, known),
    };
    found.map(Some).ok_or_else(|| serde::de::Error::custom(unknown()))
}

impl From<&StrikeTime> for Table {
    fn from(when: &StrikeTime) -> Self {
        match when {
            StrikeTime::At(moment) => Self { time: Some(*moment), ..Self::default() },
            StrikeTime::Event { event, nth, at, after } => Self {
                event: Some(*event),
                nth: Some(u64::from(*nth)),
                at: Some(at.clone()),
                after: Some(*after),
                ..Self::default()
            },
            StrikeTime::WhenPossible(when) => Self { waits: true, ..Self::from(&**when) },
            StrikeTime::Recurring { first, every } => {
                Self { every: Some(*every), ..Self::from(&**first) }
            }
        }
    }
}

impl TryFrom<Table> for StrikeTime {
    type Error = String;

    fn try_from(table: Table) -> Result<Self, String> {
        let Table { time, event, nth, at, after, waits, every } = table;
        let when = match (time, event) {
            (None, Some(event)) => {
                let (nth, at, after) = (nth.unwrap_or(1), at.unwrap_or_default(), after);
                NTH.check(nth)?;
                let nth = u32::try_from(nth).map_err(|error| error.to_string())?;
                Self::Event { event, nth, at, after: after.unwrap_or_default() }
            }
            (Some(_), None) if nth.is_some() || at.is_some() || after.is_some() => {
                let wrong =
                    "`nth`, `at` and `after` require `event` and cannot be used with `time`";
                return Err(wrong.to_owned());
            }
            (Some(time), None) => Self::At(time),
            _ => {
                let wrong = "`when` needs exactly one of `time` and `event`";
                return Err(wrong.to_owned());
            }
        };
        let is_known = when.event().is_none();
        let when = if waits { Self::WhenPossible(when.into()) } else { when };
        match every {
            None => Ok(when),
            Some(every) if every < SHORTEST => {
                Err(format!("`every` must be at least {}", humantime::format_duration(SHORTEST)))
            }
            Some(every) if is_known => Ok(Self::Recurring { first: when.into(), every }),
            Some(_) => Err("`every` requires `time` and cannot be used with `event`".to_owned()),
        }
    }
}

impl Serialize for StrikeTime {
    fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        match self {
            Self::At(moment) => duration::serialize(moment, to),
            Self::Event { .. } | Self::WhenPossible(_) | Self::Recurring { .. } => {
                Table::from(self).serialize(to)
            }
        }
    }
}

impl<'de> Deserialize<'de> for StrikeTime {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        struct Visitor;

        impl<'de> serde::de::Visitor<'de> for Visitor {
            type Value = StrikeTime;

            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("a time such as \"2s\", or an event such as { event = \"granted\" }")
            }

            fn visit_str<E: serde::de::Error>(self, text: &str) -> Result<StrikeTime, E> {
                parse_duration(text).map(StrikeTime::At).map_err(E::custom)
            }

            fn visit_map<A: serde::de::MapAccess<'de>>(
                self,
                map: A,
            ) -> Result<StrikeTime, A::Error> {
                let table = Table::deserialize(serde::de::value::MapAccessDeserializer::new(map))?;
                StrikeTime::try_from(table).map_err(serde::de::Error::custom)
            }
        }

        from.deserialize_any(Visitor)
    }
}
