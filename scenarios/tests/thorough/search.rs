//! The search: what it draws is a scenario like any other, and what it finds depends on nothing
//! but the numbers of its runs.

use locklab_contract::contract::Assumption;
use locklab_protocols::profiles::{DEPLOYED_ON, TIMEOUTS};
use locklab_scenarios::promise::{finite_work, promised};
use locklab_scenarios::registry::Registry;
use locklab_scenarios::scenario::Scenario;
use locklab_scenarios::search::{
    Corpus, CorpusPlan, SearchFindings, SearchTask, draw, first_finding, generate, mutate, search,
};
use locklab_sim::fault::FaultSpec;
use std::collections::{BTreeMap, BTreeSet};

#[test]
fn a_drawn_scenario_is_the_same_when_it_is_written_and_read() {
    let builtin = Registry::builtin();
    for entry in builtin.entries() {
        for number in 0..crate::share_of(150) {
            let drawn = draw(entry, number);
            assert_eq!(drawn, draw(entry, number));
            let text = drawn.to_toml();
            let read = Scenario::from_toml("drawn.toml", &text);
            let read = read.unwrap_or_else(|error| panic!("{} {number}: {error:?}", entry.name()));
            assert_eq!(read, drawn, "{text}");
        }
    }
}

/// Most draws aim at a promise, every kind of fault that a lock can feel and every setting is drawn, and every
/// promise is aimed at. One draw in five has anything in it, and does not count for the settings.
#[test]
fn the_draws_cover_the_vocabulary_and_the_promises() {
    for entry in Registry::builtin().entries() {
        let mut kinds = BTreeSet::new();
        let mut aimed = BTreeSet::new();
        let mut wanted = BTreeSet::new();
        let mut set = BTreeSet::new();
        // Only a lock with sessions, or with records that can be deleted, promises less where an operator does so.
        let mut unfelt = BTreeMap::from([
            ("end-session", Assumption::NoSessionEnded),
            ("delete-lock", Assumption::NoLockDeleted),
        ]);
        let mut renews = false;
        for number in 0..400 {
            let drawn = draw(entry, number);
            if number % 5 != 4 {
                set.extend(drawn.lock.of(entry.description()).into_iter().map(|(key, _)| key));
            }
            kinds.extend(drawn.faults.iter().map(|fault| fault.kind.name()));
            let lock = entry.build(&drawn);
            aimed.extend(promised(lock.as_ref(), &drawn));
            renews |= lock.semantics().renews;
            let promises = lock.promises();
            unfelt.retain(|_, without| promises.iter().all(|one| !one.assumes.contains(without)));
            wanted.extend(promises.into_iter().map(|promise| promise.guarantee));
        }
        let missing = FaultSpec::NAMES.into_iter().filter(|name| !kinds.contains(name));
        let missing: BTreeSet<_> = missing.collect();
        let mut unfelt: BTreeSet<_> = unfelt.into_keys().collect();
        unfelt.insert("cancel");
        unfelt.extend((!renews).then_some("renewal-loss"));
        assert_eq!(missing, unfelt, "{}: never drew these", entry.name());
        // An unfair lock promises progress to several clients only if their work is finite, as it is
        // in some directed scenarios.
        let mut generated = (0..400).map(|seed| generate(entry, seed));
        while let Some(scenario) = (aimed != wanted).then(|| generated.next()).flatten() {
            aimed.extend(finite_work::promised(entry.build(&scenario).as_ref(), &scenario));
        }
        assert_eq!(aimed, wanted, "{}", entry.name());
        let lock = entry.description();
        let settings = lock.settings.iter().map(|setting| &setting.key);
        // These two only preset other settings, which are drawn directly.
        let settings = settings.filter(|key| ![TIMEOUTS, DEPLOYED_ON].contains(&key.as_str()));
        let never = settings.filter(|key| **key != lock.servers_key && !set.contains(*key));
        assert_eq!(never.collect::<Vec<_>>(), Vec::<&String>::new(), "{}", entry.name());
    }
}

fn on_threads(threads: usize) -> SearchFindings {
    let pool = rayon::ThreadPoolBuilder::new().num_threads(threads).build().expect("threads");
    let registry = Registry::builtin().only(&["ttl", "redlock"]).expect("they are there");
    let task = SearchTask { registry: &registry, first_seed: 1, skip: 0, runs: 100, corpus: None };
    pool.install(|| search(task, &|| true, &mut |_, _| {}))
}

#[test]
fn one_thread_and_several_find_the_same() {
    let alone = on_threads(1);
    assert_eq!(alone.runs, 100);
    assert!(!alone.coverage.goals.is_empty() && !alone.coverage.faults.is_empty());
    assert_eq!(alone, on_threads(3));
}

#[test]
fn a_search_that_may_not_begin_has_looked_at_nothing() {
    let registry = Registry::builtin();
    let task = SearchTask { registry: &registry, first_seed: 1, skip: 0, runs: 100, corpus: None };
    let found = search(task, &|| false, &mut |_, _| {});
    assert_eq!(found, SearchFindings::default());
}

#[test]
fn some_scenarios_are_controls() {
    let builtin = Registry::builtin();
    let ttl = builtin.entry("ttl").expect("it is there");
    let controls = (1..=160).filter(|number| draw(ttl, *number).faults.is_empty()).count();
    assert!((10..40).contains(&controls), "{controls}");
}

/// A plan stays one whatever is changed in it, and the same numbers change the same.
#[test]
fn a_mutated_plan_is_a_plan() {
    let plans = crate::share_of(60);
    for entry in Registry::builtin().entries() {
        let mut changed = 0;
        for number in 1..=plans {
            let (parent, other) = (draw(entry, number), draw(entry, number + 1));
            let made = mutate(entry, &parent, &other, number);
            assert_eq!(made, mutate(entry, &parent, &other, number));
            let read = Scenario::from_toml("mutated.toml", &made.to_toml());
            assert_eq!(read.as_ref().ok(), Some(&made), "{}", made.to_toml());
            assert!(made.is_for(entry.build(&made).as_ref()));
            let same = Scenario { name: parent.name.clone(), ..made.clone() };
            changed += u64::from(same != parent);
        }
        assert!(changed * 3 > plans * 2, "{}: {changed}", entry.name());
    }
}

/// A search with a corpus keeps what is new, a second one begins with it, and both find the same
/// on any number of threads.
#[test]
fn a_corpus_grows_and_is_gone_on_from() {
    let registry = Registry::builtin().only(&["ttl-watchdog"]).expect("it is there");
    let with = |corpus: &Corpus, first_seed: u64, threads: usize| {
        let pool = rayon::ThreadPoolBuilder::new().num_threads(threads).build().expect("threads");
        let mut kept: Vec<CorpusPlan> = Vec::new();
        let corpus = Some(corpus.clone());
        let task = SearchTask { registry: &registry, first_seed, skip: 0, runs: 256, corpus };
        let found =
            pool.install(|| search(task, &|| true, &mut |_, new| kept.extend_from_slice(new)));
        (found, kept)
    };
    let (found, kept) = with(&Corpus::default(), 1, 1);
    assert_eq!((found.clone(), kept.clone()), with(&Corpus::default(), 1, 3));
    assert!(kept.len() > 5 && kept.len() < 192, "{}", kept.len());
    assert!(kept.iter().any(|kept| kept.scenario.name.starts_with("mutated-")));

    let folder = tempfile::tempdir().expect("a folder");
    kept.iter().for_each(|kept| kept.save(folder.path()).expect("it can be written"));
    let corpus = Corpus::load(folder.path(), &["ttl-watchdog"]).expect("it can be read");
    assert_eq!(corpus.plans().count(), kept.len());
    let none = Corpus::load(folder.path(), &["raft"]).expect("it can be read");
    assert_eq!(none.plans().count(), 0);
    let (again, new) = with(&corpus, 1_001, 2);
    assert_eq!(again.runs, 256 + kept.len() as u64, "what is kept is played, too");
    assert!(again.coverage.features.is_superset(&found.coverage.features));
    assert!(new.len() < kept.len(), "{} and then {}", kept.len(), new.len());
}

#[test]
fn what_is_no_plan_of_a_corpus_is_refused() {
    let folder = tempfile::tempdir().expect("a folder");
    let refused = |text: &str| {
        std::fs::write(folder.path().join("a.toml"), text).expect("it can be written");
        Corpus::load(folder.path(), &["ttl"]).expect_err("it is no plan").to_string()
    };
    assert!(refused("name = ").contains("a.toml"));
    assert!(refused("name = \"random-1\"").contains("it must name exactly one lock"));
    let unnumbered = "name = \"calm\"\nprotocols = [\"ttl\"]";
    assert!(refused(unnumbered).contains("does not end with a seed"));
    let nowhere = Corpus::load(&folder.path().join("nowhere"), &["ttl"]).expect("none yet");
    assert_eq!(nowhere.plans().count(), 0);
}

#[test]
fn the_first_finding_is_that_of_a_search() {
    let builtin = Registry::builtin();
    let naive = builtin.only(&["ttl-naive"]).expect("it is built in");
    assert_eq!(first_finding(&naive, 1, 8, &mut || false), None);
    let found = first_finding(&naive, 1, 40, &mut || true);
    let task = SearchTask { registry: &naive, first_seed: 1, skip: 0, runs: 40, corpus: None };
    let all = search(task, &|| true, &mut |_, _| {});
    assert_eq!(found.map(|one| one.run), all.findings.first().map(|one| one.run));
}
