//! Transcript text for nodes, and the settings that the conformance suite tests.

use super::log::{Index, Log, LogEntry, Proposal, Term};
use super::message::{Query, RaftMessage};
use super::{PendingRequest, Raft, RaftChange, RaftClient, RaftServer, RaftSettings, State};
use locklab_conformance::Conformance;
use locklab_contract::prelude::*;
use std::sync::Arc;

impl Conformance for Raft {
    fn show_server(server: &RaftServer) -> String {
        let part = match server.state() {
            State::Follower { leader: Some(leader) } => format!("follower of {leader}"),
            State::Follower { leader: None } => "follower".to_owned(),
            State::PreCandidate { .. } => "pre-candidate".to_owned(),
            State::Candidate { .. } => "candidate".to_owned(),
            State::Leader(_) => "leader".to_owned(),
        };
        let log = server.log();
        let base = log.base();
        let mut terms = if base.index > Index(0) {
            format!("{}.{} | ", base.index, base.term)
        } else {
            String::new()
        };
        let kept = base.index.0 + 1..=log.last().index.0;
        let of = |index| log.term(Index(index)).map_or(String::new(), |term| term.to_string());
        terms += &kept.map(of).collect::<Vec<_>>().join(" ");
        let held = server.table().locks().filter_map(|(lock, _)| {
            let (owner, hold) = (server.table().owner(lock)?, server.table().hold(lock)?);
            Some(format!(", {lock} is {owner}'s, token {}", hold.token))
        });
        let readers = server.table().sessions().flat_map(|(id, session)| {
            let reads = move |lock: &&LockId| {
                server.table().readers(**lock).any(|(_, hold)| hold.session == id)
            };
            let locks = session.holds.iter().filter(reads);
            locks.map(|lock| format!(", {} reads {lock}", session.owner))
        });
        let held: String = held.chain(readers).collect();
        let (term, commit) = (server.current_term(), server.commit_index());
        format!("{part} in term {term}, log {terms}, commit {commit}{held}")
    }

    fn show_client(client: &RaftClient) -> String {
        let session =
            client.session().map_or("no session".to_owned(), |id| format!("session {id}"));
        let held = client.held().iter().map(|(lock, depth)| format!(", holds {lock} x{depth}"));
        let asked = client.asked().iter().map(|(sequence, asked)| match asked {
            PendingRequest::Acquire(_) => format!(", {sequence} asks for a lock"),
            PendingRequest::Waits(_) => format!(", {sequence} waits"),
            PendingRequest::GivenUp(_) => format!(", {sequence} is given up"),
            PendingRequest::Release(lock) => format!(", {sequence} gives {lock} back"),
            PendingRequest::Cancel(acquire) => format!(", {sequence} cancels {acquire}"),
        });
        let rest: String = held.chain(asked).collect();
        format!("{session} at {}{rest}", client.leader())
    }

    fn query(lock: LockId) -> Option<RaftMessage> {
        Some(RaftMessage::Query(Query { number: 1, lock }))
    }

    fn disk(words: &[&str]) -> Result<Vec<RaftChange>, String> {
        let number = |word: &str| word.parse().map(Term).map_err(|_| format!("no term {word}"));
        let mut current_term = Term::default();
        let mut entries = Vec::new();
        for word in words {
            match word.strip_prefix("term=") {
                Some(term) => current_term = number(term)?,
                None => {
                    let (term, proposal) = (number(word)?, Proposal::NoOp);
                    entries.push(Arc::new(LogEntry { term, proposal }));
                }
            }
        }
        let after = Index::default();
        let slots = Log::default().chained(after, entries);
        let vote = RaftChange::Vote { current_term, voted_for: None };
        Ok(vec![vote, RaftChange::Append { after, slots }])
    }

    fn variants(&self) -> Vec<(String, Self)> {
        const MILLI: Duration = Duration::from_millis(1);
        const SECOND: Duration = Duration::from_secs(1);
        let usual = self.settings;
        let quick = RaftSettings {
            lease: 2 * SECOND,
            drift_percent: 7,
            election_timeout: 150 * MILLI,
            request_timeout: 90 * MILLI,
            heartbeat: 20 * MILLI,
            acquire_timeout: 300 * MILLI,
            append_limit: 4,
            ..usual
        };
        let impatient = RaftSettings { acquire_timeout: 300 * MILLI, ..usual };
        let short = RaftSettings { lease: SECOND, drift_percent: 0, ..usual };
        let moving = RaftSettings {
            transfer_every: Some(12 * SECOND),
            reconfigure_every: Some(SECOND),
            ..usual
        };
        let hasty = RaftSettings { transfer_every: Some(SECOND), ..usual };
        let all = [
            ("", usual),
            (", quick", quick),
            (", impatient", impatient),
            (", a short lease", short),
            (", moving", moving),
            (", hasty", hasty),
        ];
        let on = |(set, settings): (&str, _)| {
            let set = set.to_owned();
            [3, 4, 5].map(|servers| (set.clone(), Self { servers, settings }))
        };
        all.into_iter().flat_map(on).collect()
    }

    fn in_a_small_world(&self) -> Self {
        let settings = RaftSettings {
            snapshot_every: 16,
            snapshot_chunk: 2,
            transfer_every: Some(Duration::from_secs(7)),
            reconfigure_every: Some(Duration::from_secs(2)),
            lease: Duration::from_secs(4),
            ..self.settings
        };
        Self { servers: 3, settings }
    }
}
