//! An operator deletes locks that clients hold.

use crate::fault::kind::{FaultGroup, FaultKind};
use crate::fault::{FaultAction, FaultDuration, NodeFault, Sampler, Targets, Tier};
use locklab_contract::contract::OperatorAct;
use serde::{Deserialize, Serialize};

/// An operator deletes locks that clients hold.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct DeleteLock {
    /// The clients whose locks are deleted. In the simulator, this includes locks that they held when they crashed.
    pub target: Targets,
    /// How long the clients count as affected by a fault. The locks are not restored.
    #[serde(rename = "for", default = "FaultDuration::at_once")]
    pub lasting: FaultDuration,
}

impl FaultKind for DeleteLock {
    const NAME: &'static str = "delete-lock";
    const ABOUT: &'static str = "an operator deletes locks that clients hold";
    const GROUP: FaultGroup = FaultGroup::Operators;
    const FEW_FEEL_IT: bool = true;

    fn tier(&self) -> Tier {
        Tier::Rare
    }

    fn does(&self) -> FaultAction<'_> {
        FaultAction::ToNodes(&self.target, NodeFault::Operated(OperatorAct::DeleteLocks))
    }

    fn lasting(&self) -> FaultDuration {
        self.lasting
    }

    fn lasting_mut(&mut self) -> &mut FaultDuration {
        &mut self.lasting
    }

    fn words(&self, _: &str) -> String {
        format!("locks of {} deleted by an operator", self.target.prose())
    }

    fn draw(from: &mut Sampler<'_>, _: FaultDuration, _: bool) -> Self {
        Self { target: from.client().into(), lasting: FaultDuration::at_once() }
    }
}
