//! The validation page, from the recorded results.

use super::{code, table};
use locklab_limits::validation::{Evidence, results};

/// Returns the summary and the table of results.
pub(super) fn page() -> String {
    let all = results();
    let optimistic = all.iter().filter(|it| it.is_optimistic()).map(|it| code(&it.product));
    let summary = match Vec::from_iter(optimistic).join(", ") {
        names if names.is_empty() => {
            "In these scenarios, no profile misses a violation that its library shows.".into()
        }
        names => format!("These profiles miss a violation that their library shows: {names}."),
    };
    let agreement = table(["Profile", "Library", "Verdicts agree"], all.iter().map(row));
    format!("{summary}\n\n{agreement}")
}

fn row(evidence: &Evidence) -> [String; 3] {
    let verdicts = evidence.standard + evidence.random;
    [code(&evidence.product), evidence.library.clone(), verdicts.to_string()]
}
