//! How a story describes each fault.

use super::{Driver, seconds};
use crate::library_test::case::{Action, Links, SLOW_LATENCY};

impl Driver<'_> {
    /// `message` names the message that triggered the fault.
    pub(super) fn describe(&self, action: Action, client: usize, message: Option<&str>) -> String {
        let duration = seconds(self.history.ticks(action.duration()));
        let what = match (action, message) {
            (Action::Reset, Some(message)) => {
                return format!("loses a {message}: its connections are reset");
            }
            (Action::Delay(_), Some(message)) => {
                return format!("has a {message} delayed by {duration}");
            }
            (Action::Reset, None) => "has its connections reset".to_owned(),
            (Action::Crash, _) => "crashes".to_owned(),
            (Action::PowerOff, _) => "loses power".to_owned(),
            (Action::Cancel, _) => "cancels its call".to_owned(),
            (Action::Release, _) => "releases early".to_owned(),
            (Action::Pause(_) | Action::PauseServer(..), _) => format!("is paused for {duration}"),
            (Action::Delay(_) | Action::Cut(_), _) => format!("is partitioned for {duration}"),
            (Action::CutReplies(_), _) => format!("receives no packets for {duration}"),
            (Action::Slow(_), _) => {
                let percent = f64::from(SLOW_LATENCY) / 10.0;
                format!("has a latency of {percent}% of the lease for {duration}")
            }
            (Action::JumpClock(by) | Action::JumpServerClock(_, by), _) => {
                let direction = if by < 0 { "back" } else { "forward" };
                let by = seconds(self.history.ticks(by.unsigned_abs()));
                format!("has its wall clock set {direction} by {by}")
            }
            (Action::Loss(percent, _), _) => {
                format!("loses {percent}% of its packets for {duration}")
            }
            (Action::Reorder(_), _) => format!("has its packets reordered for {duration}"),
            (Action::StrobeClock(by, _), _) => {
                let by = seconds(self.history.ticks(by.unsigned_abs()));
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
                let what = match links {
                    Links::All => "is partitioned from all other nodes",
                    Links::Peers => "is partitioned from the other servers",
                    Links::ToPeers => "cannot send to the other servers",
                    Links::FromPeers => "receives nothing from the other servers",
                    Links::Bridge => "is partitioned from one other server",
                };
                format!("{what} for {duration}")
            }
            (Action::IsolateServer(..), _) => {
                format!("and c{} are partitioned from all others for {duration}", client + 1)
            }
        };
        what + &message.map(|message| format!(", with a {message} in flight")).unwrap_or_default()
    }
}
