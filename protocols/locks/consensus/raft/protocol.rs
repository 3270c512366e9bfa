//! How the hosts create and inspect the nodes of the lock.

use super::lock_table::Operation;
use super::message::RaftMessage;
use super::service::SessionRules;
use super::{
    Raft, RaftClient, RaftClientTimer, RaftDisk, RaftServer, agreement, refinement, unfinished,
};
use locklab_contract::contract::specification::Specification;
use locklab_contract::contract::{
    AgreementResult, Facts, Mode, Promise, Promises as _, Protocol, Role, Semantics, Servers, Side,
};
use locklab_contract::id::{ClientId, LockId, Owner, ServerId};

impl Protocol for Raft {
    type Message = RaftMessage;
    type Server = RaftServer;
    type Client = RaftClient;

    fn name(&self) -> &'static str {
        self.settings.service.rules().name
    }

    fn servers(&self) -> usize {
        self.servers
    }

    fn server(&self, id: ServerId, disk: &RaftDisk) -> RaftServer {
        let all_servers = (0..self.servers).map(ServerId::at).collect();
        RaftServer::new(id, all_servers, self.settings, disk)
    }

    fn aged_disk(&self, _: ServerId) -> RaftDisk {
        RaftDisk::aged((0..self.servers).map(ServerId::at).collect())
    }

    fn client(&self, id: ClientId, (): &()) -> RaftClient {
        RaftClient::new(id, self.servers, self.settings)
    }

    fn settings_ignored_by(&self, side: Side) -> Vec<&'static str> {
        if side == Side::Client {
            return Vec::new();
        }
        let mut keys = vec!["read_timeout_percent", "token"];
        // A server compares its own lease with the interval between checkpoints.
        if self.settings.client_sets_lease && self.settings.checkpoint_every.is_none() {
            keys.extend(["lease", "max_session"]);
        }
        keys
    }

    fn specification(&self) -> Option<Specification> {
        Some(refinement::specification(&self.settings))
    }

    fn has_account(&self, servers: Servers<'_, Self>) -> bool {
        self.leader(servers).is_some()
    }

    /// Returns the owner in the leader's lock table, and in the tables of the servers that have
    /// applied as much, which must not differ.
    fn owners(&self, servers: Servers<'_, Self>, lock: LockId) -> Vec<Owner> {
        let Some(leader) = self.leader(servers) else {
            return Vec::new();
        };
        let applied = leader.last_applied();
        let level = servers.live().filter(|(_, server)| server.last_applied() == applied);
        let mut owners: Vec<Owner> = Vec::new();
        for (_, server) in level {
            let mut add = |owner| {
                if let Err(place) = owners.binary_search(&owner) {
                    owners.insert(place, owner);
                }
            };
            server.table().owner(lock).into_iter().for_each(&mut add);
            if server.table().has_readers() {
                server.table().readers(lock).for_each(|(owner, _)| add(owner));
            }
        }
        owners
    }

    fn mode(&self, servers: Servers<'_, Self>, lock: LockId, owner: Owner) -> Mode {
        let writer = self.leader(servers).and_then(|leader| leader.table().owner(lock));
        if writer == Some(owner) { Mode::Exclusive } else { Mode::READ }
    }

    fn promises(&self) -> Vec<Promise> {
        let promises = self.settings.promises(self.servers);
        let settings = &self.settings;
        // A lock delay keeps a lock free on purpose, and a blocking query can sleep through a release.
        let waits_by_design = !settings.lock_delay.is_zero() || settings.blocking_queries;
        match waits_by_design {
            true => promises,
            false => promises.and_never_wasted(&settings.stays_connected()),
        }
    }

    fn agreement(
        &self,
        servers: Servers<'_, Self>,
        stepped: ServerId,
        facts: &mut Facts,
    ) -> AgreementResult {
        agreement::look(servers, stepped, facts)
    }

    fn unfinished_work(&self, all: Servers<'_, Self>, clients: &[&RaftClient]) -> Option<String> {
        unfinished::work(self, all, clients)
    }

    fn is_call_timeout(&self, timer: &RaftClientTimer) -> bool {
        matches!(timer, RaftClientTimer::GiveUp(_))
    }

    fn semantics(&self) -> Semantics {
        let SessionRules { reentrant, sharing, grant_renews, .. } = *self.settings.service.rules();
        let usual = Semantics { lease_precedes_grant: !grant_renews, ..Semantics::default() };
        let fenced = self.settings.token;
        Semantics { reentrant, fenced, renews: true, confirms: true, sharing, ..usual }
    }

    fn takes_sets(&self) -> bool {
        self.settings.service.rules().sets
    }

    fn in_role(&self, role: Role, servers: Servers<'_, Self>) -> Vec<ServerId> {
        let Role::Leader = role;
        servers.live().filter(|(_, server)| server.is_leader()).map(|(id, _)| id).collect()
    }

    /// Returns the sessions in the leader's lock table.
    fn sessions(&self, servers: Servers<'_, Self>) -> Vec<(ClientId, u64)> {
        let sessions =
            self.leader(servers).into_iter().flat_map(|leader| leader.table().sessions());
        sessions.map(|(id, session)| (session.owner.client, id.0)).collect()
    }

    fn is_renewal(&self, message: &RaftMessage) -> bool {
        matches!(message, RaftMessage::Propose(Operation::KeepAlive { .. }))
    }

    fn is_heartbeat(&self, message: &RaftMessage) -> bool {
        matches!(message, RaftMessage::AppendEntries(append) if append.entries.is_empty())
    }
}

impl Raft {
    /// Returns the leader whose lock table counts, if it is sure to know everything that was
    /// acknowledged: it has committed an entry of its own term, and a majority of the voters is up
    /// and in no later term, so that no other server can have been elected after it. Another leader
    /// of an older term may still believe that it leads, but commits nothing.
    pub(super) fn leader<'a>(&self, servers: Servers<'a, Self>) -> Option<&'a RaftServer> {
        let leaders = servers.live().map(|(_, server)| server).filter(|server| server.is_leader());
        let newest = leaders.max_by_key(|leader| leader.current_term())?;
        let term = newest.current_term();
        let voters = newest.configuration();
        let up = voters.iter().filter_map(|voter| servers.get(*voter));
        let with_it = up.filter(|server| server.current_term() <= term).count();
        (newest.knows_what_is_committed() && 2 * with_it > voters.len()).then_some(newest)
    }
}
