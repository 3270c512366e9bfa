//! The text of a file, which is read in pieces so that little of it is in memory.

/// The number of bytes in a piece of a string.
const PIECE: usize = 1 << 17;

/// A text that can be read more than once.
pub trait Text {
    /// Reads the text from its start. A piece may end anywhere.
    fn pieces(&self) -> Box<dyn Iterator<Item = String> + '_>;
}

impl Text for &str {
    fn pieces(&self) -> Box<dyn Iterator<Item = String> + '_> {
        let mut rest = *self;
        Box::new(std::iter::from_fn(move || {
            let piece;
            (piece, rest) = rest.split_at(rest.floor_char_boundary(PIECE));
            (!piece.is_empty()).then(|| piece.to_owned())
        }))
    }
}

impl dyn Text + '_ {
    /// Returns a line, counted from 1.
    pub fn line(&self, number: usize) -> Option<String> {
        let mut before = number.saturating_sub(1);
        self.blocks().find_map(|block| {
            let line = block.lines().nth(before).map(str::to_owned);
            before = before.saturating_sub(count_lines(&block));
            line
        })
    }

    /// Returns the first character that is not white space.
    pub fn first_sign(&self) -> Option<char> {
        self.pieces().find_map(|piece| piece.trim_start().chars().next())
    }

    pub(crate) fn whole(&self) -> String {
        self.pieces().collect()
    }

    /// Returns the first lines, with their line breaks.
    pub(crate) fn head(&self, lines: usize) -> String {
        let window = Window::until(self, |text| count_lines(text) >= lines);
        window.text().split_inclusive('\n').take(lines).collect()
    }

    /// Returns pieces that consist of whole lines.
    pub(crate) fn blocks(&self) -> impl Iterator<Item = String> {
        let mut window = Window::new(self);
        std::iter::from_fn(move || {
            loop {
                let text = window.text();
                let end = text.rfind('\n').map(|at| at + 1);
                let end = end.or(window.is_last().then_some(text.len()));
                let block = end.map(|end| text[..end].to_owned());
                window.advance(end.unwrap_or(0));
                if let Some(block) = block {
                    return (!block.is_empty()).then_some(block);
                }
            }
        })
    }
}

/// Returns the number of line breaks.
pub(crate) fn count_lines(text: &str) -> usize {
    memchr::memchr_iter(b'\n', text.as_bytes()).count()
}

/// A text with normalised line endings, and without the byte order marks that concatenation leaves.
pub(crate) struct PlainLines<'a>(pub(crate) &'a dyn Text);

impl Text for PlainLines<'_> {
    fn pieces(&self) -> Box<dyn Iterator<Item = String> + '_> {
        let mut is_after_return = false;
        Box::new(self.0.pieces().map(move |piece| {
            // 0xef is the first byte of the mark.
            if !is_after_return && memchr::memchr2(b'\r', 0xef, piece.as_bytes()).is_none() {
                return piece;
            }
            let piece = piece.replace('\u{feff}', "");
            let rest = piece.strip_prefix('\n').filter(|_| is_after_return).unwrap_or(&piece);
            is_after_return = piece.chars().next_back().map_or(is_after_return, |it| it == '\r');
            rest.replace("\r\n", "\n").replace('\r', "\n")
        }))
    }
}

/// The part of a text that a reader is at. It may end anywhere, unless it is the last one.
pub(crate) struct Window<'a> {
    pieces: std::iter::Peekable<Box<dyn Iterator<Item = String> + 'a>>,
    text: String,
    is_last: bool,
}

impl<'a> Window<'a> {
    pub(crate) fn new(text: &'a dyn Text) -> Self {
        Self::until(text, |text| !text.is_empty())
    }

    /// Reads until the window is large enough, or has the whole text.
    pub(crate) fn until(text: &'a dyn Text, is_enough: impl Fn(&str) -> bool) -> Self {
        let pieces = text.pieces().peekable();
        let mut window = Self { pieces, text: String::new(), is_last: false };
        while !window.is_last && !is_enough(&window.text) {
            window.advance(0);
        }
        window
    }

    pub(crate) fn text(&self) -> &str {
        &self.text
    }

    pub(crate) fn is_last(&self) -> bool {
        self.is_last
    }

    /// Drops the first bytes, and reads on. The rest at least doubles, so a reader that starts a
    /// long record again each time takes linear time.
    pub(crate) fn advance(&mut self, bytes: usize) {
        self.text.drain(..bytes);
        let rest = self.text.len();
        while self.text.len() <= 2 * rest
            && let Some(piece) = self.pieces.next()
        {
            self.text += &piece;
        }
        self.is_last = self.pieces.peek().is_none();
    }
}
