//! The parts of a value that a reference can select. The importer must find the same ones.

/// The value of a parameter in the query of a URL, still encoded.
pub fn parameter<'a>(url: &'a str, name: &str) -> Option<&'a str> {
    url.split_once('?')?.1.rsplit('&').find_map(|it| it.strip_prefix(name)?.strip_prefix('='))
}

/// Splits a command as Compose does, which knows no comments and stops at an operator of the shell.
/// Also returns that operator. It is `None` if a quote is not closed.
pub fn words(line: &str) -> Option<(Vec<String>, Option<char>)> {
    let (mut words, mut word, mut end) = (Vec::new(), None::<String>, None);
    let mut chars = line.chars();
    while let Some(next) = chars.next() {
        let text = match (next, end) {
            ('\\', _) if end != Some('\'') => match chars.next()? {
                'n' => Some('\n'),
                't' => Some('\t'),
                other => Some(other),
            },
            (' ' | '\t' | '\r' | '\n', None) => {
                words.extend(word.take());
                continue;
            }
            (';' | '&' | '|' | '<' | '>', None) => {
                let is_descriptor = |it: &String| next == '>' && it.parse::<u32>().is_ok();
                words.extend(word.filter(|it| !is_descriptor(it)));
                return Some((words, Some(next)));
            }
            _ if end == Some(next) || end.is_none() && "\"'`(".contains(next) => {
                end = end.xor(Some(if next == '(' { ')' } else { next }));
                Some(next).filter(|it| !"\"'".contains(*it))
            }
            _ => Some(next),
        };
        word.get_or_insert_default().extend(text);
    }
    words.extend(word);
    end.is_none().then_some((words, None))
}
