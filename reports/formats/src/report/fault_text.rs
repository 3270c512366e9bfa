//! Describes a fault together with the time or event that starts it.

use locklab_contract::contract::Trigger;
use locklab_scenarios::story::span;
use locklab_sim::fault::{Fault, StrikeTime, Targets};

/// Returns a line such as `when a client is granted a lock: pause of that node for 15s`.
pub(super) fn describe(fault: &Fault) -> String {
    let what = fault.kind.to_string().replace("the node that triggered the fault", "that node");
    format!("{}: {what}", when(&fault.when))
}

fn when(time: &StrikeTime) -> String {
    match time {
        StrikeTime::At(time) => format!("at {}", span(*time)),
        StrikeTime::Event { event, nth, at, after } => {
            let mut text = match after.is_zero() {
                true => format!("when {}", clause(*event)),
                false => format!("{} after {}", span(*after), clause(*event)),
            };
            let nth = (*nth > 1).then(|| format!("occurrence {nth}"));
            let at = (*at != Targets::default()).then(|| format!("at {at}"));
            let limits: Vec<String> = nth.into_iter().chain(at).collect();
            if !limits.is_empty() {
                text += &format!(" ({})", limits.join(" "));
            }
            text
        }
        StrikeTime::WhenPossible(time) => {
            format!("{}, or as soon as its target exists", when(time))
        }
        StrikeTime::Recurring { first, every } => {
            format!("{}, and then every {}", when(first), span(*every))
        }
    }
}

fn clause(event: Trigger) -> &'static str {
    match event {
        Trigger::Acquires => "a client requests a lock",
        Trigger::Granted => "a client is granted a lock",
        Trigger::Refused => "a client is denied a lock",
        Trigger::Lost => "a client learns that it has lost a lock",
        Trigger::Released => "a client has released a lock",
        Trigger::LeaseGranted => "a server grants a lock",
        Trigger::Renewed => "a server renews a lease",
        Trigger::Expired => "a server expires a lease",
        Trigger::Began => "a server starts collecting votes",
        Trigger::Prepared => "a server has prepared its vote",
        Trigger::Voted => "a server has voted",
        Trigger::Decided => "a server has persisted a decision",
        Trigger::InDoubt => "a server queries the outcome of a vote",
        Trigger::Read => "the storage serves a read",
        Trigger::Checked => "a client has checked its lock and is about to write",
        Trigger::Written => "the storage applies a write",
        Trigger::Rejected => "the storage rejects a stale token",
        Trigger::Leads => "a server becomes leader",
        Trigger::SessionOpened => "a client's session opens",
        Trigger::SessionEnded => "a client's session ends",
    }
}
