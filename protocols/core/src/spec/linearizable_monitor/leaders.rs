//! Detects gaps in the lease reports of a server.
//!
//! In a replicated log only the leader reports, and followers apply the same changes silently. What
//! a re-elected leader reported in an earlier term therefore says nothing about its present state.
//!
//! Asking for the leaders is too slow for every step. It is not needed while a single server has
//! reported, nor for a server that reports without leading.

use super::super::table::Table;
use locklab_contract::id::{NodeId, ServerId};

/// The role of a server at its last step.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
enum Standing {
    #[default]
    Unknown,
    NeverLed,
    Leads,
    Deposed,
    /// It has reported although it never led, so its reports have no gaps.
    Independent,
}

/// The roles of the servers that report leases.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
pub(super) struct Leaders {
    first_reporter: Option<ServerId>,
    several_report: bool,
    standings: Table<Standing>,
}

impl Leaders {
    /// Records that a node has reported a lease.
    pub(super) fn reported(&mut self, node: NodeId) {
        let NodeId::Server(server) = node else { return };
        self.several_report |= *self.first_reporter.get_or_insert(server) != server;
        let standing = self.standings.at(server.index());
        if *standing == Standing::NeverLed {
            *standing = Standing::Independent;
        }
    }

    /// Returns true if a server has become a leader in the step that it has just taken.
    pub(super) fn takes_office(&mut self, server: ServerId, leads: impl FnOnce() -> bool) -> bool {
        if !self.several_report {
            return false;
        }
        let standing = self.standings.at(server.index());
        let before = *standing;
        *standing = match before {
            Standing::Independent => return false,
            _ if leads() => Standing::Leads,
            Standing::Unknown | Standing::NeverLed => Standing::NeverLed,
            Standing::Leads | Standing::Deposed => Standing::Deposed,
        };
        *standing == Standing::Leads && before != Standing::Leads
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_term_begins_once_and_a_server_that_never_leads_is_not_asked() {
        let mut leaders = Leaders::default();
        leaders.reported(ServerId(1).into());
        assert!(!leaders.takes_office(ServerId(1), || unreachable!("it is the only reporter")));
        leaders.reported(ServerId(2).into());
        let steps = [true, true, false, true].map(|it| leaders.takes_office(ServerId(1), || it));
        assert_eq!(steps, [true, false, false, true]);
        assert!(!leaders.takes_office(ServerId(2), || false));
        leaders.reported(ServerId(2).into());
        assert!(!leaders.takes_office(ServerId(2), || unreachable!("it is independent")));
    }
}
