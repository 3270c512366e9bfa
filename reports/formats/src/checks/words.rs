//! Describes the results of a search and the steps of a counterexample.

use super::{CheckVerdict, CheckedConfiguration, CheckedGuarantee};
use locklab_contract::contract::{
    Completion, Event, HostEvent, LeaseEvent, LockEvent, Observation, Protocol, Sharing,
    StorageEvent, WorkEvent,
};
use locklab_contract::id::NodeId;
use locklab_models::{ModelCheck, StepKind, StoryStep};
use locklab_text::terminal::many;

/// The name of the application's timer that separates its check from its write.
const WRITE_TIMER: &str = "Write";

impl CheckedGuarantee {
    /// Returns the verdict, without the reason for a violation.
    pub(crate) fn word(&self) -> String {
        match self.verdict {
            CheckVerdict::Exhausted if self.untried.is_empty() => "holds within bounds".to_owned(),
            CheckVerdict::Exhausted => {
                format!("holds within bounds, which exclude {}", self.untried.join(" and "))
            }
            CheckVerdict::NotExercised => "not exercised".to_owned(),
            CheckVerdict::Broken => format!("broken{}", after(self.story.len())),
            CheckVerdict::Unknown if self.reason.is_some() => "unknown".to_owned(),
            CheckVerdict::Unknown => "unknown: the search did not finish".to_owned(),
        }
    }
}

impl CheckedConfiguration {
    /// Lists the bounds that pruned the search.
    pub(crate) fn cut(&self) -> String {
        if self.cuts.is_empty() {
            return "no step was pruned by these bounds".to_owned();
        }
        let cuts = self.cuts.iter().map(|cut| format!("{} ({})", cut.bound, cut.moves));
        format!("steps pruned by bounds: {}", cuts.collect::<Vec<_>>().join(", "))
    }

    /// Returns the verdict on a guarantee in one line. An incomplete search never reads as a proof.
    pub(crate) fn says(&self, judged: &CheckedGuarantee) -> String {
        let word = judged.word();
        match (judged.verdict, &judged.reason) {
            (_, Some(reason)) => format!("{word}: {reason}"),
            (CheckVerdict::Exhausted, None) if !self.looked() => {
                format!("not proved: the search did not reach {}", self.unseen())
            }
            (_, None) => word,
        }
    }
}

/// Returns " after N steps", or nothing if the number is unknown.
pub(super) fn after(moves: usize) -> String {
    if moves == 0 { String::new() } else { format!(" after {}", many(moves, "step")) }
}

/// Returns one line per step.
pub(crate) fn moves(story: &[StoryStep]) -> Vec<String> {
    story.iter().map(told).collect()
}

/// Like [`moves`]. For a semaphore, a step that changes the owners also counts the permits.
pub fn moves_with_permits(story: &[StoryStep], sharing: Sharing) -> Vec<String> {
    moves_in(story, Wording { sharing, loses_disks: false })
}

/// What the description of a step needs to know about its model.
#[derive(Clone, Copy, Default)]
pub(super) struct Wording {
    sharing: Sharing,
    loses_disks: bool,
}

impl Wording {
    pub(super) fn of(subject: &dyn ModelCheck) -> Self {
        let system = subject.system();
        Self { sharing: system.lock.semantics().sharing, loses_disks: system.loses_disks }
    }
}

pub(super) fn moves_in(story: &[StoryStep], wording: Wording) -> Vec<String> {
    let told = |step: &StoryStep| match step.kind {
        StepKind::Died { node, power: true, .. } if wording.loses_disks => {
            format!("{}, and the disk of {node} is lost", told(step))
        }
        _ => told(step),
    };
    let Sharing::Permits(permits) = wording.sharing else {
        return story.iter().map(told).collect();
    };
    let line = |step: &StoryStep| {
        let in_use = step.seen.iter().rev().find_map(|seen| match &seen.event {
            Event::Owners { owners, .. } => Some(owners.len()),
            _ => None,
        });
        match in_use {
            Some(in_use) => format!("{} (permits in use: {in_use} of {permits})", told(step)),
            None => told(step),
        }
    };
    story.iter().map(line).collect()
}

fn told(step: &StoryStep) -> String {
    let seen: Vec<String> = step.seen.iter().filter_map(words).collect();
    match (&step.kind, seen.is_empty()) {
        (what @ StepKind::Died { .. }, false) => format!("{what}: {}", seen.join("; ")),
        (_, false) => seen.join("; "),
        (what, true) => unobserved(what),
    }
}

/// Describes a step that reported no event.
fn unobserved(step: &StepKind) -> String {
    match step {
        StepKind::Delivered { from: NodeId::Storage, to, again: false, .. } => {
            format!("{to} receives the storage's reply")
        }
        StepKind::Fired { node: node @ NodeId::Client(_), timer } if timer == WRITE_TIMER => {
            format!("{node} sends its write to the storage")
        }
        StepKind::Fired { node, timer } => format!("{node}'s timer `{timer}` fires"),
        other => other.to_string(),
    }
}

/// Describes an event as a story would. Returns `None` if the other events imply it.
fn words(seen: &Observation) -> Option<String> {
    let node = seen.node;
    Some(match &seen.event {
        Event::Lock(LockEvent::Granted { lock, token: Some(token) }) => {
            format!("{node} is granted {lock} with token {token}")
        }
        Event::Lock(LockEvent::Granted { lock, token: None }) => {
            format!("{node} is granted {lock}")
        }
        Event::Lock(LockEvent::Refused { lock, .. }) => format!("{node} is denied {lock}"),
        Event::Lock(LockEvent::Lost { lock }) => format!("{node} learns that it has lost {lock}"),
        Event::Lock(LockEvent::Confirmed { lock }) => {
            format!("{node} receives confirmation that it still holds {lock}")
        }
        Event::Lock(LockEvent::Released { lock, outcome: Completion::Done }) => {
            format!("{node} receives confirmation of its release of {lock}")
        }
        Event::Work(WorkEvent::Acquires { lock }) => format!("{node} requests {lock}"),
        Event::Work(WorkEvent::Checked { lock }) => {
            format!("{node} checks that it still holds {lock} before writing")
        }
        Event::Work(WorkEvent::Releases { lock }) => format!("{node} releases {lock}"),
        Event::Lease(LeaseEvent::Expired { lock, owner }) => {
            format!("{node} expires {owner}'s lease on {lock}")
        }
        Event::Lease(LeaseEvent::Granted { lock, owner, .. }) => {
            format!("{node} grants {lock} to {owner}")
        }
        Event::Storage(StorageEvent::Read { lock, owner, version, .. }) => {
            format!("{node} serves {owner}'s read of {lock}: version {}", version.0)
        }
        Event::Storage(StorageEvent::Written { lock, owner, based_on, version, .. }) => {
            let (version, base) = (version.0, based_on.0);
            format!(
                "{node} accepts {owner}'s write to {lock}, based on version {base}, as version \
                 {version}"
            )
        }
        Event::Host(HostEvent::Crashed) => format!("{node} is down"),
        Event::Lock(LockEvent::Released { .. })
        | Event::Work(_)
        | Event::Lease(_)
        | Event::Storage(StorageEvent::Rejected { .. })
        | Event::Host(_)
        | Event::Milestone(_)
        | Event::Queue(_)
        | Event::Doubts(_)
        | Event::Owners { .. }
        | Event::LeaseEnded { .. }
        | Event::Modes { .. }
        | Event::Slot(_)
        | Event::Session(_) => return None,
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use locklab_contract::contract::{Fencing, Guarantee};
    use locklab_contract::family::Family;
    use locklab_contract::model::{ModelConfig, ModelSize};
    use locklab_models::{Limits, ModelCheck};
    use locklab_protocols::locks::semaphore;
    use locklab_protocols::locks::ttl::Ttl;

    #[test]
    fn a_counterexample_shows_no_internals_of_the_application() {
        let mut config = ModelConfig::up_to_faults(Ttl::default(), 2, 1);
        (config.setting.fencing, config.watch) = (Fencing::None, vec![Guarantee::NoLostUpdate]);
        let subject = config.erased();
        let limits = Limits { threads: 1, breadth: 100_000, states: 1 };
        let report = subject.check(limits, &mut |_| true);
        let story = CheckedConfiguration::of(&subject, &report).guarantees[0].story.join("\n");
        assert!(story.contains("c1 receives the storage's reply"), "{story}");
        assert!(!story.contains(WRITE_TIMER) && !story.contains("from storage"), "{story}");
    }

    #[test]
    fn the_story_of_a_semaphore_counts_its_permits() {
        let mut config = semaphore::Locks::models(ModelSize::default()).remove(0);
        config.watch = vec![Guarantee::GrantExclusion];
        let subject = config.erased();
        let report = subject.check(Limits { threads: 1, breadth: 1_000, states: 1 }, &mut |_| true);
        let story = &CheckedConfiguration::of(&subject, &report).guarantees[0].story;
        let last = story.last().expect("a counterexample");
        assert!(last.ends_with("(permits in use: 2 of 1)"), "{story:?}");
    }
}
