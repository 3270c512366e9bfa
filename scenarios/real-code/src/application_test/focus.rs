//! Tells an application's work from its heartbeats, by what its checks read.

use super::application::Application;
use super::traffic::{Effect, Message};
use std::collections::{BTreeMap, BTreeSet};

/// The words of SQL that the name of a changed table follows.
const BEFORE_TABLE: [&str; 5] = ["into", "update", "from", "table", "exists"];
const SQL_CHANGES: [&str; 5] = ["insert", "update", "delete", "create", "alter"];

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

/// The tables that a statement changes, or the names in any other request.
fn objects(request: &str) -> Vec<String> {
    let all = Vec::from_iter(words(request).filter(|it| it != "public"));
    match all.iter().any(|it| SQL_CHANGES.contains(&&**it)) {
        true => {
            let tables = all.windows(2).filter(|pair| BEFORE_TABLE.contains(&&*pair[0]));
            tables
                .map(|pair| pair[1].clone())
                .filter(|it| !["set", "select", "if"].contains(&&**it))
                .collect()
        }
        false => all.into_iter().skip(1).filter(|it| it.len() > 2).collect(),
    }
}

impl Focus {
    pub(super) fn record(&mut self, node: usize, is_request: bool, bytes: &[u8]) {
        let size = self.nodes.entry(node).or_default();
        match is_request {
            true => self.words.extend(words(&String::from_utf8_lossy(bytes))),
            false => *size += bytes.len(),
        }
    }

    /// Whether the checks can notice a request. Any change counts if it is unknown what they read,
    /// as when they ask a worker or look at files.
    pub(super) fn covers(&self, application: &Application, message: &Message) -> bool {
        let is_unknown = self.nodes.keys().last().is_none_or(|last| *last >= application.slot(0));
        let is_asked = || self.nodes.range(application.service_of(message.peer)).next().is_some();
        let is_named = || objects(&message.text).iter().any(|it| self.words.contains(it));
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
    use super::objects;

    #[test]
    fn the_object_of_a_change_is_its_table_or_its_key() {
        assert_eq!(objects(r#"INSERT INTO "public"."Reports" VALUES (now())"#), ["reports"]);
        assert_eq!(objects("UPDATE leader SET until = now()"), ["leader"]);
        assert_eq!(objects("SADD shop:done 17"), ["shop", "done"]);
    }
}
