//! An operator terminates client sessions while the clients keep running.

use crate::fault::kind::{FaultGroup, FaultKind};
use crate::fault::{FaultAction, FaultDuration, NodeFault, Sampler, Targets, Tier};
use locklab_contract::contract::OperatorAct;
use serde::{Deserialize, Serialize};

/// An operator terminates client sessions while the clients keep running.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct EndSession {
    /// The clients whose sessions are terminated.
    pub target: Targets,
    /// How long the clients count as affected by a fault. The sessions are not restored.
    #[serde(rename = "for", default = "FaultDuration::at_once")]
    pub lasting: FaultDuration,
}

impl FaultKind for EndSession {
    const NAME: &'static str = "end-session";
    const ABOUT: &'static str =
        "an operator terminates client sessions while the clients keep running";
    const GROUP: FaultGroup = FaultGroup::Operators;
    const FEW_FEEL_IT: bool = true;

    fn tier(&self) -> Tier {
        Tier::Rare
    }

    fn does(&self) -> FaultAction<'_> {
        FaultAction::ToNodes(&self.target, NodeFault::Operated(OperatorAct::EndSession))
    }

    fn lasting(&self) -> FaultDuration {
        self.lasting
    }

    fn lasting_mut(&mut self) -> &mut FaultDuration {
        &mut self.lasting
    }

    fn words(&self, _: &str) -> String {
        format!("session of {} terminated by an operator", self.target.prose())
    }

    fn draw(from: &mut Sampler<'_>, _: FaultDuration, _: bool) -> Self {
        Self { target: from.client().into(), lasting: FaultDuration::at_once() }
    }
}
