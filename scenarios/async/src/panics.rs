//! Finds out why madsim's tasks unwound.
//!
//! madsim passes a task's panic on to the caller of `block_on`, but its node is known only while
//! the panic begins.

use super::wakeup::BusyLoop;
use locklab_core::panics::{Panic, catch_with};
use madsim::task::NodeId;
use std::cell::Cell;
use std::panic::PanicHookInfo;

thread_local! {
    static ORIGIN: Cell<Origin> = const { Cell::new(Origin::Unknown) };
}

/// Where a panic began.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Origin {
    Node(NodeId),
    /// The watchdog found a [`BusyLoop`].
    Watchdog,
    Unknown,
}

/// Calls a function that runs madsim tasks.
pub(super) fn catch(run_tasks: impl FnOnce()) -> Result<(), (Origin, Box<Panic>)> {
    ORIGIN.set(Origin::Unknown);
    catch_with(|info| ORIGIN.set(origin_of(info)), run_tasks).map_err(|it| (ORIGIN.get(), it))
}

fn origin_of(info: &PanicHookInfo<'_>) -> Origin {
    if info.payload().is::<BusyLoop>() {
        return Origin::Watchdog;
    }
    // Asking for the node outside a task would abort, and only madsim's own code runs there.
    let is_in_task = info.location().is_some_and(|location| !location.file().contains("/src/sim/"))
        && madsim::runtime::Handle::try_current().is_ok();
    if is_in_task { Origin::Node(madsim::plugin::node()) } else { Origin::Unknown }
}
