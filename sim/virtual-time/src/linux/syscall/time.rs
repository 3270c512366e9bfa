//! Sleeps, alarms and timer descriptors. The shim reads the clocks by itself.

use super::super::file::FileKind;
use super::super::timer::{Deadline, SECOND, Timer};
use super::{Outcome, Stop, Turn, Wait, fail};
use libc::*;
use locklab_contract::contract::Clock;

/// The unit of the second field of a `timespec` or a `timeval`, in nanoseconds.
#[derive(Clone, Copy, Debug)]
pub(super) enum Unit {
    Nanos = 1,
    Micros = 1_000,
}

impl Unit {
    pub(super) fn split(self, nanos: u64) -> [u64; 2] {
        [nanos / SECOND, nanos % SECOND / self as u64]
    }

    pub(super) fn join(self, seconds: u64, fraction: u64) -> Outcome<u64> {
        if seconds > i64::MAX as u64 || fraction >= SECOND / self as u64 {
            return fail(EINVAL);
        }
        Ok(seconds.saturating_mul(SECOND).saturating_add(fraction * self as u64))
    }
}

fn clock(id: clockid_t) -> Clock {
    if matches!(id, CLOCK_REALTIME | CLOCK_TAI) { Clock::Wall } else { Clock::Monotonic }
}

impl Turn<'_> {
    pub(super) fn time_call(&mut self, number: c_long) -> Option<Outcome> {
        Some(match number {
            SYS_nanosleep => self.sleep(self.arg(0), None, self.arg(1)),
            SYS_clock_nanosleep if self.int(1) & TIMER_ABSTIME != 0 => {
                self.sleep(self.arg(2), Some(clock(self.int(0))), 0)
            }
            SYS_clock_nanosleep => self.sleep(self.arg(2), None, self.arg(3)),
            SYS_sched_yield => Err(Stop::Yield),
            SYS_alarm => {
                let timer = self.timer_in(u64::from(self.int(0) as u32) * SECOND, 0);
                let old = self.replace_alarm(timer);
                Ok(self.timer_left(old).div_ceil(SECOND) as i64)
            }
            SYS_setitimer | SYS_getitimer if self.int(0) != ITIMER_REAL => {
                self.unsupported("on a CPU-time timer")
            }
            SYS_setitimer => self.set_alarm(),
            SYS_getitimer => {
                let alarm = self.kernel.process(self.pid).alarm;
                self.write_timer(self.arg(1), alarm, Unit::Micros)
            }
            SYS_timerfd_create => {
                let (clock, timer) = (clock(self.int(0)), Timer::default());
                self.open(FileKind::Timer { clock, timer, expirations: 0 }, self.int(1))
            }
            SYS_timerfd_settime => self.set_timer_file(),
            SYS_timerfd_gettime => self
                .timer_file()
                .and_then(|(_, timer)| self.write_timer(self.arg(1), timer, Unit::Nanos)),
            _ => return None,
        })
    }

    /// Reads a duration in nanoseconds. A null address means none.
    pub(super) fn read_timeout(&mut self, address: u64, unit: Unit) -> Outcome<Option<u64>> {
        if address == 0 {
            return Ok(None);
        }
        let [seconds, fraction] = self.read_words(address)?;
        unit.join(seconds, fraction).map(Some)
    }

    /// Sets the call's deadline from a `timespec`: a reading of `clock`, or else a duration.
    pub(super) fn read_deadline(&mut self, address: u64, clock: Option<Clock>) -> Outcome<()> {
        match (self.read_timeout(address, Unit::Nanos)?, clock) {
            (Some(reading), Some(clock)) => {
                self.request.deadline = Some(Deadline { clock, reading })
            }
            (timeout, _) => self.set_timeout(timeout),
        }
        Ok(())
    }

    fn sleep(&mut self, time: u64, clock: Option<Clock>, remainder: u64) -> Outcome {
        let is_first_attempt = self.request.deadline.is_none();
        self.read_deadline(time, clock)?;
        match self.time_left().ok_or(Stop::Errno(EFAULT))? {
            0 if is_first_attempt => Err(Stop::Yield),
            0 => Ok(0),
            left => self.block(Wait::Nothing).inspect_err(|stop| {
                if matches!(stop, Stop::Errno(_)) {
                    self.write_words(remainder, &Unit::Nanos.split(left));
                }
            }),
        }
    }

    /// A timer that first expires after `nanos`, or never if that is 0.
    fn timer_in(&self, nanos: u64, interval: u64) -> Timer {
        Timer { deadline: (nanos > 0).then(|| self.kernel.deadline_in(self.node, nanos)), interval }
    }

    fn timer_left(&self, timer: Timer) -> u64 {
        timer.deadline.map_or(0, |deadline| self.kernel.remaining(self.node, deadline))
    }

    /// Reads an `itimerval` or `itimerspec`: the first expiry and the interval.
    fn read_timer(&mut self, address: u64, unit: Unit) -> Outcome<(u64, u64)> {
        let [interval_seconds, interval_fraction, seconds, fraction] = self.read_words(address)?;
        Ok((unit.join(seconds, fraction)?, unit.join(interval_seconds, interval_fraction)?))
    }

    fn write_timer(&mut self, address: u64, timer: Timer, unit: Unit) -> Outcome {
        let words = [unit.split(timer.interval), unit.split(self.timer_left(timer))].concat();
        self.write_words(address, &words);
        Ok(0)
    }

    fn replace_alarm(&mut self, timer: Timer) -> Timer {
        let old = std::mem::replace(&mut self.kernel.process(self.pid).alarm, timer);
        self.kernel.check_timers(self.node);
        old
    }

    fn set_alarm(&mut self) -> Outcome {
        let (first, interval) = self.read_timer(self.arg(1), Unit::Micros)?;
        let old = self.replace_alarm(self.timer_in(first, interval));
        self.write_timer(self.arg(2), old, Unit::Micros)
    }

    fn timer_file(&self) -> Outcome<(Clock, Timer)> {
        match self.kernel.files[&self.target()?].kind {
            FileKind::Timer { clock, timer, .. } => Ok((clock, timer)),
            _ => fail(EINVAL),
        }
    }

    fn set_timer_file(&mut self) -> Outcome {
        let (clock, old) = self.timer_file()?;
        let (first, interval) = self.read_timer(self.arg(2), Unit::Nanos)?;
        let mut timer = self.timer_in(first, interval);
        if self.int(1) & TFD_TIMER_ABSTIME != 0 && first > 0 {
            timer.deadline = Some(Deadline { clock, reading: first });
        }
        self.kernel.file(self.target()?).kind = FileKind::Timer { clock, timer, expirations: 0 };
        self.kernel.check_timers(self.node);
        self.write_timer(self.arg(3), old, Unit::Nanos)
    }
}
