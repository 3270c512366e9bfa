//! The invariants of the servers (figure 3 of the paper, and what follows from it), checked after
//! every step of a server.
//!
//! | property | how it is checked |
//! | --- | --- |
//! | election safety | a term has one leader; a server votes once in a term, restarts included
//! | leader append-only | a leader never changes or removes an entry of its log
//! | log matching | an index and a term identify the log up to there
//! | leader completeness | a leader has all that was committed up to its term; no other can win
//! | state-machine safety | at each index one entry is committed, and one table follows from it
//! | monotonic | terms never decrease, nor does the commit index within an incarnation
//! | reads | a response reflects everything that was committed when the query arrived
//! | snapshots, membership | they equal what the whole log gives; see [`shadow`]

mod shadow;
#[cfg(test)]
mod tests;

use super::Raft;
use super::log::{Index, Position};
use super::server::RaftServer;
use locklab_contract::contract::{AgreementResult, Facts, Servers};
use locklab_contract::id::ServerId;
use locklab_contract::stable_hash::StableHasher;

/// The largest number of rows of a table that is compared at every index.
const SMALL_TABLE: usize = 64;

/// The interval, in entries, at which a larger table is compared.
const LARGE_TABLE_EVERY: u64 = 256;

/// The number of entries behind the newest committed one for which facts are remembered.
const REMEMBERED: u64 = 4096;

/// Checks the server that took a step.
pub(super) fn look(
    servers: Servers<'_, Raft>,
    stepped: ServerId,
    facts: &mut Facts,
) -> AgreementResult {
    let Some(server) = servers.get(stepped) else {
        return AgreementResult::NothingToAgree;
    };
    let id = u64::from(stepped.0);
    let last = server.log().last();
    let seen = StableHasher::hash_of(&(
        (server.incarnation, server.current_term(), server.voted_for(), server.is_leader()),
        (last, server.commit_index(), server.last_applied(), server.configuration.0),
        // A client's new question replaces its last one, at the end.
        (server.answered, server.reads().len(), server.reads().last()),
    ));
    // The last bit tells if the server was the same before. Nothing else of the earlier look is
    // kept, because a model checker would tell states apart by it.
    let seen = seen & !1;
    let mark = facts.mark(("seen", id, 0));
    let before = *mark;
    *mark = seen | u64::from(before & !1 == seen);
    if before == seen | 1 {
        return AgreementResult::NothingToAgree;
    }
    let look = Look { servers, server, id, last };
    match look.all(facts) {
        Ok(()) if *facts.mark(("committed", 0, 0)) > 0 => AgreementResult::Kept,
        Ok(()) => AgreementResult::NothingToAgree,
        Err(reason) => AgreementResult::Broken(reason),
    }
}

/// A check of one server among the others.
struct Look<'a> {
    servers: Servers<'a, Raft>,
    server: &'a RaftServer,
    id: u64,
    last: Position,
}

impl Look<'_> {
    fn all(&self, facts: &mut Facts) -> Result<(), String> {
        let committed = *facts.mark(("committed", 0, 0));
        self.votes(facts)?;
        let known = self.log_matching(facts)?;
        shadow::extend(self.server, known, facts);
        self.commitment(facts)?;
        self.leadership(facts)?;
        self.table(facts)?;
        shadow::check(self.server, facts)?;
        self.reads(committed, facts)
    }

    /// Checks that the server never goes back to an older term, nor changes its vote in a term, in
    /// this life or a later one. What it held at the end of a step is durable when it takes the
    /// next one.
    fn votes(&self, facts: &mut Facts) -> Result<(), String> {
        let (server, id) = (self.server, self.id);
        let life = u64::from(server.incarnation.0);
        let term = server.current_term().0;
        let vote = server.voted_for().map_or(0, |vote| u64::from(vote.0));
        if std::mem::replace(facts.mark(("life", id, 0)), life) == life {
            let (term, vote) = (*facts.mark(("term", id, 0)), *facts.mark(("vote", id, 0)));
            *facts.mark(("durable term", id, 0)) = term;
            if vote != 0
                && let Some(other) = facts.state(("vote", id, term), vote)
            {
                return Err(format!("s{id} voted for s{vote} and for s{other} in term {term}"));
            }
        } else {
            *facts.mark(("commit", id, 0)) = 0;
        }
        *facts.mark(("term", id, 0)) = term;
        *facts.mark(("vote", id, 0)) = vote;
        let durable = *facts.mark(("durable term", id, 0));
        if term < durable {
            return Err(format!(
                "s{id} lost state that it had persisted: its Raft term fell from {durable} to {term}"
            ));
        }
        match facts.get(("vote", id, term)).filter(|known| *known != vote) {
            Some(known) => {
                Err(format!("s{id} voted for s{known} in term {term} and has forgotten it"))
            }
            None => Ok(()),
        }
    }

    /// Checks that two logs with an entry of the same index and term are identical up to that
    /// index. A digest stands for a log up to an index, so one known entry will do. Returns the index
    /// after which the entries are new.
    fn log_matching(&self, facts: &mut Facts) -> Result<Index, String> {
        let mut index = self.last.index;
        while let Some(Position { term, digest, .. }) = self.server.log().position(index) {
            let subject = ("log", index.0, term.0);
            match facts.get(subject) {
                Some(known) if known == digest => break,
                Some(_) => {
                    let id = self.id;
                    return Err(format!("the log of s{id} differs at or before {index}.{term}"));
                }
                None => facts.state(subject, digest),
            };
            if index == self.server.log().base().index {
                break;
            }
            index = index.previous();
        }
        Ok(index)
    }

    /// Checks that the entry that is committed at an index never changes.
    fn commitment(&self, facts: &mut Facts) -> Result<(), String> {
        let (server, id) = (self.server, self.id);
        let commit_index = server.commit_index().0;
        let known = std::mem::replace(facts.mark(("commit", id, 0)), commit_index);
        if commit_index < known {
            return Err(format!("the commit index of s{id} went back: {known}, {commit_index}"));
        }
        for index in known.max(server.log().base().index.0)..=commit_index {
            let Some(position) = server.log().position(Index(index)) else {
                return Err(format!("s{id} has committed entry {index}, which is not in its log"));
            };
            if facts.state(("entry", index, 0), position.digest).is_some() {
                return Err(format!(
                    "s{id} has committed a different entry {index} than other servers"
                ));
            }
        }
        let committed = facts.mark(("committed", 0, 0));
        if commit_index <= *committed {
            return Ok(());
        }
        if commit_index / REMEMBERED > *committed / REMEMBERED {
            let old = commit_index.saturating_sub(REMEMBERED);
            for kind in ["log", "entry", "table"] {
                facts.forget_below(kind, old);
            }
        }
        *facts.mark(("committed", 0, 0)) = commit_index;
        *facts.mark(("committed", 1, 0)) = server.current_term().0;
        for (_, leader) in self.servers.live() {
            complete(leader, facts)?;
        }
        self.outlasts_elections(server.commit_index())
    }

    /// Checks leader completeness ahead of time: no server that lacks what is committed now can get
    /// the votes of a majority (section 5.4.1). Figure 8 shows what happens if one can.
    fn outlasts_elections(&self, commit_index: Index) -> Result<(), String> {
        let digest = |server: &RaftServer| server.log().position(commit_index).map(|at| at.digest);
        let last = |server: &RaftServer| (server.log().last().term, server.log().last().index);
        let committed = digest(self.server);
        let voters = self.server.configuration();
        let up = || voters.iter().filter_map(|voter| self.servers.get(*voter));
        for candidate in up() {
            let has_it = commit_index < candidate.log().base().index;
            if has_it || digest(candidate) == committed {
                continue;
            }
            let votes = up().filter(|voter| last(voter) <= last(candidate)).count();
            if 2 * votes > voters.len() {
                let (id, other) = (self.id, candidate.id);
                return Err(format!(
                    "s{id} has committed entry {commit_index}, which {other} does not have, though \
                     {votes} of {} would vote for {other}",
                    voters.len()
                ));
            }
        }
        Ok(())
    }

    fn leadership(&self, facts: &mut Facts) -> Result<(), String> {
        let (server, id) = (self.server, self.id);
        if !server.is_leader() {
            return Ok(());
        }
        let term = server.current_term();
        if let Some(other) = facts.state(("leader of term", term.0, 0), id) {
            return Err(format!("both s{other} and s{id} are leaders in term {term}"));
        }
        let led = Index(*facts.mark(("led", term.0, 0)));
        let digest = *facts.mark(("led", term.0, 1));
        let there = server.log().position(led).map(|position| position.digest);
        let discarded = led < server.log().base().index;
        if !discarded && there != Some(digest) {
            return Err(format!(
                "s{id} is the leader in term {term} and has rewritten its log at {led}"
            ));
        }
        *facts.mark(("led", term.0, 0)) = self.last.index.0;
        *facts.mark(("led", term.0, 1)) = self.last.digest;
        complete(server, facts)
    }

    /// Checks that servers that have applied the same entries have the same table.
    fn table(&self, facts: &mut Facts) -> Result<(), String> {
        let (table, applied) = (self.server.table(), self.server.last_applied());
        let is_due = table.len() <= SMALL_TABLE || applied.0.is_multiple_of(LARGE_TABLE_EVERY);
        if std::mem::replace(facts.mark(("applied", self.id, 0)), applied.0) == applied.0 || !is_due
        {
            return Ok(());
        }
        match facts.state(("table", applied.0, 0), StableHasher::hash_of(table)) {
            Some(_) => {
                let id = self.id;
                Err(format!(
                    "s{id} has a different lock table after entry {applied} than other servers"
                ))
            }
            None => Ok(()),
        }
    }

    /// Checks that an answer reflects everything that was committed when its question came.
    fn reads(&self, committed: u64, facts: &mut Facts) -> Result<(), String> {
        let (server, id) = (self.server, self.id);
        if let Some(answered) = server.answered {
            let (client, number) = (u64::from(answered.client.0), answered.number);
            let answer = StableHasher::hash_of(&(server.incarnation, answered));
            if std::mem::replace(facts.mark(("read answered", id, 0)), answer) != answer {
                let waited = *facts.mark(("read asked", client, id)) == number;
                let floor =
                    if waited { *facts.mark(("read floor", client, id)) } else { committed };
                let applied = answered.applied;
                if applied.0 < floor {
                    return Err(format!(
                        "s{id} served read {number} of c{client} at entry {applied}, although \
                         {floor} was committed when it arrived"
                    ));
                }
            }
        }
        for read in server.reads() {
            let client = u64::from(read.client.0);
            let number = read.query.number;
            if std::mem::replace(facts.mark(("read asked", client, id)), number) != number {
                *facts.mark(("read floor", client, id)) = committed;
            }
        }
        Ok(())
    }
}

/// Checks that a leader has every entry that was committed in its term or in an earlier one.
fn complete(leader: &RaftServer, facts: &mut Facts) -> Result<(), String> {
    let committed = *facts.mark(("committed", 0, 0));
    let committed_in = *facts.mark(("committed", 1, 0));
    let term = leader.current_term();
    if !leader.is_leader() || term.0 < committed_in || committed == 0 {
        return Ok(());
    }
    let log = leader.log();
    let there = log.position(Index(committed)).map(|position| position.digest);
    if committed < log.base().index.0 || there == facts.get(("entry", committed, 0)) {
        return Ok(());
    }
    let id = leader.id;
    Err(format!("{id} is the leader in term {term} but lacks committed entry {committed}"))
}
