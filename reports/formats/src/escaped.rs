//! Escapes untrusted text for Markdown.

use locklab_text::visible::visible;
use std::fmt::Write;

/// A mark without a width. GitHub and GitLab look for mentions, numbers and addresses in what a page
/// shows, where a backslash is gone: only a mark between its signs keeps a text from being one.
const NOTHING: &str = "&#8203;";

/// A text as Markdown that shows it, on one line, and is nothing else: no markup, no mention, no link.
pub fn escaped(text: &str) -> String {
    let text = visible(text);
    let mut escaped = String::new();
    let mut rest = text.chars().peekable();
    while let Some(sign) = rest.next() {
        let refers = refers(&escaped, sign);
        match sign {
            '<' => escaped.push_str("&lt;"),
            '>' => escaped.push_str("&gt;"),
            '&' => escaped.push_str("&amp;"),
            // It begins a formula, whether a backslash is before it or not.
            '$' => escaped.push_str("&#36;"),
            '\\' | '`' | '*' | '_' | '[' | ']' | '|' | '#' | '~' => {
                escaped.push('\\');
                escaped.push(sign);
            }
            _ => escaped.push(sign),
        }
        let goes_on = |next: &char| next.is_alphanumeric() || "/\"+-_".contains(*next);
        if refers && rest.peek().is_some_and(goes_on) {
            escaped.push_str(NOTHING);
        }
    }
    escaped
}

/// Returns true if something may be referred to after this sign: `@name`, `#1`, `!1`, `:sign:`,
/// `https://`, `www.`, `GH-1`.
fn refers(before: &str, sign: char) -> bool {
    let follows = |word: &str| {
        let start = before.len().checked_sub(word.len());
        let last = start.and_then(|start| before.get(start..));
        last.is_some_and(|last| last.eq_ignore_ascii_case(word))
    };
    match sign {
        '@' | '#' | '!' | '$' | '%' | '~' | '^' | ':' => true,
        '.' => follows("www"),
        '-' => follows("gh"),
        _ => false,
    }
}

/// A command as a block of code in a list, which nothing in it ends.
pub(crate) fn write_command(page: &mut String, command: &str) {
    let longest = command.split(|sign| sign != '`').map(str::len).max().unwrap_or(0);
    let fence = "`".repeat(longest.max(2) + 1);
    let _ = writeln!(page, "  {fence}sh\n  {command}\n  {fence}");
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_text_is_no_markup_no_mention_and_no_link() {
        for (text, shown) in [
            ("a_b *c* [d](e) `f` |", r"a\_b \*c\* \[d\](e) \`f\` \|"),
            ("<img src=x> &lt;", "&lt;img src=x&gt; &amp;lt;"),
            ("@team/x and a@b.c", "@&#8203;team/x and a@&#8203;b.c"),
            ("#123, GH-7, !8", r"\#&#8203;123, GH-&#8203;7, !&#8203;8"),
            ("https://e.vil WWW.e.vil", "https:&#8203;//e.vil WWW.&#8203;e.vil"),
            (":tada: $x$", ":&#8203;tada: &#36;&#8203;x&#36;"),
            ("x\n\n# y\u{1b}", r"x\\n\\n\# y\\u{1b}"),
            ("at 10.05 s: 3 of 5 broke! 7 %", "at 10.05 s: 3 of 5 broke! 7 %"),
        ] {
            assert_eq!(escaped(text), shown);
        }
    }

    #[test]
    fn no_command_ends_its_block() {
        let mut page = String::new();
        write_command(&mut page, "```");
        assert_eq!(page, "  ````sh\n  ```\n  ````\n");
    }
}
