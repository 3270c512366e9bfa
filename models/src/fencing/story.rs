//! Describes a counterexample to the theorem.

use super::Counterexample;
use super::state::{Fate, FencingAction, FencingState, Source, Step};
use locklab_contract::application::AppTimer;
use locklab_contract::id::ClientId;
use locklab_contract::storage::{Request, StorageMessage, StorageOperation, StorageReply};

/// Describes a path: each state with the action that leaves it.
pub(super) fn of(path: &[(FencingState, Option<FencingAction>)]) -> Counterexample {
    let steps = path.iter().zip(path.iter().skip(1));
    let story = steps.filter_map(|((before, action), (after, _))| {
        let action = (*action)?;
        let copy = if action.leaves_copy { "; a copy of its request stays in flight" } else { "" };
        Some(format!("{}{copy}", line(before, action.step, after)?))
    });
    let reason = path.last().and_then(|(state, _)| state.violation.clone()).unwrap_or_default();
    Counterexample { reason, story: story.collect() }
}

fn line(before: &FencingState, step: Step, after: &FencingState) -> Option<String> {
    let name = ClientId::at;
    Some(match step {
        Step::Grant { client, repeats } => {
            let again = if repeats { ", which it has granted before" } else { "" };
            format!("the lock grants {} token {}{again}", name(client), after.issued())
        }
        Step::Fire(client) if before.clients[client].timer == Some(AppTimer::Worked) => {
            format!("{} checks that it still holds the lock", name(client))
        }
        Step::Fire(client) => format!("{} sends its write", name(client)),
        Step::NotifyLoss(client) => format!("{} learns that it has lost the lock", name(client)),
        Step::CrashClient(client) => format!("{} crashes and restarts", name(client)),
        Step::CrashStorage { power } => format!("the storage {} and restarts", crash(power)),
        Step::Drop(_) => "a late message is lost".to_owned(),
        Step::Deliver(source, fate) => {
            let late = if matches!(source, Source::Straggler(_)) { "late " } else { "" };
            match before.sent(source)?.message {
                StorageMessage::Request(request) => delivery(request, late, fate, after.reply),
                StorageMessage::Reply { owner, .. } => {
                    format!("{} receives a late reply", owner.client)
                }
            }
        }
    })
}

fn crash(power: bool) -> &'static str {
    if power { "loses power" } else { "crashes" }
}

fn delivery(request: Request, late: &str, fate: Fate, reply: Option<StorageReply>) -> String {
    let (client, token) = (request.owner.client, request.token.unwrap_or_default());
    let what = match request.operation {
        StorageOperation::Read => format!("{client}'s {late}read with token {token}"),
        StorageOperation::Write { based_on } => {
            format!("{client}'s {late}write with token {token}, based on version {},", based_on.0)
        }
    };
    let result = match reply {
        Some(StorageReply::Value(version)) => format!("serves {what}: version {}", version.0),
        Some(StorageReply::Written(version)) => {
            format!("acknowledges {what} as version {}", version.0)
        }
        Some(StorageReply::Stale(newest)) => format!("rejects {what} after token {newest}"),
        None => format!("receives {what} without replying"),
    };
    let then = match fate {
        Fate::Replied => String::new(),
        Fate::ReplyLost => "; the reply is lost".to_owned(),
        Fate::ReplyLate => "; the reply is delayed".to_owned(),
        Fate::Crash { after, power } => {
            let sync = if after == 1 { "before" } else { "after" };
            format!("; it {} {sync} its sync, and restarts", crash(power))
        }
    };
    format!("the storage {result}{then}")
}
