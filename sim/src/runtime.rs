//! The runtime in which a run executes.
//!
//! A protocol gets time and randomness only from the simulator. With `--cfg madsim`, a run also
//! executes inside a madsim runtime, so that accidental reads of the system clock or of system
//! entropy are deterministic too. madsim schedules nothing here, and the trace of a pure protocol is
//! the same with and without that flag.
//!
//! madsim intercepts only calls to the C library. `rand` 0.8 makes the system call itself, so its
//! `thread_rng` stays random.

#[cfg(all(madsim, target_os = "linux"))]
mod private_overrides;

#[cfg(madsim)]
pub(crate) use madsim_runtime::{Follower, enter};
#[cfg(not(madsim))]
pub(crate) use plain::{Follower, enter};

#[cfg(madsim)]
mod madsim_runtime {
    use locklab_contract::time::Time;

    /// The maximum lag of the runtime's clock behind simulated time, in nanoseconds. Advancing it
    /// costs a tenth of an event, and only buggy code reads it.
    const FOLLOWS: u64 = 100_000_000;

    /// Keeps the runtime's clock in step with simulated time.
    pub(crate) struct Follower {
        clock: madsim::time::TimeHandle,
        /// The simulated time at which the clock was last advanced.
        now: Time,
    }

    impl Follower {
        /// Advances the runtime's clock to `at`, if it lags by at least `FOLLOWS`.
        #[inline]
        pub(crate) fn reach(&mut self, at: Time) {
            if at.0 - self.now.0 >= FOLLOWS {
                self.clock.advance(at.since(self.now));
                self.now = at;
            }
        }
    }

    /// Runs the function in a new runtime.
    pub(crate) fn enter<T>(run: impl FnOnce(Follower) -> T) -> T {
        // The seed is fixed, because a replay from a schedule does not know the run's seed.
        let runtime = madsim::runtime::Runtime::with_seed_and_config(0, madsim::Config::default());
        runtime.block_on(async move {
            let clock = madsim::time::TimeHandle::current();
            run(Follower { clock, now: Time::ZERO })
        })
    }
}

#[cfg(not(madsim))]
mod plain {
    use locklab_contract::time::Time;

    /// A stub: without madsim, there is no runtime clock to advance.
    pub(crate) struct Follower;

    impl Follower {
        pub(crate) fn reach(&mut self, _: Time) {}
    }

    /// Calls the function directly, without a runtime.
    pub(crate) fn enter<T>(run: impl FnOnce(Follower) -> T) -> T {
        run(Follower)
    }
}
