//! One difference between a baseline and a report.

use crate::report::ReportCell;
use std::fmt;

/// Replaces the old value where a requirement, not the baseline, fails the gate.
pub(super) const REQUIRED: &str = "required";

/// The reason why a change is reported.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum ChangeReason {
    /// A guarantee is newly violated.
    Breaks,
    /// A frequent violation is no longer found.
    Blind,
    /// A guarantee is violated significantly more often, or exercised significantly less often.
    RateMoved,
    /// A metric is significantly worse, by more than its tolerance.
    Worse,
    /// Something is no longer run or exercised.
    NotExercised,
    /// A result that was decided is now inconclusive.
    Unknown,
    /// A result improved.
    Better,
    /// A value changed, without evidence of a regression.
    Moved,
    /// A result is not in the baseline, or was not exercised there.
    New,
    /// Whether the guarantee is promised changed.
    Promise,
    /// A scenario's definition or the program's version changed.
    Text,
}

impl ChangeReason {
    /// Returns true if it fails the gate.
    pub fn is_regression(self) -> bool {
        match self {
            Self::Breaks
            | Self::Blind
            | Self::RateMoved
            | Self::Worse
            | Self::NotExercised
            | Self::Unknown => true,
            Self::Better | Self::Moved | Self::New | Self::Promise | Self::Text => false,
        }
    }

    /// Returns its label in the output.
    pub fn name(self) -> &'static str {
        match self {
            Self::Breaks => "BREAKS",
            Self::Blind => "NOT FOUND",
            Self::RateMoved => "RATE MOVED",
            Self::Worse => "WORSE",
            Self::NotExercised => "NOT TESTED",
            Self::Unknown => "UNKNOWN",
            Self::Better => "better",
            Self::Moved => "moved",
            Self::New => "new",
            Self::Promise => "promise",
            Self::Text => "text",
        }
    }
}

/// One difference between a baseline and a report.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct BaselineChange {
    /// The reason.
    pub why: ChangeReason,
    /// The protocol, if it is about one.
    pub protocol: Option<String>,
    /// The scenario, if it is about one.
    pub scenario: Option<String>,
    /// The guarantee or the metric, if it is about one.
    pub what: Option<String>,
    /// The old value.
    pub was: String,
    /// The new value.
    pub is: String,
    /// An explanation, if one is needed.
    pub note: Option<String>,
    /// The command that reproduces it.
    pub replay: Option<String>,
}

impl BaselineChange {
    pub(super) fn of(protocol: &str, scenario: &str, what: &str, why: ChangeReason) -> Self {
        Self {
            why,
            protocol: Some(protocol.to_owned()),
            scenario: Some(scenario.to_owned()),
            what: Some(what.to_owned()),
            was: String::new(),
            is: String::new(),
            note: None,
            replay: None,
        }
    }

    pub(super) fn between(mut self, was: impl Into<String>, is: impl Into<String>) -> Self {
        (self.was, self.is) = (was.into(), is.into());
        self
    }

    pub(super) fn noted(mut self, note: impl Into<String>) -> Self {
        self.note = Some(note.into());
        self
    }

    pub(super) fn replayed(mut self, replay: Option<String>) -> Self {
        self.replay = replay;
        self
    }

    fn whole(why: ChangeReason) -> Self {
        let mut change = Self::of("", "", "", why);
        (change.protocol, change.scenario, change.what) = (None, None, None);
        change
    }

    /// Reports a scenario, or a lock in it, that is missing from the report.
    pub(super) fn gone(protocol: Option<&str>, scenario: &str) -> Self {
        let mut change =
            Self::whole(ChangeReason::NotExercised).between("was run", "is not in the report");
        change.protocol = protocol.map(str::to_owned);
        change.scenario = Some(scenario.to_owned());
        change
    }

    pub(super) fn new_pair(protocol: &str, scenario: &str) -> Self {
        let mut change = Self::whole(ChangeReason::New).between("not in the baseline", "run");
        change.protocol = Some(protocol.to_owned());
        change.scenario = Some(scenario.to_owned());
        change.noted("it is not gated until the baseline is updated")
    }

    pub(super) fn version(was: &str, is: &str) -> Self {
        Self::whole(ChangeReason::Text).between(format!("version {was}"), format!("version {is}"))
    }

    /// Reports that a change to a scenario would go unnoticed, because its hashes have two versions.
    pub(super) fn matched_by_name() -> Self {
        let change = Self::whole(ChangeReason::Text);
        change
            .between("scenario hashes of another release", "matched by name")
            .noted("changes to scenario definitions are not listed until the baseline is updated")
    }

    pub(super) fn scenario_text(scenario: &str) -> Self {
        let mut change =
            Self::whole(ChangeReason::Text).between("old definition", "new definition");
        change.scenario = Some(scenario.to_owned());
        change.noted("this may explain other changes in the scenario")
    }

    /// Returns true if it is an unmet requirement, which updating the baseline does not resolve.
    pub fn is_requirement(&self) -> bool {
        self.was == REQUIRED
    }

    /// Returns true if it concerns this cell's lock, scenario and guarantee.
    pub(super) fn is_about(&self, cell: &ReportCell) -> bool {
        [&self.protocol, &self.scenario, &self.what].map(Option::as_ref)
            == [&cell.protocol, &cell.scenario, &cell.guarantee].map(Some)
    }

    /// The subject of the change.
    pub fn place(&self) -> String {
        match (&self.protocol, &self.scenario) {
            (Some(protocol), Some(scenario)) => format!("{protocol} in {scenario}"),
            (None, Some(scenario)) => format!("scenario {scenario}"),
            (Some(protocol), None) => protocol.clone(),
            (None, None) => "Locklab".to_owned(),
        }
    }
}

impl fmt::Display for BaselineChange {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let what = self.what.as_ref().map(|what| format!("{what}: ")).unwrap_or_default();
        write!(f, "{}: {what}{} -> {}", self.place(), self.was, self.is)
    }
}
