//! Tells the ids of jobs and rows from the other values in messages.
//!
//! A word is an id if its place in a message has another value from one job to the next. That excludes
//! timeouts and the names of workers. A small number, which may be anything, counts only in such a place.

use super::steps::Step;
use super::words;
use crate::secrets::mask;
use std::collections::{BTreeMap, BTreeSet};

/// How many steps with one outcome are learnt from, in each run.
const SAMPLE: usize = 400;

/// How often the two runs together have one id in one place, unless they repeat the step for each job.
const USES: usize = 4;

/// A kind of step, whether it is the reply, the last word without digits, and the values since then.
type Place<'a> = (&'a str, bool, String, usize);

#[derive(Default)]
struct Values {
    all: BTreeSet<String>,
    count: usize,
    /// The first value of each process, by its run, its slot and its start.
    first: BTreeMap<(usize, usize, u32), String>,
    varies: bool,
}

pub(super) struct Ids<'a>(BTreeMap<Place<'a>, Values>);

pub(super) fn is_small(word: &str) -> bool {
    word.len() < 5 && word.bytes().all(|it| it.is_ascii_digit())
}

fn may_be_id(word: &str) -> bool {
    let is_time = word.len() >= 10 && (word.starts_with("17") || word.starts_with("18"));
    let is_number =
        word.bytes().all(|it| it.is_ascii_digit()) && (word == "0" || !word.starts_with('0'));
    is_number && !is_time || words::is_identifier(word)
}

/// The words of a step that may be ids. Those that select its rows come first.
fn candidates(step: &Step) -> Vec<(Place<'_>, String)> {
    let asked = step.requests.iter().flat_map(|it| {
        let keys = it.accesses.iter().filter(|_| !it.is_on_tables).map(|it| &it.name);
        it.selectors.iter().chain(keys).chain(&it.values).map(String::as_str)
    });
    let asked = Vec::from_iter(asked).join(" ");
    // The other parts of a reply count what has changed.
    let is_data = |part: &&str| match step.requests.iter().any(|it| it.is_on_tables) {
        true => part.starts_with("row "),
        false => !step.is_write || step.may_deliver() || !is_small(part),
    };
    let answered = Vec::from_iter(step.reply().split("; ").filter(is_data)).join(" ");
    let mut all = Vec::new();
    for (is_reply, text) in [(false, &*mask(&asked)), (true, &*answered)] {
        let is_binary = text.contains("\\x");
        let mut place = ("", 0);
        for word in words::tokens(text).filter(|it| !(is_binary && it.starts_with('x'))) {
            if !words::has_digit(word) {
                place = (word, 0);
                continue;
            }
            if may_be_id(word) {
                all.push(((&*step.kind, is_reply, place.0.to_owned(), place.1), word.to_owned()));
            }
            place.1 += 1;
        }
    }
    all
}

impl<'a> Ids<'a> {
    pub(super) fn learn(runs: [&'a [Step]; 2]) -> Self {
        let mut places = BTreeMap::<_, Values>::new();
        for (run, steps) in runs.into_iter().enumerate() {
            let mut counts = BTreeMap::<&str, usize>::new();
            for step in steps.iter().filter(|it| it.is_exchange()) {
                if *counts.entry(&step.outcome).and_modify(|it| *it += 1).or_default() >= SAMPLE {
                    continue;
                }
                let process = (run, step.slot, step.operation.as_ref().map_or(0, |it| it.starts));
                for (place, word) in candidates(step) {
                    let values = places.entry(place).or_default();
                    // Zero is an id only among others, and not as the opposite of one.
                    if word != "0" {
                        values.varies |=
                            *values.first.entry(process).or_insert(word.clone()) != word;
                        values.count += 1;
                    }
                    values.all.insert(word);
                }
            }
        }
        Self(places)
    }

    /// The ids in a step, the most likely first.
    pub(super) fn of(&self, step: &Step) -> Vec<String> {
        let mut all = Vec::<String>::new();
        let unknown = Values::default();
        for (place, word) in candidates(step) {
            let values = self.0.get(&place).unwrap_or(&unknown);
            let is_rare = values.count <= USES * values.all.len();
            let is_id = if is_small(&word) && all.iter().any(|it| is_small(it)) {
                // A further number is usually a count, such as that of the attempts.
                values.varies && is_rare && values.all.len() > 2
            } else {
                // With few jobs, a place has no chance to vary.
                let is_job = if place.1 { step.is_claim() } else { step.is_write || step.is_work };
                let selects = step.requests.iter().any(|it| it.selectors.first() == Some(&word));
                values.varies || is_rare && is_job && (word != "0" || values.count > 0 || selects)
            };
            all.extend(Some(word).filter(|it| is_id && !all.contains(it)));
        }
        all
    }

    /// The values of the places that have this one.
    pub(super) fn siblings(&self, id: &str) -> impl Iterator<Item = &String> {
        self.0.values().filter(move |it| it.varies && it.all.contains(id)).flat_map(|it| &it.all)
    }
}
