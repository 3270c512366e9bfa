//! Support for `locklab/baseline/1`.
//!
//! Version 1 has the same fields as version 2, so it is read into the same type and keeps its
//! label. It differs in the unit of `grants`, and it predates two guarantees.

use super::baseline::Baseline;
use super::gated_measure::GatedMeasure;
use locklab_protocols::contract::Guarantee::{self, *};
use std::borrow::Cow;

pub(super) const SCHEMA: &str = "locklab/baseline/1";

/// The guarantees that were checked when version 1 was written.
const GUARANTEES: [Guarantee; 10] = [
    GrantExclusion,
    MutualExclusion,
    TokenOrder,
    FencedWrites,
    NoLostUpdate,
    LeaseKept,
    Progress,
    DeadlockFree,
    Agreement,
    Linearizable,
];

impl Baseline {
    /// Converts the total grants of version 1 into thousandths of a grant per run.
    pub(super) fn in_current_units(&self) -> Cow<'_, Self> {
        if self.schema != SCHEMA {
            return Cow::Borrowed(self);
        }
        let mut converted = self.clone();
        for pair in &mut converted.pairs {
            if let Some(grants) = pair.measures.get_mut(&GatedMeasure::Grants) {
                grants.value = grants.value.saturating_mul(1000) / self.seeds.count.max(1);
            }
        }
        Cow::Owned(converted)
    }

    /// Returns true if the guarantee did not exist when the baseline was written. Its absence
    /// from the baseline then does not mean that it was never violated.
    pub(super) fn predates(&self, guarantee: &str) -> bool {
        self.schema == SCHEMA && GUARANTEES.iter().all(|known| known.name() != guarantee)
    }
}
