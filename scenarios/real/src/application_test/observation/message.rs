//! One write to a socket, which is where a fault is injected.

use locklab_contract::time::Time;
use locklab_virtual_time::ConnectionId;

/// The number of words in the label of a request, and that a reply adds.
const LABEL_WORDS: (usize, usize) = (6, 3);

/// What a worker has connected to.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Party {
    Server,
    Endpoint,
    Worker,
}

/// The two ends of a connection.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Route {
    pub(crate) connection: ConnectionId,
    pub(crate) worker: usize,
    /// The position of the worker's command in `app.toml`, which its copies share.
    pub(crate) role: usize,
    /// Whether the worker gets no faults.
    pub(crate) is_reliable: bool,
    /// The slot of the other end, and the first slot of its cluster or of its copies.
    pub(crate) peer: usize,
    pub(crate) service: usize,
    pub(crate) party: Party,
}

#[derive(Clone, Debug)]
pub(crate) struct Message {
    pub(crate) route: Route,
    pub(crate) is_request: bool,
    /// Whether it is a request that changes something and gets no reply.
    pub(crate) is_unanswered: bool,
    /// Whether it completes a request that a server could reject.
    pub(crate) can_be_rejected: bool,
    pub(crate) sent: Time,
    pub(crate) arrived: Time,
    pub(crate) text: String,
    /// Its name in saved cases and scenario files, by which it is found again if the run changes.
    /// Labels are a file format, and say nothing about steps.
    pub(crate) label: String,
    /// How often the worker had read its wall clock when the message arrived.
    pub(crate) clock_reads: u64,
}

/// Whether a word is random Base64, whose punctuation would split it into what looks like names.
fn is_token(word: &str) -> bool {
    let capitals = word.matches(|it: char| it.is_ascii_uppercase() || it.is_ascii_digit()).count();
    word.len() >= 16
        && word.chars().all(|it| it.is_ascii_alphanumeric() || "+/-_=".contains(it))
        && (word.ends_with('=')
            || capitals * 3 > word.len() && word.contains(|it: char| it.is_ascii_lowercase()))
}

/// The first words of a text. Those that look like data become `#`.
fn outline(text: &str, words: usize) -> String {
    let text = text.split(' ').take(4 * words).map(|it| if is_token(it) { "0" } else { it });
    let text = Vec::from_iter(text).join(" ");
    let all = text.split(|it: char| !it.is_alphanumeric() && it != '_').filter(|it| !it.is_empty());
    let is_data = |word: &str| word.len() > 20 || word.contains(|it: char| it.is_ascii_digit());
    let is_data = |word: &str| crate::secrets::test_unmasked(word, is_data);
    let mut all = Vec::from_iter(all.map(|word| if is_data(word) { "#" } else { word }));
    all.dedup();
    all[..all.len().min(words)].join(" ")
}

pub(crate) fn request_label(text: &str) -> String {
    outline(text, LABEL_WORDS.0)
}

/// `request` is the label of the last request, or `None` in a protocol whose replies name themselves.
pub(super) fn reply_label(request: Option<&str>, text: &str) -> String {
    let Some(request) = request else { return format!("=> {}", request_label(text)) };
    let zero = if text == "0" || text.ends_with(" 0") { " 0" } else { "" };
    format!("{request} => {}{zero}", outline(text, LABEL_WORDS.1))
}
