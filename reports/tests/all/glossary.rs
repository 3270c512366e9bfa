//! One meaning for each word: a term of the glossary is defined once, a public type has a name of its
//! own, and the nouns that the crates show, public modules and types, are terms. What a lock's folder
//! shows is explained on its page.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

const GLOSSARY: &str = include_str!("../../../GLOSSARY.md");

const CRATES: [&str; 5] = [
    include_str!("../../../protocols/src/lib.rs"),
    include_str!("../../../sim/src/lib.rs"),
    include_str!("../../../models/src/lib.rs"),
    include_str!("../../../scenarios/src/lib.rs"),
    include_str!("../../src/lib.rs"),
];

/// Modules that are called after a format, a product or a habit of Rust, and need no definition.
const PLAIN: [&str; 13] = [
    "any lock",
    "cli",
    "html",
    "id",
    "junit",
    "markdown",
    "name",
    "prelude",
    "redi",
    "stable hash",
    "terminal",
    "text",
    "time",
];

/// The nouns of types that mean what they do in any program, or are a habit of Rust (`TimerOf`, `Never`). A word that
/// means something of its own here belongs in the glossary.
const PLAIN_NOUNS: &str = "\
    action axes buffers builder cause config configurable contents context cost count description detail \
    distribution duration ending ends entry error exit extent file folder hasher header hits id \
    info key kind label limits list log mismatch moment moves never of options order output pair \
    point port predicate problem process progress quality range rating reason redis result row \
    seconds selector serializable set size source style task terminal totals tracker unit value \
    view visitor";

/// The name by which the list of locks finds the family of each folder.
const OF_EACH_FAMILY: &str = "Locks";

/// The terms of a glossary, in the order of their definitions.
fn terms(glossary: &str) -> Vec<&str> {
    let rows = glossary.lines().filter_map(|line| line.strip_prefix("| ")?.split_once(" | "));
    let cells = rows.map(|(terms, _)| terms).filter(|terms| !["term", "---"].contains(terms));
    cells.flat_map(|terms| terms.split(", ")).collect()
}

/// The terms that are defined more than once.
fn repeated(glossary: &str) -> Vec<&str> {
    let mut seen = BTreeSet::new();
    terms(glossary).into_iter().filter(|term| !seen.insert(*term)).collect()
}

/// The name of a module as a word of the glossary.
fn word(module: &str) -> String {
    module.replace('_', " ").trim_end_matches('s').to_owned()
}

/// The public modules that no term of the glossary is about.
fn undefined(glossary: &str, library: &str) -> Vec<String> {
    let terms = terms(glossary);
    let defined = |word: &String| {
        terms.iter().any(|term| {
            let mut words = term.split(' ');
            *term == word || words.next() == Some(word) || words.next_back() == Some(word)
        })
    };
    let modules = library.lines().filter_map(|line| line.strip_prefix("pub mod "));
    let words = modules.map(|module| word(module.trim_end_matches(';')));
    words.filter(|word| !PLAIN.contains(&word.as_str()) && !defined(word)).collect()
}

/// The public types of a source file.
fn types(source: &str) -> impl Iterator<Item = &str> {
    let declared = source.lines().filter_map(|line| {
        let item = line.strip_prefix("pub ")?;
        let kinds = ["struct ", "enum ", "trait ", "type "];
        kinds.iter().find_map(|kind| item.strip_prefix(kind))
    });
    declared.filter_map(|rest| rest.split(|end: char| !end.is_alphanumeric()).next())
}

/// The last word of a type's name: `SuiteProgress` is a progress.
fn noun(name: &str) -> String {
    let start = name.rfind(char::is_uppercase).unwrap_or(0);
    name[start..].to_lowercase()
}

/// Says if a noun, or its singular, is a word of some term, or plain.
fn is_known(noun: &str, words: &BTreeSet<&str>) -> bool {
    let singular = noun.strip_suffix("ies").map(|stem| format!("{stem}y"));
    let forms = [Some(noun), noun.strip_suffix('s'), noun.strip_suffix("es"), singular.as_deref()];
    forms.into_iter().flatten().any(|form| words.contains(form))
}

/// All sources below a folder, with their paths.
fn sources(folder: &Path, found: &mut Vec<(String, String)>) {
    for entry in std::fs::read_dir(folder).expect("it is a folder") {
        let path = entry.expect("it can be read").path();
        if path.is_dir() {
            sources(&path, found);
        } else if path.extension().is_some_and(|extension| extension == "rs") {
            let text = std::fs::read_to_string(&path).expect("it is text");
            found.push((path.display().to_string(), text));
        }
    }
}

fn all_sources() -> Vec<(String, String)> {
    let top = Path::new(env!("CARGO_MANIFEST_DIR")).join("..");
    let mut found = Vec::new();
    for package in ["protocols", "sim", "models", "scenarios", "reports"] {
        sources(&top.join(package).join("src"), &mut found);
    }
    found
}

#[test]
fn each_public_type_has_a_name_of_its_own() {
    let sources = all_sources();
    let mut places: BTreeMap<&str, Vec<&str>> = BTreeMap::new();
    for (path, text) in &sources {
        for name in types(text) {
            places.entry(name).or_default().push(path);
        }
    }
    assert!(places.len() > 300);
    places.retain(|name, places| places.len() > 1 && *name != OF_EACH_FAMILY);
    assert_eq!(places, BTreeMap::new());
}

/// The public types outside the folders of locks whose nouns are neither words of terms nor among these.
fn unknown_types<'s>(sources: &'s [(String, String)], plain: &[&str]) -> Vec<&'s str> {
    let terms = terms(GLOSSARY).into_iter().flat_map(|term| term.split(' '));
    let words: BTreeSet<&str> = terms.chain(plain.iter().copied()).collect();
    let shown = sources.iter().filter(|(path, _)| !path.contains("/src/locks/"));
    let names = shown.flat_map(|(_, text)| types(text));
    names.filter(|name| !is_known(&noun(name), &words)).collect()
}

#[test]
fn public_types_are_called_by_terms() {
    let (sources, plain) = (all_sources(), Vec::from_iter(PLAIN_NOUNS.split_whitespace()));
    let unknown = unknown_types(&sources, &plain);
    assert_eq!(unknown, Vec::<&str>::new(), "neither in the glossary nor plain");
}

#[test]
fn no_word_is_plain_that_is_a_term_or_names_no_type() {
    let sources = all_sources();
    let nouns: Vec<String> = unknown_types(&sources, &[]).into_iter().map(noun).collect();
    let is_needed = |word: &&str| nouns.iter().any(|noun| is_known(noun, &BTreeSet::from([*word])));
    let needless: Vec<&str> =
        PLAIN_NOUNS.split_whitespace().filter(|word| !is_needed(word)).collect();
    assert_eq!(needless, Vec::<&str>::new(), "take these out of `PLAIN_NOUNS`");
}

#[test]
fn each_term_is_defined_once() {
    assert!(terms(GLOSSARY).len() > 100);
    assert_eq!(repeated(GLOSSARY), Vec::<&str>::new());
}

#[test]
fn public_modules_are_called_by_terms() {
    for library in CRATES {
        assert!(library.contains("pub mod "));
        assert_eq!(undefined(GLOSSARY, library), Vec::<String>::new());
    }
}

#[test]
fn the_checks_see_what_is_wrong() {
    let glossary = "| term | meaning |\n| --- | --- |\n| lock | A. |\n| write, lock | B. |\n";
    assert_eq!(repeated(glossary), ["lock"]);
    assert_eq!(undefined(glossary, "pub mod locks;\npub mod desk;\nmod own;"), ["desk"]);
    let source = "pub struct LockDesk<T>(T);\nstruct Own;\npub trait Locks {}\n";
    assert_eq!(types(source).collect::<Vec<_>>(), ["LockDesk", "Locks"]);
    let words = BTreeSet::from(["lock"]);
    assert!(is_known(&noun("Locks"), &words));
    assert!(!is_known(&noun("LockDesk"), &words));
}
