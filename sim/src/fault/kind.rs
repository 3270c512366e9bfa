//! The host-independent properties of a kind of fault.

use super::does::FaultAction;
use super::extremes::Extremes;
use super::lasting::FaultDuration;
use super::sampler::Sampler;
use super::strike_time::StrikeTime;
use super::tier::Tier;
use locklab_contract::text::UsageError;

/// A kind of fault: the value next to `when` in a scenario file, and its properties.
pub trait FaultKind: Clone {
    /// Its name in scenario files.
    const NAME: &'static str;

    /// A one-line description.
    const ABOUT: &'static str;

    /// Its group in reports.
    const GROUP: FaultGroup;

    /// Whether it can be permanent, that is, outlast the heal.
    const MAY_LAST_FOR_EVER: bool = false;

    /// Whether its start and end appear as events of the affected nodes.
    const REPORTED_BY_NODES: bool = false;

    /// Whether it affects only some locks. A search generates such faults from a separate random
    /// number stream, and only for those locks.
    const FEW_FEEL_IT: bool = false;

    /// Whether it affects only locks that use a wall clock.
    const NEEDS_WALL_CLOCK: bool = false;

    /// Returns how common it is in production.
    fn tier(&self) -> Tier;

    /// Returns its action and the nodes or links that it affects.
    fn does(&self) -> FaultAction<'_>;

    /// Returns its duration.
    fn lasting(&self) -> FaultDuration;

    /// Returns its duration for modification.
    fn lasting_mut(&mut self) -> &mut FaultDuration;

    /// Describes the fault for a story. `time` is its duration as text, such as ` for 5s`.
    fn words(&self, time: &str) -> String;

    /// Validates the constraints that the parameters' types cannot express.
    ///
    /// # Errors
    ///
    /// Returns an error if a parameter is invalid.
    fn check(&self) -> Result<(), UsageError> {
        Ok(())
    }

    /// Generates a random fault of this kind. If `by_event` is true, an event triggers the fault,
    /// so it can target that event's node.
    fn draw(from: &mut Sampler<'_>, lasting: FaultDuration, by_event: bool) -> Self;

    /// Occasionally returns a typical fault of this kind and its injection time, to use instead of
    /// a fully random fault.
    fn draw_typical(_: &mut Sampler<'_>) -> Option<(StrikeTime, Self)> {
        None
    }

    /// Sets extreme values that normal sampling omits. With `on_storage`, a disk fault targets the
    /// storage.
    fn exaggerate(&mut self, _: &mut Extremes<'_>, _on_storage: bool) {}

    /// Returns weaker or simpler variants, for shrinking.
    fn weaker(&self) -> Vec<Self> {
        Vec::new()
    }
}

/// The groups of faults in a report.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum FaultGroup {
    /// Nodes are paused or slow.
    Pauses,
    /// Processes crash.
    Crashes,
    /// Links are cut.
    Partitions,
    /// Messages are lost, duplicated or delayed.
    Messages,
    /// Clocks jump, drift or freeze.
    Clocks,
    /// Disks stall or ignore syncs.
    Disks,
    /// Operators delete clients' sessions or locks.
    Operators,
}

impl FaultGroup {
    /// All groups, in report order.
    pub const ALL: [Self; 7] = [
        Self::Pauses,
        Self::Crashes,
        Self::Partitions,
        Self::Messages,
        Self::Clocks,
        Self::Disks,
        Self::Operators,
    ];

    /// Returns its heading in reports.
    pub fn heading(self) -> &'static str {
        match self {
            Self::Pauses => "Pauses",
            Self::Crashes => "Crashes",
            Self::Partitions => "Partitions",
            Self::Messages => "Message loss, duplication and delay",
            Self::Clocks => "Clocks",
            Self::Disks => "Disks",
            Self::Operators => "Operators",
        }
    }
}
