//! Suggestions for misspelled names.

/// The minimum length of a prefix that is accepted as a match.
const BEGINNING: usize = 4;

/// Returns the known name that is most similar to `typed` or starts with it, if any is close
/// enough.
pub fn nearest<'a>(typed: &str, known: impl IntoIterator<Item = &'a str>) -> Option<&'a str> {
    let known: Vec<&str> = known.into_iter().collect();
    let near = |name: &&&str| strsim::damerau_levenshtein(typed, name) <= 1 + typed.len() / 3;
    let begins = |name: &&&str| typed.len() >= BEGINNING && name.starts_with(typed);
    let nearest = known
        .iter()
        .filter(near)
        .min_by_key(|name| (strsim::damerau_levenshtein(typed, name), name.len()));
    nearest.or_else(|| known.iter().filter(begins).min_by_key(|name| name.len())).copied()
}

/// Returns the error message for an unknown name, with a suggestion or the list of known names.
pub fn unknown<'a>(kind: &str, typed: &str, known: impl IntoIterator<Item = &'a str>) -> String {
    let known: Vec<&str> = known.into_iter().collect();
    match nearest(typed, known.iter().copied()) {
        Some(name) => format!("unknown {kind} `{typed}`; did you mean `{name}`?"),
        None => format!("unknown {kind} `{typed}`; expected one of: {}", known.join(", ")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_typo_gets_the_closest_name_as_a_suggestion() {
        let known = ["holder", "leader", "storage"];
        assert_eq!(nearest("holdre", known), Some("holder"));
        assert_eq!(nearest("lead", known), Some("leader"));
        assert_eq!(nearest("quorum", known), None);
        assert_eq!(nearest("stor", ["storage-crash"]), Some("storage-crash"));
    }
}
