//! Learns which parts of the requests are data. The rest identifies a *step*, a place in the program.
//!
//! Numbers and generated ids are data. Any other part of a key is a name if a worker comes back to it,
//! and data if it changes from job to job. A value is a name only if it is one of a few states,
//! or the word with which a client selects a function of its script.

use super::operation::Operation;
use crate::secrets;
use crate::virtual_time::wire::frame::{Effect, Status};
use crate::virtual_time::wire::request::{EmptyReply, Request};
use std::collections::{BTreeMap, BTreeSet};

/// What separates the parts of a key or a path.
const SEPARATORS: [char; 7] = [':', '/', '.', '{', '}', '|', ' '];

/// The most values of a request, and parts of its keys, that can identify its step.
const MAX_VALUES: usize = 16;
const MAX_PARTS: usize = 96;

/// The most values that a field of states has.
const MAX_STATES: usize = 4;

/// Parts that do not come back name jobs if this many also occur in another kind of request, or if there
/// are more than a program would spell out.
const MIN_JOBS: usize = 3;
const MAX_NAMES: usize = 24;

/// A word of this length among generated ids is one that happens to have no digit.
const ID_LENGTH: usize = 12;

const SELECTOR_LENGTH: usize = 32;

/// A kind of operation of one command of the application.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) struct Step {
    pub(crate) role: usize,
    service: usize,
    /// Such as `SET done:#`. That of a statement or a script ends with its digest.
    pub(crate) name: String,
    /// Its further resources, and the values that are states.
    details: String,
    pub(crate) effect: Effect,
    /// How its program has answered, if it runs one.
    status: Option<Status>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Word<'a> {
    /// A part of a resource, with the separator after it.
    Part(&'a str),
    Value(&'a str),
    /// An argument of a script that is spelt like the name of a function.
    Selector(&'a str),
}

/// The words that have followed one sequence of words.
#[derive(Clone, Debug, Default)]
struct Node {
    names: BTreeMap<String, Node>,
    data: Option<Box<Node>>,
    /// Whether even a word without digits has been data here.
    has_plain_data: bool,
}

/// What all requests of a step have in common before anything is learnt.
pub(super) type Form = (usize, usize, String, String);

#[derive(Clone, Debug, Default)]
pub(crate) struct Vocabulary(BTreeMap<Form, Node>);

pub(super) fn form(Operation { route, request, .. }: &Operation) -> Form {
    (route.role, route.service, request.verb.clone(), request.program.clone())
}

/// Whether a word is a number or a generated id. One such as `step2` may be a name.
fn is_numbered(word: &str) -> bool {
    let word = word.trim_end_matches(SEPARATORS);
    let stem = word.trim_end_matches(|it: char| it.is_ascii_digit());
    let is_counted = word.len() - stem.len() <= 2 && stem.ends_with(char::is_alphabetic);
    stem.contains(|it: char| it.is_ascii_digit()) || stem.len() < word.len() && !is_counted
}

/// A part that is data, with its separator.
fn blank(part: &str) -> String {
    format!("#{}", &part[part.trim_end_matches(SEPARATORS).len()..])
}

pub(super) fn without_numbers(name: &str) -> String {
    let has_digit = |part: &str| part.contains(|it: char| it.is_ascii_digit());
    name.split_inclusive(SEPARATORS)
        .map(|it| if has_digit(it) { blank(it) } else { it.to_owned() })
        .collect()
}

/// The words of a request, and how many of them belong to its first resource.
fn words(request: &Request) -> (Vec<Word<'_>>, usize) {
    let keys = request.accesses.iter().filter(|_| !request.is_on_tables);
    let parts = keys.map(|it| it.name.split_inclusive(SEPARATORS).map(Word::Part));
    let first = parts.clone().next().map_or(0, Iterator::count).min(MAX_PARTS);
    let is_script = !request.is_on_tables && !request.program.is_empty();
    let is_selector = |value: &str| {
        is_script
            && (2..=SELECTOR_LENGTH).contains(&value.len())
            && value.bytes().all(|it| it.is_ascii_alphabetic() || b"._-".contains(&it))
    };
    let values = request.values.iter().take(MAX_VALUES);
    let values =
        values.map(|it| if is_selector(it) { Word::Selector(it) } else { Word::Value(it) });
    (parts.flatten().take(MAX_PARTS).chain(values).collect(), first)
}

impl<'a> Word<'a> {
    fn text(self) -> &'a str {
        let (Self::Part(text) | Self::Value(text) | Self::Selector(text)) = self;
        text
    }
}

/// The remaining words of a request, and its worker.
type Row<'a> = (usize, &'a [Word<'a>]);

/// The distinct words with which some rows begin, and whether a worker has come back to each after another.
fn first_words<'a>(rows: &[Row<'a>]) -> BTreeMap<&'a str, (Word<'a>, bool)> {
    let (mut all, mut last, mut used) = (BTreeMap::new(), BTreeMap::new(), BTreeSet::new());
    for (worker, word) in rows.iter().filter_map(|(worker, words)| Some((worker, *words.first()?)))
    {
        let has_changed = last.insert(worker, word.text()) != Some(word.text());
        all.entry(word.text()).or_insert((word, false)).1 |=
            has_changed && !used.insert((worker, word.text()));
    }
    all
}

impl Node {
    /// `shared` has the words that occur in several kinds of request.
    fn learn(rows: &[Row<'_>], shared: &BTreeSet<&str>) -> Self {
        let mut plain = first_words(rows);
        let distinct = plain.len();
        plain.retain(|text, _| !is_numbered(text));
        let numbered = distinct - plain.len();
        let passing = Vec::from_iter(
            plain.iter().filter(|(_, it)| !it.1).map(|it| it.0.trim_end_matches(SEPARATORS)),
        );
        let are_jobs = passing.len() > MAX_NAMES
            || passing.iter().filter(|it| shared.contains(*it)).count() >= MIN_JOBS;
        let (count, has_recurring) = (plain.len(), passing.len() < plain.len() && !are_jobs);
        plain.retain(|text, (word, comes_back)| match word {
            Word::Value(_) => numbered == 0 && distinct <= MAX_STATES,
            Word::Selector(_) => numbered == 0 && (distinct <= MAX_STATES || has_recurring),
            Word::Part(_) => {
                *comes_back || !are_jobs && (numbered < MIN_JOBS || text.len() < ID_LENGTH)
            }
        });
        let mut groups = BTreeMap::<_, Vec<_>>::new();
        for (worker, (word, rest)) in
            rows.iter().filter_map(|(worker, words)| Some((*worker, words.split_first()?)))
        {
            groups
                .entry(Some(word.text()).filter(|it| plain.contains_key(it)))
                .or_default()
                .push((worker, rest));
        }
        let data = groups.remove(&None).map(|rows| Box::new(Self::learn(&rows, shared)));
        let names = groups
            .into_iter()
            .filter_map(|(name, rows)| Some((name?.to_owned(), Self::learn(&rows, shared))));
        Self { names: names.collect(), data, has_plain_data: plain.len() < count }
    }

    /// Whether a word that has not been seen here is data.
    fn is_data(node: Option<&Self>, word: Word<'_>) -> bool {
        let has_data = node.is_some_and(|it| it.data.is_some());
        is_numbered(word.text())
            || match word {
                Word::Value(_) | Word::Selector(_) => {
                    has_data || node.is_none_or(|it| it.names.is_empty())
                }
                Word::Part(text) => {
                    node.is_some_and(|it| it.has_plain_data) || has_data && text.len() >= ID_LENGTH
                }
            }
    }
}

impl Vocabulary {
    pub(crate) fn learn<'a>(operations: impl IntoIterator<Item = &'a Operation>) -> Self {
        let mut forms = BTreeMap::<_, Vec<_>>::new();
        for operation in operations {
            forms
                .entry(form(operation))
                .or_default()
                .push((operation.route.worker, words(&operation.request).0));
        }
        let (mut seen, mut shared) = (BTreeSet::new(), BTreeSet::new());
        for rows in forms.values() {
            let own = BTreeSet::from_iter(
                rows.iter().flat_map(|it| &it.1).map(|it| it.text().trim_end_matches(SEPARATORS)),
            );
            shared.extend(own.into_iter().filter(|it| !seen.insert(*it)));
        }
        let learn = |rows: &Vec<(usize, Vec<_>)>| {
            Node::learn(&Vec::from_iter(rows.iter().map(|it| (it.0, &it.1[..]))), &shared)
        };
        Self(forms.iter().map(|(form, rows)| (form.clone(), learn(rows))).collect())
    }

    pub(crate) fn step(&self, operation: &Operation) -> Step {
        let Operation { route, request, effect, status, commits, .. } = operation;
        let (mut node, mut parts) = (self.0.get(&form(operation)), Vec::new());
        let ((words, first), mut function) = (words(request), None);
        for word in words {
            let known = node.and_then(|it| it.names.get(word.text()));
            let is_data = known.is_none() && Node::is_data(node, word);
            if let (Word::Selector(text), false) = (word, is_data)
                && node.is_some_and(|it| it.names.len() > 1)
            {
                function.get_or_insert_with(|| format!(" {text}"));
            }
            node = if is_data { node.and_then(|it| it.data.as_deref()) } else { known };
            parts.push(if is_data {
                blank(if let Word::Part(text) = word { text } else { "" })
            } else {
                word.text().to_owned()
            });
        }
        let mut details = parts.split_off(first);
        details.retain(|it| it != "#");
        details.dedup();
        // A commit is told from others by the last change of its transaction, and by its changes of the schema.
        let subject = commits.iter().rfind(|it| it.lock.is_none()).unwrap_or(request);
        details.extend(commits.iter().filter(|it| it.changes_schema).map(|it| it.program.clone()));
        let target =
            subject.accesses.iter().min_by_key(|it| !it.is_write).map_or("", |it| &it.name);
        let target = match (subject.is_on_tables, commits.is_empty()) {
            (true, _) => target.to_owned(),
            (_, true) => parts.concat(),
            _ => without_numbers(target),
        };
        let hash = if subject.program.is_empty() {
            String::new()
        } else {
            format!(" ({:04x})", subject.digest)
        };
        let name = format!("{} {target}", request.verb).trim().to_owned();
        let name = name + &function.unwrap_or_default() + &hash;
        let status = status
            .filter(|_| request.empty_reply == EmptyReply::Unknown && *effect == Effect::Change);
        let details = details.join(" ") + &subject.program;
        Step {
            role: route.role,
            service: route.service,
            name: secrets::mask_report(&name).into_owned(),
            details,
            effect: *effect,
            status,
        }
    }
}

impl Step {
    /// The same request, whatever its reply.
    pub(crate) fn request(self) -> Self {
        Self { effect: Effect::Change, status: None, ..self }
    }

    /// The same request, whatever its reply and its states.
    pub(super) fn outline(self) -> Self {
        Self { details: String::new(), ..self.request() }
    }
}
