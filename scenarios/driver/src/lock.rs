//! A third-party lock, as monitors, faults and reports see it.
//!
//! Its servers and clients are processes, so it has no nodes to step. It does have a name, servers
//! and leaders, semantics and promises, so code that needs only those can treat it as a
//! [`Protocol`].

use locklab_contract::contract::{
    Effects, InputOf, Never, Node, Promise, Protocol, Role, Semantics, ServerStates, Servers,
};
use locklab_contract::id::{ClientId, LockId, Owner, ServerId};

/// A lock whose servers and clients are other people's programs.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct RealLock {
    /// Its name in reports.
    pub name: &'static str,
    /// The number of its server processes.
    pub servers: usize,
    /// Its semantics, as its adapter describes them.
    pub semantics: Semantics,
    /// The promises of its documentation.
    pub promises: Vec<Promise>,
}

/// A process of which only its role is known.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub struct RealServer {
    /// It leads, by its own word.
    pub leads: bool,
}

impl Node for RealServer {
    type Message = Never;
    type Timer = Never;
    type Disk = ();

    fn step(&mut self, _: InputOf<Self>, _: &mut Effects<Self>) {}
}

/// The servers of a run, as they are seen from outside.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct SeenServers(pub(super) Vec<RealServer>);

impl ServerStates<RealServer> for SeenServers {
    fn count(&self) -> usize {
        self.0.len()
    }

    fn state(&self, id: ServerId) -> Option<&RealServer> {
        self.0.get(id.index())
    }
}

impl Protocol for RealLock {
    type Message = Never;
    type Server = RealServer;
    type Client = RealServer;

    fn name(&self) -> &'static str {
        self.name
    }

    fn servers(&self) -> usize {
        self.servers
    }

    fn server(&self, _: ServerId, (): &()) -> RealServer {
        RealServer { leads: false }
    }

    fn client(&self, _: ClientId, (): &()) -> RealServer {
        RealServer { leads: false }
    }

    fn owners(&self, _: Servers<'_, Self>, _: LockId) -> Vec<Owner> {
        Vec::new()
    }

    /// Returns false: nobody asks them.
    fn has_account(&self, _: Servers<'_, Self>) -> bool {
        false
    }

    fn promises(&self) -> Vec<Promise> {
        self.promises.clone()
    }

    fn semantics(&self) -> Semantics {
        self.semantics
    }

    fn in_role(&self, role: Role, servers: Servers<'_, Self>) -> Vec<ServerId> {
        let Role::Leader = role;
        servers.live().filter(|(_, server)| server.leads).map(|(id, _)| id).collect()
    }
}
