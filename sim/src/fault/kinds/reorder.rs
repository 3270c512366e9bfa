//! Some messages are delayed so that later ones overtake them.

use crate::bounds::REORDER;
use crate::fault::kind::{FaultGroup, FaultKind};
use crate::fault::{
    Extremes, FaultAction, FaultDuration, LinkFault, LinkSelector, Sampler, Targets, Tier, prose,
};
use locklab_contract::text::percent::{self, Percent};
use locklab_contract::text::{UsageError, duration};
use serde::{Deserialize, Serialize};
use std::time::Duration;

/// Some messages are delayed so that later ones overtake them.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Reorder {
    /// The senders of the messages.
    #[serde(default)]
    pub from: Targets,
    /// The receivers of the messages.
    #[serde(default)]
    pub to: Targets,
    /// The percentage of messages that are delayed.
    #[serde(with = "percent")]
    pub percent: u32,
    /// The maximum extra delay.
    #[serde(with = "duration")]
    pub by: Duration,
    /// How long the fault lasts.
    #[serde(rename = "for", default)]
    pub lasting: FaultDuration,
}

impl FaultKind for Reorder {
    const NAME: &'static str = "reorder";
    const ABOUT: &'static str = "a percentage of messages is reordered";
    const GROUP: FaultGroup = FaultGroup::Messages;

    fn tier(&self) -> Tier {
        Tier::Everyday
    }

    fn does(&self) -> FaultAction<'_> {
        let policy = LinkFault::Reorder { percent: self.percent, by: self.by };
        FaultAction::ToLinks(LinkSelector::OneWay(&self.from, &self.to), policy)
    }

    fn lasting(&self) -> FaultDuration {
        self.lasting
    }

    fn lasting_mut(&mut self) -> &mut FaultDuration {
        &mut self.lasting
    }

    fn words(&self, time: &str) -> String {
        let (messages, by) = (prose::messages(&self.from, &self.to), prose::duration(self.by));
        let percent = Percent::from_field(self.percent);
        format!("{percent} % of {messages} reordered by delays of up to {by} (active{time})")
    }

    fn check(&self) -> Result<(), UsageError> {
        REORDER.check(self.percent)
    }

    fn draw(from: &mut Sampler<'_>, lasting: FaultDuration, by_event: bool) -> Self {
        let (percent, one, other) = from.share(by_event);
        Self { from: one, to: other, percent, by: from.millis(5, 1_500), lasting }
    }

    fn exaggerate(&mut self, from: &mut Extremes<'_>, _: bool) {
        self.by = from.time(Duration::ZERO, Extremes::LONG);
    }
}
