//! Turns a node's panic into the result of one run.
//!
//! A panic is a violation of `agreement` that needs no promise; see
//! [`ViolationCause::Panic`](crate::spec::ViolationCause::Panic).

use std::cell::Cell;
use std::fmt::Display;
use std::panic::{self, AssertUnwindSafe, PanicHookInfo};
use std::sync::Once;

/// Is called where a panic begins, before its stack unwinds.
pub type Witness = fn(&PanicHookInfo<'_>);

thread_local! {
    /// Set while this thread catches panics.
    static WITNESS: Cell<Option<Witness>> = const { Cell::new(None) };
    static LOCATION: Cell<Option<String>> = const { Cell::new(None) };
}

/// A caught panic.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Panic {
    message: String,
    location: Option<String>,
}

impl Panic {
    /// Describes it as the reason of a violation.
    pub fn reason(&self, node: impl Display) -> String {
        let place = self.location.as_ref().map(|it| format!(" at {it}")).unwrap_or_default();
        format!("a panic in {node}{place}: {}", self.message)
    }
}

/// Runs a node's code.
///
/// # Errors
///
/// Returns its panic without printing it, because a search can meet the same one thousands of times.
#[inline(always)]
pub fn catch<T>(code: impl FnOnce() -> T) -> Result<T, Box<Panic>> {
    catch_with(|_| {}, code)
}

/// Like [`catch`], for a host that learns only during a panic which node was running.
///
/// # Errors
///
/// Returns the panic.
#[inline(always)]
pub fn catch_with<T>(witness: Witness, code: impl FnOnce() -> T) -> Result<T, Box<Panic>> {
    static HOOK: Once = Once::new();
    HOOK.call_once(install_hook);
    let outer = WITNESS.replace(Some(witness));
    let result = panic::catch_unwind(AssertUnwindSafe(code));
    WITNESS.set(outer);
    result.map_err(|payload| describe(&*payload))
}

#[cold]
fn describe(payload: &dyn std::any::Any) -> Box<Panic> {
    let owned = payload.downcast_ref::<String>().map(String::as_str);
    let message = owned.or(payload.downcast_ref::<&str>().copied()).unwrap_or("(no message)");
    let message = Vec::from_iter(message.lines().map(str::trim)).join("; ");
    Box::new(Panic { message, location: LOCATION.take() })
}

fn install_hook() {
    let previous = panic::take_hook();
    panic::set_hook(Box::new(move |info| {
        let Some(witness) = WITNESS.get() else { return previous(info) };
        LOCATION.set(info.location().map(|at| format!("{}:{}", short(at.file()), at.line())));
        witness(info);
    }));
}

/// Begins the path of a dependency's file at its crate, so that it is the same on every machine.
fn short(path: &str) -> &str {
    let in_registry = path.split_once("/registry/src/").and_then(|(_, rest)| rest.split_once('/'));
    in_registry.map_or(path, |(_, rest)| rest)
}
