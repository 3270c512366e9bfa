//! The size of checked systems.

/// The size of the checked systems, with the usual number where none is given.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct ModelSize {
    /// The number of servers, for the protocols that may have several: the replicated log, the
    /// quorum, two-phase commit (its coordinator included).
    pub servers: Option<usize>,
    /// The number of clients.
    pub clients: Option<usize>,
}

impl ModelSize {
    /// Returns the number of clients: two, if it is not given.
    pub fn clients(self) -> usize {
        self.clients.unwrap_or(2)
    }

    /// Returns the number of servers of a protocol that may have several: three, if it is not
    /// given.
    pub fn several_servers(self) -> usize {
        self.servers.unwrap_or(3)
    }

    /// Returns true if a protocol that has one server, and never several, is checked in this size.
    pub fn has_one_server(self) -> bool {
        self.servers.is_none_or(|servers| servers == 1)
    }

    /// Returns true if a protocol that needs several servers is checked in this size.
    pub fn has_several_servers(self) -> bool {
        self.servers != Some(1)
    }
}
