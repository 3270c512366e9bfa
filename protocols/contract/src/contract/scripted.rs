//! A test protocol whose servers are inert and report scripted state.

use crate::prelude::*;

/// A protocol whose servers report scripted owners.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub(crate) struct ScriptedServers {
    /// The owners of each lock; `None` while there is no account.
    pub(crate) owners: Option<BTreeMap<LockId, Vec<Owner>>>,
}

/// A node that does nothing.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(crate) struct Idle;

impl Node for Idle {
    type Message = Never;
    type Timer = Never;
    type Disk = ();

    fn step(&mut self, _: InputOf<Self>, _: &mut Effects<Self>) {}
}

impl Protocol for ScriptedServers {
    type Message = Never;
    type Server = Idle;
    type Client = Idle;

    fn name(&self) -> &'static str {
        "says"
    }

    fn server(&self, _: ServerId, (): &()) -> Idle {
        Idle
    }

    fn client(&self, _: ClientId, (): &()) -> Idle {
        Idle
    }

    fn has_account(&self, _: Servers<'_, Self>) -> bool {
        self.owners.is_some()
    }

    fn owners(&self, _: Servers<'_, Self>, lock: LockId) -> Vec<Owner> {
        let owners = self.owners.as_ref().expect("asked only while there is an account");
        owners.get(&lock).cloned().unwrap_or_default()
    }
}
