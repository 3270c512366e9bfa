//! Maps the guarantees of `locklab test` to those of scenarios. Each is either a [`Guarantee`], or a
//! part of one that can be checked from a library's calls.

use crate::Rule;
use locklab_contract::contract::Guarantee;
use std::fmt;

/// The guarantees that `locklab test` checks, each with the one that it is, or is a part of.
const PARTS: [(Rule, Guarantee); 11] = [
    (Rule::MutualExclusion, Guarantee::MutualExclusion),
    (Rule::LossReported, Guarantee::MutualExclusion),
    (Rule::TokenOrder, Guarantee::TokenOrder),
    (Rule::UsableGrant, Guarantee::LeaseKept),
    (Rule::HolderKeepsLock, Guarantee::LeaseKept),
    (Rule::RenewalSurvivesErrors, Guarantee::LeaseKept),
    (Rule::OwnerIsolation, Guarantee::LeaseKept),
    (Rule::NoLeak, Guarantee::Progress),
    (Rule::NoLostWakeup, Guarantee::Progress),
    (Rule::NoDeadlock, Guarantee::Progress),
    (Rule::Fairness, Guarantee::Progress),
];

/// A name in `locklab list guarantees`.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum GuaranteeName {
    /// A guarantee, with all its parts.
    Whole(Guarantee),
    /// A part of a guarantee, which only `locklab test` checks separately.
    Part(Rule, Guarantee),
}

impl GuaranteeName {
    /// All guarantees, and then all parts.
    pub fn all() -> impl Iterator<Item = Self> {
        let parts = PARTS.into_iter().filter(|(it, _)| Guarantee::named(&it.to_string()).is_none());
        Guarantee::ALL
            .into_iter()
            .map(Self::Whole)
            .chain(parts.map(|(part, whole)| Self::Part(part, whole)))
    }

    /// The guarantee that it is, or is a part of.
    pub fn guarantee(self) -> Guarantee {
        match self {
            Self::Whole(guarantee) | Self::Part(_, guarantee) => guarantee,
        }
    }

    /// Returns true if a violation of `rule` is also a violation of this guarantee or part.
    pub fn covers(self, rule: Rule) -> bool {
        match self {
            Self::Whole(guarantee) => PARTS.contains(&(rule, guarantee)),
            Self::Part(part, _) => part == rule,
        }
    }

    /// Returns true if `locklab test` checks it.
    pub fn is_checked_by_test(self) -> bool {
        PARTS.into_iter().any(|(rule, _)| self.covers(rule))
    }

    /// Returns true if scenarios check it, or the guarantee that it is part of. No scenario checks
    /// the order of grants: `progress` holds as long as no waiter starves.
    pub fn is_checked_by_scenarios(self) -> bool {
        !matches!(self, Self::Part(Rule::Fairness, _))
    }

    /// Returns a description of the guarantee or part.
    pub fn about(self) -> String {
        match self {
            Self::Whole(it) => {
                format!("{}. With modes or permits: {}", it.about(), it.about_sharing())
            }
            Self::Part(it, whole) => format!("{}. Part of `{whole}`", it.describe()),
        }
    }
}

impl fmt::Display for GuaranteeName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Whole(guarantee) => guarantee.fmt(f),
            Self::Part(part, _) => part.fmt(f),
        }
    }
}
