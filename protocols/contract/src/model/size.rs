//! The size of checked systems.

/// The size of the checked systems. Unset numbers take their defaults.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct ModelSize {
    /// The number of servers, for protocols that can have several. In two-phase commit this
    /// includes the coordinator.
    pub servers: Option<usize>,
    /// The number of clients.
    pub clients: Option<usize>,
}

impl ModelSize {
    /// Returns the number of clients; the default is two.
    pub fn clients(self) -> usize {
        self.clients.unwrap_or(2)
    }

    /// Returns the number of servers of a multi-server protocol; the default is three.
    pub fn several_servers(self) -> usize {
        self.servers.unwrap_or(3)
    }

    /// Returns true if single-server protocols are checked at this size.
    pub fn has_one_server(self) -> bool {
        self.servers.is_none_or(|servers| servers == 1)
    }

    /// Returns true if multi-server protocols are checked at this size.
    pub fn has_several_servers(self) -> bool {
        self.servers != Some(1)
    }
}
