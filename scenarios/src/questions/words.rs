//! The faults of a case in words.

use super::Question;
use super::case::Case;
use super::step::{Action, Group, Shape, Step};
use crate::story::span;
use std::time::Duration;

impl Case {
    /// Describes its faults in a clause, such as "the holder pauses for 20.1 s".
    pub(super) fn describe(&self) -> String {
        let Some((first, others)) = self.steps.split_first() else {
            return format!("a job of {} runs without any fault", time(self.load.job_ms));
        };
        let others = Vec::from_iter(others.iter().map(|step| step.describe(self.question)));
        match others.join(", and ") {
            others if others.is_empty() => first.describe(self.question),
            others => format!("{} while {others}", first.describe(self.question)),
        }
    }
}

impl Step {
    fn describe(&self, question: Question) -> String {
        let Shape { action, nodes, peers } = &self.shape;
        let (who, size) = (names(nodes), time(self.size));
        let is_plural = nodes.len() > 1 || is_plural(nodes[0]);
        let verb = |singular: &'static str, plural| if is_plural { plural } else { singular };
        let percent = self.size as f64 / 1e4;
        let clause = match action {
            _ if question == Question::RegionLost && *action == Action::Vanish => {
                question.clause().to_owned()
            }
            Action::Pause => format!("{who} pauses for {size}"),
            Action::Restart => format!("{who} {} after {size}", verb("restarts", "restart")),
            Action::Reboot => format!("{who} {} power for {size}", verb("loses", "lose")),
            Action::Exit => format!("{who} {} killed", verb("is", "are")),
            Action::Vanish => format!("{who} {} for good", verb("fails", "fail")),
            Action::Wipe => format!("{who} loses its disk"),
            Action::Cut => {
                format!("{who} {} cut off from {} for {size}", verb("is", "are"), names(peers))
            }
            Action::Mute => format!("nothing from {who} reaches {} for {size}", names(peers)),
            Action::Lag | Action::Delay => format!("the holder's write is delayed by {size}"),
            Action::Ahead => format!("the clock of {who} jumps forward by {size}"),
            Action::Back => format!("the clock of {who} jumps back by {size}"),
            Action::Fast => format!("the clock of {who} runs {percent:.1}% fast"),
            Action::Slow => format!("the clock of {who} runs {percent:.1}% slow"),
            Action::Drift => format!("clocks run {percent:.1}% fast or slow"),
        };
        let is_crash = !action.is_partition() && !action.is_on_clock() && nodes[0] != Group::Holder;
        if is_crash && !peers.is_empty() { clause + " with messages in flight" } else { clause }
    }
}

fn time(millis: u64) -> String {
    span(Duration::from_millis(millis))
}

fn is_plural(group: Group) -> bool {
    matches!(group, Group::Rivals | Group::Servers | Group::Followers | Group::Quorum)
}

/// Names groups. The rivals stand beside the servers only because a lock may have no servers.
fn names(groups: &[Group]) -> String {
    let named =
        groups.iter().filter(|it| **it != Group::Rivals || !groups.contains(&Group::Servers));
    let name = |group: &Group| match group {
        Group::Server(id) => id.to_string(),
        Group::Holder => "the holder".to_owned(),
        Group::Rivals => "the other clients".to_owned(),
        Group::Storage => "the storage".to_owned(),
        Group::Servers => "the servers".to_owned(),
        Group::Leader => "the leader".to_owned(),
        Group::Followers => "the followers".to_owned(),
        Group::Spare => "a follower".to_owned(),
        Group::Quorum => "most servers".to_owned(),
        Group::Subject => "a server".to_owned(),
    };
    let mut names = Vec::from_iter(named.map(name));
    match names.pop() {
        Some(last) if !names.is_empty() => format!("{} and {last}", names.join(", ")),
        last => last.unwrap_or_default(),
    }
}
