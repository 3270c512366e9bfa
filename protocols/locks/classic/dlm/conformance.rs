//! Transcript text for nodes and messages, and the settings that the conformance suite tests.

use super::resource::DlmResource;
use super::{Dlm, DlmBody, DlmClaim, DlmMessage, DlmNode, DlmWait, ReportedLock};
use locklab_conformance::{Conformance, or_nothing};
use locklab_contract::contract::Mode;
use locklab_contract::id::LockId;
use std::fmt;
use std::time::Duration;

impl Conformance for Dlm {
    fn show_client(node: &DlmNode) -> String {
        let missing = node.missing().iter().map(|other| format!("lacks the report of {other}"));
        let claims = node.claims().iter().map(|(lock, claim)| show_claim(*lock, claim));
        let resources = node.resources().iter();
        let resources = resources.map(|(lock, resource)| show_resource(*lock, resource));
        or_nothing(missing.chain(claims).chain(resources).collect())
    }

    fn variants(&self) -> Vec<(String, Self)> {
        let usual = *self;
        let unlocks = Self { keep_null: false, ..usual };
        let fences = Self { dead_after: Duration::from_secs(5), ..usual };
        vec![
            (String::new(), usual),
            (", which unlocks".to_owned(), unlocks),
            (", which fences".to_owned(), fences),
        ]
    }
}

/// Returns the short name of a mode, as in the lock manager's own table.
pub(super) fn short(mode: Option<Mode>) -> &'static str {
    match mode {
        None => "nothing",
        Some(Mode::Null) => "NL",
        Some(Mode::ConcurrentRead) => "CR",
        Some(Mode::ConcurrentWrite) => "CW",
        Some(Mode::ProtectedRead) => "PR",
        Some(Mode::ProtectedWrite) => "PW",
        Some(Mode::Exclusive) => "EX",
    }
}

fn show_claim(lock: LockId, claim: &DlmClaim) -> String {
    let mut text = format!("has {} on {lock}", short(claim.held));
    if claim.used {
        text += ", in use";
    }
    if let Some(asked) = claim.asked {
        text += &format!(", asks for {}", short(asked));
    }
    if claim.blocks.is_some() {
        text += &format!(", in the way of {}", short(claim.blocks));
    }
    text
}

fn show_resource(lock: LockId, resource: &DlmResource) -> String {
    let granted = resource.locks().iter().filter(|(_, lock)| lock.granted.is_some());
    let granted = granted.map(|(node, lock)| format!("{node} {}", short(lock.granted)));
    let mut parts = vec![or_nothing(granted.collect())];
    for (name, line) in ["convert", "wait"].into_iter().zip(resource.lines()) {
        let wants = |node| resource.locks().get(node).and_then(|lock| lock.wants);
        let line: Vec<String> =
            line.iter().map(|node| format!("{node} {}", short(wants(node)))).collect();
        if !line.is_empty() {
            parts.push(format!("{name}: {}", line.join(", ")));
        }
    }
    format!("master of {lock} [{}]", parts.join(" | "))
}

fn show_reported(reported: &ReportedLock) -> String {
    let ReportedLock { lock, granted, wants, .. } = reported;
    match wants {
        None => format!("{lock} {}", short(*granted)),
        Some(_) => format!("{lock} {}, wants {}", short(*granted), short(*wants)),
    }
}

fn show_path(way: &[DlmWait]) -> String {
    let wait = |wait: &DlmWait| format!("{} waits for {}", wait.node, wait.lock);
    way.iter().map(wait).collect::<Vec<_>>().join(", ")
}

impl fmt::Display for DlmMessage {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.body {
            DlmBody::Request(lock, request) => {
                write!(f, "request {} of {lock}: {}", request.number, short(request.mode))?;
                f.write_str(if request.in_use { ", and has it in use" } else { "" })
            }
            DlmBody::Lookup(lock) => write!(f, "who is the master of {lock}?"),
            DlmBody::Master(lock, master) => write!(f, "{master} is the master of {lock}"),
            DlmBody::Granted { lock, number, value } => {
                write!(f, "granted {number} of {lock}")?;
                value.map_or(Ok(()), |value| write!(f, ", value {value}"))
            }
            DlmBody::Refused { lock, number } => write!(f, "refused {number} of {lock}"),
            DlmBody::Search(way) => write!(f, "search: {}", show_path(way)),
            DlmBody::InTheWay(way) => write!(f, "in the way: {}", show_path(way)),
            DlmBody::Victim(wait) => write!(f, "give up {} of {}", wait.number, wait.lock),
            DlmBody::Beat(number) => write!(f, "beat {number}"),
            DlmBody::Alive(number) => write!(f, "alive since beat {number}"),
            DlmBody::Blocking { lock, number, mode } => {
                write!(f, "blocking {number} of {lock}, for {}", short(Some(*mode)))
            }
            DlmBody::Report { locks, asks, .. } => {
                let locks = or_nothing(locks.iter().map(show_reported).collect());
                let asks = if *asks { "; and you?" } else { "" };
                write!(f, "view {}", self.view.number)?;
                for absent in &self.view.absent {
                    write!(f, " without {absent}")?;
                }
                write!(f, ": I have {locks}{asks}")
            }
        }
    }
}
