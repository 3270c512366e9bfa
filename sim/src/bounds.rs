//! Valid ranges of the numbers in a scenario file, shared by validation and documentation.

use locklab_contract::text::UsageError;
use locklab_contract::text::percent::Percent;

/// A number in a scenario file, and its bounds.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct NumberBounds {
    /// The dotted path of the key, such as `workload.locks`.
    pub path: &'static str,
    /// A one-sentence description.
    pub about: &'static str,
    /// The smallest value.
    pub min: u64,
    /// The largest value.
    pub max: u64,
}

impl NumberBounds {
    /// Returns the last component of the path.
    pub fn key(&self) -> &'static str {
        self.path.rsplit('.').next().unwrap_or(self.path)
    }

    /// Checks a value.
    ///
    /// # Errors
    ///
    /// Fails if the value is out of bounds. The message gives the key, the value and the bounds.
    pub fn check(&self, number: impl Into<u64>) -> Result<(), UsageError> {
        let (number, Self { min, max, .. }) = (number.into(), self);
        if let Some(field) = u32::try_from(number).ok().filter(|_| self.allows_fractions()) {
            let percent = Percent::from_field(field);
            // Rounding up admits the fractions between 0 and a minimum of 1.
            let is_within = (*min..=*max).contains(&percent.ceil().into());
            return if is_within { Ok(()) } else { Err(self.refusal(&percent.to_string()).into()) };
        }
        if (*min..=*max).contains(&number) {
            return Ok(());
        }
        Err(self.refusal(&number.to_string()).into())
    }

    /// Returns the error message for a number that is out of bounds.
    pub fn refusal(&self, number: &str) -> String {
        let (key, Self { min, max, .. }) = (self.key(), self);
        let allowed = match (self.allows_fractions(), min) {
            (true, 0) => "a percentage from 0 to".to_owned(),
            (true, _) => "a percentage above 0 and at most".to_owned(),
            (false, _) => format!("an integer from {min} to"),
        };
        format!("`{key}` is {number}, but must be {allowed} {max}")
    }

    /// Returns true if the number is a [percentage field](Percent::from_field).
    fn allows_fractions(&self) -> bool {
        self.key().ends_with("percent")
    }
}

const fn share(path: &'static str, about: &'static str, min: u64) -> NumberBounds {
    NumberBounds { path, about, min, max: 100 }
}

/// Which occurrence of an event triggers a fault.
pub(crate) const NTH: NumberBounds = NumberBounds {
    path: "fault.when.nth",
    about: "Which occurrence of the event triggers the fault.",
    min: 1,
    max: 1_000_000_000,
};

/// The percentage of messages that a fault drops.
pub(crate) const LOSS: NumberBounds =
    share("fault.loss.percent", "Percentage of messages that are lost.", 1);

/// The percentage of messages that a fault duplicates.
pub(crate) const DUPLICATE: NumberBounds =
    share("fault.duplicate.percent", "Percentage of messages that are duplicated.", 1);

/// The percentage of messages that a fault delays to reorder them.
pub(crate) const REORDER: NumberBounds =
    share("fault.reorder.percent", "Percentage of messages that are delayed.", 1);

/// The probability that a `cancel` fault drops a suspended call.
pub(crate) const CANCEL: NumberBounds =
    share("fault.cancel.percent", "Percentage of await points at which a call is dropped.", 1);

/// The rate of clocks.
pub(crate) const CLOCK_RATE: NumberBounds = NumberBounds {
    path: "fault.clock-rate.percent",
    about: "Clock rate, as a percentage of real time.",
    min: 1,
    max: 10_000,
};

/// The spread of a log-normal delay.
pub(crate) const SIGMA: NumberBounds = NumberBounds {
    path: "delay.log-normal.sigma_percent",
    about: "Standard deviation of the logarithm of a delay, in percent. Applies to any log-normal \
         delay.",
    min: 0,
    max: 1_000,
};

/// The percentage of messages that are lost without any fault.
pub const LOST: NumberBounds = share(
    "network.loss_percent",
    "Percentage of messages that are lost. Also valid in `[[network.link]]`.",
    0,
);

/// The percentage of messages that are duplicated without any fault.
pub const DOUBLED: NumberBounds = share(
    "network.duplicate_percent",
    "Percentage of messages that are duplicated. Also valid in `[[network.link]]`.",
    0,
);

/// The bounds of all numbers in the network and fault tables.
pub const NETWORK_AND_FAULTS: [NumberBounds; 9] =
    [LOST, DOUBLED, SIGMA, NTH, LOSS, DUPLICATE, REORDER, CLOCK_RATE, CANCEL];
