//! Upgrades the model checks that earlier releases wrote.
//!
//! A configuration is identified by its description, which has been reworded.

use super::CheckedConfiguration;

/// Phrases of earlier versions, with their replacements.
const RENAMED: [(&str, &str); 9] = [
    ("a storage that looks at no tokens", "no fencing"),
    ("a storage that fences writes", "fenced writes"),
    ("a storage that fences reads and writes", "fenced reads and writes"),
    ("no lease ends", "no lease expiry"),
    ("on connections", "ordered links"),
    (
        "c1 has the lock, and whoever else there is stands in line",
        "c1 holds the lock, and the other clients are queued",
    ),
    ("s3 has heard nothing", "s3 has received nothing"),
    ("leaders hand over", "with leadership transfer"),
    ("servers come and go", "with membership changes"),
];

/// Gives a check that was just read its current description.
pub(crate) fn check(check: &mut CheckedConfiguration) {
    check.about = current_wording(&check.about);
}

/// Returns a configuration's description as this version words it.
pub(crate) fn current_wording(about: &str) -> String {
    RENAMED.iter().fold(about.to_owned(), |about, (old, new)| about.replace(old, new))
}

#[cfg(test)]
mod tests {
    use super::*;
    use locklab_contract::model::ModelSize;
    use locklab_models::model_checks;
    use locklab_protocols::locks;

    #[test]
    fn released_descriptions_name_current_configurations() {
        let checks = model_checks(&locks::descriptions(), ModelSize::default());
        for released in [
            "1 server, 2 clients, a storage that looks at no tokens",
            "1 server, 3 clients, a storage that fences reads and writes, on connections",
            "3 servers, 2 clients, a storage that looks at no tokens, 1 crash, no lease ends",
            "3 servers, 2 clients, a storage that fences writes, on connections, once s1 leads, c1 \
             has the lock, and whoever else there is stands in line; leaders hand over",
        ] {
            let about = current_wording(released);
            assert!(checks.iter().any(|check| check.about() == about), "{about}");
        }
    }
}
