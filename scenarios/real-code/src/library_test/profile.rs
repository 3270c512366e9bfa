//! What is known about the library under test.

use crate::line_protocol::AdapterDescription;
use crate::line_protocol::v2::Features;
use locklab_host::declaration::{Declaration, LockClass};

/// The number of clients that contend for an exclusive lock: one holder and two waiters.
const CONTENDERS: usize = 3;

/// An adapter's declaration, and what was observed while it warmed up.
#[derive(Clone, Debug, Default)]
pub(super) struct Profile {
    pub(super) description: AdapterDescription,
    pub(super) features: Features,
    pub(super) servers: usize,
    /// True if a release is one request per server. An error is then certainly the library's, and
    /// not that of a query which the adapter makes first.
    pub(super) releases_in_one_request: bool,
    /// True if a holder can hold two different locks.
    pub(super) holds_two_locks: bool,
    /// True if an ordinary release causes a `lost` event, which then says nothing about the lock.
    pub(super) notifies_on_release: bool,
}

impl Profile {
    pub(super) fn declaration(&self) -> Declaration {
        self.features.declaration(&self.description)
    }

    pub(super) fn class(&self) -> LockClass {
        self.declaration().class()
    }

    /// The number of writers that may hold the lock at once.
    pub(super) fn permits(&self) -> usize {
        self.features.permits.max(1) as usize
    }

    /// The number of clients that cases may use.
    pub(super) fn contenders(&self) -> usize {
        CONTENDERS + self.permits() - 1
    }

    /// The contenders, followed by one auditor for each permit.
    pub(super) fn clients(&self) -> usize {
        self.contenders() + self.permits()
    }

    /// The declaration in words.
    pub(super) fn describe(&self) -> Vec<String> {
        let class = match self.class() {
            LockClass::FixedLease => "fixed lease",
            LockClass::RenewedLease => "renewed lease",
            LockClass::Connection => "bound to a connection",
        };
        let features = self.features;
        let flags = [
            (true, class),
            (features.notifies, "loss notification"),
            (self.description.tokens, "tokens"),
            (self.description.reentrant, "reentrant"),
            (features.fair, "fair"),
            (features.modes, "read and write modes"),
            (features.permits > 1, "permits"),
            (features.extends, "explicit extension"),
            (features.cancels, "cancellation"),
            (features.concurrent, "concurrent calls"),
            (features.shared_objects, "shared lock objects"),
        ];
        flags.iter().filter(|(is_set, _)| *is_set).map(|(_, name)| (*name).to_owned()).collect()
    }
}
