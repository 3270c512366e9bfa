//! The sequential lock against which a history is checked.

use crate::recorded::RecordedHistory;
use locklab_contract::contract::{Mode, Sharing};
use locklab_core::spec::linearizable::{
    LockAction, LockSemantics, MutexSemantics, OperationOutcome,
};
use std::fmt;

/// A lock model, and why it was applied. It displays as a sentence for the user.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct LockModel {
    /// The model.
    pub semantics: LockSemantics,
    /// The evidence from which it was inferred, or `None` if the user chose it.
    pub inferred_from: Option<&'static str>,
}

impl LockModel {
    pub(crate) fn chosen(semantics: LockSemantics) -> Self {
        Self { semantics, inferred_from: None }
    }

    pub(crate) fn infer(history: &RecordedHistory) -> Self {
        let is_shared = |action: LockAction, _| action.mode() != Mode::Exclusive;
        let has_token = |_, outcome| matches!(outcome, OperationOutcome::Ok(Some(_)));
        let (semantics, evidence) = if history.has_evidence(is_shared) {
            (MutexSemantics::READ_WRITE, "some acquires are shared")
        } else if history.has_evidence(has_token) {
            (MutexSemantics::FENCED, "grants carry tokens")
        } else {
            (MutexSemantics::PLAIN, "there are no tokens or readers")
        };
        Self { semantics: semantics.into(), inferred_from: Some(evidence) }
    }

    /// Returns the name that parses as this model.
    pub fn name(self) -> String {
        let reentrant = |fenced| if fenced { "reentrant-fenced-mutex" } else { "reentrant-mutex" };
        let name = match self.semantics {
            LockSemantics::Unowned => "mutex",
            LockSemantics::Reentrant { times: u32::MAX, fenced } => reentrant(fenced),
            LockSemantics::Reentrant { times, fenced } => {
                return format!("{}:{times}", reentrant(fenced));
            }
            LockSemantics::Semaphore { permits }
            | LockSemantics::Mutex(MutexSemantics { sharing: Sharing::Permits(permits), .. }) => {
                return format!("semaphore:{permits}");
            }
            LockSemantics::Mutex(mutex) => match mutex.sharing {
                Sharing::Modes if mutex.converts => "upgradable-read-write-lock",
                Sharing::Modes if mutex.reentrant => "reentrant-read-write-lock",
                Sharing::Modes => "read-write-lock",
                _ if mutex.reentrant => reentrant(mutex.fenced),
                _ if mutex.fenced => "fenced-mutex",
                _ => "owner-aware-mutex",
            },
        };
        name.to_owned()
    }
}

impl fmt::Display for LockModel {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.name())?;
        match self.inferred_from {
            Some(evidence) => write!(f, ", because {evidence} (set another with --as)"),
            None => Ok(()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_parse_as_their_models() {
        for name in [
            "mutex",
            "owner-aware-mutex",
            "fenced-mutex",
            "reentrant-mutex",
            "reentrant-fenced-mutex:2",
            "semaphore:3",
            "read-write-lock",
            "reentrant-read-write-lock",
            "upgradable-read-write-lock",
        ] {
            assert_eq!(LockModel::chosen(name.parse().expect(name)).name(), name);
        }
    }
}
