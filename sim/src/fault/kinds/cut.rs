//! Links between two groups are cut in one or both directions, dropping messages in flight.

use crate::fault::kind::{FaultGroup, FaultKind};
use crate::fault::{
    FaultAction, FaultDuration, LinkFault, LinkSelector, Sampler, StrikeTime, Target, Targets,
    Tier, prose,
};
use locklab_contract::contract::Trigger;
use serde::{Deserialize, Serialize};

/// Links between two groups are cut in one or both directions, dropping messages in flight.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Cut {
    /// The first group.
    pub from: Targets,
    /// The second group.
    pub to: Targets,
    /// Cut only messages from `from` to `to`; the other direction still works.
    #[serde(default)]
    pub one_way: bool,
    /// Reset open connections when the cut starts, and notify these ends. For datagrams,
    /// this is a plain cut.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reset: Option<ResetEnds>,
    /// How long the fault lasts.
    #[serde(rename = "for", default)]
    pub lasting: FaultDuration,
}

/// The ends of a connection that are notified of a reset.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum ResetEnds {
    /// Both ends.
    Both,
    /// Only the `from` end. The other end keeps a half-open connection.
    From,
    /// Only the `to` end.
    To,
}

impl ResetEnds {
    /// Returns the value for swapped groups.
    #[must_use]
    pub fn reversed(self) -> Self {
        match self {
            Self::Both => Self::Both,
            Self::From => Self::To,
            Self::To => Self::From,
        }
    }
}

impl FaultKind for Cut {
    const NAME: &'static str = "cut";
    const ABOUT: &'static str =
        "links between two groups are cut in one or both directions, dropping messages in flight";
    const GROUP: FaultGroup = FaultGroup::Partitions;
    const MAY_LAST_FOR_EVER: bool = true;

    fn tier(&self) -> Tier {
        Tier::Rare
    }

    fn does(&self) -> FaultAction<'_> {
        let between = match self.one_way {
            true => LinkSelector::OneWay(&self.from, &self.to),
            false => LinkSelector::BothWays(&self.from, &self.to),
        };
        FaultAction::ToLinks(between, LinkFault::Cut)
    }

    fn lasting(&self) -> FaultDuration {
        self.lasting
    }

    fn lasting_mut(&mut self) -> &mut FaultDuration {
        &mut self.lasting
    }

    fn words(&self, time: &str) -> String {
        let (way, link) = if self.one_way { ("from", "to") } else { ("between", "and") };
        let reset = if self.reset.is_some() { " reset and" } else { "" };
        let (from, to) = prose::link_ends(&self.from, &self.to);
        format!("links {way} {from} {link} {to}{reset} cut{time}")
    }

    fn draw(from: &mut Sampler<'_>, lasting: FaultDuration, by_event: bool) -> Self {
        let (one, other) = (from.nodes(by_event), from.end(by_event));
        Self { from: one, to: other, one_way: from.rng.percent(40), reset: None, lasting }
    }

    /// Cuts a holder off just as it renews, a third of a lease after the last renewal, and briefly
    /// enough that it can retry before the lease expires.
    fn draw_typical(from: &mut Sampler<'_>) -> Option<(StrikeTime, Self)> {
        if !from.rng.percent(35) {
            return None;
        }
        let lease = from.lease;
        let after = from.millis(lease * 27 / 100, lease * 34 / 100);
        let lasting = FaultDuration::For(from.millis(lease / 20, lease / 6));
        let nth = from.rng.between(1, 6) as u32;
        let cut = Self {
            from: Target::Subject.into(),
            to: Target::Servers.into(),
            one_way: from.rng.percent(40),
            reset: None,
            lasting,
        };
        let when =
            StrikeTime::Event { event: Trigger::Granted, nth, at: Targets::default(), after };
        Some((when, cut))
    }
}
