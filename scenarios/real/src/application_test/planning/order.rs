//! Orders the standard cases so that their kinds take turns. A bug that one kind shows at once is then
//! found early, however many cases the other kinds have.

use super::tier::{Planned, Tier};
use std::collections::BTreeMap;

/// The last round. The tiers that follow all rounds have the ranks after it.
const LAST_ROUND: u8 = 200;

/// The rounds that heartbeats sit out.
const HEARTBEAT_DELAY: u8 = 3;

impl Tier {
    /// The rank of the first case of this tier, and of any that is added later.
    pub(crate) fn rank(self) -> u8 {
        match self {
            Self::Heartbeats => HEARTBEAT_DELAY,
            _ if self > Self::Heartbeats => LAST_ROUND + self as u8,
            _ => 0,
        }
    }
}

/// Sorts cases by their tier. Within the tier of other faults, the kinds of fault take turns.
pub(super) fn sort(cases: &mut Vec<Planned>) {
    let mut counts = BTreeMap::<_, usize>::new();
    let turn = |planned: Planned| {
        let kind = planned.case.faults.first().map(|it| it.action.kind());
        let count = counts.entry((planned.tier, kind)).or_default();
        *count += usize::from(planned.tier == Tier::Others);
        ((planned.tier, *count), planned)
    };
    let mut turns = Vec::from_iter(cases.drain(..).map(turn));
    turns.sort_by_key(|it| it.0);
    cases.extend(turns.into_iter().map(|it| it.1));
}

/// The rank of each case. A round has one case of each tier.
pub(crate) fn ranks(cases: &[Planned]) -> impl Iterator<Item = u8> {
    let mut next = BTreeMap::new();
    cases.iter().map(move |Planned { tier, .. }| {
        let rank = next.entry(tier).or_insert(tier.rank());
        std::mem::replace(rank, *rank + u8::from(*rank < LAST_ROUND))
    })
}

/// Takes an item of each list in turn.
pub(super) fn in_turn<T>(first: Vec<T>, second: Vec<T>) -> Vec<T> {
    let mut all =
        Vec::from_iter([first, second].into_iter().flat_map(|it| it.into_iter().enumerate()));
    all.sort_by_key(|it| it.0);
    all.into_iter().map(|it| it.1).collect()
}
