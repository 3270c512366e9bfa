//! Names and descriptions of the guarantees, as used in reports, scenarios and the command line.

use super::Guarantee;
use std::fmt;

/// The names and the description of a guarantee.
struct About {
    name: &'static str,
    /// Its meaning, in one sentence.
    sentence: &'static str,
    /// Its meaning for a shared lock, which has modes or permits.
    shared: &'static str,
    /// Its abbreviation in narrow tables.
    letter: char,
    /// The heading of its column, in lines of at most eight letters.
    heading: &'static str,
}

const GRANT_EXCLUSION: About = About {
    name: "grant-exclusion",
    sentence: "the servers never record conflicting owners of a lock at the same time",
    shared: "two clients conflict if their modes are incompatible or no permit is left",
    letter: 'G',
    heading: "grant-\nexclu-\nsion",
};

const MUTUAL_EXCLUSION: About = About {
    name: "mutual-exclusion",
    sentence: "no two clients, running or paused, act as holders of the same lock at the same time",
    shared: "two clients conflict if their modes are incompatible or no permit is left",
    letter: 'M',
    heading: "mutual-\nexclu-\nsion",
};

const TOKEN_ORDER: About = About {
    name: "token-order",
    sentence: "fencing tokens are unique and increase with each grant",
    shared: "only exclusive holders need a token; grants without one are not checked",
    letter: 'T',
    heading: "token-\norder",
};

const FENCED_WRITES: About = About {
    name: "fenced-writes",
    sentence: "the storage never accepts an older token after a newer one, or one token from two owners",
    shared: "writers must have tokens; readers without one are not checked",
    letter: 'F',
    heading: "fenced-\nwrites",
};

const OWNER_SERVED: About = About {
    name: "owner-served",
    sentence: "the storage never rejects the current owner of the lock",
    shared: "checked only while the client is the sole owner",
    letter: 'O',
    heading: "owner-\nserved",
};

const NO_LOST_UPDATE: About = About {
    name: "no-lost-update",
    sentence: "no read-modify-write under the lock overwrites an update that it has not read",
    shared: "readers do not write; the holders of a semaphore can overwrite each other",
    letter: 'U',
    heading: "no-lost-\nupdate",
};

const LEASE_KEPT: About = About {
    name: "lease-kept",
    sentence: "the servers never revoke or forget a grant before it is released or due to expire",
    shared: "each owner has its own lease",
    letter: 'K',
    heading: "lease-\nkept",
};

const PROGRESS: About = About {
    name: "progress",
    sentence: "after faults are healed, waiting clients are granted the lock within a time bound, \
         jobs finish, and an election has a stable leader (liveness)",
    shared: "applies to every mode: readers must not starve a writer",
    letter: 'P',
    heading: "progress",
};

const DEADLOCK_FREE: About = About {
    name: "deadlock-free",
    sentence: "clients that acquire several locks never wait for each other in a cycle",
    shared: "a client does not wait for a holder whose mode is compatible with its own; \
         semaphores are not checked",
    letter: 'D',
    heading: "deadlock\n-free",
};

const AGREEMENT: About = About {
    name: "agreement",
    sentence: "servers never disagree on a decided value",
    shared: "unchanged",
    letter: 'A',
    heading: "agree-\nment",
};

const LINEARIZABLE: About = About {
    name: "linearizable",
    sentence: "the acquires, releases and recorded lease expiries can be ordered as operations on one lock; an expiry counts as a release, even if it comes early",
    shared: "the sequential lock admits all compatible modes, or one holder per permit",
    letter: 'L',
    heading: "linear-\nizable",
};

const NO_DOUBLE_RUN: About = About {
    name: "no-double-run",
    sentence: "a one-time action, such as a scheduled job or a payment, never runs twice",
    shared: "unchanged",
    letter: 'J',
    heading: "no-\ndouble-\nrun",
};

const NEVER_WASTED: About = About {
    name: "never-wasted",
    sentence: "except for a handover, a lock is not kept for a running client that does not hold \
         it, and is not free while a request is queued (liveness)",
    shared: "applies to each owner; a lock with any owner is not free",
    letter: 'W',
    heading: "never-\nwasted",
};

impl Guarantee {
    const fn description(self) -> About {
        match self {
            Self::GrantExclusion => GRANT_EXCLUSION,
            Self::MutualExclusion => MUTUAL_EXCLUSION,
            Self::TokenOrder => TOKEN_ORDER,
            Self::FencedWrites => FENCED_WRITES,
            Self::OwnerServed => OWNER_SERVED,
            Self::NoLostUpdate => NO_LOST_UPDATE,
            Self::LeaseKept => LEASE_KEPT,
            Self::Progress => PROGRESS,
            Self::DeadlockFree => DEADLOCK_FREE,
            Self::Agreement => AGREEMENT,
            Self::Linearizable => LINEARIZABLE,
            Self::NoDoubleRun => NO_DOUBLE_RUN,
            Self::NeverWasted => NEVER_WASTED,
        }
    }

    /// Returns the name, such as `grant-exclusion`.
    pub const fn name(self) -> &'static str {
        self.description().name
    }

    /// Returns the meaning of the guarantee, in one sentence.
    pub const fn about(self) -> &'static str {
        self.description().sentence
    }

    /// Returns a clause that explains the guarantee for shared locks.
    pub const fn about_sharing(self) -> &'static str {
        self.description().shared
    }

    /// Returns its one-letter abbreviation, for narrow tables.
    pub const fn letter(self) -> char {
        self.description().letter
    }

    /// Returns its name as the heading of a column, in lines of at most eight letters.
    pub const fn heading(self) -> &'static str {
        self.description().heading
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
    fn every_guarantee_has_a_name_and_a_description() {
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
    fn every_guarantee_has_a_unique_letter_and_fits_a_column() {
        let letters = BTreeSet::from(Guarantee::ALL.map(Guarantee::letter));
        assert_eq!(letters.len(), Guarantee::ALL.len());
        for guarantee in Guarantee::ALL {
            let fits = |text: &str, max| text.lines().all(|line| line.len() <= max);
            assert!(fits(guarantee.heading(), 8), "{guarantee}");
        }
    }
}
