//! The pages for people, README and book: what they show is what the commands print, what they point at
//! is there, and what is made from the types says what the types say.
//!
//! After a change, `LOCKLAB_REWRITE=1 cargo thorough -- --include-ignored pages::shown` writes the outputs and the
//! pages that are made anew; read the difference before you commit it.

mod counterexample;
mod links;
mod made;
mod markdown;
mod named;
mod picture;
mod shown;
mod source_docs;

use std::path::{Path, PathBuf};

const TREE: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/..");

/// The source of the book, from the top of the tree.
const BOOK: &str = "docs";

/// A page, with its path from the top of the tree.
#[derive(Clone, PartialEq, Eq, Debug)]
struct Page {
    path: String,
    text: String,
}

impl Page {
    fn read(path: &str) -> Self {
        let text = std::fs::read_to_string(Path::new(TREE).join(path));
        Self { path: path.to_owned(), text: text.unwrap_or_default() }
    }

    /// Holds what the page should be against what it is; or writes it, if that is wanted.
    ///
    /// # Panics
    ///
    /// If it is not as it should be.
    fn hold_against(&self, wanted: &str) {
        if self.text == wanted {
            return;
        }
        if std::env::var_os("LOCKLAB_REWRITE").is_some() {
            let file = Path::new(TREE).join(&self.path);
            std::fs::create_dir_all(file.parent().expect("a folder")).expect("it can be made");
            return std::fs::write(file, wanted).expect("it can be written");
        }
        let mut pairs = self.text.lines().zip(wanted.lines());
        let first = pairs.find(|(is, wanted)| is != wanted);
        let (is, wanted) = first.unwrap_or(("fewer or more lines", "others"));
        panic!(
            "{} says\n{is}\nwhere it should say\n{wanted}\nLOCKLAB_REWRITE=1 writes it anew",
            self.path
        );
    }
}

/// All pages of the book, in the order of their paths.
fn book() -> Vec<Page> {
    let mut folders: Vec<PathBuf> = vec![Path::new(TREE).join(BOOK)];
    let mut paths = Vec::new();
    while let Some(folder) = folders.pop() {
        for entry in std::fs::read_dir(&folder).expect("it is a folder") {
            let path = entry.expect("it can be read").path();
            if path.is_dir() {
                folders.push(path);
            } else if path.extension().is_some_and(|extension| extension == "md") {
                let path = path.strip_prefix(TREE).expect("it is in the tree");
                paths.push(path.to_str().expect("a path of text").to_owned());
            }
        }
    }
    paths.sort_unstable();
    paths.iter().map(|path| Page::read(path)).collect()
}

/// The README and all pages of the book.
fn all() -> Vec<Page> {
    std::iter::once(Page::read("README.md")).chain(book()).collect()
}
