//! The evidence for a product's profile, as `about` prints it.

use super::profile::Section;
use locklab_limits::validation::{Difference, Evidence, status};
use locklab_protocols::profiles::Product;
use std::collections::BTreeMap;

/// Returns the product's status, and what the comparison with the real product found.
pub(super) fn section(product: &Product) -> Section {
    let status = status(product.name());
    let mut items = vec![format!("Status: {status}.")];
    items.extend(status.evidence().into_iter().flat_map(findings));
    ("The profile compared with the library".to_owned(), items)
}

fn findings(evidence: &Evidence) -> Vec<String> {
    let Evidence { standard, random, library_runs, .. } = evidence;
    let mut items = vec![format!(
        "{} verdicts agree, in {} standard and {} random scenarios ({library_runs} runs of the \
         library).",
        *standard + *random,
        standard.scenarios,
        random.scenarios,
    )];
    let limits = [
        ("Pause limit with the validation's timeouts", evidence.pause_limit),
        (
            "Takeover time after the holder's process is killed, with those timeouts",
            evidence.takeover_time,
        ),
    ];
    items.extend(limits.into_iter().filter_map(|(name, measured)| {
        measured.map(|it| {
            format!("{name}: {} for the library, {} for the profile.", it.library, it.profile)
        })
    }));
    items.extend(evidence.not_covered.iter().cloned());
    let mut by_cause = BTreeMap::<_, Vec<String>>::new();
    for Difference { kind, scenario, subject, cause, .. } in &evidence.differences {
        by_cause.entry((kind, cause)).or_default().push(format!("{subject} in {scenario}"));
    }
    items.extend(by_cause.into_iter().map(|((kind, cause), places)| {
        let cause = cause.as_deref().unwrap_or("The cause is not known.");
        format!("Difference ({kind}): {}. {cause}", places.join(", "))
    }));
    items
}
