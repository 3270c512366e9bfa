//! The lease of a grant or a renewal, as a row or the user states it.

use crate::columns::{is_among, unit, words};
use crate::store::Operations;
use crate::time::{Clock, TimeReader, parse_number};
use locklab_contract::text::parse_duration;
use std::time::Duration;

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(crate) enum Lease {
    Nanos(i128),
    /// A number without a unit.
    Number(i128),
    /// The time at which the lease expires.
    Until(i128),
    /// A length on the scale of the file's times. [`resolve`] converts every lease to this.
    Length(i128),
    /// The lock has a lease, but the file does not show how long it is.
    Unknown,
}

impl Lease {
    /// Reads a cell of this column. Returns `None` if it is neither a duration nor a time.
    pub(crate) fn parse(cell: &str, column: &str, times: &TimeReader) -> Option<Self> {
        let words = words(column);
        let has = |list| words.iter().any(|word| is_among(word, list));
        let is_time = has("until expires expiry expiration expire") && !has("in after");
        if let Some(number) = parse_number(cell) {
            return Some(match words.iter().find_map(|word| unit(word)) {
                // Stores write 0 or -1 for a key that never expires.
                _ if number <= 0 => Self::Unknown,
                _ if is_time && times.is_numeric() && Clock::is_any_date(number) => {
                    Self::Until(number)
                }
                _ if is_time && Clock::is_any_date(number) => {
                    times.compatible(cell).ok().flatten().map_or(Self::Unknown, Self::Until)
                }
                Some(unit) => Self::Nanos(unit.to_nanos(number)),
                None if is_time && times.is_numeric() => Self::Until(number),
                None => Self::Number(number),
            });
        }
        let length = duration(cell).filter(|_| !(is_time && cell.contains(':')));
        match (length, times.compatible(cell)) {
            (Some(length), _) => Some(Self::Nanos(nanos(length))),
            (None, Ok(Some(time))) => Some(Self::Until(time)),
            (None, Ok(None)) => Some(Self::Unknown),
            (None, Err(_)) => None,
        }
    }

    pub(crate) fn number(self) -> i128 {
        match self {
            Self::Nanos(it) | Self::Number(it) | Self::Until(it) | Self::Length(it) => it,
            Self::Unknown => 0,
        }
    }

    #[inline(always)]
    pub(crate) fn with_number(mut self, number: i128) -> Self {
        match &mut self {
            Self::Nanos(it) | Self::Number(it) | Self::Until(it) | Self::Length(it) => *it = number,
            Self::Unknown => {}
        }
        self
    }

    pub(crate) fn length(self) -> Option<i128> {
        if let Self::Length(length) = self { Some(length) } else { None }
    }
}

pub(crate) fn nanos(duration: Duration) -> i128 {
    i128::try_from(duration.as_nanos()).unwrap_or(i128::MAX)
}

/// Reads `30s`, Java's `PT30S`, or `00:00:30` as databases and .NET write it.
fn duration(text: &str) -> Option<Duration> {
    let text = match (text.strip_prefix("PT"), &text.split(':').collect::<Vec<_>>()[..]) {
        (Some(rest), _) => rest.to_lowercase(),
        (None, [hours, minutes, seconds]) => format!("{hours}h {minutes}m {seconds}s"),
        _ => text.to_owned(),
    };
    parse_duration(&text).ok()
}

/// Converts each lease to a length, with `default` for the rows that have no usable one. Returns a
/// note if a stated lease could not be used.
pub(crate) fn resolve(
    operations: &mut Operations,
    clock: Clock,
    default: Option<i128>,
) -> Option<String> {
    if default.is_none() && operations.shapes().all(|shape| shape.detail.lease.is_none()) {
        return None;
    }
    let mut unusable = None;
    operations.update(|_, operation, detail| {
        let called = operation.call.time;
        let length = match detail.lease {
            // A renewal without a lease repeats that of its grant.
            None if !operation.action.acquires() => return,
            None | Some(Lease::Unknown) => None,
            Some(Lease::Length(length)) => Some(length),
            Some(Lease::Nanos(nanos)) => clock.length(nanos),
            Some(Lease::Number(number)) => (!clock.is_date()).then_some(number),
            // An expiry in another unit than the times is before the call, or far beyond it.
            Some(Lease::Until(time)) => Some(time - called)
                .filter(|length| *length > 0 && (!clock.is_date() || *length < called)),
        };
        if detail.lease.is_some() && length.or(default).is_none() {
            unusable.get_or_insert(operation.call.line);
        }
        detail.lease =
            length.or(default).map(Lease::Length).or(detail.lease.map(|_| Lease::Unknown));
    });
    unusable.map(|line| {
        format!(
            "the lease on line {line} cannot be compared with the times, so it is unknown; give \
             both a unit, as in `30s` or `ttl_ms`, or the same time zone, or pass --lease"
        )
    })
}
