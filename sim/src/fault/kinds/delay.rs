//! Messages are delayed.

use crate::fault::kind::{FaultGroup, FaultKind};
use crate::fault::{
    Extremes, FaultAction, FaultDuration, LinkFault, LinkSelector, Sampler, Targets, Tier, prose,
};
use crate::network::Delay;
use serde::{Deserialize, Serialize};
use std::time::Duration;

/// Messages are delayed.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct SlowLinks {
    /// The senders of the messages.
    #[serde(default)]
    pub from: Targets,
    /// The receivers of the messages.
    #[serde(default)]
    pub to: Targets,
    /// The extra delay of each message.
    pub by: Delay,
    /// How long the fault lasts.
    #[serde(rename = "for", default)]
    pub lasting: FaultDuration,
}

impl FaultKind for SlowLinks {
    const NAME: &'static str = "delay";
    const ABOUT: &'static str = "messages are delayed";
    const GROUP: FaultGroup = FaultGroup::Messages;

    fn tier(&self) -> Tier {
        Tier::Everyday
    }

    fn does(&self) -> FaultAction<'_> {
        FaultAction::ToLinks(LinkSelector::OneWay(&self.from, &self.to), LinkFault::Delay(self.by))
    }

    fn lasting(&self) -> FaultDuration {
        self.lasting
    }

    fn lasting_mut(&mut self) -> &mut FaultDuration {
        &mut self.lasting
    }

    fn words(&self, time: &str) -> String {
        let bound = if matches!(self.by, Delay::Constant(_)) { "" } else { "up to " };
        let (messages, by) =
            (prose::messages(&self.from, &self.to), prose::duration(self.by.longest()));
        format!("{messages} delayed by {bound}{by} (active{time})")
    }

    fn draw(from: &mut Sampler<'_>, lasting: FaultDuration, by_event: bool) -> Self {
        let max = from.one_of_millis(&[20, 150, 900]);
        let by = Delay::Uniform(Duration::from_millis(1), max);
        Self { from: from.end(by_event), to: from.end(by_event), by, lasting }
    }

    fn exaggerate(&mut self, from: &mut Extremes<'_>, _: bool) {
        self.by = from.delay();
    }
}
