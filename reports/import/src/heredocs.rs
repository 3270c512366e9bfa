//! Removes the here-documents that `parse-dockerfile` would take for instructions.

/// The delimiters of the here-documents that a line opens, outside quotes.
fn delimiters(line: &str) -> Vec<&str> {
    let mut quote = None;
    let mut is_escaped = false;
    let words = line.split(|it: char| {
        let is_literal = std::mem::take(&mut is_escaped);
        match it {
            _ if is_literal => {}
            '\\' => is_escaped = quote != Some('\''),
            '"' | '\'' if quote.is_none_or(|open| open == it) => quote = quote.xor(Some(it)),
            _ => {}
        }
        it.is_whitespace() && quote.is_none() && !is_literal
    });
    let words = Vec::from_iter(words.filter(|it| !it.is_empty()));
    let names = words.iter().enumerate().filter_map(|(position, word)| {
        let name = word.trim_start_matches(|it: char| it.is_ascii_digit()).strip_prefix("<<")?;
        let name = Some(name.trim_start_matches('-')).filter(|it| !it.is_empty());
        let name = name.or(words.get(position + 1).copied())?;
        Some(name.trim_matches(['"', '\'', '\\'])).filter(|it| !it.contains('<'))
    });
    names.collect()
}

/// Empties the lines of each here-document of `RUN`, unless it is the first word. Such a document is
/// the input of a command, which is never kept.
pub(super) fn without_inputs(text: &str) -> String {
    let mut lines = Vec::from_iter(text.lines());
    let mut instruction = String::new();
    let mut next = 0;
    while let Some(line) = lines.get(next).map(|it| it.trim_end()) {
        next += 1;
        if line.is_empty() || line.trim_start().starts_with('#') {
            continue;
        }
        instruction += line.strip_suffix('\\').unwrap_or(line);
        if line.ends_with('\\') {
            continue;
        }
        let mut words = instruction.split_whitespace().filter(|it| !it.starts_with("--"));
        let is_run = words.next().is_some_and(|it| it.eq_ignore_ascii_case("RUN"));
        let is_script = words.next().is_some_and(|it| it.starts_with("<<") && it.len() > 2);
        for (number, name) in delimiters(&instruction).into_iter().enumerate() {
            let end = lines[next..].iter().position(|it| it.trim_start_matches('\t') == name);
            let end = end.map_or(next, |it| next + it + 1);
            if is_run && (number > 0 || !is_script) {
                lines[next..end].fill("");
            }
            next = end;
        }
        instruction.clear();
    }
    lines.join("\n") + "\n"
}
