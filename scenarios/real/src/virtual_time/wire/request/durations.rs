//! Reads the durations and the deadlines in the values of a request.

use std::time::{Duration, UNIX_EPOCH};

/// The seconds of a lease. Anything shorter is latency, and anything longer is not waited for.
const PLAUSIBLE: std::ops::RangeInclusive<f64> = 0.1..=3600.0;

/// A deadline that is closer than this many seconds is the current time.
const NEAREST_DEADLINE: f64 = 0.5;

pub(super) const SECOND: f64 = 1.0;
pub(super) const MILLISECOND: f64 = 0.001;

/// This many seconds, to a tenth, if that can be a lease.
pub(super) fn lease(seconds: f64) -> Option<Duration> {
    PLAUSIBLE
        .contains(&seconds)
        .then(|| Duration::from_millis((seconds * 10.0).round() as u64 * 100))
}

/// This many seconds, if that is longer than a lease, and at most a day.
pub(super) fn long_timeout(seconds: f64) -> Option<Duration> {
    (seconds > *PLAUSIBLE.end() && seconds <= 86_400.0).then(|| Duration::from_secs_f64(seconds))
}

/// The seconds in a unit such as `ms`, `secs` or `MINUTE`.
pub(super) fn unit(name: &str) -> Option<f64> {
    let name = name.trim().to_ascii_lowercase();
    Some(match name.strip_suffix('s').filter(|it| it.len() > 1).unwrap_or(&name) {
        "microsecond" => 1e-6,
        "ms" | "millisecond" => MILLISECOND,
        "s" | "sec" | "second" => SECOND,
        "m" | "min" | "minute" => 60.0,
        "h" | "hour" => 3600.0,
        _ => return None,
    })
}

/// The seconds in a whole value such as `10s` or `5 minutes`.
pub(super) fn with_unit(value: &str) -> Option<f64> {
    let (number, name) = value.split_at(value.find(char::is_alphabetic)?);
    Some(number.trim().parse::<f64>().ok()? * unit(name)?)
}

/// The seconds from `now` to a value that is a date in UTC, or a Unix time in seconds or milliseconds.
pub(super) fn until(value: &str, now: Duration) -> Option<f64> {
    let time = match value.parse::<f64>() {
        Ok(number) if number > now.as_secs_f64() * 100.0 => number * MILLISECOND,
        Ok(number) => number,
        Err(_) => {
            let zone = value.get(19..)?.find(|it: char| !it.is_ascii_digit() && it != '.');
            let date =
                humantime::parse_rfc3339_weak(&value[..zone.map_or(value.len(), |it| it + 19)]);
            date.ok()?.duration_since(UNIX_EPOCH).ok()?.as_secs_f64()
        }
    };
    Some(time - now.as_secs_f64()).filter(|it| it.abs() >= NEAREST_DEADLINE)
}

/// The lease that ends at a time in the near future.
pub(super) fn deadline(value: &str, now: Duration) -> Option<Duration> {
    lease(until(value, now)?)
}
