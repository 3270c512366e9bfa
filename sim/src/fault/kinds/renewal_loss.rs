//! Only renewal messages are lost.

use crate::fault::LinkFault;
use crate::fault::kind::{FaultGroup, FaultKind};
use crate::fault::{FaultAction, FaultDuration, LinkSelector, Sampler, Targets, Tier};
use serde::{Deserialize, Serialize};

/// Renewals of leases and sessions are lost, and no other message: so a process looks to its servers whose renewal
/// loop stalls while the rest of it runs on.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct RenewalLoss {
    /// The clients that renew nothing.
    #[serde(default)]
    pub from: Targets,
    /// The servers that hear of no renewal.
    #[serde(default)]
    pub to: Targets,
    /// Its duration.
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
        format!("renewals from {} to {} lost{time}", self.from, self.to)
    }

    fn draw(from: &mut Sampler<'_>, lasting: FaultDuration, _: bool) -> Self {
        Self { from: from.client().into(), to: Targets::default(), lasting }
    }
}
