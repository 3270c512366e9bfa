//! Tells an application's work from its heartbeats, by what its checks read.

use super::application::Application;
use super::invariant::is_sql_server;
use super::traffic::{Effect, Message};
use std::collections::{BTreeMap, BTreeSet};

/// The words of SQL that the name of a changed table follows, and those that can come in between.
const BEFORE_TABLE: [&str; 4] = ["into", "update", "delete", "table"];
const FILLERS: [&str; 6] = ["from", "only", "public", "if", "not", "exists"];

/// What the checks of a run have read.
#[derive(Clone, Debug, Default)]
pub(super) struct Focus {
    /// The nodes that they have asked, each with the size of its replies.
    pub(super) nodes: BTreeMap<usize, usize>,
    /// The words of their requests.
    words: BTreeSet<String>,
}

fn words(text: &str) -> impl Iterator<Item = String> {
    text.split(|it: char| !it.is_ascii_alphabetic() && it != '_')
        .filter(|it| !it.is_empty())
        .map(str::to_lowercase)
}

/// The tables that a statement changes.
fn tables(statement: &str) -> Vec<String> {
    let all = Vec::from_iter(words(statement).filter(|it| !FILLERS.contains(&&**it)));
    let pairs = all.windows(2).filter(|pair| BEFORE_TABLE.contains(&&*pair[0]) && pair[1] != "set");
    pairs.map(|pair| pair[1].clone()).collect()
}

impl Focus {
    pub(super) fn record(&mut self, node: usize, is_request: bool, bytes: &[u8]) {
        let size = self.nodes.entry(node).or_default();
        match is_request {
            true => {
                self.words.extend(words(&crate::secrets::mask(&String::from_utf8_lossy(bytes))))
            }
            false => *size += bytes.len(),
        }
    }

    /// Whether a check has named a table or a key of a request.
    fn names(&self, request: &str, is_sql: bool) -> bool {
        match is_sql {
            true => tables(request).iter().any(|table| self.words.contains(table)),
            false => {
                words(request).skip(1).any(|word| word.len() > 2 && self.words.contains(&word))
            }
        }
    }

    /// Whether the checks can notice a request. Any change counts if it is unknown what they read,
    /// as when they ask a worker or look at files.
    pub(super) fn covers(&self, application: &Application, message: &Message) -> bool {
        let is_unknown = self.nodes.keys().last().is_none_or(|last| *last >= application.slot(0));
        let is_asked = || self.nodes.range(application.service_of(message.peer)).next().is_some();
        let is_named =
            || self.names(&message.text, is_sql_server(application.target_name(message.peer)));
        message.is_request
            && match application.is_fallible_server(message.peer) {
                true => {
                    message.effect == Effect::Change && (is_unknown || is_asked() && is_named())
                }
                false => is_unknown || is_asked(),
            }
    }
}

impl Application {
    pub(super) fn is_work(&self, message: &Message) -> bool {
        self.focus.get().is_some_and(|focus| focus.covers(self, message))
    }
}

#[cfg(test)]
mod tests {
    use super::Focus;

    #[test]
    fn only_a_table_or_a_key_links_a_change_to_a_check() {
        let mut focus = Focus::default();
        focus.record(0, true, b"SELECT now() FROM reports WHERE made IS NULL; SCARD done");
        assert!(focus.names(r#"INSERT INTO "public"."Reports" VALUES (1)"#, true));
        assert!(focus.names("DELETE FROM reports", true));
        assert!(!focus.names("UPDATE leader SET until = now() WHERE id IS NULL", true));
        assert!(!focus.names("WITH due AS (SELECT id FROM jobs WHERE", true));
        assert!(focus.names("SADD shop:done 17", false));
        assert!(!focus.names("SET heartbeat 1", false));
    }
}
