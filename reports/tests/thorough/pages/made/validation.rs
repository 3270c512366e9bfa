//! The validation page, from the recorded results.

use super::{code, table};
use locklab_limits::validation::{Evidence, Measured, results};
use std::collections::{BTreeMap, BTreeSet};

/// Returns the summary, the table of results, and the limits of the comparison.
pub(super) fn page() -> String {
    let all = results();
    let optimistic = all.iter().filter(|it| it.is_optimistic()).map(|it| code(&it.product));
    let summary = match Vec::from_iter(optimistic).join(", ") {
        names if names.is_empty() => {
            "In these scenarios, no profile misses a violation that its library shows.".into()
        }
        names => format!("These profiles miss a violation that their library shows: {names}."),
    };
    let heads = [
        "Profile",
        "Library",
        "Server",
        "Verdicts agree",
        "Pause limit: library / profile",
        "Takeover: library / profile",
    ];
    let agreement = table(heads, all.iter().map(row));
    let notes = grouped(
        all.iter()
            .flat_map(|it| it.not_covered.iter().map(|note| (note.clone(), it.product.clone()))),
    );
    let notes = table(
        ["Profiles", "Limit of the comparison"],
        notes.into_iter().map(|(note, products)| [products, note]),
    );
    format!("{summary}\n\n{agreement}\n{notes}")
}

fn row(evidence: &Evidence) -> [String; 6] {
    let sides = |measured: Option<Measured>| {
        measured.map_or_else(String::new, |it| format!("{} / {}", it.library, it.profile))
    };
    [
        code(&evidence.product),
        evidence.library.clone(),
        evidence.server.clone(),
        (evidence.standard + evidence.random).to_string(),
        sides(evidence.pause_limit),
        sides(evidence.takeover_time),
    ]
}

/// Lists the distinct products that have each key.
fn grouped<K: Ord>(entries: impl Iterator<Item = (K, String)>) -> BTreeMap<K, String> {
    let mut groups = BTreeMap::<K, BTreeSet<String>>::new();
    entries.for_each(|(key, product)| _ = groups.entry(key).or_default().insert(code(&product)));
    groups.into_iter().map(|(key, products)| (key, Vec::from_iter(products).join(", "))).collect()
}
