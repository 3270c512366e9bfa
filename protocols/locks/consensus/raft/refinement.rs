//! The steps of the real server in the terms of its specification, `spec.smt2`.
//!
//! This only reads states and messages. It calls none of the server's decisions, since those are
//! what the rules check. An entry that a snapshot has replaced is [unknown](Value::Unknown).

mod messages;
mod table;
#[cfg(test)]
mod tests;

use super::disk::RaftDisk;
use super::log::{Configuration, Index, LogEntry, Proposal};
use super::message::{ClientMessage, RaftMessage};
use super::server::RaftServer;
use super::settings::RaftSettings;
use super::state::State;
use locklab_contract::contract::Input;
use locklab_contract::contract::specification::{
    Abstraction, Formulas, Specification, Step, Value,
};
use locklab_contract::id::{NodeId, ServerId};
use locklab_contract::stable_hash::StableHasher;
use messages::Message;
use std::sync::LazyLock;
use table::TableChanges;

static RULES: LazyLock<Formulas> = LazyLock::new(|| Formulas::parse(include_str!("spec.smt2")));

// A state or a message has the same number as its log. The messages that are sent follow the input.
const BEFORE: u64 = 0;
const AFTER: u64 = 1;
const INPUT: u64 = 2;

const NOBODY: u64 = 0;

/// The bit that marks a command which is not a configuration.
const OTHER_COMMAND: u64 = 1 << 63;

/// The rules for the log apply with any settings, but a product has its own rules for tokens.
pub(super) fn specification(settings: &RaftSettings) -> Specification {
    match has_index_tokens(settings) {
        true => Specification::Proved,
        false => Specification::Checked,
    }
}

fn has_index_tokens(settings: &RaftSettings) -> bool {
    settings.service == RaftSettings::default().service && !settings.counter
}

/// Returns the first rule that a step breaks.
pub(super) fn broken_rule(step: &Step<'_, RaftServer>) -> Option<&'static str> {
    let input = match step.input {
        Input::Message { from: NodeId::Server(from), body } => Message::of(*from, body),
        _ => None,
    };
    let sent = step.sent();
    // The leader answers a read, also if another server passes the answer on.
    let is_relaying = matches!(step.input, Input::Message { body: RaftMessage::Relay(..), .. });
    let answered = Vec::from_iter(sent.iter().filter_map(|sent| match sent {
        (NodeId::Client(client), RaftMessage::Holder(_)) if !is_relaying => {
            Some(u64::from(client.0))
        }
        (_, RaftMessage::Relay(response, client))
            if matches!(**response, ClientMessage::Holder(_)) =>
        {
            Some(u64::from(client.0))
        }
        _ => None,
    }));
    let sent = sent.into_iter().filter_map(|(to, body)| match to {
        NodeId::Server(to) => Message::of(to, body),
        _ => None,
    });
    let messages = [input.unwrap_or(Message::NONE)].into_iter().chain(sent).collect();
    let view = View { step, messages, table: TableChanges::of(step), answered };
    step.broken_rule(&RULES, &view).or_else(|| table::broken_rule(step))
}

/// Returns true if a new server has the persistent state of this disk, and no other knowledge.
pub(super) fn is_recovered(server: &RaftServer, disk: &RaftDisk) -> bool {
    let snapshot = disk.snapshot.as_deref();
    server.persistent == *disk
        && matches!(server.state, State::Follower { .. })
        && server.commit_index == snapshot.map(|it| it.last.index).unwrap_or_default()
        && server.last_applied == server.commit_index
        && snapshot.map_or(server.table.is_empty(), |snapshot| snapshot.table == server.table)
}

/// A set of servers is a bit mask.
fn mask(servers: &Configuration) -> u64 {
    servers.iter().fold(0, |mask, server| mask | 1 << server.index())
}

/// Returns the number of a command. That of a configuration is its mask, and those of others are larger.
fn identify(entry: &LogEntry) -> u64 {
    match &entry.proposal {
        Proposal::Configuration(voters) => mask(voters),
        other => StableHasher::hash_of(other) | OTHER_COMMAND,
    }
}

/// Returns the configuration that a leader has proposed, and not appended yet.
fn proposal(server: &RaftServer) -> Option<&Configuration> {
    let State::Leader(leader) = &server.state else { return None };
    let mut proposals = leader.proposals.iter();
    proposals.find_map(|it| if let Proposal::Configuration(it) = it { Some(it) } else { None })
}

struct View<'a> {
    step: &'a Step<'a, RaftServer>,
    messages: Vec<Message<'a>>,
    table: TableChanges,
    /// The clients whose reads the step answers.
    answered: Vec<u64>,
}

impl View<'_> {
    /// The indexes at which the two logs differ or that a message mentions, and the new tokens and sessions.
    fn indexes(&self) -> Vec<u64> {
        let (old, new) = (self.step.before.log(), self.step.after.log());
        // A position includes a digest of all entries up to it.
        let backwards = (new.base().index.0..=new.last().index.0).rev();
        let changed =
            backwards.take_while(|at| old.position(Index(*at)) != new.position(Index(*at)));
        let mentioned = self.messages.iter().flat_map(Message::indexes);
        let ends = [old.last().index.0, new.last().index.0];
        let mut all =
            Vec::from_iter(changed.chain(mentioned).chain(ends).chain(self.table.indexes()));
        all.sort_unstable();
        all.dedup();
        all
    }

    fn of_server(&self, server: &RaftServer, function: &str, arguments: &[u64]) -> Value {
        let log = server.log();
        let id = |number: u64| ServerId(number as u32);
        let read = |client| server.reads().iter().find(|it| u64::from(it.client.0) == client);
        match (function, arguments, &server.state) {
            ("term", [], _) => server.current_term().0.into(),
            ("voted-for", [], _) => server.voted_for().map_or(NOBODY, |it| it.0.into()).into(),
            ("role", [], State::Leader(_)) => "leader".into(),
            ("role", [], State::Candidate { .. }) => "candidate".into(),
            ("role", [], _) => "follower".into(),
            ("commit", [], _) => server.commit_index.0.into(),
            ("last", [], _) => log.last().index.0.into(),
            ("term-at", &[at], _) => log.term(Index(at)).map(|term| term.0).into(),
            ("command-at", &[at], _) => log.entry(Index(at)).map(|it| identify(it)).into(),
            ("snapshot", [], _) => log.base().index.0.into(),
            ("counted", &[voter], State::Candidate { votes }) => votes.contains(&id(voter)).into(),
            ("counted", _, _) => false.into(),
            ("matched", &[follower], State::Leader(leader)) => {
                leader.followers.get(&id(follower)).map_or(0, |it| it.match_index.0).into()
            }
            ("confirmed", &[follower], State::Leader(leader)) => {
                leader.followers.get(&id(follower)).map_or(0, |it| it.round).into()
            }
            ("rounds", [], State::Leader(leader)) => leader.round.into(),
            ("matched" | "confirmed" | "rounds", _, _) => 0.into(),
            ("awaits", &[client], _) => read(client).map_or(0, |it| it.round).into(),
            ("has-read-index", &[client], _) => {
                read(client).is_some_and(|it| it.read_index.is_some()).into()
            }
            ("answers", [client], _) => self.answered.contains(client).into(),
            ("sends", &[message], _) => (message > INPUT).into(),
            ("grants", [token], _) => self.table.tokens.contains(token).into(),
            ("opens", [session], _) => self.table.sessions.contains(session).into(),
            ("voters", [], _) => mask(server.configuration()).into(),
            ("changed-at", [], _) => server.configuration.0.0.into(),
            ("logged-voters", [], _) => {
                // `agreement` compares the snapshot's voters with a log that is never compacted.
                let logged = log.configuration(log.last().index).map(|(_, voters)| voters);
                let compacted = server.persistent.snapshot.as_ref().map(|it| &it.configuration);
                mask(logged.or(compacted).unwrap_or(&server.all_servers)).into()
            }
            ("proposes", [], _) => proposal(server).is_some().into(),
            ("proposal", [], _) => proposal(server).map(mask).into(),
            _ => unreachable!("`spec.smt2` does not declare `{function}`"),
        }
    }
}

impl Abstraction for View<'_> {
    fn members(&self, sort: &str) -> Vec<u64> {
        let servers = self.step.after.all_servers.len() as u64;
        match sort {
            "Server" => (1..=servers).collect(),
            "Servers" => (0..1 << servers).collect(),
            "Client" => {
                let reading = self.step.after.reads().iter().map(|read| read.client.0.into());
                reading.chain(self.answered.iter().copied()).collect()
            }
            "Command" => (0..self.table.results.len() as u64).collect(),
            "Message" => (INPUT + 1..INPUT + self.messages.len() as u64).collect(),
            _ => self.indexes(),
        }
    }

    fn apply(&self, function: &str, arguments: &[u64]) -> Value {
        let Step { before, after, .. } = *self.step;
        match (function, arguments) {
            ("before", []) => BEFORE.into(),
            ("after", []) => AFTER.into(),
            ("input", []) => INPUT.into(),
            ("self", []) => u64::from(after.id.0).into(),
            ("nobody", []) => NOBODY.into(),
            ("synced", []) => self.step.syncs_first(&before.persistent, &after.persistent).into(),
            ("result", &[state, command]) => {
                self.table.results[command as usize][state as usize].into()
            }
            ("log" | "entries" | "voters-of", &[same]) => same.into(),
            ("is-configuration", &[command]) => (command & OTHER_COMMAND == 0).into(),
            ("member", &[server, set]) => (set >> (server - 1) & 1 == 1).into(),
            ("is-majority", &[set]) => {
                let voters = mask(before.configuration());
                (2 * (set & voters).count_ones() > voters.count_ones()).into()
            }
            (_, [BEFORE, rest @ ..]) => self.of_server(before, function, rest),
            (_, [AFTER, rest @ ..]) => self.of_server(after, function, rest),
            (_, [message, rest @ ..]) => {
                self.messages[(message - INPUT) as usize].apply(function, rest)
            }
            _ => unreachable!("`spec.smt2` does not declare `{function}`"),
        }
    }
}
