//! The validation page, from the recorded results.

use super::{code, table};
use locklab::scenarios::validation::{Agreement, DifferenceKind, Evidence, Measured, results};
use std::collections::{BTreeMap, BTreeSet};

/// Returns the summary, the tables of results, and the differences.
pub(super) fn page() -> String {
    let all = results();
    let total = |part: fn(&Evidence) -> Agreement| {
        all.iter().map(part).fold(Agreement::default(), |sum, it| sum + it)
    };
    let (standard, random) = (total(|it| it.standard), total(|it| it.random));
    let optimistic = all.iter().filter(|it| it.is_optimistic()).map(|it| code(&it.product));
    let optimistic = match Vec::from_iter(optimistic).join(", ") {
        names if names.is_empty() => {
            "In these scenarios, no profile misses a violation that its library showed.".into()
        }
        names => format!("These profiles miss a violation that their library showed: {names}."),
    };
    let summary = format!(
        "{} profiles were compared with their libraries. In the {} random scenarios, {random} \
         verdicts agree. In the standard scenarios, {standard} agree. {optimistic}",
        all.len(),
        random.scenarios,
    );
    let heads =
        ["Profile", "Library", "Server", "Random scenarios", "Library runs", "Verdicts agree"];
    let agreement = table(heads, all.iter().map(agreement_row));
    let heads =
        ["Profile", "Paused process: library", "Profile", "Killed process: library", "Profile"];
    let limits = table(heads, all.iter().map(limits_row));
    let notes = grouped(
        all.iter()
            .flat_map(|it| it.not_covered.iter().map(|note| (note.clone(), it.product.clone()))),
    );
    let notes = table(
        ["Profiles", "Limit of the comparison"],
        notes.into_iter().map(|(note, products)| [products, note]),
    );
    format!("{summary}\n\n{agreement}\n{limits}\n{notes}\n### Differences\n\n{}", differences(all))
}

fn agreement_row(evidence: &Evidence) -> [String; 6] {
    [
        code(&evidence.product),
        evidence.library.clone(),
        evidence.server.clone(),
        evidence.random.scenarios.to_string(),
        evidence.library_runs.to_string(),
        (evidence.standard + evidence.random).to_string(),
    ]
}

fn limits_row(evidence: &Evidence) -> [String; 5] {
    let sides = |measured: Option<Measured>| {
        measured
            .map_or_else(Default::default, |it| [it.library, it.profile].map(|it| it.to_string()))
    };
    let ([a, b], [c, d]) = (sides(evidence.pause_limit), sides(evidence.takeover_time));
    [code(&evidence.product), a, b, c, d]
}

fn differences(all: &[Evidence]) -> String {
    let entries = all.iter().flat_map(|evidence| {
        evidence
            .differences
            .iter()
            .map(|it| ((it.kind, it.cause.clone()), evidence.product.clone()))
    });
    let row = |((kind, cause), products): ((DifferenceKind, Option<String>), String)| {
        [kind.to_string(), products, cause.unwrap_or_else(|| "Not investigated.".to_owned())]
    };
    table(["Kind", "Profiles", "Cause"], grouped(entries).into_iter().map(row))
}

/// Lists the distinct products that have each key.
fn grouped<K: Ord>(entries: impl Iterator<Item = (K, String)>) -> BTreeMap<K, String> {
    let mut groups = BTreeMap::<K, BTreeSet<String>>::new();
    entries.for_each(|(key, product)| _ = groups.entry(key).or_default().insert(code(&product)));
    groups.into_iter().map(|(key, products)| (key, Vec::from_iter(products).join(", "))).collect()
}
