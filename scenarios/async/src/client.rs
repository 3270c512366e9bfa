//! The task that serves the host's requests by calling an [`AsyncLock`], as an adapter process does.

use super::wakeup::Wakeup;
use super::{AsyncLock, Context, Result};
use locklab_driver::line_protocol::{
    AdapterAnswer, AdapterDescription, AdapterEvent, AdapterLine, AdapterMessage, AdapterOperation,
    AdapterRequest, AdapterResult, ReleaseOutcome,
};
use locklab_sim::fault::{Call, Cancellation};
use locklab_sim::rng::SimRng;
use std::cell::RefCell;
use std::collections::BTreeMap;
use std::future::poll_fn;
use std::pin::{Pin, pin};
use std::rc::Rc;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::task::{Poll, Waker};

/// The connection between the host and one incarnation of a client.
#[derive(Clone, Debug)]
pub(super) struct Mailbox {
    state: Arc<Mutex<MailboxState>>,
    wakeup: Wakeup,
}

#[derive(Debug, Default)]
pub(super) struct MailboxState {
    request: Option<AdapterRequest>,
    task: Option<Waker>,
    pub(super) output: Vec<AdapterLine>,
    /// Lines for the story.
    pub(super) log: Vec<String>,
    /// The active `cancel` faults, by position in the plan.
    pub(super) cancellations: BTreeMap<usize, (Cancellation, SimRng)>,
    /// The faults that cancelled a call since the host last looked.
    pub(super) hits: Vec<usize>,
    /// Whether an acquire or a release is in progress.
    pub(super) is_calling: bool,
    /// The number of guards that the client holds.
    pub(super) guards: usize,
}

impl MailboxState {
    /// Schedules the client task.
    pub(super) fn wake(&self) {
        self.task.iter().for_each(Waker::wake_by_ref);
    }
}

impl Mailbox {
    pub(super) fn new(wakeup: Wakeup) -> Self {
        Self { state: Arc::default(), wakeup }
    }

    pub(super) fn state(&self) -> MutexGuard<'_, MailboxState> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(super) fn send(&self, request: AdapterRequest) {
        let mut state = self.state();
        state.is_calling = matches!(
            request.operation,
            AdapterOperation::Acquire { .. } | AdapterOperation::Release { .. }
        );
        state.request = Some(request);
        state.wake();
    }

    async fn next_request(&self) -> AdapterRequest {
        poll_fn(|context| {
            let mut state = self.state();
            state.task.get_or_insert_with(|| context.waker().clone());
            state.request.take().map_or(Poll::Pending, Poll::Ready)
        })
        .await
    }

    fn answer(&self, id: u64, result: AdapterResult, guards: usize) {
        let mut state = self.state();
        (state.is_calling, state.guards) = (false, guards);
        state.output.push(AdapterLine::Answer(AdapterAnswer { id, result }));
        self.wakeup.raise();
    }

    fn report_loss(&self, lock: &str) {
        let notice = AdapterMessage { event: AdapterEvent::Lost, lock: lock.to_owned() };
        self.state().output.push(AdapterLine::Notice(notice));
        self.wakeup.raise();
    }

    /// Adds a failed call to the story, and returns the error's text.
    fn log_failure(&self, call: &str, error: &dyn std::error::Error) -> Option<String> {
        self.state().log.push(format!("{call} failed: {error}"));
        Some(error.to_string())
    }

    /// Decides whether a call is cancelled at this point.
    fn cancels(&self, call: Call) -> bool {
        let mut state = self.state();
        let fault = state.cancellations.iter_mut().find_map(|(fault, (cancellation, rng))| {
            (cancellation.applies_to(call) && rng.percent(cancellation.percent)).then_some(*fault)
        });
        state.hits.extend(fault);
        fault.is_some()
    }

    /// Runs a call, unless a fault drops it at one of its await points.
    async fn cancellable<T>(
        &self,
        call: Call,
        future: impl Future<Output = Result<T>>,
    ) -> Result<T> {
        // A `select!` may drop a future that it never polled. For a release, that drops the guard.
        if call == Call::Release && self.cancels(call) {
            return Err("cancelled before it started".into());
        }
        let mut future = pin!(future);
        poll_fn(|context| match future.as_mut().poll(context) {
            Poll::Pending if self.cancels(call) => {
                Poll::Ready(Err("cancelled at an await point".into()))
            }
            poll => poll,
        })
        .await
    }
}

/// A guard, and the wait for its loss until that is reported.
struct Held<G> {
    guard: Rc<G>,
    loss: Option<Pin<Box<dyn Future<Output = ()>>>>,
}

/// The locks that a client holds, by name.
type HeldLocks<G> = RefCell<BTreeMap<String, Held<G>>>;

/// Runs one incarnation of a client.
pub(super) async fn run<L: AsyncLock>(context: Context, mailbox: Mailbox) {
    let init = mailbox.next_request().await;
    let lock = match L::connect(context).await {
        Ok(lock) => lock,
        Err(error) => {
            let why = format!("`connect` failed: {error}");
            return mailbox.answer(init.id, AdapterResult::Failed { why }, 0);
        }
    };
    mailbox.answer(init.id, AdapterResult::Ready(describe::<L>()), 0);
    let held = HeldLocks::default();
    let mut requests = pin!(Client { lock, held: &held, mailbox: &mailbox }.serve());
    poll_fn(|context| {
        let poll = requests.as_mut().poll(context);
        for (name, held) in held.borrow_mut().iter_mut() {
            if held.loss.take_if(|loss| loss.as_mut().poll(context).is_ready()).is_some() {
                mailbox.report_loss(name);
            }
        }
        poll
    })
    .await;
}

fn describe<L: AsyncLock>() -> AdapterDescription {
    AdapterDescription {
        name: L::NAME.to_owned(),
        leases: L::LEASES,
        tokens: L::TOKENS,
        renews: L::RENEWS,
        ..AdapterDescription::default()
    }
}

struct Client<'a, L: AsyncLock> {
    lock: L,
    held: &'a HeldLocks<L::Guard>,
    mailbox: &'a Mailbox,
}

impl<L: AsyncLock> Client<'_, L> {
    async fn serve(mut self) {
        loop {
            let AdapterRequest { id, operation } = self.mailbox.next_request().await;
            let result = match operation {
                AdapterOperation::Acquire { lock, .. } => self.acquire(lock).await,
                AdapterOperation::Check { lock } => self.check(&lock).await,
                AdapterOperation::Release { lock } => self.release(&lock).await,
                other => AdapterResult::Failed { why: format!("{other:?} is not supported") },
            };
            self.mailbox.answer(id, result, self.held.borrow().len());
        }
    }

    async fn acquire(&mut self, name: String) -> AdapterResult {
        let guard = match self.mailbox.cancellable(Call::Acquire, self.lock.acquire(&name)).await {
            Ok(Some(guard)) => Rc::new(guard),
            Ok(None) => return AdapterResult::Refused { definite: true, why: None },
            Err(error) => {
                let why = self.mailbox.log_failure("acquire", &*error);
                return AdapterResult::Refused { definite: false, why };
            }
        };
        let token = L::token(&guard);
        if token.is_some() != L::TOKENS {
            let why = format!("`token` returned {token:?}, but `TOKENS` is {}", L::TOKENS);
            return AdapterResult::Failed { why };
        }
        let watched = Rc::clone(&guard);
        let loss = Box::pin(async move { L::lost(&watched).await });
        self.held.borrow_mut().insert(name, Held { guard, loss: Some(loss) });
        AdapterResult::Granted { token, valid_ms: None }
    }

    async fn check(&mut self, name: &str) -> AdapterResult {
        let guard = self.held.borrow().get(name).map(|held| Rc::clone(&held.guard));
        let Some(guard) = guard else { return AdapterResult::Lost };
        match self.lock.check(&guard).await {
            Ok(true) => AdapterResult::Held,
            Ok(false) => AdapterResult::Lost,
            Err(error) => {
                AdapterResult::Unknown { why: self.mailbox.log_failure("check", &*error) }
            }
        }
    }

    async fn release(&mut self, name: &str) -> AdapterResult {
        let held = self.held.borrow_mut().remove(name);
        let guard = held.and_then(|Held { guard, loss }| {
            // The wait for the loss has the only other reference.
            drop(loss);
            Rc::into_inner(guard)
        });
        let result = match guard {
            Some(guard) => self.mailbox.cancellable(Call::Release, self.lock.release(guard)).await,
            None => Ok(false),
        };
        let (outcome, why) = match result {
            Ok(true) => (ReleaseOutcome::Done, None),
            Ok(false) => (ReleaseOutcome::Failed, None),
            Err(error) => (ReleaseOutcome::Unknown, self.mailbox.log_failure("release", &*error)),
        };
        AdapterResult::Released { outcome, why }
    }
}
