//! The locks that come with Locklab: the shelf.
//!
//! Everything about a lock stands in one folder below `locks/`. A folder holds a *family*: one
//! lock, or several that share their nodes and differ by a policy. Beside the code it has the
//! family's page (`page.md`), the scenarios that are about it alone (`scenarios/`), the guarantees
//! that it is known to break elsewhere (`exceptions.toml`) and the golden text of its tests.

use crate::contract::Erased;
#[cfg(feature = "shelf")]
use crate::contract::Protocol;
use crate::family::{Description, Family, describe};
use crate::system::SystemBuilder;
#[cfg(feature = "shelf")]
use std::any::{Any, TypeId};
use std::sync::Arc;

/// An operation on every family, whatever its types.
pub trait Visitor {
    /// Applies the operation to this family; `folder` is the name of its folder.
    fn visit<F: Family>(&mut self, folder: &'static str);
}

macro_rules! families {
    ($($name:ident in $path:literal;)*) => {
        $(#[path = $path] pub mod $name;)*

        /// The names of the families' folders, in the order of reports.
        pub const FAMILIES: &[&str] = &[$(stringify!($name)),*];

        /// Visits every family, in the order of reports.
        pub fn visit(visitor: &mut impl Visitor) {
            let _ = &visitor;
            $(visitor.visit::<$name::Locks>(stringify!($name));)*
        }

        /// Shows every family to a part of the conformance suite.
        #[cfg(test)]
        pub(crate) fn inspect(inspection: &mut impl crate::conformance::Inspection) {
            let _ = &inspection;
            $(inspection.inspect::<$name::Locks>(stringify!($name));)*
        }
    };
}

#[cfg(not(feature = "shelf"))]
families! {}

// The shelf, in the order of reports. A family is on it by its line here.
#[cfg(feature = "shelf")]
families! {
    ttl in "locks/ttl/lock.rs";
    ttl_replicated in "locks/ttl_replicated/lock.rs";
    read_write in "locks/read_write/lock.rs";
    semaphore in "locks/semaphore/lock.rs";
    redlock in "locks/redlock/lock.rs";
    two_phase in "locks/two_phase/lock.rs";
    raft in "locks/raft/lock.rs";
    etcd in "locks/etcd/lock.rs";
    zookeeper in "locks/zookeeper/lock.rs";
    consul in "locks/consul/lock.rs";
    hazelcast in "locks/hazelcast/lock.rs";
    ilock in "locks/ilock/lock.rs";
    lease_record in "locks/lease_record/lock.rs";
    single_replica in "locks/single_replica/lock.rs";
    shedlock in "locks/shedlock/lock.rs";
    database_session in "locks/database_session/lock.rs";
    ticket in "locks/ticket/lock.rs";
    sharded in "locks/sharded/lock.rs";
    ricart_agrawala in "locks/ricart_agrawala/lock.rs";
    dlm in "locks/dlm/lock.rs";
}

/// Returns the descriptions of all locks on the shelf, in the order of reports.
pub fn descriptions() -> Vec<Description> {
    struct Describe(Vec<Description>);

    impl Visitor for Describe {
        fn visit<F: Family>(&mut self, folder: &'static str) {
            self.0.extend(describe::<F>(folder));
        }
    }

    let mut all = Describe(Vec::new());
    visit(&mut all);
    all.0
}

/// Returns a lock with its types, as a builder of systems, if it is on the shelf and all its nodes have the same settings.
pub fn system_builder(lock: &Erased) -> Option<Arc<dyn SystemBuilder>> {
    struct Lookup<'a>(&'a Erased, Option<Arc<dyn SystemBuilder>>);

    impl Visitor for Lookup<'_> {
        fn visit<F: Family>(&mut self, _: &'static str) {
            if let Some(typed) = self.0.typed::<F::Protocol>() {
                self.1 = Some(Arc::new(typed.clone()));
            }
        }
    }

    let mut lookup = Lookup(lock, None);
    visit(&mut lookup);
    lookup.1
}

/// Returns the locks on the shelf that are of this protocol type, whatever their folders.
#[cfg(feature = "shelf")]
pub(crate) fn of_type<P: Protocol>() -> Vec<P> {
    struct OfType<P>(Vec<P>);

    impl<P: Protocol> Visitor for OfType<P> {
        fn visit<F: Family>(&mut self, _: &'static str) {
            if TypeId::of::<F::Protocol>() != TypeId::of::<P>() {
                return;
            }
            for lock in F::locks() {
                self.0.extend((&lock.usual as &dyn Any).downcast_ref::<P>().cloned());
            }
        }
    }

    let mut all = OfType(Vec::new());
    visit(&mut all);
    all.0
}

/// A folder and its embedded files: their paths within it, and their text.
type Folder = (&'static str, &'static [(&'static str, &'static str)]);

/// The embedded files of each folder, written by `build.rs`.
const FOLDERS: &[Folder] = include!(concat!(env!("OUT_DIR"), "/folders.rs"));

/// Returns the embedded text files of a family's folder, in the order of their paths: each with its
/// path within the folder (`scenarios/failover.toml`). Empty for a name that is no family's.
pub fn files(family: &str) -> &'static [(&'static str, &'static str)] {
    FOLDERS.iter().find(|(name, _)| *name == family).map_or(&[], |(_, files)| *files)
}

/// Returns the text of one embedded file of a family's folder.
pub fn file(family: &str, path: &str) -> Option<&'static str> {
    files(family).iter().find(|(found, _)| *found == path).map(|(_, text)| *text)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::family::{Setting, UNDOCUMENTED};
    use std::collections::BTreeSet;

    const CHAPTERS: [&str; 7] = [
        "What it is",
        "Who behaves so",
        "Use it when",
        "Never when",
        "What it costs",
        "Known flaws",
        "Sources",
    ];

    #[test]
    fn every_family_has_a_page_that_names_its_locks() {
        let locks = descriptions();
        for family in FAMILIES {
            let page = file(family, "page.md").unwrap_or_else(|| panic!("{family} has no page"));
            let chapters = page.lines().filter_map(|line| line.strip_prefix("## "));
            assert_eq!(chapters.collect::<Vec<_>>(), CHAPTERS, "{family}");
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
            assert!(lock.settings.iter().all(told), "{} has a setting without a word", lock.name);
            for drawn in &lock.draws {
                let setting = lock.settings.iter().find(|setting| setting.key == drawn.key);
                assert!(setting.is_some(), "{} has no setting `{}`", lock.name, drawn.key);
            }
        }
    }

    #[test]
    fn the_program_has_every_file_that_stands_beside_a_page() {
        for family in FAMILIES {
            let folder =
                format!("{}/{}/{family}", env!("CARGO_MANIFEST_DIR"), env!("LOCKLAB_LOCKS"));
            let found = std::fs::read_dir(folder).expect("a readable folder");
            let names = found.map(|file| file.expect("a file").file_name());
            let names = names.map(|name| name.to_string_lossy().into_owned());
            for name in names.filter(|name| name.ends_with(".toml") || name.ends_with(".md")) {
                let help = "is new: run `touch protocols/src/locks.rs`, and build again";
                assert!(file(family, &name).is_some(), "{family}/{name} {help}");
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
