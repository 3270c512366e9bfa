//! Names, and the first words about them. One public type a name, so that a name can be searched for.
//! Within the folder of a lock, and of what locks on Redis-like servers share, types are called by the
//! words of their paper or system (`Message`, `Entry`, `Vote`), which are their own there.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

const TREE: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/..");

const CRATES: [&str; 5] = ["protocols", "sim", "models", "scenarios", "reports"];

/// The folders whose words are their own.
const OWN: [&str; 2] = ["protocols/src/locks/", "protocols/src/redis/"];

fn sources(folder: &Path, found: &mut Vec<PathBuf>) {
    let entries = std::fs::read_dir(folder).unwrap_or_else(|why| panic!("{folder:?}: {why}"));
    for entry in entries {
        let path = entry.expect("it can be listed").path();
        if path.is_dir() {
            sources(&path, found);
        } else if path.extension().is_some_and(|ending| ending == "rs") {
            found.push(path);
        }
    }
}

/// The names of the public types of a file, one for each line that begins with one.
fn public_types(text: &str) -> impl Iterator<Item = &str> {
    let kinds = ["pub struct ", "pub enum ", "pub trait ", "pub type "];
    let declared =
        text.lines().filter_map(move |line| kinds.iter().find_map(|kind| line.strip_prefix(kind)));
    declared.filter_map(|rest| rest.split(|c: char| !c.is_alphanumeric()).next())
}

/// The names that several places give to a public type, with these places.
fn shared<'t>(texts: impl Iterator<Item = (String, &'t str)>) -> Vec<(&'t str, Vec<String>)> {
    let mut places: BTreeMap<&str, Vec<String>> = BTreeMap::new();
    for (place, text) in texts {
        for name in public_types(text) {
            places.entry(name).or_default().push(place.clone());
        }
    }
    places.into_iter().filter(|(_, places)| places.len() > 1).collect()
}

#[test]
fn a_public_type_has_its_name_for_itself() {
    let mut files = Vec::new();
    for name in CRATES {
        sources(&Path::new(TREE).join(name).join("src"), &mut files);
    }
    assert!(files.len() > 300, "only {} files", files.len());
    let read = |path: &PathBuf| {
        let within = path.strip_prefix(TREE).expect("it is below").display().to_string();
        (within, std::fs::read_to_string(path).expect("it can be read"))
    };
    let texts: Vec<(String, String)> = files.iter().map(read).collect();
    let common = texts.iter().filter(|(place, _)| !OWN.iter().any(|own| place.starts_with(own)));
    let shared = shared(common.map(|(place, text)| (place.clone(), text.as_str())));
    assert!(shared.is_empty(), "{shared:#?}");
}

#[test]
fn the_check_sees_a_name_that_is_used_twice() {
    let texts = [("a", "pub struct Entry;\npub enum Other {"), ("b", "pub trait Entry: Sized {")];
    let shared = shared(texts.into_iter().map(|(place, text)| (place.to_owned(), text)));
    assert_eq!(shared, [("Entry", vec!["a".to_owned(), "b".to_owned()])]);
}

/// The doc comments that open with a question word, with the numbers of their lines: a noun phrase or a verb
/// says it sooner.
fn vague(text: &str) -> Vec<(usize, &str)> {
    let words = ["What ", "Who ", "Whom ", "Whoever ", "Whatever ", "That "];
    let doc =
        |line: &'_ str| line.trim_start().get(..3).is_some_and(|it| ["///", "//!"].contains(&it));
    let mut before = false;
    let opens = |(_, line): &(usize, &str)| {
        let begins = doc(line) && !before;
        before = doc(line);
        begins && words.iter().any(|word| line.trim_start()[3..].trim_start().starts_with(word))
    };
    (1..).zip(text.lines()).filter(opens).collect()
}

#[test]
fn a_doc_comment_opens_with_what_a_thing_is_or_does() {
    let mut files = Vec::new();
    for name in CRATES {
        sources(&Path::new(TREE).join(name).join("src"), &mut files);
    }
    for path in files {
        let text = std::fs::read_to_string(&path).expect("it can be read");
        assert_eq!(vague(&text), [], "{}", path.display());
    }
    let text = "//! Names.\n\n/// What it is.\n/// What is in the second line is another matter.\nfn name() {}\n";
    assert_eq!(vague(text), [(3, "/// What it is.")]);
}
