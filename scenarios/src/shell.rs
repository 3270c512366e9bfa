//! Quotes words for a POSIX shell.

/// Quotes a word, unless its only special characters are among those that may stay `unquoted`.
pub fn quote(word: &str, unquoted: &[char]) -> String {
    let quoter = shlex::Quoter::new().allow_nul(true);
    let quote = |word| quoter.quote(word).expect("only NUL can be rejected");
    let rest = word.replace(unquoted, "_");
    if quote(&rest) == rest { word.to_owned() } else { quote(word).into_owned() }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_listed_special_characters_stay_unquoted() {
        assert_eq!(quote("dist/*.whl", &['*']), "dist/*.whl");
        assert_eq!(quote("dist/*.whl", &[]), "'dist/*.whl'");
        assert_eq!(quote("a=$(b)", &['=']), "'a=$(b)'");
        assert_eq!(quote("", &[]), "''");
    }
}
