//! How a story describes each fault.

use super::{Injection, Injector};
use crate::campaign::fault::{Action, Links, SLOW_LATENCY, seconds};

/// What the victim does when a fault ends, if that is worth telling.
pub(super) fn end(&Injection { action, backoff, .. }: &Injection) -> Option<&'static str> {
    Some(match action {
        Action::Delay(_) | Action::Deploy(_) => return None,
        Action::Pause(_) | Action::PauseServer(..) => "resumes",
        Action::Slow(_) | Action::Reorder(_) | Action::Loss(..) => "has a good network again",
        Action::StallDisk(..) => "has a working disk again",
        _ if action.stops_server() => "restarts",
        _ if action.kind() == "clock" => "has a steady clock again",
        _ if backoff => "is no longer partitioned; TCP resumes at its next retransmission",
        _ => "is no longer partitioned",
    })
}

fn partition(links: Links) -> &'static str {
    match links {
        Links::All => "is partitioned from all other nodes",
        Links::Peers => "is partitioned from the other servers",
        Links::ToPeers => "cannot send to the other servers",
        Links::FromPeers => "receives nothing from the other servers",
        Links::Bridge => "is partitioned from one other server",
    }
}

impl Injector {
    /// Such as "reply from redis", if the fault is at a message.
    fn name_message(&self, fault: &Injection) -> Option<String> {
        fault.message.map(|message| {
            let (noun, of_client, of_peer) = if message.is_request {
                ("request", "from", "to")
            } else {
                ("reply", "to", "from")
            };
            // The victim is the subject of the sentence, so only the other ends are named.
            let ends = message.peer.map(|peer| [(of_client, fault.client), (of_peer, peer)]);
            let others = ends.into_iter().flatten().filter(|(_, slot)| *slot != fault.victim());
            others.fold(noun.to_owned(), |text, (word, slot)| {
                format!("{text} {word} {}", self.names[slot])
            })
        })
    }

    /// What happens to the victim of a fault.
    pub(crate) fn describe(&self, fault: &Injection) -> String {
        let duration = seconds(self.tick * fault.action.duration());
        let message = self.name_message(fault);
        let what = match (fault.action, &message) {
            (Action::Reset, Some(message)) => {
                return format!("loses a {message}: its connections are reset");
            }
            (Action::Delay(_), Some(message)) => {
                return format!("has a {message} delayed by {duration}");
            }
            (Action::Reset, None) => "has its connections reset".to_owned(),
            (Action::Error, _) => return "gets HTTP 503 for its next request".to_owned(),
            (Action::Reject, _) => {
                return format!("has a {} rejected", message.as_deref().unwrap_or("request"));
            }
            (Action::Stop, _) => "gets SIGTERM".to_owned(),
            (Action::Deploy(_), _) => {
                return format!("is redeployed, and will overlap with its new copy for {duration}");
            }
            (Action::Crash, _) => "crashes".to_owned(),
            (Action::PowerOff, _) => "loses power".to_owned(),
            (Action::Cancel, _) => "cancels its call".to_owned(),
            (Action::Release, _) => "releases early".to_owned(),
            (Action::Pause(_) | Action::Late(_) | Action::PauseServer(..), _) => {
                format!("is paused for {duration}")
            }
            (Action::Delay(_) | Action::Cut(_), _) => format!("is partitioned for {duration}"),
            (Action::CutReplies(_), _) => format!("receives no packets for {duration}"),
            (Action::Slow(_), _) => {
                format!("has a latency of {} for {duration}", seconds(self.tick * SLOW_LATENCY))
            }
            (Action::JumpClock(by) | Action::JumpServerClock(_, by), _) => {
                let direction = if by < 0 { "back" } else { "forward" };
                let by = seconds(self.tick * by.unsigned_abs());
                format!("has its wall clock set {direction} by {by}")
            }
            (Action::Loss(percent, _), _) => {
                format!("loses {percent}% of its packets for {duration}")
            }
            (Action::Reorder(_), _) => format!("has its packets reordered for {duration}"),
            (Action::StrobeClock(by, _), _) => {
                let by = seconds(self.tick * by.unsigned_abs());
                format!("has a wall clock that jumps by {by} and back for {duration}")
            }
            (Action::FreezeClock(_), _) => format!("has its wall clock stopped for {duration}"),
            (Action::ClockRate(percent, _), _) => {
                format!("has clocks that run at {percent}% of their speed for {duration}")
            }
            (Action::RestartServer(..), _) => format!("crashes for {duration}"),
            (Action::PowerOffServer(..), _) => format!("loses power for {duration}"),
            (Action::StallDisk(..), _) => format!("has a stalled disk for {duration}"),
            (Action::Flush(_), _) => "has its locks removed by an operator".to_owned(),
            (Action::Maintain(_), _) => "runs its maintenance command".to_owned(),
            (Action::PartitionServer(_, links, _), _) => {
                format!("{} for {duration}", partition(links))
            }
            (Action::IsolateServer(..), _) => {
                let client = &self.names[fault.client];
                format!(
                    "is partitioned for {duration} from its cluster and every client but {client}"
                )
            }
        };
        let is_unsent = fault.message.is_some_and(|it| it.is_request && it.peer.is_some());
        let state = if is_unsent { "about to be sent" } else { "in flight" };
        what + &message.map(|message| format!(", with a {message} {state}")).unwrap_or_default()
    }
}
