//! The interned strings of a page's data.

use serde::Serialize;
use std::collections::BTreeMap;

/// Distinct texts, numbered in the order of their first use.
#[derive(Default)]
pub(super) struct Texts {
    numbers: BTreeMap<String, usize>,
    pub(super) texts: Vec<String>,
}

/// Texts that are stored once if they differ only in their figures, as most lines of stories do.
#[derive(Serialize, Default, PartialEq, Debug)]
pub(super) struct Templates<'a> {
    /// The words before, between and after the figures.
    words: Vec<Vec<&'a str>>,
    /// For each text, the position of its words, and its figures separated by spaces.
    texts: Vec<(usize, String)>,
}

impl Texts {
    pub(super) fn number(&mut self, text: &str) -> usize {
        if let Some(number) = self.numbers.get(text) {
            return *number;
        }
        let number = self.texts.len();
        self.numbers.insert(text.to_owned(), number);
        self.texts.push(text.to_owned());
        number
    }

    pub(super) fn templates(&self) -> Templates<'_> {
        let (mut all, mut positions) = (Templates::default(), BTreeMap::new());
        for text in &self.texts {
            let (words, figures) = split_at_figures(text);
            let position = *positions.entry(words).or_insert_with_key(|words| {
                all.words.push(words.clone());
                all.words.len() - 1
            });
            all.texts.push((position, figures.join(" ")));
        }
        all
    }
}

/// Returns the words around the figures, and the figures.
fn split_at_figures(mut text: &str) -> (Vec<&str>, Vec<&str>) {
    let (mut words, mut figures) = (Vec::new(), Vec::new());
    while let Some(start) = text.find(|it: char| it.is_ascii_digit()) {
        let (before, rest) = text.split_at(start);
        text = rest.trim_start_matches(|it: char| it.is_ascii_digit() || it == '.');
        words.push(before);
        figures.push(&rest[..rest.len() - text.len()]);
    }
    words.push(text);
    (words, figures)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn texts_that_differ_only_in_figures_share_their_words() {
        let mut texts = Texts::default();
        let all = ["c1 at 0.050 s", "", "c12 at 7 s", "c1 at 0.050 s", "3é4"];
        assert_eq!(all.map(|it| texts.number(it)), [0, 1, 2, 0, 3]);
        let expected = Templates {
            words: vec![vec!["c", " at ", " s"], vec![""], vec!["", "é", ""]],
            texts: Vec::from(
                [(0, "1 0.050"), (1, ""), (0, "12 7"), (2, "3 4")].map(|(at, it)| (at, it.into())),
            ),
        };
        assert_eq!(texts.templates(), expected);
    }
}
