//! The replicated table of leases.

use lease_service::wire::{Operation, Outcome};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::fmt;
use std::time::{Duration, Instant};

/// An entry of the log.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Command {
    operation: Operation,
    /// The version of the lease that had run out on the proposer's clock. Replicas must not
    /// consult their own clocks, because they would disagree.
    expired: Option<u64>,
}

impl fmt::Display for Command {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{self:?}")
    }
}

#[derive(Clone, Serialize, Deserialize)]
struct Lease {
    owner: u64,
    token: u64,
    /// Changes with each renewal, which therefore defeats an expiry that is proposed concurrently.
    version: u64,
    length: Duration,
    /// When this replica learnt of this version. That is after the client asked for it, so any
    /// replica that becomes the leader may count from here.
    #[serde(skip, default = "Instant::now")]
    seen: Instant,
}

#[derive(Clone, Default, Serialize, Deserialize)]
pub struct Table {
    leases: BTreeMap<String, Lease>,
    /// The source of tokens and versions.
    counter: u64,
}

impl Table {
    pub fn propose(&self, operation: Operation) -> Command {
        let lease = match &operation {
            Operation::Acquire { name, .. } => self.leases.get(name),
            Operation::Renew { .. } | Operation::Release { .. } => None,
        };
        let expired = lease.filter(|it| it.seen.elapsed() > it.length).map(|it| it.version);
        Command { operation, expired }
    }

    pub fn apply(&mut self, command: Command) -> Outcome {
        self.counter += 1;
        match command.operation {
            Operation::Acquire { name, owner, lease: length } => {
                if self.leases.get(&name).is_none_or(|it| Some(it.version) == command.expired) {
                    let (token, seen) = (self.counter, Instant::now());
                    let lease = Lease { owner, token, version: token, length, seen };
                    self.leases.insert(name.clone(), lease);
                }
                self.renew(&name, owner)
            }
            Operation::Renew { name, owner } => self.renew(&name, owner),
            Operation::Release { name, owner } => {
                self.leases.get(&name).filter(|it| it.owner == owner)?;
                self.leases.remove(&name).map(|it| it.token)
            }
        }
    }

    fn renew(&mut self, name: &str, owner: u64) -> Outcome {
        let lease = self.leases.get_mut(name).filter(|it| it.owner == owner)?;
        lease.version = self.counter;
        lease.seen = Instant::now();
        Some(lease.token)
    }
}
