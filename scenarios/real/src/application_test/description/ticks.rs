//! The unit of time of an application's faults. It declares no lease, so a tick is a millisecond.

pub(crate) use crate::campaign::fault::Ticks;
use std::time::Duration;

pub(crate) const SECOND: Ticks = 1000;

pub(crate) const MAX_SIZE: Ticks = 86_400 * SECOND;

pub(crate) fn duration(ticks: Ticks) -> Duration {
    Duration::from_millis(ticks.into())
}

pub(crate) fn ticks(duration: Duration) -> Ticks {
    duration.as_millis().min(MAX_SIZE.into()) as Ticks
}
