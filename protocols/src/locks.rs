//! The built-in locks.
//!
//! Each directory `protocols/locks/GROUP/FAMILY/` contains a *family*: one lock, or several that
//! share their nodes and differ in a policy. Besides the code it has the family's page (`page.md`),
//! its own scenarios (`scenarios/`), its expected violations in other scenarios
//! (`exceptions.toml`), its mutants and its golden files.

use locklab_contract::contract::Erased;
use locklab_contract::family::{CompiledFamily, Description, Family};
use locklab_contract::system::SystemBuilder;
use std::sync::Arc;

/// An operation on every family, whatever its types.
pub trait Visitor {
    /// Applies the operation to this family; `directory` is the name of its directory.
    fn visit<F: Family>(&mut self, directory: &'static str);
}

macro_rules! families {
    ($($group:ident::$name:ident,)*) => {
        $(pub use $group::$name;)*

        /// The names of the families' directories, in the order of reports.
        pub const FAMILIES: &[&str] = &[$(stringify!($name)),*];

        static COMPILED: &[&CompiledFamily] = &[$(&$name::FAMILY),*];

        /// Visits every family, in the order of reports.
        pub fn visit(visitor: &mut impl Visitor) {
            let _ = &visitor;
            $(visitor.visit::<$name::Locks>(stringify!($name));)*
        }
    };
}

#[cfg(not(feature = "builtin-locks"))]
families! {}

// In the order of reports.
#[cfg(feature = "builtin-locks")]
families! {
    locklab_locks_redis::ttl,
    locklab_locks_redis::ttl_replicated,
    locklab_locks_redis::read_write,
    locklab_locks_redis::semaphore,
    locklab_locks_redis::redlock,
    locklab_locks_classic::two_phase,
    locklab_locks_consensus::raft,
    locklab_locks_consensus::etcd,
    locklab_locks_consensus::zookeeper,
    locklab_locks_consensus::consul,
    locklab_locks_consensus::hazelcast,
    locklab_locks_classic::ilock,
    locklab_locks_database::lease_record,
    locklab_locks_database::single_replica,
    locklab_locks_database::shedlock,
    locklab_locks_database::database_session,
    locklab_locks_classic::ticket,
    locklab_locks_classic::sharded,
    locklab_locks_classic::ricart_agrawala,
    locklab_locks_classic::dlm,
}

/// Returns the descriptions of all built-in locks, in the order of reports.
pub fn descriptions() -> Vec<Description> {
    COMPILED.iter().flat_map(|family| family.descriptions()).collect()
}

/// Recovers the concrete type of a built-in lock, which makes its simulation faster. Returns `None`
/// for other locks, and for a lock whose nodes have different settings.
pub fn system_builder(lock: &Erased) -> Option<Arc<dyn SystemBuilder>> {
    COMPILED.iter().find_map(|family| family.system_builder(lock))
}

/// The text files of a family's directory, embedded by `build.rs`.
struct Embedded {
    family: &'static str,
    directory: &'static str,
    files: &'static [(&'static str, &'static str)],
}

const EMBEDDED: &[Embedded] = include!(concat!(env!("OUT_DIR"), "/embedded.rs"));

fn embedded(family: &str) -> Option<&'static Embedded> {
    EMBEDDED.iter().find(|embedded| embedded.family == family)
}

/// Returns the path of a family's directory in the repository, such as `protocols/locks/redis/ttl`.
pub fn directory(family: &str) -> Option<&'static str> {
    embedded(family).map(|embedded| embedded.directory)
}

/// Returns the embedded text files of a family, sorted by their path within its directory
/// (`scenarios/failover.toml`). The result is empty for an unknown family.
pub fn files(family: &str) -> &'static [(&'static str, &'static str)] {
    embedded(family).map_or(&[], |embedded| embedded.files)
}

/// Returns the text of one embedded file of a family.
pub fn file(family: &str, path: &str) -> Option<&'static str> {
    files(family).iter().find(|(found, _)| *found == path).map(|(_, text)| *text)
}

#[cfg(all(test, feature = "builtin-locks"))]
mod tests {
    use super::*;
    use locklab_contract::family::{Setting, UNDOCUMENTED};
    use std::collections::BTreeSet;

    #[test]
    fn every_family_has_a_page_that_names_its_locks() {
        let locks = descriptions();
        for family in FAMILIES {
            let page = file(family, "page.md").unwrap_or_else(|| panic!("{family} has no page"));
            let named = page.lines().nth(2).unwrap_or_default().split('`').skip(1).step_by(2);
            let own = locks.iter().filter(|lock| lock.family == family.replace('_', "-"));
            assert_eq!(named.collect::<Vec<_>>(), own.map(|lock| lock.name).collect::<Vec<_>>());
        }
    }

    #[test]
    fn names_are_unique_and_what_a_search_draws_are_settings() {
        let locks = descriptions();
        let all = || locks.iter().flat_map(|lock| lock.also_called.iter().chain([&lock.name]));
        assert_eq!(all().collect::<BTreeSet<_>>().len(), all().count());
        for lock in &locks {
            let told = |setting: &Setting| setting.about != UNDOCUMENTED;
            assert!(lock.settings.iter().all(told), "{} has a setting no message", lock.name);
            for drawn in &lock.draws {
                let setting = lock.settings.iter().find(|setting| setting.key == drawn.key);
                assert!(setting.is_some(), "{} has no setting `{}`", lock.name, drawn.key);
            }
        }
    }

    #[test]
    fn files_of_a_folder_are_found_and_others_are_not() {
        assert!(file("raft", "page.md").is_some());
        assert_eq!(file("raft", "no-such-file.md"), None);
        assert_eq!(files("no-such-family"), []);
    }
}
