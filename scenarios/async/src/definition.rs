//! An [`AsyncLock`] with its type erased.

use super::AsyncLock;
use super::promises::default_promises;
use locklab_contract::contract::{Promise, Semantics};
use locklab_driver::declaration::Declaration;
use std::time::Duration;
#[cfg(madsim)]
use {super::Context, super::client::Mailbox, std::pin::Pin};

#[cfg(madsim)]
type LocalFuture<T> = Pin<Box<dyn Future<Output = T>>>;

/// An [`AsyncLock`] with its type erased, so that the host is compiled only once.
#[derive(Clone, Copy, Debug)]
pub struct Definition {
    /// Its name in reports.
    pub name: &'static str,
    /// The number of its servers.
    pub servers: usize,
    pub(super) declaration: Declaration,
    adjust_promises: fn(Vec<Promise>, Duration) -> Vec<Promise>,
    #[cfg(madsim)]
    pub(super) serve: fn(Context) -> LocalFuture<super::Result<()>>,
    #[cfg(madsim)]
    pub(super) client: fn(Context, Mailbox) -> LocalFuture<()>,
}

impl Definition {
    /// The definition of this lock.
    pub fn of<L: AsyncLock>() -> Self {
        const {
            assert!(L::SERVERS > 0, "an async lock needs at least one server");
            assert!(L::LEASES || !L::RENEWS, "a lock that renews must have leases");
        }
        Self {
            name: L::NAME,
            servers: L::SERVERS,
            declaration: Declaration {
                leases: L::LEASES,
                renews: L::RENEWS,
                tokens: L::TOKENS,
                notifies: L::NOTIFIES_LOSS,
                notifies_in_time: L::NOTIFIES_LOSS,
                durable: L::DURABLE,
                ..Declaration::default()
            },
            adjust_promises: L::promises,
            #[cfg(madsim)]
            serve: |context| Box::pin(L::serve(context)),
            #[cfg(madsim)]
            client: |context, mailbox| Box::pin(super::client::run::<L>(context, mailbox)),
        }
    }

    /// The semantics that it declares.
    pub fn semantics(&self) -> Semantics {
        let Declaration { leases, renews, tokens, .. } = self.declaration;
        Semantics { fenced: tokens, renews, keeps_until_released: !leases, ..Semantics::default() }
    }

    /// Its promises with this lease.
    pub fn promises(&self, lease: Duration) -> Vec<Promise> {
        (self.adjust_promises)(default_promises(self.declaration, lease), lease)
    }
}
