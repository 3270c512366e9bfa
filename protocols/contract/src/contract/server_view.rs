//! A type-erased view of a running lock's servers.

use super::facts::Facts;
use super::mode::Mode;
use super::protocol::{AgreementResult, Protocol, Role, Semantics, Servers};
use crate::id::{ClientId, LockId, Owner, ServerId};
use std::time::Duration;

/// The results of a [`Protocol`]'s queries on the current server states. Ownership tracking and
/// monitors use this trait so that they are compiled only once. It is implemented for
/// `(&protocol, servers)`.
pub trait ServerView {
    /// See [`Protocol::servers`].
    fn servers(&self) -> usize;

    /// See [`Protocol::semantics`].
    fn semantics(&self) -> Semantics;

    /// See [`Protocol::has_account`].
    fn has_account(&self) -> bool;

    /// See [`Protocol::owners`].
    fn owners(&self, lock: LockId) -> Vec<Owner>;

    /// See [`Protocol::mode`].
    fn mode(&self, lock: LockId, owner: Owner) -> Mode;

    /// See [`Protocol::agreement`].
    fn agreement(&self, stepped: ServerId, facts: &mut Facts) -> AgreementResult;

    /// See [`Protocol::in_role`].
    fn in_role(&self, role: Role) -> Vec<ServerId>;

    /// See [`Protocol::sessions`].
    fn sessions(&self) -> Vec<(ClientId, u64)>;

    /// See [`Protocol::configured_lease`].
    fn configured_lease(&self) -> Option<Duration> {
        None
    }
}

impl<P: Protocol> ServerView for (&P, Servers<'_, P>) {
    fn servers(&self) -> usize {
        self.0.servers()
    }

    fn semantics(&self) -> Semantics {
        self.0.semantics()
    }

    fn has_account(&self) -> bool {
        self.0.has_account(self.1)
    }

    fn owners(&self, lock: LockId) -> Vec<Owner> {
        self.0.owners(self.1, lock)
    }

    fn mode(&self, lock: LockId, owner: Owner) -> Mode {
        self.0.mode(self.1, lock, owner)
    }

    fn agreement(&self, stepped: ServerId, facts: &mut Facts) -> AgreementResult {
        self.0.agreement(self.1, stepped, facts)
    }

    fn in_role(&self, role: Role) -> Vec<ServerId> {
        self.0.in_role(role, self.1)
    }

    fn sessions(&self) -> Vec<(ClientId, u64)> {
        self.0.sessions(self.1)
    }

    fn configured_lease(&self) -> Option<Duration> {
        self.0.configured_lease()
    }
}
