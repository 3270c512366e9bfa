//! Only renewal messages are lost.

use crate::fault::kind::{FaultGroup, FaultKind};
use crate::fault::{FaultAction, FaultDuration, LinkFault, LinkSelector, Sampler, Targets, Tier};
use serde::{Deserialize, Serialize};

/// Lease and session renewals are lost, and other messages are delivered. This models a process
/// whose renewal loop stalls while the rest of it keeps running.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct RenewalLoss {
    /// The clients whose renewals are lost.
    #[serde(default)]
    pub from: Targets,
    /// The servers that do not receive them.
    #[serde(default)]
    pub to: Targets,
    /// How long the fault lasts.
    #[serde(rename = "for", default)]
    pub lasting: FaultDuration,
}

impl FaultKind for RenewalLoss {
    const NAME: &'static str = "renewal-loss";
    const ABOUT: &'static str = "lease and session renewals are lost; other messages are delivered";
    const GROUP: FaultGroup = FaultGroup::Messages;
    const FEW_FEEL_IT: bool = true;

    fn tier(&self) -> Tier {
        Tier::Everyday
    }

    fn does(&self) -> FaultAction<'_> {
        FaultAction::ToLinks(LinkSelector::OneWay(&self.from, &self.to), LinkFault::RenewalLoss)
    }

    fn lasting(&self) -> FaultDuration {
        self.lasting
    }

    fn lasting_mut(&mut self) -> &mut FaultDuration {
        &mut self.lasting
    }

    fn words(&self, time: &str) -> String {
        let to = if self.to == Targets::default() {
            String::new()
        } else {
            format!(" to {}", self.to.prose())
        };
        format!("renewals from {}{to} lost{time}", self.from.prose())
    }

    fn draw(from: &mut Sampler<'_>, lasting: FaultDuration, _: bool) -> Self {
        Self { from: from.client().into(), to: Targets::default(), lasting }
    }
}
