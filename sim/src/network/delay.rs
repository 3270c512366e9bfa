//! Message delay distributions.

use crate::bounds::SIGMA;
use crate::rng::SimRng;
use locklab_contract::text::percent::{self, Percent};
use locklab_contract::text::{duration, parse_duration};
use locklab_contract::time::nanos;
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use std::fmt;
use std::time::Duration;

/// A distribution of delays, in whole nanoseconds.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Delay {
    /// A constant delay.
    Constant(Duration),
    /// Uniform in this inclusive range.
    Uniform(Duration, Duration),
    /// Exponential: mostly short, occasionally long.
    Exponential {
        /// The mean, before the cap.
        mean: Duration,
        /// The cap on any delay.
        max: Duration,
    },
    /// Log-normal, which approximates measured networks.
    LogNormal {
        /// The median, before the cap.
        median: Duration,
        /// The standard deviation of the logarithm, in percent.
        sigma_percent: u32,
        /// The cap on any delay.
        max: Duration,
    },
}

impl Default for Delay {
    /// Returns a typical delay within a data centre: 1 to 10 ms.
    fn default() -> Self {
        Self::Uniform(Duration::from_millis(1), Duration::from_millis(10))
    }
}

impl Delay {
    /// Returns the delay that a replay uses by default: the minimum, or a typical value if the
    /// minimum is zero.
    pub fn plain(self) -> Duration {
        match self {
            Self::Constant(exactly) => exactly,
            Self::Uniform(min, _) => min,
            Self::Exponential { mean, max } => mean.min(max),
            Self::LogNormal { median, max, .. } => median.min(max),
        }
    }

    /// Returns the maximum delay.
    pub fn longest(self) -> Duration {
        match self {
            Self::Constant(exactly) => exactly,
            Self::Uniform(_, max) | Self::Exponential { max, .. } | Self::LogNormal { max, .. } => {
                max
            }
        }
    }

    /// Returns approximately the 99.9th percentile.
    pub fn usual(self) -> Duration {
        match self {
            Self::Constant(_) | Self::Uniform(..) => self.longest(),
            Self::Exponential { mean, max } => scaled(mean, libm::log(1000.0)).min(max),
            Self::LogNormal { median, sigma_percent, max } => {
                let sigma = as_fraction(sigma_percent);
                scaled(median, libm::exp(3.09 * sigma)).min(max)
            }
        }
    }
}

/// In a file: `"5ms"`, or a table with one key for the distribution.
#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
enum Form {
    Uniform(UniformForm),
    Exponential(ExponentialForm),
    LogNormal(LogNormalForm),
}

#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct UniformForm {
    #[serde(with = "duration", alias = "least")]
    min: Duration,
    #[serde(with = "duration", alias = "most")]
    max: Duration,
}

#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct ExponentialForm {
    #[serde(with = "duration")]
    mean: Duration,
    #[serde(with = "duration", alias = "most")]
    max: Duration,
}

#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct LogNormalForm {
    #[serde(with = "duration")]
    median: Duration,
    #[serde(with = "percent")]
    sigma_percent: u32,
    #[serde(with = "duration", alias = "most")]
    max: Duration,
}

fn as_fraction(percent: u32) -> f64 {
    Percent::from_field(percent).ppm() as f64 / Percent::ALL.ppm() as f64
}

impl Serialize for Delay {
    fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        match *self {
            Self::Constant(exactly) => duration::serialize(&exactly, to),
            Self::Uniform(min, max) => Form::Uniform(UniformForm { min, max }).serialize(to),
            Self::Exponential { mean, max } => {
                Form::Exponential(ExponentialForm { mean, max }).serialize(to)
            }
            Self::LogNormal { median, sigma_percent, max } => {
                Form::LogNormal(LogNormalForm { median, sigma_percent, max }).serialize(to)
            }
        }
    }
}

impl<'de> Deserialize<'de> for Delay {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        struct Visitor;

        impl<'de> serde::de::Visitor<'de> for Visitor {
            type Value = Delay;

            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str(
                    "a delay such as \"5ms\" or { uniform = { min = \"1ms\", max = \"9ms\" } }",
                )
            }

            fn visit_str<E: serde::de::Error>(self, text: &str) -> Result<Delay, E> {
                parse_duration(text).map(Delay::Constant).map_err(E::custom)
            }

            fn visit_map<A: serde::de::MapAccess<'de>>(self, map: A) -> Result<Delay, A::Error> {
                let form = Form::deserialize(serde::de::value::MapAccessDeserializer::new(map))?;
                let delay = match form {
                    Form::Uniform(form) => Delay::Uniform(form.min, form.max),
                    Form::Exponential(ExponentialForm { mean, max }) => {
                        Delay::Exponential { mean, max }
                    }
                    Form::LogNormal(LogNormalForm { median, sigma_percent, max }) => {
                        Delay::LogNormal { median, sigma_percent, max }
                    }
                };
                match delay {
                    Delay::Uniform(min, max) if min > max => {
                        Err(serde::de::Error::custom("`min` is greater than `max`"))
                    }
                    Delay::LogNormal { sigma_percent, .. } => {
                        SIGMA.check(sigma_percent).map_err(serde::de::Error::custom)?;
                        Ok(delay)
                    }
                    delay => Ok(delay),
                }
            }
        }

        from.deserialize_any(Visitor)
    }
}

impl Delay {
    /// Samples a delay, in whole nanoseconds.
    ///
    /// The logarithm and the exponential come from `libm`, so that all platforms agree exactly.
    #[inline(always)]
    pub(crate) fn sample(&self, rng: &mut SimRng) -> Duration {
        match *self {
            Self::Uniform(min, max) => rng.duration(min, max),
            _ => self.sample_any(rng),
        }
    }

    /// The general case of `sample`. It is not inlined, so that the common case stays small.
    #[inline(never)]
    fn sample_any(&self, rng: &mut SimRng) -> Duration {
        match *self {
            Self::Constant(exactly) => exactly,
            Self::Uniform(min, max) => rng.duration(min, max),
            Self::Exponential { mean, max } => {
                let factor = -libm::log(rng.unit());
                scaled(mean, factor).min(max)
            }
            Self::LogNormal { median, sigma_percent, max } => {
                // Box and Muller 1958.
                let radius = libm::sqrt(-2.0 * libm::log(rng.unit()));
                let normal = radius * libm::cos(2.0 * std::f64::consts::PI * rng.unit());
                let sigma = as_fraction(sigma_percent);
                scaled(median, libm::exp(sigma * normal)).min(max)
            }
        }
    }
}

fn scaled(duration: Duration, factor: f64) -> Duration {
    Duration::from_nanos((nanos(duration) as f64 * factor) as u64)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn median_of(delay: Delay) -> Duration {
        let mut rng = SimRng::new(1, &"test");
        let mut drawn: Vec<Duration> = (0..10_001).map(|_| delay.sample(&mut rng)).collect();
        drawn.sort_unstable();
        assert!(*drawn.last().expect("some") <= delay.longest());
        drawn[5000]
    }

    #[test]
    fn one_delay_in_a_thousand_exceeds_the_usual_bound() {
        let ms = Duration::from_millis;
        let max = ms(10_000);
        let log_normal = Delay::LogNormal { median: ms(10), sigma_percent: 80, max };
        for delay in [Delay::Exponential { mean: ms(10), max }, log_normal] {
            let mut rng = SimRng::new(1, &"test");
            let late = (0..100_000).filter(|_| delay.sample(&mut rng) > delay.usual()).count();
            assert!((60..140).contains(&late), "{delay:?}: {late}");
        }
        assert_eq!(Delay::Uniform(ms(1), ms(4)).usual(), ms(4));
    }

    #[test]
    fn sampled_delays_respect_their_median_and_cap() {
        let ms = Duration::from_millis;
        assert_eq!(median_of(Delay::Constant(ms(5))), ms(5));
        let uniform = median_of(Delay::Uniform(ms(2), ms(4)));
        assert!((ms(2) + ms(1)).abs_diff(uniform) < ms(1) / 10, "{uniform:?}");
        let exponential = median_of(Delay::Exponential { mean: ms(10), max: ms(50) });
        assert!(Duration::from_micros(6931).abs_diff(exponential) < ms(1) / 2, "{exponential:?}");
        let log_normal =
            median_of(Delay::LogNormal { median: ms(10), sigma_percent: 80, max: ms(60) });
        assert!(ms(10).abs_diff(log_normal) < ms(1) / 2, "{log_normal:?}");
    }
}
