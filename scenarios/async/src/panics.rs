//! Catches a panic in the code under test, with its node and source location.
//!
//! madsim passes a task's panic on to the caller of `block_on`, but only a panic hook sees where it
//! happened. The hook also keeps a search from printing the same panic thousands of times.

use madsim::task::NodeId;
use std::any::Any;
use std::cell::{Cell, RefCell};
use std::panic::{self, AssertUnwindSafe, PanicHookInfo};
use std::sync::Once;

thread_local! {
    static IS_CATCHING: Cell<bool> = const { Cell::new(false) };
    static ORIGIN: RefCell<Origin> = RefCell::default();
}

/// Where a panic happened, as far as that is known.
#[derive(Debug, Default)]
pub(super) struct Origin {
    pub(super) node: Option<NodeId>,
    pub(super) location: Option<String>,
}

/// A caught panic.
pub(super) struct Panic {
    pub(super) payload: Box<dyn Any + Send>,
    pub(super) origin: Origin,
}

impl Panic {
    pub(super) fn message(&self) -> &str {
        let owned = self.payload.downcast_ref::<String>().map(String::as_str);
        owned.or(self.payload.downcast_ref::<&str>().copied()).unwrap_or("(no message)")
    }
}

/// Calls a function that runs madsim tasks.
pub(super) fn catch(run_tasks: impl FnOnce()) -> Result<(), Panic> {
    static HOOK: Once = Once::new();
    HOOK.call_once(|| {
        let previous = panic::take_hook();
        panic::set_hook(Box::new(move |info| match IS_CATCHING.get() {
            true => ORIGIN.set(origin_of(info)),
            false => previous(info),
        }));
    });
    IS_CATCHING.set(true);
    let result = panic::catch_unwind(AssertUnwindSafe(run_tasks));
    IS_CATCHING.set(false);
    result.map_err(|payload| Panic { payload, origin: ORIGIN.take() })
}

fn origin_of(info: &PanicHookInfo<'_>) -> Origin {
    // Asking for the node outside a task would abort, and only madsim's own code runs there.
    let is_in_task = info.location().is_some_and(|location| !location.file().contains("/src/sim/"))
        && madsim::runtime::Handle::try_current().is_ok();
    Origin {
        node: is_in_task.then(madsim::plugin::node),
        location: info.location().map(|at| format!("{}:{}", at.file(), at.line())),
    }
}
