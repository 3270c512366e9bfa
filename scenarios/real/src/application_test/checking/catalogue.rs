//! Finds the Antithesis assertions that must be reached in an application's source files.
//!
//! The SDKs for Go, Java and Python declare them only with Antithesis's own instrumentor, so an
//! assertion that is never executed would otherwise go unnoticed.

use std::collections::BTreeSet;
use std::path::Path;

const MUST_BE_REACHED: [&str; 3] = ["always", "sometimes", "reachable"];
const FOREIGN_DIRECTORIES: [&str; 6] =
    ["node_modules", "site-packages", "target", "test", "tests", "vendor"];

/// The messages of those assertions, outside tests and dependencies.
pub(crate) fn declared(directory: &Path) -> BTreeSet<String> {
    let mut found = BTreeSet::new();
    for entry in directory.read_dir().into_iter().flatten().flatten() {
        let name = entry.file_name().to_string_lossy().into_owned();
        let is_own = !name.starts_with('.')
            && !name.starts_with("test_")
            && !name.contains("_test.")
            && !FOREIGN_DIRECTORIES.contains(&&*name);
        let Some(kind) = entry.file_type().ok().filter(|_| is_own) else { continue };
        if kind.is_dir() {
            found.extend(declared(&entry.path()));
        } else if kind.is_file() && [".go", ".java", ".py"].iter().any(|it| name.ends_with(it)) {
            let source =
                std::fs::read_to_string(entry.path()).ok().filter(|it| it.contains("antithesis"));
            found.extend(source.iter().flat_map(|source| messages(source)));
        }
    }
    found
}

fn messages(source: &str) -> Vec<String> {
    let is_code = |line: &&str| !line.trim_start().starts_with(['#', '/', '*']);
    let code = Vec::from_iter(source.lines().filter(is_code)).join("\n");
    let calls = code.match_indices('(').filter(|(at, _)| {
        let name = code[..*at].rsplit(|it: char| !it.is_alphanumeric() && it != '_').next();
        name.is_some_and(|name| MUST_BE_REACHED.contains(&&*name.to_lowercase()))
    });
    calls.filter_map(|(at, _)| first_literal(&code[at + 1..])).collect()
}

/// The first argument of a call that is a plain string literal.
fn first_literal(arguments: &str) -> Option<String> {
    let (mut depth, mut quote, mut start) = (0_usize, None, 0);
    for (at, symbol) in arguments.char_indices() {
        match (quote, symbol) {
            (Some(open), _) => quote = quote.filter(|_| symbol != open),
            (None, '"' | '\'') => quote = Some(symbol),
            (None, '(' | '[' | '{') => depth += 1,
            (None, ',' | ')') if depth == 0 => {
                let inside = |mark| {
                    let text =
                        arguments[start..at].trim().strip_prefix(mark)?.strip_suffix(mark)?;
                    (!text.contains([mark, '\\'])).then(|| text.to_owned())
                };
                let literal = inside('"').or(inside('\''));
                if literal.is_some() || symbol == ')' {
                    return literal;
                }
                start = at + 1;
            }
            (None, ')' | ']' | '}') => depth = depth.checked_sub(1)?,
            _ => {}
        }
    }
    None
}

#[cfg(test)]
mod tests {
    #[test]
    fn only_a_literal_message_of_a_required_assertion_is_declared() {
        let source = r#"always(f(a, "b") == "c,", "paid, once", {"id": 1})
            assert.Reachable("retried", nil)
            # sometimes(x, "old", {})
            unreachable("never", {}); always_or_unreachable(x, "maybe", {}); always(x, f"job {n}", {})"#;
        assert_eq!(super::messages(source), ["paid, once", "retried"]);
    }
}
