//! Chooses the messages of a story, and says what became of them.

use super::{Detail, Rank, Step, client_name, first_call};
use crate::library_test::case::BRIEF;
use crate::library_test::history::{History, Message};
use crate::virtual_time::wire::{CONTROL, is_undecoded};
use locklab_contract::stable_hash::StableHasher;
use locklab_contract::time::Time;
use locklab_driver::environment::Transmission;
use locklab_test_report::StoryLineKind;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

/// Of the exchanges between two events of a client, at most so many of the first and of the last are
/// shown.
const MAX_AT_EACH_END: usize = 12;

/// Writes that follow each other this closely are parts of one message.
const AT_ONCE: Duration = Duration::from_micros(100);

/// What is unusual about a message.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
enum Fate {
    Ordinary,
    Lost,
    Delayed,
    /// The server kept this request waiting.
    Blocked,
}

/// A request and its replies, or a message that the server sent by itself.
type Exchange = Vec<Transmission>;

/// A hash of a message that owner ids, times and sequence numbers do not change.
pub(in super::super) fn pattern(text: &str) -> u64 {
    let is_kept = |(place, word): &(usize, &str)| {
        let is_script_hash = *place == 1 && word.len() == 40;
        word.len() == 1 || is_script_hash || !word.contains(|it: char| it.is_ascii_digit())
    };
    let words = text.split(|it: char| !it.is_alphanumeric()).enumerate().filter(is_kept);
    let words = words.map(|(_, word)| word).filter(|word| !word.is_empty());
    StableHasher::hash_of(&words.collect::<Vec<_>>())
}

struct Teller<'a> {
    history: &'a History,
    /// A delay or a wait of this length is worth a remark.
    noticeable: Duration,
    /// The source lines that have been shown.
    cited: BTreeSet<String>,
}

/// The messages up to `until`. `events` are the calls and faults of the story.
pub(super) fn steps(
    history: &History,
    events: &[Step],
    until: Time,
    detail: Detail,
    decisive: Option<&Message>,
) -> Vec<Step> {
    let mut teller = Teller { history, noticeable: history.ticks(BRIEF), cited: BTreeSet::new() };
    let exchanges = teller.exchanges(until);
    let mut shown = teller.choose(&exchanges, events, detail);
    shown.extend(decisive.and_then(|request| {
        let link = (request.client, request.server, true);
        let has_it = |it: &Transmission| {
            (it.client, it.server, it.is_request) == link && it.sent <= request.sent
        };
        exchanges.iter().rposition(|exchange| has_it(&exchange[0]))
    }));
    let mut steps = Vec::new();
    // A remark at each gap would take as many lines as the outline itself.
    if detail == Detail::Outline {
        let remark = format!("(not shown: {} repeated exchanges)", exchanges.len() - shown.len());
        steps.push(Step {
            rank: Rank::Arrival,
            ..Step::event(Time::ZERO, "", StoryLineKind::Detail, &remark)
        });
    }
    // A source line is cited when it first occurs, and again closest to the violation.
    let last_uses: BTreeMap<_, _> =
        shown.iter().map(|it| (&exchanges[*it][0].source, *it)).collect();
    for (index, exchange) in exchanges.iter().enumerate() {
        let first = &exchange[0];
        if let Some(source) =
            first.source.as_ref().filter(|_| last_uses.get(&first.source) == Some(&index))
        {
            teller.cited.remove(source);
        }
        match shown.contains(&index) {
            true => teller.tell(exchange, &mut steps),
            false if detail == Detail::Outline => {}
            false => steps.extend(first.is_request.then(|| Step {
                text: Err("similar request"),
                ..step(first, first.sent, Rank::Departure, "")
            })),
        }
    }
    steps.retain(|step| step.at <= until);
    steps
}

fn step(message: &Transmission, at: Time, rank: Rank, remarks: &str) -> Step {
    let arrow = if message.is_request { "->" } else { "<-" };
    let text = format!("{arrow} s{}  {}{remarks}", message.server + 1, message.text);
    Step { rank, ..Step::event(at, &client_name(message.client), StoryLineKind::Detail, &text) }
}

impl Teller<'_> {
    /// What happened to a message on the network.
    fn transit(&self, message: &Transmission) -> Fate {
        match message.arrived {
            None if self.history.end.since(message.sent) > self.noticeable => Fate::Lost,
            Some(at) if at.since(message.sent) >= self.noticeable => Fate::Delayed,
            _ => Fate::Ordinary,
        }
    }

    fn fate(&self, exchange: &Exchange, place: usize) -> Fate {
        let message = &exchange[place];
        let waits = |(arrived, reply): (Time, &Transmission)| {
            message.is_request && reply.sent.since(arrived) >= self.noticeable
        };
        match self.transit(message) {
            Fate::Ordinary if message.arrived.zip(exchange.get(1)).is_some_and(waits) => {
                Fate::Blocked
            }
            fate => fate,
        }
    }

    /// True if a fault hit its client while the message was under way.
    fn is_hit(&self, message: &Transmission) -> bool {
        let end = message.arrived.unwrap_or(self.history.end).min(message.sent + self.noticeable);
        let mut faults = self.history.disturbances.iter().filter(|it| it.affects(message.client));
        faults.any(|it| it.hit_message && (message.sent..=end).contains(&it.from))
    }

    fn exchanges(&self, until: Time) -> Vec<Exchange> {
        let (mut all, mut latest) = (Vec::<Exchange>::new(), BTreeMap::<u64, usize>::new());
        let mut starts = BTreeMap::new();
        for write in &self.history.traffic {
            let start = starts
                .entry(write.client)
                .or_insert_with(|| first_call(self.history, write.client));
            let is_unusual = self.transit(write) != Fate::Ordinary && self.is_hit(write);
            if start.is_none_or(|it| write.sent < it) || write.text == CONTROL && !is_unusual {
                continue;
            }
            let exchange = latest.get(&write.connection).map(|it| &mut all[*it]);
            let Some(exchange) = exchange.and_then(|it| self.extend(it, write).then_some(it))
            else {
                latest.insert(write.connection, all.len());
                all.push(vec![write.clone()]);
                continue;
            };
            if let [.., last] = &mut exchange[..] {
                last.source = last.source.take().or_else(|| write.source.clone());
            }
        }
        all.retain(|exchange| exchange[0].sent <= until);
        all
    }

    /// Adds a write to the latest exchange on its connection, if it belongs there.
    fn extend(&self, exchange: &mut Exchange, write: &Transmission) -> bool {
        let Some(last) = exchange.last_mut() else { return false };
        let is_at_once = write.sent.since(last.sent) <= AT_ONCE;
        if last.is_request == write.is_request
            && is_at_once
            && self.transit(last) == self.transit(write)
        {
            match (&*last.text, &*write.text) {
                (_, CONTROL) => {}
                (CONTROL, text) => last.text = text.to_owned(),
                (_, text) => last.text += &format!("; {text}"),
            }
            last.arrived = write.arrived;
            return true;
        }
        let is_reply = !write.is_request
            && (last.is_request && last.arrived.is_some_and(|at| at <= write.sent) || is_at_once);
        exchange.extend(is_reply.then(|| write.clone()));
        is_reply
    }

    /// The positions of the exchanges that are shown. Those that a fault hit are a kind of their own.
    fn choose(&self, exchanges: &[Exchange], events: &[Step], detail: Detail) -> BTreeSet<usize> {
        let mut times: BTreeMap<&str, Vec<Time>> = BTreeMap::new();
        for event in events.iter().filter(|it| it.text.is_ok()) {
            times
                .entry(event.node.split('.').next().unwrap_or_default())
                .or_default()
                .push(event.at);
        }
        let (mut shown, mut periods) = (BTreeSet::new(), BTreeMap::<_, BTreeMap<_, _>>::new());
        for (index, exchange) in exchanges.iter().enumerate() {
            let Transmission { client, server, sent, ref text, .. } = exchange[0];
            let events = times.get(&*client_name(client)).filter(|_| detail != Detail::Outline);
            let period = events.map_or(0, |it| it.partition_point(|at| *at <= sent));
            let is_full = detail == Detail::Full;
            let kind = |(place, it): (usize, &Transmission)| {
                let text = if is_full || !is_undecoded(&it.text) { &it.text } else { "" };
                (pattern(text), self.fate(exchange, place))
            };
            let mut kind: Vec<_> = exchange.iter().enumerate().map(kind).collect();
            if !is_full {
                kind.dedup();
            }
            let is_hit = exchange.iter().any(|it| self.is_hit(it));
            let kind = (is_full.then_some(server), kind, is_hit && !is_full);
            let ends = periods.entry((client, period)).or_default().entry(kind);
            let (_, last) = ends.or_insert((index, index));
            if detail != Detail::Brief && !text.eq_ignore_ascii_case("ping") {
                *last = index;
            }
            shown.extend((is_hit && is_full).then_some(index));
        }
        for kinds in periods.into_values() {
            let hit = kinds.iter().filter(|((_, _, is_hit), _)| *is_hit);
            shown.extend(hit.flat_map(|(_, ends)| <[usize; 2]>::from(*ends)));
            let ends: BTreeSet<usize> = kinds.into_values().flat_map(<[usize; 2]>::from).collect();
            shown.extend(
                ends.iter().take(MAX_AT_EACH_END).chain(ends.iter().rev().take(MAX_AT_EACH_END)),
            );
        }
        shown
    }

    fn tell(&mut self, exchange: &Exchange, steps: &mut Vec<Step>) {
        for (place, message) in exchange.iter().enumerate() {
            let (fate, sent) = (self.fate(exchange, place), message.sent);
            let is_decisive = fate != Fate::Ordinary || exchange.iter().any(|it| self.is_hit(it));
            let source = message.source.as_ref();
            let source = source.filter(|it| self.cited.insert((*it).clone()) || is_decisive);
            let source = source.map(|lines| format!("  [{lines}]")).unwrap_or_default();
            let arrived = message.arrived.unwrap_or(sent);
            let (departure, arrival) = ((sent, Rank::Departure), (arrived, Rank::Arrival));
            let is_unanswered = message.is_request
                && exchange.len() == 1
                && self.history.end.since(arrived) > self.noticeable
                && !self.is_followed_at_once(message);
            let ((at, rank), remark) = match fate {
                Fate::Lost => (departure, "  (lost)".to_owned()),
                Fate::Delayed => {
                    steps.push(step(
                        message,
                        arrived,
                        Rank::Arrival,
                        &format!("  (sent at {sent}, arrives now)"),
                    ));
                    (departure, format!("  (delayed until {arrived})"))
                }
                Fate::Blocked => {
                    (arrival, format!("  (blocked: no reply until {})", exchange[1].sent))
                }
                Fate::Ordinary if is_unanswered => (arrival, "  (no immediate reply)".to_owned()),
                Fate::Ordinary => (arrival, String::new()),
            };
            steps.push(step(message, at, rank, &(remark + &source)));
        }
    }

    /// True if the server sent anything on the request's connection soon after it arrived. Pipelined
    /// requests share their replies.
    fn is_followed_at_once(&self, request: &Transmission) -> bool {
        let soon = request.sent..=request.arrived.unwrap_or(request.sent) + self.noticeable;
        let mut replies = self.history.traffic.iter().filter(|it| !it.is_request);
        replies.any(|it| it.connection == request.connection && soon.contains(&it.sent))
    }
}
