//! What the experiments on a run test, and what they have shown.

use super::{Call, History, Record};
use locklab_contract::time::Time;

/// What a violation is blamed on.
#[derive(Clone, Copy, Debug)]
pub(in super::super) struct Suspect {
    /// The position of the session.
    pub(in super::super) session: usize,
    /// The position of its call, or `None` for the requests that its library sends by itself.
    pub(in super::super) call: Option<usize>,
    /// The requests that arrived before this time are not blamed.
    pub(in super::super) since: Time,
}

/// The results of the attempts that followed a run, at growing intervals.
#[derive(Clone, Copy, Debug)]
pub(in super::super) struct Aftermath {
    /// The last that failed.
    pub(in super::super) failed: Time,
    pub(in super::super) succeeded: Option<Time>,
}

impl Suspect {
    pub(in super::super) fn is_same_call(&self, other: &Self) -> bool {
        (self.session, self.call) == (other.session, other.call)
    }
}

impl History {
    /// Returns `None` if the harm is known to occur without this call.
    pub(in super::super) fn suspect(
        &self,
        record: &Record,
        call: Option<&Call>,
        since: Time,
    ) -> Option<Suspect> {
        let session = self.records.iter().position(|it| std::ptr::eq(it, record))?;
        let call = call.and_then(|call| record.calls.iter().position(|it| std::ptr::eq(it, call)));
        let suspect = Suspect { session, call, since };
        self.acquitted.iter().all(|it| !it.is_same_call(&suspect)).then_some(suspect)
    }
}
