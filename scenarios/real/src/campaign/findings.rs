//! Groups the bugs of a test, so that one cause is one finding.

use super::schedule::Source;
use super::workload::{Case, Runner};
use locklab_test_report::TestFinding;
use std::collections::BTreeSet;

/// How many violations that a finding seems to explain are shrunk all the same, because they occur
/// at another request. One that breaks another rule always is.
const MAX_DOUBTS: u32 = 2;

/// Recognises the same bug in different runs. By default, only equal causes are related.
pub(crate) trait Cause: Clone + Ord + Send {
    /// Whether two causes are one finding if a chain of others connects them.
    const IS_TRANSITIVE: bool = false;

    /// True if this cause, that of a shrunk case, may account for the other.
    fn explains(&self, other: &Self) -> bool {
        self == other
    }

    /// False if it cannot tell two bugs with the same harm apart.
    fn is_specific(&self) -> bool {
        true
    }

    /// True if both break the same rule.
    fn is_same_harm(&self, other: &Self) -> bool {
        self == other
    }

    /// True if shrinking the other would evidently give this case again.
    fn covers(&self, other: &Self) -> bool {
        self == other
    }

    /// False if the other may have another signature, so that accepting this one says nothing about it.
    fn is_signed_like(&self, other: &Self) -> bool {
        self.signature() == other.signature()
    }

    /// The name by which a team accepts it, if that is not the id of its finding.
    fn signature(&self) -> Option<String> {
        None
    }

    /// Records that name in a finding. `is_exact` means that every seed gives the same one.
    fn sign(&self, _finding: &mut TestFinding, _is_exact: bool) {}

    /// Gives a new finding an id that the others do not have.
    fn distinguish(&self, _finding: &mut TestFinding, _others: &[TestFinding]) {}
}

/// A shrunk bug.
pub(super) struct Finding<R: Runner> {
    pub(super) cause: R::Cause,
    pub(super) case: R::Case,
    pub(super) artifact: R::Artifact,
    pub(super) is_accepted: bool,
}

/// The shrunk cases of one finding. The artifact of the first replays them all.
struct Group<R: Runner> {
    members: Vec<Finding<R>>,
    doubts: u32,
}

impl<R: Runner> Group<R> {
    /// The members that decide what else belongs to it. One that explains everything does so only alone.
    fn deciding(&self) -> impl Iterator<Item = &Finding<R>> {
        let has_specific = self.members.iter().any(|it| it.cause.is_specific());
        self.members.iter().filter(move |it| it.cause.is_specific() == has_specific)
    }
}

pub(super) struct Findings<R: Runner> {
    /// One for each finding of the report, in the same order.
    groups: Vec<Group<R>>,
    /// The confirmed bugs that are being shrunk.
    pub(super) pending: BTreeSet<R::Cause>,
    /// The violations that were shrunk although a finding seemed to explain them.
    doubted: BTreeSet<R::Cause>,
    /// The signatures of the violations that systematic cases have shown.
    systematic: BTreeSet<String>,
}

impl<R: Runner> Findings<R> {
    pub(super) fn new() -> Self {
        let (groups, pending, doubted, systematic) = Default::default();
        Self { groups, pending, doubted, systematic }
    }

    pub(super) fn has_unaccepted(&self) -> bool {
        self.groups.iter().any(|group| !group.members[0].is_accepted)
    }

    /// The position of the finding that seems to account for a violation.
    pub(super) fn explanation(&self, cause: &R::Cause) -> Option<usize> {
        let explains = |member: &Finding<R>| member.cause.explains(cause);
        self.groups.iter().position(|group| group.deciding().any(explains))
    }

    /// True if a finding seems to account for a violation, and breaks the same rule.
    pub(super) fn is_like_known(&self, cause: &R::Cause) -> bool {
        let members = self.explanation(cause).map_or(&[][..], |it| &self.groups[it].members);
        members.iter().any(|member| member.cause.is_same_harm(cause))
    }

    /// True if a case has the faults of a known bug, which would probably hide any other.
    pub(super) fn is_repeated_by(&mut self, case: &R::Case) -> bool {
        let mut members = self.groups.iter_mut().flat_map(|group| &mut group.members);
        members.any(|known| !known.case.actions().is_empty() && case.repeats(&known.case))
    }

    /// The position of the finding of which a violation is an occurrence, unless it is worth shrinking.
    pub(super) fn recognise(&mut self, cause: &R::Cause, source: Source) -> Option<usize> {
        // The signatures that these add must not depend on what the search has found.
        if source.is_systematic() && cause.signature().is_some_and(|it| self.systematic.insert(it))
        {
            return None;
        }
        let position = self.explanation(cause)?;
        let group = &mut self.groups[position];
        let has_rule = group.members.iter().any(|member| member.cause.is_same_harm(cause));
        let may_differ = !group.members.iter().any(|member| member.cause.covers(cause))
            && (!has_rule || group.doubts < MAX_DOUBTS);
        let may_be_hidden =
            group.members.iter().all(|it| it.is_accepted && !it.cause.is_signed_like(cause));
        let is_doubtful = (may_differ || may_be_hidden) && self.doubted.insert(cause.clone());
        group.doubts += u32::from(is_doubtful && has_rule);
        (!is_doubtful).then_some(position)
    }

    /// The position of the finding that a shrunk bug joins. An accepted finding never takes in a bug
    /// that is not accepted.
    pub(super) fn group_for(&self, cause: &R::Cause, is_accepted: bool) -> Option<usize> {
        // Usually only the first member counts, so that a chain of variants cannot join two bugs.
        let members = if <R::Cause as Cause>::IS_TRANSITIVE { usize::MAX } else { 1 };
        let is_related = |it: &Finding<R>| {
            it.is_accepted == is_accepted && (it.cause.explains(cause) || cause.explains(&it.cause))
        };
        self.groups.iter().position(|group| group.deciding().take(members).any(is_related))
    }

    /// Adds a bug as a new finding, or as a variant of a known one. Returns the position and the
    /// artifact of that finding, unless the bug adds nothing to it.
    pub(super) fn add(
        &mut self,
        new: Finding<R>,
        mut text: TestFinding,
        reported: &mut Vec<TestFinding>,
    ) -> Option<(usize, &R::Artifact)> {
        let Some(position) = self.group_for(&new.cause, new.is_accepted) else {
            new.cause.distinguish(&mut text, reported);
            reported.push(text);
            self.groups.push(Group { members: vec![new], doubts: 0 });
            return Some((reported.len() - 1, &self.groups.last()?.members[0].artifact));
        };
        let (members, known) = (&mut self.groups[position].members, &mut reported[position]);
        known.occurrences += 1;
        // Each signature has a saved case, so that a team can examine it before accepting it.
        let has_new_name = text.accepted_by(&known.accepting_names()).is_none();
        let is_extended = known.add_signatures_of(&text);
        let is_variant = !members.iter().any(|member| member.cause.covers(&new.cause));
        if is_variant || has_new_name && is_extended {
            known.add_variant(&text);
            R::add_variant(&mut members[0].artifact, new.artifact.clone());
        }
        if is_variant || <R::Cause as Cause>::IS_TRANSITIVE {
            members.push(new);
        }
        (is_variant || is_extended).then_some((position, &members[0].artifact))
    }
}
