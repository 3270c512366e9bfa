//! Terminal capabilities, and text wrapping and colour.

use std::io::IsTerminal;
use textwrap::{Options, WordSplitter};

/// The width of what does not go to a terminal.
const DEFAULT_WIDTH: usize = 100;

/// The abilities of the place that text goes to.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Terminal {
    /// The number of its columns.
    pub width: usize,
    /// True if it shows colours.
    pub colours: bool,
}

/// The style of a piece of text, where there are colours. Nothing is said by colour alone.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum TextStyle {
    /// As it is.
    Plain,
    /// Less important.
    Dim,
    /// A heading.
    Bold,
    /// As it should be.
    Good,
    /// A finding.
    Notable,
    /// A fault, or something that a fault did.
    Fault,
    /// Wrong.
    Bad,
}

impl Terminal {
    /// Text in a file: no colours.
    pub fn plain(width: usize) -> Self {
        Self { width, colours: false }
    }

    /// The terminal that standard output is connected to. The variables `NO_COLOR`, `TERM=dumb` and
    /// `COLUMNS` are obeyed.
    pub fn of_stdout() -> Self {
        let is_terminal = std::io::stdout().is_terminal();
        let set = |name: &str| std::env::var_os(name).filter(|value| !value.is_empty());
        let columns = std::env::var("COLUMNS").ok().and_then(|columns| columns.parse().ok());
        let measured = || terminal_size::terminal_size().map(|(width, _)| usize::from(width.0));
        let width = columns.or_else(|| if is_terminal { measured() } else { None });
        Self {
            width: width.unwrap_or(DEFAULT_WIDTH).clamp(60, 160),
            colours: is_terminal && set("NO_COLOR").is_none() && !is_dumb(),
        }
    }

    /// The text set off.
    pub fn paint(&self, paint: TextStyle, text: &str) -> String {
        let code = match paint {
            TextStyle::Plain => return text.to_owned(),
            TextStyle::Dim => "2",
            TextStyle::Bold => "1",
            TextStyle::Good => "32",
            TextStyle::Notable => "33",
            TextStyle::Fault => "36",
            TextStyle::Bad => "1;31",
        };
        if self.colours { format!("\u{1b}[{code}m{text}\u{1b}[0m") } else { text.to_owned() }
    }

    /// A text broken into lines that fit; all but the first begin with `indent` blanks.
    pub fn wrap(&self, text: &str, indent: usize) -> String {
        let hanging = " ".repeat(indent);
        let options = Options::new(self.width)
            .subsequent_indent(&hanging)
            // Commands, paths and names such as `no-lost-update` must stay whole.
            .break_words(false)
            .word_splitter(WordSplitter::NoHyphenation);
        textwrap::fill(text, options)
    }
}

/// Returns true if the terminal can do nothing but print.
fn is_dumb() -> bool {
    std::env::var_os("TERM").is_some_and(|kind| kind == "dumb")
}

/// Returns true if somebody watches progress on a terminal that can draw a line anew.
pub fn is_watched() -> bool {
    std::io::stderr().is_terminal() && !is_dumb()
}

/// A share as a percentage, with at least so many decimals, and with as many as it takes to tell it
/// from nothing.
pub fn percent(share: f64, decimals: usize) -> String {
    let percent = share * 100.0;
    let is_seen = |decimals: &usize| {
        let text = format!("{percent:.decimals$}");
        text.chars().any(|digit| matches!(digit, '1'..='9'))
    };
    let decimals = (decimals..=9).find(is_seen).unwrap_or(decimals);
    format!("{percent:.decimals$} %")
}

/// A number of things, each called by this word.
pub fn many(number: impl TryInto<u64>, one: &str) -> String {
    let number = number.try_into().unwrap_or(u64::MAX);
    format!("{number} {one}{}", if number == 1 { "" } else { "s" })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn long_lines_hang_below_their_column() {
        let wrapped = Terminal::plain(60).wrap(&format!("  at  {}", "word ".repeat(12).trim()), 6);
        assert_eq!(
            wrapped,
            "  at  word word word word word word word word word word word\n      word"
        );
        assert!(wrapped.lines().all(|line| line.len() <= 60));
    }

    #[test]
    fn words_stay_whole_and_colours_take_no_room() {
        let terminal = Terminal { width: 20, colours: true };
        let name = "a-name-that-is-longer-than-a-line";
        assert_eq!(terminal.wrap(&format!("run {name} now"), 2), format!("run\n  {name}\n  now"));
        let line = format!("progress is {}", terminal.paint(TextStyle::Bad, "violated"));
        assert_eq!(terminal.wrap(&line, 2), line);
    }

    #[test]
    fn a_small_share_does_not_read_as_none() {
        assert_eq!(percent(0.139_1, 1), "13.9 %");
        assert_eq!(percent(0.048_7, 3), "4.870 %");
        assert_eq!(percent(0.000_03, 1), "0.003 %");
        assert_eq!(percent(0.000_000_3, 3), "0.00003 %");
        assert_eq!(percent(0.0, 1), "0.0 %");
    }

    #[test]
    fn without_colours_nothing_is_added() {
        assert_eq!(Terminal::plain(80).paint(TextStyle::Bad, "x"), "x");
        let colourful = Terminal { width: 80, colours: true };
        assert_eq!(colourful.paint(TextStyle::Bad, "x"), "\u{1b}[1;31mx\u{1b}[0m");
    }
}
