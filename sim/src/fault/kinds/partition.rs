//! Network partitions.

use crate::fault::kind::{FaultGroup, FaultKind};
use crate::fault::{
    FaultAction, FaultDuration, LinkFault, LinkSelector, PartitionShape, Sampler, Target, Targets,
    Tier,
};
use locklab_contract::id::{ClientId, ServerId};
use locklab_contract::text::UsageError;
use serde::{Deserialize, Serialize};

const ISOLATE: &str = "to isolate one node, use `cut = { from = \"holder\", to = \"all\" }`";

/// The network is partitioned. Set exactly one of `sides` and `shape`.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Partition {
    /// Groups that cannot reach each other. A node that is in no group keeps all its links.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub sides: Vec<Targets>,
    /// A predefined partition of the servers.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub shape: Option<PartitionShape>,
    /// How long the fault lasts.
    #[serde(rename = "for", default)]
    pub lasting: FaultDuration,
}

impl FaultKind for Partition {
    const NAME: &'static str = "partition";
    const ABOUT: &'static str =
        "the network is partitioned into groups, a bridge or a ring of majorities";
    const GROUP: FaultGroup = FaultGroup::Partitions;
    const MAY_LAST_FOR_EVER: bool = true;

    fn tier(&self) -> Tier {
        Tier::Rare
    }

    fn does(&self) -> FaultAction<'_> {
        let between = match self.shape {
            Some(shape) => LinkSelector::Shape(shape),
            None => LinkSelector::Sides(&self.sides),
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
        match self.shape {
            Some(PartitionShape::Halves) => format!("servers split into two groups{time}"),
            Some(PartitionShape::Bridge) => {
                format!(
                    "servers split into two groups{time}, with one bridge server that reaches both"
                )
            }
            Some(PartitionShape::MajoritiesRing) => {
                format!("servers partitioned so that each reaches a different majority{time}")
            }
            None => {
                let sides: Vec<String> = self.sides.iter().map(Targets::prose).collect();
                format!("network partitioned between {}{time}", sides.join(" and "))
            }
        }
    }

    fn check(&self) -> Result<(), UsageError> {
        match (self.sides.len(), self.shape) {
            (0, Some(_)) | (2.., None) => Ok(()),
            (0, None) => Err(format!("a partition needs `sides` or a `shape`; {ISOLATE}").into()),
            (1, None) => Err(format!("a partition needs at least two `sides`; {ISOLATE}").into()),
            (_, Some(_)) => Err("a partition has `sides` or a `shape`, not both".to_owned().into()),
        }
    }

    fn draw(from: &mut Sampler<'_>, lasting: FaultDuration, _: bool) -> Self {
        if from.servers >= 3 && from.rng.percent(50) {
            let shape = from.one_of(&[
                PartitionShape::Halves,
                PartitionShape::Bridge,
                PartitionShape::MajoritiesRing,
            ]);
            return Self { sides: Vec::new(), shape: Some(shape), lasting };
        }
        let mut sides = [vec![], vec![]];
        for server in 0..from.servers {
            sides[from.below(2)].push(Target::Server(ServerId::at(server)));
        }
        for client in 0..from.clients {
            sides[from.below(2)].push(Target::Client(ClientId::at(client)));
        }
        if from.rng.percent(50) {
            sides[from.below(2)].push(Target::Storage);
        }
        // With all nodes on one side there would be no partition.
        for empty in 0..2 {
            if sides[empty].is_empty()
                && let Some(moved) = sides[1 - empty].pop()
            {
                sides[empty].push(moved);
            }
        }
        let sides = sides.into_iter().filter(|side| !side.is_empty()).map(Targets).collect();
        Self { sides, shape: None, lasting }
    }

    /// Omits each member of a side in turn.
    fn weaker(&self) -> Vec<Self> {
        let mut weaker = Vec::new();
        for (side, members) in self.sides.iter().enumerate().filter(|(_, side)| side.0.len() > 1) {
            for member in 0..members.0.len() {
                let mut smaller = self.clone();
                smaller.sides[side].0.remove(member);
                weaker.push(smaller);
            }
        }
        weaker
    }
}
