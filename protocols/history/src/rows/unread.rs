//! Lines that are skipped although they look like events. Any of them could change a verdict.

use super::Rows;
use crate::columns::{Field, is_among};
use crate::details::{Detail, Kind, succeeded};
use crate::messages::in_message;
use crate::problem::Problem;
use crate::reading::Reading;
use crate::row::Row;
use crate::source::{SourceError, SourceOperation};
use crate::store::{Packed, sorted};
use crate::time::SECOND;
use crate::words::{Verb, is_lock_noun};
use locklab_contract::id::{ClientId, LockId};
use locklab_core::spec::linearizable::LockAction;

/// What the user is told about such a line.
pub(crate) const ADVICE: &str = "looks like a lock event, but could not be read; describe it as \
    in `--event 'acquired=took {lock}'`, or skip it with `--event 'ignore=TEXT'`";

const FAILED_RELEASES: [&str; 4] =
    ["failed to release", "unable to release", "could not release", "cannot release"];

/// What a line seems to say about its client.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum Claim {
    /// It was granted a lock or has renewed one.
    Holds,
    /// It has released a lock or lost one.
    Stopped,
    /// The line is too damaged to tell.
    Either,
}

/// A line that looks like an event.
#[derive(Clone, Debug)]
pub(crate) struct Unread {
    pub(crate) line: usize,
    pub(crate) claim: Claim,
    pub(crate) time: Option<i128>,
    pub(crate) text: String,
}

/// A line that is unread, unless the other lines show that it is harmless.
pub(super) struct Candidate {
    unread: Unread,
    client: Option<ClientId>,
    has_noun: bool,
}

pub(crate) struct Resemblance {
    claim: Claim,
    /// False if the line is about a lock only if it has the name of one.
    pub(crate) has_noun: bool,
}

/// Returns the claim of a lowercase verb, and true if it is about a lock only right beside a noun.
fn verb(word: &str) -> Option<(Claim, bool)> {
    Some(match word {
        "acquired" | "locked" | "reacquired" => (Claim::Holds, false),
        "released" | "releasing" | "unlocked" | "unlocking" => (Claim::Stopped, false),
        "got" | "took" | "taken" | "obtained" | "granted" | "became" | "elected" | "won"
        | "claimed" | "grabbed" | "renewed" | "extended" | "refreshed" => (Claim::Holds, true),
        "lost" | "dropped" | "freed" | "resigned" | "stolen" | "evicted" | "revoked"
        | "finished" => (Claim::Stopped, true),
        _ => return None,
    })
}

impl Resemblance {
    /// Looks for a verb that is not negated. `has_lock` is true if a field of the line names a lock.
    pub(crate) fn of(text: &str, has_lock: bool) -> Option<Self> {
        Self::of_words(&spaced_lowercase(text), has_lock)
    }

    fn of_words(lower: &str, has_lock: bool) -> Option<Self> {
        let words = || lower.split_ascii_whitespace();
        // The client has acted as the holder until then.
        if FAILED_RELEASES.iter().any(|it| lower.contains(it)) {
            let has_noun = has_lock || words().any(is_lock_noun);
            return Some(Self { claim: Claim::Stopped, has_noun });
        }
        words().find(|word| verb(word).is_some())?;
        let words = Vec::from_iter(words());
        let has_noun = has_lock || words.iter().any(|word| is_lock_noun(word));
        words.iter().enumerate().find_map(|(at, word)| {
            let (claim, needs_noun) = verb(word)?;
            let (before, after) =
                (&words[at.saturating_sub(3)..at], &words[at + 1..words.len().min(at + 3)]);
            let is_negated = before
                .iter()
                .any(|it| is_among(it, "not never already cannot t until before if new"))
                || before.last().is_some_and(|it| is_among(it, "is s")) && *word == "locked"
                || after.first() == Some(&"by")
                    && after.last().is_some_and(|it| is_among(it, "another other someone"));
            // `Acquiring the lock took 5 ms` and `Lock refresher finished` report no event.
            let is_passive = !is_among(word, "got took became finished");
            let is_beside_noun = after.iter().any(|it| is_lock_noun(it))
                || is_passive && (has_lock || before.iter().any(|it| is_lock_noun(it)));
            (!is_negated && (is_beside_noun || !needs_noun)).then_some(Self { claim, has_noun })
        })
    }
}

/// Puts a space in place of all that is no ASCII letter, and between the words of `lockAcquired`.
fn spaced_lowercase(text: &str) -> String {
    let (mut lower, mut previous) = (String::with_capacity(text.len() + 8), 0_u8);
    for byte in text.bytes() {
        if byte.is_ascii_uppercase() && previous.is_ascii_lowercase() {
            lower.push(' ');
        }
        lower.push(if byte.is_ascii_alphabetic() { byte.to_ascii_lowercase().into() } else { ' ' });
        previous = byte;
    }
    lower
}

fn claim_of(operation: &SourceOperation, kind: Kind) -> Option<Claim> {
    match (operation.action, kind) {
        (LockAction::Release, _) => Some(Claim::Stopped),
        (LockAction::LeaseEnded, Kind::Operation | Kind::Request) => None,
        _ => succeeded(operation).then_some(Claim::Holds),
    }
}

impl Rows {
    /// Records that a row is not an event.
    pub(super) fn skip(&mut self, line: usize, row: &Row<'_>, text: &str, reading: &Reading<'_>) {
        self.skipped += 1;
        let lower = spaced_lowercase(text);
        if self.first_mention.is_none() && lower.split_ascii_whitespace().any(is_lock_noun) {
            self.first_mention = Some(line);
        }
        // With a timestamp at its end, a message is taken for a prefix.
        let prefix =
            Some(&*row.origin.client).filter(|it| it.contains(' ') && row.cells.len() == 1);
        let has_lock = row.get(Field::Lock).or(row.origin.lock).is_some();
        let found = Resemblance::of_words(&lower, has_lock).map(|it| (it, text));
        let found = found.or_else(|| Resemblance::of(prefix?, has_lock).zip(prefix));
        if let Some((Resemblance { claim, has_noun }, text)) = found {
            let time = reading.times.clone().parse_logged(row.times()).ok();
            let unread = Unread { line, claim, time, text: text.to_owned() };
            self.candidates.push(Candidate {
                unread,
                client: self.clients.id(row.client()),
                has_noun,
            });
        }
    }

    /// Records a line that is cut off or mixed with another. It is harmless only if its message is
    /// whole and about something else.
    pub(super) fn skip_damaged(&mut self, line: usize, text: &str, reading: &Reading<'_>) {
        self.skipped += 1;
        let found = in_message(text, text, false, &reading.options.events);
        let is_ignored =
            found.is_some_and(|it| it.meaning.verb == Verb::Nothing && it.pattern.is_some());
        let message = ["\"msg\":", "\"message\":"].iter().find_map(|key| text.split_once(key));
        let is_whole = message.is_some_and(|(_, rest)| rest.contains("\","));
        let is_related = |word: &str| is_lock_noun(word) || verb(word).is_some_and(|it| !it.1);
        if !is_ignored && (!is_whole || spaced_lowercase(text).split(' ').any(is_related)) {
            let unread = Unread { line, claim: Claim::Either, time: None, text: text.to_owned() };
            self.candidates.push(Candidate { unread, client: None, has_noun: true });
        }
    }

    /// Takes back the events that name no lock, if others do. A program often repeats its library's
    /// message in its own words.
    pub(super) fn withdraw_unnamed(&mut self) -> Result<(), SourceError> {
        let unnamed = self.locks.get("").filter(|_| self.locks.len() > 1).map(|at| LockId::at(*at));
        let Some(unnamed) = unnamed else { return Ok(()) };
        self.locks.shift_remove("");
        let is_wrong =
            |(it, detail): &(SourceOperation, Detail)| it.lock == unnamed && !detail.is_logged;
        if let Some((operation, _)) = self.source.operations.rows().find(is_wrong) {
            return Err(Problem::UnnamedLock.at(operation.call.line));
        }
        self.source.operations.retain(|_, operation, detail| {
            if operation.lock == unnamed {
                let (line, time) = (operation.call.line, Some(operation.call.time));
                self.skipped += 1;
                self.candidates.extend(claim_of(operation, detail.kind).map(|claim| Candidate {
                    unread: Unread { line, claim, time, text: String::new() },
                    client: Some(operation.process.client),
                    has_noun: true,
                }));
            }
            operation.lock != unnamed
        });
        Ok(())
    }

    /// Returns the candidates that are about a lock, and do not repeat an event that was read.
    pub(super) fn unread(&mut self) -> Vec<Unread> {
        let mut candidates = std::mem::take(&mut self.candidates);
        candidates.retain(|it| it.has_noun || self.lock_in(&it.unread.text).is_some());
        let key =
            |client, claim, time| [self.clients.source_of(client).0.into(), claim as i128, time];
        let rows = self.source.operations.rows().take_while(|_| !candidates.is_empty());
        let events = Packed::from_iter(sorted(rows.filter_map(|(it, detail)| {
            let [client, claim, time] =
                key(it.process.client, claim_of(&it, detail.kind)?, it.call.time);
            Some([client, claim, time, it.lock.0.into()])
        })));
        let is_echo = |Candidate { unread, client, .. }: &Candidate| {
            let Some((client, time)) = client.zip(unread.time) else { return false };
            let [from, until] = [time - SECOND, time + SECOND + 1]
                .map(|time| events.count_below(key(client, unread.claim, time)));
            let lock = self.lock_in(&unread.text);
            (from..until).any(|at| lock.is_none_or(|lock| events.row(at).get(3) == lock.0.into()))
        };
        let mut unread =
            Vec::from_iter(candidates.iter().filter(|it| !is_echo(it)).map(|it| it.unread.clone()));
        unread.sort_by_key(|it| it.line);
        unread
    }

    /// Returns a known lock that a text names.
    fn lock_in(&self, text: &str) -> Option<LockId> {
        let words = text.split(|sign: char| sign.is_whitespace() || "'\"`()[]=,".contains(sign));
        let mut words =
            words.map(|word| word.trim_end_matches([':', '.', ';'])).filter(|it| !it.is_empty());
        words.find_map(|word| self.locks.get(word)).map(|at| LockId::at(*at))
    }
}
