//! Names and descriptions of the guarantees, as used in reports, scenarios and the command line.

use super::monitor::{About, Watches};
use crate::contract::{Guarantee, with_guarantees};
use std::fmt;

macro_rules! about {
    ($($(#[$doc:meta])* $guarantee:ident: $file:ident),* $(,)?) => {
        impl Guarantee {
            /// Returns the names and the description that the file of the monitor gives.
            const fn about_it(self) -> About {
                match self {
                    $(Self::$guarantee => <super::$file::$guarantee as Watches>::ABOUT,)*
                }
            }
        }
    };
}

with_guarantees!(about);

impl Guarantee {
    /// Returns the name, such as `grant-exclusion`.
    pub const fn name(self) -> &'static str {
        self.about_it().name
    }

    /// Returns the meaning of the guarantee, in one sentence.
    pub const fn about(self) -> &'static str {
        self.about_it().sentence
    }

    /// Returns a clause that explains the guarantee for shared locks.
    pub const fn about_sharing(self) -> &'static str {
        self.about_it().shared
    }

    /// Returns its one-letter abbreviation, for narrow tables.
    pub const fn letter(self) -> char {
        self.about_it().letter
    }

    /// Returns its name as the heading of a column, in lines of at most eight letters.
    pub const fn heading(self) -> &'static str {
        self.about_it().heading
    }

    /// Returns the guarantee with this name.
    pub fn named(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|known| known.name() == name)
    }
}

impl fmt::Display for Guarantee {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.name())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::collections::BTreeSet;

    #[test]
    fn every_guarantee_has_its_name_and_its_sentence() {
        for guarantee in Guarantee::ALL {
            let written = serde_json::to_value(guarantee).expect("it can be written");
            assert_eq!(written, guarantee.name());
            assert_eq!(guarantee.to_string(), guarantee.name());
            assert_eq!(Guarantee::named(guarantee.name()), Some(guarantee));
        }
        assert_eq!(
            BTreeSet::from(Guarantee::ALL.map(Guarantee::about)).len(),
            Guarantee::ALL.len()
        );
        assert!(Guarantee::Linearizable.about().contains("operations on one lock"));
        assert!(Guarantee::ALL.iter().all(|one| !one.about_sharing().is_empty()));
        assert!(Guarantee::Progress.about_sharing().contains("readers must not starve a writer"));
        assert_eq!(Guarantee::named("no-such-guarantee"), None);
    }

    #[test]
    fn every_guarantee_has_a_letter_of_its_own_and_fits_a_column() {
        let letters = BTreeSet::from(Guarantee::ALL.map(Guarantee::letter));
        assert_eq!(letters.len(), Guarantee::ALL.len());
        for guarantee in Guarantee::ALL {
            let fits = |text: &str, most| text.lines().all(|line| line.len() <= most);
            assert!(fits(guarantee.heading(), 8), "{guarantee}");
        }
    }
}
