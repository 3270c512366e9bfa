//! The catalogue of built-in scenarios, embedded in the binary.

pub(crate) mod cluster;
pub mod guests;
pub(crate) mod orders;

use crate::registry::Registry;
use crate::scenario::upgrade::current_name;
use crate::scenario::{KnownLocks, Scenario, add_selected_exceptions};
use locklab_catalogue::GENERAL;
use locklab_contract::family::Description;
use locklab_contract::text::UsageError;
use locklab_protocols::locks;
use locklab_sim::names::unknown;
use std::collections::BTreeSet;
use std::sync::LazyLock;

/// Begins the names of the scenarios that are built for advice, and have no file.
pub const DANGER_PREFIX: &str = "danger-";

/// The scenarios that a library runs by default: faults that are common in production. Some
/// have their files beside the adapters.
pub const FOR_LIBRARIES: [&str; 9] = [
    "calm",
    "gc-pause-past-lease",
    "holder-crash",
    "server-restart",
    "cut-both-ways",
    "clock-jump-forward",
    "connection-reset",
    "pause-and-reset",
    "operator-flush",
];

/// The file in a family's directory that lists its expected results in other scenarios.
const EXCEPTIONS: &str = "exceptions.toml";

/// A file of the catalogue.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct CatalogueFile {
    /// The name of the scenario, which is the file name without its extension.
    pub name: &'static str,
    /// The path in the repository.
    pub path: String,
    /// The text.
    pub text: &'static str,
}

macro_rules! async_files {
    ($($name:literal)*) => {
        [$(($name, include_str!(concat!("../catalogue-async/", $name, ".toml"))),)*]
    };
}

/// The names and texts of the scenarios that only async locks run.
pub(crate) const ASYNC: [(&str, &str); 4] = async_files! {
    "cancelled-acquires"
    "cancelled-releases"
    "renewal-outage"
    "late-replies"
};

/// The scenarios that async locks run in addition to [`all`].
pub(crate) fn for_async_locks() -> Vec<Scenario> {
    let read = |(name, text)| Scenario::from_toml_for(name, text, &known());
    ASYNC.map(|file| read(file).unwrap_or_else(|error| panic!("{error}"))).into()
}

/// Returns all scenarios in report order, with the expectations from their own files and from the
/// locks' [exceptions](crate::scenario::add_exceptions).
///
/// # Panics
///
/// Panics if an embedded file is invalid. A test parses all of them.
pub fn all() -> Vec<Scenario> {
    parse(&|_| true)
}

/// Parses only the selected scenarios, because parsing all of them takes longer than a run.
fn parse(is_selected: &dyn Fn(&str) -> bool) -> Vec<Scenario> {
    let known = known();
    let read = |file: &CatalogueFile| match Scenario::from_toml_for(&file.path, file.text, &known) {
        Ok(scenario) => Some(restrict_to_compatible_locks(scenario)),
        // It has settings that only a built-in lock has.
        Err(_) if !cfg!(feature = "builtin-locks") => None,
        Err(error) => panic!("{error}"),
    };
    let mut scenarios: Vec<Scenario> =
        files().iter().filter(|file| is_selected(file.name)).filter_map(read).collect();
    let locks = KnownLocks::builtin();
    let locks = locks.names();
    for (file, text) in exceptions() {
        if let Err(error) =
            add_selected_exceptions(&mut scenarios, &file, text, &locks, is_selected)
        {
            panic!("{error}");
        }
    }
    scenarios
}

/// The locks that the catalogue may name. Without the built-in locks, unknown names are allowed.
fn known() -> KnownLocks<'static> {
    if cfg!(feature = "builtin-locks") {
        KnownLocks::builtin()
    } else {
        KnownLocks::builtin().among_others()
    }
}

/// Restricts a scenario to the locks that accept its settings. A user's lock may need a longer
/// lease, for example.
fn restrict_to_compatible_locks(mut scenario: Scenario) -> Scenario {
    if !scenario.protocols.is_empty() {
        return scenario;
    }
    let (builtin, locks) = (KnownLocks::builtin(), KnownLocks::of_program());
    let fits = |lock: &&Description| {
        let settings = scenario.lock.of(lock);
        builtin.get(lock.name).is_some() || lock.check(&settings, scenario.servers).is_ok()
    };
    let fitting: Vec<&Description> = locks.all().filter(fits).collect();
    if fitting.len() < locks.all().count() {
        scenario.protocols = fitting.iter().map(|lock| lock.name.to_owned()).collect();
    }
    scenario
}

/// Returns the repository path and the text of each `exceptions.toml`.
pub(crate) fn exceptions() -> Vec<(String, &'static str)> {
    let text = |family: &&'static str| {
        let text = locks::file(family, EXCEPTIONS)?;
        Some((format!("{}/{EXCEPTIONS}", locks::directory(family)?), text))
    };
    locks::FAMILIES.iter().filter_map(text).collect()
}

/// Returns the scenario with this name or [alias](current_name). It has the name that was asked
/// for, so that reports and baselines that use an alias keep their keys.
///
/// # Errors
///
/// Fails with a suggestion if the name is unknown.
///
/// # Panics
///
/// As [`all`].
pub fn find(name: &str) -> Result<Scenario, UsageError> {
    get(name).ok_or_else(|| match contains(name) {
        true => format!("`{name}` needs the feature `builtin-locks`").into(),
        false => unknown("scenario", name, names()).into(),
    })
}

/// As [`find`], for a caller that needs no suggestion.
pub fn get(name: &str) -> Option<Scenario> {
    if !contains(name) {
        return cluster::find_variant(name).or_else(|| orders::find(name));
    }
    let found = parse(&|other| other == current_name(name)).pop()?;
    Some(Scenario { name: name.to_owned(), ..found })
}

/// Returns true if this is the name or an alias of a built-in scenario.
pub fn contains(name: &str) -> bool {
    // Judging a run asks this for each guarantee.
    static NAMES: LazyLock<BTreeSet<&str>> = LazyLock::new(|| names().collect());
    NAMES.contains(current_name(name))
}

/// The names of all scenarios, in the order of reports.
pub fn names() -> impl Iterator<Item = &'static str> {
    files().into_iter().map(|file| file.name)
}

/// The files of all scenarios, in the order of reports.
pub fn files() -> Vec<CatalogueFile> {
    let general = GENERAL.iter().map(|&(name, text)| {
        let path = format!("scenarios/catalogue/{name}.toml");
        CatalogueFile { name, path, text }
    });
    let of_families = locks::FAMILIES.iter().flat_map(|family| {
        locks::files(family).iter().filter_map(move |&(within, text)| {
            let name = within.strip_prefix("scenarios/")?.strip_suffix(".toml")?;
            Some(CatalogueFile {
                name,
                path: format!("{}/{within}", locks::directory(family)?),
                text,
            })
        })
    });
    let of_clusters =
        cluster::FILES.iter().filter(|_| locks::FAMILIES.is_empty()).map(|&(name, text)| {
            CatalogueFile { name, path: format!("scenarios/catalogue-cluster/{name}.toml"), text }
        });
    general.chain(of_families).chain(of_clusters).collect()
}

impl KnownLocks<'_> {
    /// Makes scenarios ignore references to unknown locks instead of rejecting them.
    #[must_use]
    pub fn among_others(self) -> Self {
        self.ignoring_others(cluster::contains)
    }
}

impl Registry {
    /// Returns the built-in scenarios that only its async locks run; none if it has no such lock.
    pub fn async_scenarios(&self) -> Vec<Scenario> {
        if self.async_names().next().is_none() {
            return Vec::new();
        }
        let restrict = |scenario| self.async_names().fold(scenario, Scenario::only_for);
        for_async_locks().into_iter().map(restrict).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use locklab_sim::fault::FaultSpec;
    use std::collections::BTreeSet;
    use std::path::Path;

    #[test]
    fn a_scenario_has_the_same_expectations_alone_as_in_the_catalogue() {
        for scenario in all().into_iter().step_by(7) {
            assert_eq!(find(&scenario.name).expect("it is listed"), scenario);
        }
    }

    #[test]
    fn every_file_of_the_directory_is_in_the_catalogue() {
        let directory = Path::new(env!("CARGO_MANIFEST_DIR")).join("catalogue");
        let entries = std::fs::read_dir(directory).expect("the catalogue is there");
        let files = entries.map(|entry| entry.expect("it can be listed").file_name());
        let files: BTreeSet<String> = files.map(|name| name.into_string().expect("text")).collect();
        let listed = GENERAL.iter().map(|(name, _)| format!("{name}.toml"));
        assert_eq!(files, listed.chain(["Cargo.toml", "lib.rs"].map(String::from)).collect());
    }

    #[test]
    fn a_scenario_about_one_family_is_in_its_directory() {
        let builtin = KnownLocks::builtin();
        for (scenario, file) in all().iter().zip(files()) {
            let of =
                |lock: &String| builtin.get(lock).expect("it is known").family.replace('-', "_");
            let families: BTreeSet<String> = scenario.protocols.iter().map(of).collect();
            let folder = file.path.strip_prefix("protocols/locks/");
            let folder = folder.and_then(|path| path.split('/').nth(1));
            let expected = (families.len() == 1).then(|| families.first().expect("one").as_str());
            assert_eq!(folder, expected, "{}", file.path);
        }
    }

    #[test]
    fn every_scenario_has_the_name_of_its_file_and_says_what_it_is_about() {
        for (scenario, CatalogueFile { name, .. }) in all().iter().zip(files()) {
            assert_eq!(scenario.name, name);
            assert!(!scenario.about.is_empty(), "{name} does not say what it is about");
        }
    }

    #[test]
    fn every_kind_of_fault_is_used() {
        let scenarios = [all(), for_async_locks()].concat();
        let faults = scenarios.iter().flat_map(|scenario| &scenario.faults);
        let met: BTreeSet<&str> = faults.map(|fault| fault.kind.name()).collect();
        assert_eq!(met, BTreeSet::from(FaultSpec::NAMES));
    }

    #[test]
    fn an_alias_finds_the_renamed_scenario_under_the_alias() {
        let all = all();
        for (alias, name) in crate::scenario::upgrade::ALIASES {
            assert!(all.iter().any(|scenario| scenario.name == *name), "{name}");
            assert!(all.iter().all(|scenario| scenario.name != *alias), "{alias}");
        }
        let renamed = find("token-counter-reset").expect("a built-in scenario");
        let expected = Scenario { name: "tokens-begin-anew".to_owned(), ..renamed };
        assert_eq!(find("tokens-begin-anew"), Ok(expected));
    }

    #[test]
    fn a_typo_gets_a_suggestion() {
        let error = find("clam").expect_err("there is none");
        assert_eq!(error.to_string(), "unknown scenario `clam`; did you mean `calm`?");
    }
}
