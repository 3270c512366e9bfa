//! Returns control from the madsim runtime to the host, at a deadline or when a node has output.

use madsim::runtime::Runtime;
use madsim::time::{TimeHandle, sleep};
use std::collections::BTreeSet;
use std::future::poll_fn;
use std::pin::Pin;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::task::{Context, Poll, Wake, Waker};
use std::time::{Duration, Instant};

/// How often the watchdog looks for tasks that never wait, in simulated time.
const WATCHDOG_INTERVAL: Duration = Duration::from_secs(1);

/// The panic payload with which the watchdog leaves the runtime.
pub(super) struct BusyLoop;

/// Shared by the host and the tasks that report to it.
#[derive(Clone, Debug, Default)]
pub(super) struct Wakeup(Arc<Shared>);

#[derive(Debug, Default)]
struct Shared(Mutex<State>);

#[derive(Debug, Default)]
struct State {
    is_raised: bool,
    host: Option<Waker>,
    /// When the host's wait ended, if it has.
    due_since: Option<Duration>,
    /// The deadlines that have a timer. madsim cannot cancel one, so later waits reuse it.
    timers: BTreeSet<Instant>,
}

impl Shared {
    fn state(&self) -> MutexGuard<'_, State> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Wake for Shared {
    fn wake(self: Arc<Self>) {
        self.state().host.take().into_iter().for_each(Waker::wake);
    }
}

impl Wakeup {
    fn state(&self) -> MutexGuard<'_, State> {
        self.0.state()
    }

    /// Ends the current or next wait.
    pub(super) fn raise(&self) {
        let mut state = self.state();
        state.is_raised = true;
        state.host.take().into_iter().for_each(Waker::wake);
    }

    /// Runs the nodes until `deadline` or a [`raise`](Self::raise), and then until no task is ready.
    pub(super) fn wait(&self, runtime: &Runtime, time: &TimeHandle, deadline: Instant) {
        self.arm(time, deadline);
        runtime.block_on(poll_fn(|context| {
            let mut state = self.state();
            if state.is_raised || time.now_instant() >= deadline {
                state.due_since = Some(time.elapsed());
                return Poll::Ready(());
            }
            state.host = Some(context.waker().clone());
            Poll::Pending
        }));
        let mut state = self.state();
        (state.is_raised, state.host, state.due_since) = (false, None, None);
    }

    /// Wakes the host at `deadline`.
    fn arm(&self, time: &TimeHandle, deadline: Instant) {
        let (mut state, now) = (self.state(), time.now_instant());
        while state.timers.first().is_some_and(|timer| *timer <= now) {
            state.timers.pop_first();
        }
        if state.timers.insert(deadline) {
            // madsim rounds a new timer up to a millisecond, but not one that is reset.
            let mut timer = time.sleep_until(deadline);
            Pin::new(&mut timer).reset(deadline);
            let waker = Waker::from(Arc::clone(&self.0));
            let _elapsed = Pin::new(&mut timer).poll(&mut Context::from_waker(&waker));
        }
    }

    /// Unwinds with [`BusyLoop`] if tasks stay ready long after a wait has ended. madsim returns
    /// from `block_on` only when no task is ready, so the run would never finish.
    pub(super) async fn watchdog(self, time: TimeHandle) {
        loop {
            sleep(WATCHDOG_INTERVAL).await;
            let due_since = self.state().due_since;
            if due_since.is_some_and(|since| time.elapsed() > since + WATCHDOG_INTERVAL) {
                std::panic::panic_any(BusyLoop);
            }
        }
    }
}
