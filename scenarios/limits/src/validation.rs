//! How far the real libraries confirm the product profiles that imitate them.
//!
//! A [`Pair`] names a profile, and the adapter and servers of the real product. `locklab-dev
//! validate` runs both. Its result is the [`Evidence`] behind a product's [`status`].
//!
//! ```
//! use locklab_limits::validation::status;
//!
//! assert_eq!(status("terraform").to_string(), "modelled from documentation only");
//! ```

mod evidence;
mod pair;

pub use evidence::{
    Agreement, Difference, DifferenceKind, Evidence, Limit, Measured, Subject, TimeRange,
};
pub use pair::{FaultClass, KnownDifference, Pair, ProgressOmission};

use std::fmt;
use std::sync::LazyLock;

static RESULTS: LazyLock<Vec<Evidence>> = LazyLock::new(|| {
    serde_json::from_str(locklab_validation::RESULTS).expect("the built-in results are tested")
});

/// Returns the results that were recorded for this version of Locklab.
pub fn results() -> &'static [Evidence] {
    &RESULTS
}

/// Returns how far a product's profile is confirmed by the real product. `product` is a canonical
/// name. A deployment has its own status: `redisson` says nothing about `redisson-on-elasticache`.
pub fn status(product: &str) -> Status<'static> {
    let evidence = results().iter().find(|evidence| evidence.product == product);
    evidence.map_or(Status::Documented, Status::of)
}

/// How far a profile is confirmed by the real product.
#[derive(Clone, Copy, PartialEq, Debug)]
pub enum Status<'a> {
    /// It agreed with the real product in the scenarios that were run; see [`Evidence::validates`].
    Validated(&'a Evidence),
    /// It agreed, but in too few random scenarios to count as validated.
    PartlyValidated(&'a Evidence),
    /// It was compared with the real product, and did not meet the criteria.
    Differs(&'a Evidence),
    /// It is based on documentation and source code only.
    Documented,
}

impl<'a> Status<'a> {
    /// Returns the status that follows from a comparison.
    pub fn of(evidence: &'a Evidence) -> Self {
        match evidence {
            _ if evidence.validates() => Self::Validated(evidence),
            _ if evidence.agrees() => Self::PartlyValidated(evidence),
            _ => Self::Differs(evidence),
        }
    }

    /// Returns a few words for a table cell.
    pub fn label(self) -> String {
        match self {
            Self::Validated(_) => "agrees".to_owned(),
            Self::PartlyValidated(evidence) => {
                format!("agrees in only {} random scenarios", evidence.random.scenarios)
            }
            Self::Differs(_) => "differs".to_owned(),
            Self::Documented => "docs only".to_owned(),
        }
    }

    /// Returns true for [`Self::Validated`].
    pub fn is_validated(self) -> bool {
        matches!(self, Self::Validated(_))
    }

    /// Returns the result of the comparison, if there was one.
    pub fn evidence(self) -> Option<&'a Evidence> {
        match self {
            Self::Validated(evidence)
            | Self::PartlyValidated(evidence)
            | Self::Differs(evidence) => Some(evidence),
            Self::Documented => None,
        }
    }
}

impl fmt::Display for Status<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Some(evidence) = self.evidence() else {
            return f.write_str("modelled from documentation only");
        };
        let Evidence { library, server, .. } = evidence;
        let scenarios = evidence.standard.scenarios + evidence.random.scenarios;
        if self.is_validated() {
            write!(f, "compared with {library} on {server} in {scenarios} scenarios")
        } else if evidence.agrees() {
            let count = evidence.random.scenarios;
            write!(f, "compared with {library} on {server}, in only {count} random scenarios")
        } else if evidence.is_optimistic() {
            write!(f, "more optimistic than {library} on {server}")
        } else {
            write!(f, "different from {library} on {server}")
        }
    }
}
