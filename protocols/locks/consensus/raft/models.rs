//! Model configurations of the replicated log, with three servers.
//!
//! Terms, entries, broadcasts and late messages are unbounded, so a search limits each server's
//! progress ([`RaftSize`]). It starts in an interesting state: after the first leader is elected
//! and the clients have sessions, or at the start of figure 8 of the paper.
//!
//! The network may lose or delay any message. Each link holds one message, and the next one
//! displaces it as if it were lost. Messages on one link are therefore never reordered, but
//! everything else may happen.

mod elections;
mod extensions;
mod faults;
mod lost_disk;
mod script;

pub use elections::{RaftReach, elections};
pub use extensions::{hand_over, reconfiguration, snapshots};
pub use faults::every_fault;
pub(crate) use faults::service_with_faults;
pub(super) use lost_disk::lost_disk;

use crate::raft::{self, Raft, RaftClientTimer, RaftTimer};
use locklab_contract::contract::{Fencing, Guarantee, Servers};
use locklab_contract::goal::Goal;
use locklab_contract::id::{NodeId, ServerId};
use locklab_contract::model::{
    Bounds, CrashingNodes, Landmark, ModelConfig, ModelSize, StateConstraint,
};
use locklab_contract::system::{SystemTimer, TimerOf};
use script::{Script, server};
use std::sync::Arc;

/// The limits of a search: how far servers and clients of the replicated log go.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct RaftSize {
    /// The number of servers.
    pub servers: usize,
    /// The number of clients.
    pub clients: usize,
    /// The last term.
    pub terms: u64,
    /// The maximum number of entries of a log, those of the prelude not counted.
    pub entries: u64,
    /// The maximum number of broadcasts of a leader, those of the prelude not counted.
    pub rounds: u64,
    /// The servers that stand for election, by number; the others only vote.
    pub candidates: &'static [u32],
    /// The number of crashes.
    pub crashes: u8,
    /// The nodes that crash: servers, each of which loses what was not synced, or clients.
    pub crashing: CrashingNodes,
    /// The number of sessions that end with the lock that they hold.
    pub expiries: u8,
    /// The number of times that a timer of a server fires and only sends: a server campaigns, a
    /// leader sends heartbeats. `u8::MAX` for no limit.
    pub server_timers: u8,
    /// The number of times that clients repeat requests.
    pub retries: u8,
}

impl Default for RaftSize {
    fn default() -> Self {
        Self {
            servers: 3,
            clients: 2,
            terms: 3,
            entries: 4,
            rounds: 4,
            candidates: &[1, 2, 3],
            crashes: 1,
            crashing: CrashingNodes::Servers,
            expiries: 1,
            server_timers: 2,
            retries: 0,
        }
    }
}

impl RaftSize {
    /// Returns the state constraint of a search. `before` is the last entry, and the number of
    /// broadcasts of the first leader, at its beginning.
    fn constraint(self, before: (u64, u64)) -> StateConstraint<Raft> {
        let Self { terms, entries, rounds, candidates, .. } = self;
        let within = move |id: ServerId, server: &raft::RaftServer| {
            let begun = if server.current_term().0 == 1 { before.1 } else { 0 };
            let round = match server.state() {
                raft::State::Leader(leader) => leader.round(),
                _ => 0,
            };
            server.current_term().0 <= terms
                && server.log().last().index.0 <= before.0 + entries
                && round <= begun + rounds
                && (candidates.contains(&id.0)
                    || matches!(
                        server.state(),
                        raft::State::Follower { .. } | raft::State::Leader(_)
                    ))
        };
        let names: Vec<String> = candidates.iter().map(|id| format!("s{id}")).collect();
        let about = format!(
            "terms up to {terms}, {entries} new log entries, {rounds} new broadcasts per leader, \
             candidates {}, no quorum checks and no client-side session timeouts",
            names.join(" and ")
        );
        // A leader that steps down, and a client that gives up its session, do nothing that a
        // process that crashes or pauses does not do.
        let fires = |timer: &TimerOf<Raft>| {
            !matches!(
                timer,
                SystemTimer::Server(RaftTimer::CheckQuorum)
                    | SystemTimer::Client(RaftClientTimer::Validity(_))
            )
        };
        StateConstraint { about, within: Arc::new(within), fires: Arc::new(fires) }
    }

    fn protocol(self) -> Raft {
        let usual = raft::RaftSettings::default();
        let settings = raft::RaftSettings { snapshot_every: u64::MAX, append_limit: 1, ..usual };
        Raft { servers: self.servers, settings }
    }

    fn bounds(self, acquires: u8) -> Bounds {
        Bounds {
            acquires,
            retries: self.retries,
            server_timers: self.server_timers,
            expiries: self.expiries,
            crashes: self.crashes,
            crashing: self.crashing,
            power_failures: match self.crashing {
                // Clients have nothing on disk.
                CrashingNodes::Clients => 0,
                CrashingNodes::All | CrashingNodes::Servers => self.crashes,
            },
            in_order: true,
            link_room: 1,
            prompt: true,
            ..Bounds::default()
        }
    }
}

/// Returns the configurations of the replicated log that are checked at this size.
pub(crate) fn raft_configs(size: ModelSize) -> Vec<ModelConfig<Raft>> {
    if !size.has_several_servers() {
        return Vec::new();
    }
    let (servers, clients) = (size.several_servers(), size.clients());
    let one_term = RaftReach { terms: 1, entries: 1, rounds: 1, candidates: servers };
    let served = RaftSize { servers, clients, rounds: 2, ..extensions::SECOND_LEADER };
    let one_leader = RaftSize { terms: 1, candidates: &[1], server_timers: 0, ..served };
    let bereft = RaftSize {
        entries: 1,
        rounds: 1,
        crashes: 1,
        crashing: CrashingNodes::Clients,
        ..one_leader
    };
    let mut configs = vec![
        elections(servers, 1, one_term),
        raft(one_leader),
        raft(RaftSize { expiries: 0, ..one_leader }),
        raft(RaftSize { entries: 1, rounds: 1, crashes: 1, ..served }),
        raft(bereft),
        hand_over(servers, clients),
        reconfiguration(servers),
    ];
    if servers == 3 {
        configs.extend([snapshots(), figure_8()]);
    }
    configs.extend(faults::reference(size));
    configs
}

/// Returns the configurations of a service that people run: two clients contend, and the session of a holder may
/// end; or it does not, and then no two of them believe in the lock. What only servers say to each other is searched with the reference lock.
pub(crate) fn of_service(service: &Raft, size: ModelSize) -> Vec<ModelConfig<Raft>> {
    if !size.has_several_servers() {
        return Vec::new();
    }
    let one_leader = RaftSize {
        servers: size.several_servers(),
        clients: size.clients(),
        terms: 1,
        rounds: 2,
        candidates: &[1],
        crashes: 0,
        server_timers: 0,
        ..extensions::SECOND_LEADER
    };
    let of_size = |size: RaftSize| {
        let mut config = raft(size);
        let bounded = config.setting.protocol.settings;
        let settings = raft::RaftSettings {
            snapshot_every: bounded.snapshot_every,
            append_limit: bounded.append_limit,
            ..service.settings
        };
        config.setting.protocol = Raft { servers: size.servers, settings };
        config
    };
    [one_leader, RaftSize { expiries: 0, ..one_leader }].map(of_size).into()
}

/// Returns the groups of nodes that are alike. Without clients, and before anything has happened,
/// all servers are. A client asks them in the order of their numbers if it must ask again. Of the
/// clients one has the lock, and the others stand in line.
fn symmetric_nodes(size: RaftSize) -> Vec<Vec<NodeId>> {
    let candidate = |server: &usize| size.candidates.contains(&(*server as u32));
    let (candidates, voters): (Vec<usize>, Vec<usize>) = (1..=size.servers).partition(candidate);
    let followers = candidates.into_iter().filter(|number| size.clients == 0 || *number > 1);
    let mut groups: Vec<Vec<NodeId>> = Vec::new();
    if size.retries == 0 {
        groups.push(followers.map(server).collect());
        groups.push(voters.into_iter().map(server).collect());
    }
    groups
}

/// Returns a configuration of this size. With clients, the search begins once the first server
/// leads, the first client has the lock, and the others stand in line for it. Where no session ends,
/// mutual exclusion is watched too; where one may, its owner need not notice.
pub fn raft(size: RaftSize) -> ModelConfig<Raft> {
    after_a_grant(size, size.servers)
}

/// The same, where only the first so many servers have heard of all that.
fn after_a_grant(size: RaftSize, reached: usize) -> ModelConfig<Raft> {
    let mut config = ModelConfig::new(size.protocol(), size.clients, 1, Fencing::Writes);
    config.bounds = size.bounds(1);
    config.watch = vec![Guarantee::Agreement];
    config.breaks.clear();
    config.goals.clear();
    let mut script = Script::new(size.servers, reached);
    if size.clients > 0 {
        config = config.with_instant_work();
        // Applications talk to the storage all the while, and a leader to all others.
        config.bounds.in_flight = size.servers.max(3) as u8;
        // One client alone has nobody to exclude.
        if size.clients > 1 {
            config.watch.extend([
                Guarantee::GrantExclusion,
                Guarantee::TokenOrder,
                Guarantee::FencedWrites,
            ]);
            // A release, or the end of a session, is the entry that grants the lock to the next one.
            config.goals = vec![Goal::Granted];
            if size.expiries > 0 {
                config.goals.extend([Goal::LeaseExpiredUnderHolder, Goal::StaleWriteRejected]);
            } else {
                config.watch.push(Guarantee::MutualExclusion);
            }
        }
        if size.crashes > 0 && size.crashing == CrashingNodes::Clients {
            config.goals.push(Goal::HolderCrashed);
        }
        script.elect_first();
        (1..=size.clients).for_each(|client| script.opens_session(client));
        (1..=size.clients).for_each(|client| script.asks(client));
        script.heartbeat();
        let about = "s1 leads, c1 holds the lock, and the other clients are queued";
        config.prelude = Some(script.prelude(about));
    }
    config.symmetric_nodes = symmetric_nodes(size);
    config.constraint = Some(size.constraint((script.entries, script.rounds)));
    config.landmarks = vec![led(1, "a leader has committed an entry of its own term")];
    if size.terms > 1 {
        let name = "a second leader has committed an entry of its own term";
        config.landmarks.push(led(2, name));
    }
    config
}

/// Returns a configuration that begins at the second picture of figure 8 of the paper, on three
/// servers: s1 has led in term 1, s3 leads in term 2, and neither entry has reached another server.
/// From here s1 may lead again in term 3 and send s2 its old entry, and s3 may overwrite it in term
/// 4: so that entry must not be committed for being in the logs of a majority.
pub fn figure_8() -> ModelConfig<Raft> {
    let size = RaftSize {
        clients: 0,
        terms: 4,
        entries: 2,
        rounds: 1,
        candidates: &[1, 3],
        crashes: 0,
        server_timers: u8::MAX,
        ..RaftSize::default()
    };
    let mut script = Script::new(size.servers, size.servers);
    script.elect(1, 2..=2);
    script.elect(3, 2..=2);
    script.rounds = 1;
    let mut config = raft(size);
    config.symmetric_nodes.clear();
    let about = "s1 has led in term 1 and s3 leads in term 2, and neither entry is replicated";
    config.prelude = Some(script.prelude(about));
    config.constraint = Some(size.constraint((0, script.rounds)));
    let name = "a leader of term 3 has committed an entry of its own term";
    config.landmarks.push(led(3, name));
    config
}

/// Returns a landmark: a leader has committed an entry of its own, in this term or a later one.
pub(super) fn led(first: u64, name: &'static str) -> Landmark<Raft> {
    let is_here = move |servers: Servers<'_, Raft>| {
        let mut leaders = servers.live().filter(|(_, server)| server.knows_what_is_committed());
        leaders.any(|(_, server)| server.current_term().0 >= first)
    };
    Landmark { name, is_here: Arc::new(is_here) }
}
