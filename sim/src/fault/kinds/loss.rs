//! Messages are lost.

use crate::bounds::LOSS;
use crate::fault::kind::{FaultGroup, FaultKind};
use crate::fault::{
    Extremes, FaultAction, FaultDuration, LinkFault, LinkSelector, Sampler, Targets, Tier, prose,
};
use locklab_contract::text::UsageError;
use locklab_contract::text::percent::{self, Percent};
use serde::{Deserialize, Serialize};

/// Messages are lost.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Loss {
    /// The senders of the messages.
    #[serde(default)]
    pub from: Targets,
    /// The receivers of the messages.
    #[serde(default)]
    pub to: Targets,
    /// The percentage of messages that are lost.
    #[serde(with = "percent")]
    pub percent: u32,
    /// How long the fault lasts.
    #[serde(rename = "for", default)]
    pub lasting: FaultDuration,
}

impl FaultKind for Loss {
    const NAME: &'static str = "loss";
    const ABOUT: &'static str = "a percentage of messages is lost";
    const GROUP: FaultGroup = FaultGroup::Messages;

    fn tier(&self) -> Tier {
        Tier::Everyday
    }

    fn does(&self) -> FaultAction<'_> {
        let policy = LinkFault::Loss { percent: self.percent };
        FaultAction::ToLinks(LinkSelector::OneWay(&self.from, &self.to), policy)
    }

    fn lasting(&self) -> FaultDuration {
        self.lasting
    }

    fn lasting_mut(&mut self) -> &mut FaultDuration {
        &mut self.lasting
    }

    fn words(&self, time: &str) -> String {
        let percent = Percent::from_field(self.percent);
        format!("{percent} % of {} lost{time}", prose::messages(&self.from, &self.to))
    }

    fn check(&self) -> Result<(), UsageError> {
        LOSS.check(self.percent)
    }

    fn draw(from: &mut Sampler<'_>, lasting: FaultDuration, by_event: bool) -> Self {
        let (percent, from, to) = from.share(by_event);
        Self { from, to, percent, lasting }
    }

    fn exaggerate(&mut self, from: &mut Extremes<'_>, _: bool) {
        self.percent = from.number(1, 100) as u32;
    }

    /// Dropping every message is simpler, because it needs no randomness.
    fn weaker(&self) -> Vec<Self> {
        vec![Self { percent: 100, ..self.clone() }]
    }
}
