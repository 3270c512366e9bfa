//! A range of durations in a file: `"200ms"`, or `{ min = "100ms", max = "500ms" }`.

use locklab_contract::contract::Span;
use locklab_contract::text::{duration, parse_duration};
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use std::fmt;
use std::time::Duration;

#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct Ends {
    #[serde(with = "duration", alias = "least")]
    min: Duration,
    #[serde(with = "duration", alias = "most")]
    max: Duration,
}

/// Serializes a range, for `#[serde(with = "...")]`.
pub(super) fn serialize<S: Serializer>(span: &Span, to: S) -> Result<S::Ok, S::Error> {
    if span.shortest == span.longest {
        duration::serialize(&span.shortest, to)
    } else {
        Ends { min: span.shortest, max: span.longest }.serialize(to)
    }
}

/// Deserializes a range, for `#[serde(with = "...")]`.
pub(super) fn deserialize<'de, D: Deserializer<'de>>(from: D) -> Result<Span, D::Error> {
    struct Visitor;

    impl<'de> serde::de::Visitor<'de> for Visitor {
        type Value = Span;

        fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
            f.write_str("a duration such as \"200ms\" or { min = \"100ms\", max = \"500ms\" }")
        }

        fn visit_str<E: serde::de::Error>(self, text: &str) -> Result<Span, E> {
            parse_duration(text).map(Span::from).map_err(E::custom)
        }

        fn visit_map<A: serde::de::MapAccess<'de>>(self, map: A) -> Result<Span, A::Error> {
            let Ends { min, max } =
                Ends::deserialize(serde::de::value::MapAccessDeserializer::new(map))?;
            if min > max {
                return Err(serde::de::Error::custom("`min` is greater than `max`"));
            }
            Ok((min..=max).into())
        }
    }

    from.deserialize_any(Visitor)
}
