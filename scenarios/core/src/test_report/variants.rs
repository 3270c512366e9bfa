//! Other cases that seem to have the cause of a finding. They are remarks at the end of its story.

use super::signatures::Signature;
use super::{Harm, Property, StoryLine, StoryLineKind, TestFinding};

const PREFIX: &str = "also violates ";

fn variant(line: &StoryLine) -> Option<&str> {
    line.text.strip_prefix(PREFIX).filter(|_| line.node.is_empty())
}

#[doc(hidden)]
impl TestFinding {
    /// The story without the variants, the harms and the signatures.
    pub fn steps(&self) -> &[StoryLine] {
        let is_step = |it: &&StoryLine| {
            variant(it).is_none() && Signature::of(it).is_none() && Harm::of(it).is_none()
        };
        &self.story[..self.story.iter().take_while(is_step).count()]
    }

    /// Each variant, as `GUARANTEE (FAULTS): SUMMARY`.
    pub fn variants(&self) -> impl Iterator<Item = &str> {
        self.story.iter().filter_map(variant)
    }

    /// True if the finding or one of its variants violates a guarantee.
    pub fn violates(&self, guarantee: Property) -> bool {
        let start = format!("{guarantee} (");
        self.guarantee == guarantee || self.variants().any(|it| it.starts_with(&start))
    }

    pub fn add_variant(&mut self, other: &Self) {
        let faults =
            if other.faults.is_empty() { "no fault".to_owned() } else { other.faults.join(", ") };
        let at = self.story.last().map_or(0, |line| line.at);
        let replay = Some(&other.replay).filter(|it| !it.is_empty());
        let replay = replay.map(|it| format!("; see `{it}`")).unwrap_or_default();
        let text = format!("{PREFIX}{} ({faults}): {}{replay}", other.guarantee, other.summary);
        self.story.push(StoryLine { at, node: String::new(), kind: StoryLineKind::Detail, text });
        for (harm, evidence) in other.story.iter().filter_map(Harm::of) {
            self.add_harm(harm, evidence);
        }
    }

    /// Merges the variants, harms and signatures of a duplicate finding into this one.
    pub(super) fn absorb(&mut self, other: &Self) {
        if (&other.faults, &other.summary) != (&self.faults, &self.summary) {
            self.add_variant(other);
        }
        for line in &other.story[other.steps().len()..] {
            if !self.story.contains(line) {
                self.story.push(line.clone());
            }
        }
    }
}
