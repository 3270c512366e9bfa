//! The arrivals of a workload in a file: `"closed"`, `{ fixed = "100ms" }`, `{ poisson = "100ms" }` or
//! `{ scheduled = "10s" }`.

use super::placed::Lasts;
use locklab_contract::application::Arrivals;
use locklab_contract::text::duration;
use serde::de::{Error, MapAccess, Visitor};
use serde::{Deserialize, Deserializer, Serialize};
use std::fmt;
use std::time::Duration;
use toml::Spanned;

/// The kinds of open-loop arrivals, which do not depend on the client's progress.
const KINDS: &[&str] = &["fixed", "poisson", "scheduled"];

#[derive(Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub(super) enum ArrivalsForm {
    Closed,
    Fixed(#[serde(with = "duration")] Duration),
    Poisson(#[serde(with = "duration")] Duration),
    Scheduled(#[serde(with = "duration")] Duration),
}

impl ArrivalsForm {
    pub(super) fn are_closed(form: &Spanned<Self>) -> bool {
        *form.as_ref() == Self::Closed
    }

    /// Rejects a zero interval.
    pub(super) fn check(self) -> Result<(), &'static str> {
        match self {
            Self::Fixed(Duration::ZERO) | Self::Poisson(Duration::ZERO) => {
                Err("the interval of `arrivals` must be greater than zero")
            }
            Self::Scheduled(Duration::ZERO) => {
                Err("the period of scheduled `arrivals` must be greater than zero")
            }
            Self::Closed | Self::Fixed(_) | Self::Poisson(_) | Self::Scheduled(_) => Ok(()),
        }
    }
}

/// Implemented by hand, because a value that is deserialized as an enum has no inner source spans.
impl<'de> Deserialize<'de> for ArrivalsForm {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        struct Arrive;

        impl<'de> Visitor<'de> for Arrive {
            type Value = ArrivalsForm;

            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("`\"closed\"`, or a table such as { poisson = \"100ms\" }")
            }

            fn visit_str<E: Error>(self, text: &str) -> Result<ArrivalsForm, E> {
                match text {
                    "closed" => Ok(ArrivalsForm::Closed),
                    _ => Err(E::invalid_value(serde::de::Unexpected::Str(text), &self)),
                }
            }

            fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<ArrivalsForm, A::Error> {
                let key = map.next_key::<String>()?.unwrap_or_default();
                let form = match key.as_str() {
                    "fixed" => ArrivalsForm::Fixed(map.next_value::<Lasts>()?.0),
                    "poisson" => ArrivalsForm::Poisson(map.next_value::<Lasts>()?.0),
                    "scheduled" => ArrivalsForm::Scheduled(map.next_value::<Lasts>()?.0),
                    _ => return Err(A::Error::unknown_field(&key, KINDS)),
                };
                match map.next_key::<String>()? {
                    None => Ok(form),
                    Some(more) => {
                        Err(A::Error::custom(format!("set `{key}` or `{more}`, not both")))
                    }
                }
            }
        }

        from.deserialize_any(Arrive)
    }
}

impl From<Arrivals> for ArrivalsForm {
    fn from(arrivals: Arrivals) -> Self {
        match arrivals {
            Arrivals::Closed => Self::Closed,
            Arrivals::Fixed(interval) => Self::Fixed(interval),
            Arrivals::Poisson(mean) => Self::Poisson(mean),
            Arrivals::Scheduled(interval) => Self::Scheduled(interval),
        }
    }
}

impl From<ArrivalsForm> for Arrivals {
    fn from(form: ArrivalsForm) -> Self {
        match form {
            ArrivalsForm::Closed => Self::Closed,
            ArrivalsForm::Fixed(interval) => Self::Fixed(interval),
            ArrivalsForm::Poisson(mean) => Self::Poisson(mean),
            ArrivalsForm::Scheduled(interval) => Self::Scheduled(interval),
        }
    }
}
