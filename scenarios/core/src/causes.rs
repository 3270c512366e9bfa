//! Maps the properties of `locklab test` to guarantees. Each property is either a [`Guarantee`], or
//! a cause of its violation that can be detected from a library's calls.

use crate::test_report::Property;
use locklab_protocols::contract::Guarantee;
use std::fmt;

/// The properties that `locklab test` checks.
const PROPERTIES: [Property; 11] = [
    Property::MutualExclusion,
    Property::LossReported,
    Property::TokenOrder,
    Property::UsableGrant,
    Property::HolderKeepsLock,
    Property::RenewalSurvivesErrors,
    Property::OwnerIsolation,
    Property::NoLeak,
    Property::NoLostWakeup,
    Property::NoDeadlock,
    Property::Fairness,
];

/// The guarantee that a property is, or is a part of.
fn guarantee_of(property: Property) -> Guarantee {
    match property {
        Property::MutualExclusion | Property::LossReported => Guarantee::MutualExclusion,
        Property::TokenOrder => Guarantee::TokenOrder,
        Property::UsableGrant
        | Property::HolderKeepsLock
        | Property::RenewalSurvivesErrors
        | Property::OwnerIsolation => Guarantee::LeaseKept,
        Property::NoLeak | Property::NoLostWakeup | Property::NoDeadlock | Property::Fairness => {
            Guarantee::Progress
        }
    }
}

/// A name in `locklab list guarantees`.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum GuaranteeName {
    /// A guarantee, with all its parts.
    Whole(Guarantee),
    /// A part of a guarantee, which only `locklab test` checks separately.
    Part(Property),
}

impl GuaranteeName {
    /// All guarantees, and then all parts.
    pub fn all() -> impl Iterator<Item = Self> {
        let parts = PROPERTIES.into_iter().filter(|it| Guarantee::named(&it.to_string()).is_none());
        Guarantee::ALL.into_iter().map(Self::Whole).chain(parts.map(Self::Part))
    }

    /// The guarantee that it is, or is a part of.
    pub fn guarantee(self) -> Guarantee {
        match self {
            Self::Whole(guarantee) => guarantee,
            Self::Part(property) => guarantee_of(property),
        }
    }

    /// Returns true if a violation of `property` is also a violation of this guarantee or part.
    pub fn covers(self, property: Property) -> bool {
        match self {
            Self::Whole(guarantee) => guarantee_of(property) == guarantee,
            Self::Part(part) => part == property,
        }
    }

    /// Returns true if `locklab test` checks it.
    pub fn is_checked_by_test(self) -> bool {
        PROPERTIES.into_iter().any(|property| self.covers(property))
    }

    /// Returns true if scenarios check it, or the guarantee that it is part of. No scenario checks
    /// the order of grants: `progress` holds as long as no waiter starves.
    pub fn is_checked_by_scenarios(self) -> bool {
        self != Self::Part(Property::Fairness)
    }

    /// Returns a description of the guarantee or part.
    pub fn about(self) -> String {
        match self {
            Self::Whole(it) => {
                format!("{}. With modes or permits: {}", it.about(), it.about_sharing())
            }
            Self::Part(it) => format!("{}. Part of `{}`", it.describe(), self.guarantee()),
        }
    }
}

impl fmt::Display for GuaranteeName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Whole(guarantee) => guarantee.fmt(f),
            Self::Part(property) => property.fmt(f),
        }
    }
}
