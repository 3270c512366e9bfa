//! The host-independent properties of a kind of fault.

use super::does::FaultAction;
use super::extremes::Extremes;
use super::lasting::FaultDuration;
use super::sampler::Sampler;
use super::strike_time::StrikeTime;
use super::tier::Tier;
use locklab_core::text::UsageError;

/// One kind of fault: a value that stands in scenario files beside `when`, and what is to be known
/// of it.
pub trait FaultKind: Clone {
    /// Its name, as scenario files spell it.
    const NAME: &'static str;

    /// Its meaning, in one line.
    const ABOUT: &'static str;

    /// Its group in reports.
    const GROUP: FaultGroup;

    /// It may outlast the heal.
    const MAY_LAST_FOR_EVER: bool = false;

    /// The nodes that it strikes report its beginning and its end themselves, as events.
    const REPORTED_BY_NODES: bool = false;

    /// Only some locks can feel it. A search draws it from a stream of chance of its own, for these.
    const FEW_FEEL_IT: bool = false;

    /// Only a lock that looks at a wall clock can feel it.
    const NEEDS_WALL_CLOCK: bool = false;

    /// How often one meets it.
    fn tier(&self) -> Tier;

    /// Its action, and the nodes or links that it strikes.
    fn does(&self) -> FaultAction<'_>;

    /// Its duration.
    fn lasting(&self) -> FaultDuration;

    /// Its duration, to be changed.
    fn lasting_mut(&mut self) -> &mut FaultDuration;

    /// A sentence about it, as a story has it. `time` says how long, as ` for 5s` does.
    fn words(&self, time: &str) -> String;

    /// Refuses what its types cannot.
    ///
    /// # Errors
    ///
    /// A sentence that says what is wrong with it.
    fn check(&self) -> Result<(), UsageError> {
        Ok(())
    }

    /// One of this kind, drawn. `by_event` says that the fault waits for an event, which has a
    /// subject.
    fn draw(from: &mut Sampler<'_>, lasting: FaultDuration, by_event: bool) -> Self;

    /// Now and then a typical fault of this kind with its time, in the place of one that is drawn
    /// freely.
    fn draw_typical(_: &mut Sampler<'_>) -> Option<(StrikeTime, Self)> {
        None
    }

    /// Gives it values that its own draw leaves out, from tiny to absurd. `on_storage` asks a kind that harms disks to
    /// strike the storage.
    fn exaggerate(&mut self, _: &mut Extremes<'_>, _on_storage: bool) {}

    /// Weaker or plainer ones, to be tried when a failure is made small.
    fn weaker(&self) -> Vec<Self> {
        Vec::new()
    }
}

/// The groups of faults in a report.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum FaultGroup {
    /// Nodes stand still or are slow.
    Pauses,
    /// Processes die.
    Crashes,
    /// Links are cut.
    Partitions,
    /// Messages are lost, doubled or late.
    Messages,
    /// Clocks are wrong.
    Clocks,
    /// Disks do not what they should.
    Disks,
    /// Operators take away what servers keep for clients.
    Operators,
}

impl FaultGroup {
    /// All of them, in the order of reports.
    pub const ALL: [Self; 7] = [
        Self::Pauses,
        Self::Crashes,
        Self::Partitions,
        Self::Messages,
        Self::Clocks,
        Self::Disks,
        Self::Operators,
    ];

    /// Its heading.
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
