//! The terminal output of `locklab-dev validate`.

use locklab_formats::tables::painted;
use locklab_limits::validation::{Agreement, Evidence, Measured, Status};
use locklab_text::terminal::{Terminal, TextStyle};
use locklab_text::visible::visible;

/// Returns each product's differences, a table of all products, and the totals.
pub(super) fn page(results: &[Evidence], terminal: &Terminal) -> String {
    let mut page: String = results.iter().map(|it| details(it, terminal)).collect();
    let heads =
        ["product", "result", "scenarios", "verdicts agree", "pause limit", "takeover time"];
    page += &painted(terminal, heads.map(str::to_owned), results.iter().map(row));
    let total = |part: fn(&Evidence) -> Agreement| {
        results.iter().map(part).fold(Agreement::default(), |sum, it| sum + it)
    };
    let summary = format!(
        "Verdicts agree in {} in the standard scenarios, and in {} in the random ones. Times are \
         the library's, then the profile's.",
        total(|it| it.standard),
        total(|it| it.random),
    );
    format!("{page}\n{}\n", terminal.wrap(&summary, 0))
}

fn details(evidence: &Evidence, terminal: &Terminal) -> String {
    let Evidence { product, library, server, differences, missing, .. } = evidence;
    let missing = missing.iter().map(|scenario| format!("no conclusive run of {scenario}"));
    let items = differences.iter().map(ToString::to_string).chain(missing);
    let items: String =
        items.map(|it| terminal.wrap(&format!("- {}", visible(&it)), 2) + "\n").collect();
    if items.is_empty() {
        return items;
    }
    let heading = format!("{product} against {} on {}", visible(library), visible(server));
    format!("{}\n{items}\n", terminal.paint(TextStyle::Bold, &heading))
}

fn row(evidence: &Evidence) -> Vec<(TextStyle, String)> {
    let (style, result) = match Status::of(evidence) {
        _ if evidence.fails() => (TextStyle::Bad, "FAILED"),
        Status::Validated(_) => (TextStyle::Good, "agrees"),
        Status::PartlyValidated(_) => (TextStyle::Plain, "too few scenarios"),
        Status::Differs(_) | Status::Documented => (TextStyle::Plain, "differs"),
    };
    let limit = |measured: Option<Measured>| {
        measured
            .map_or_else(|| "not run".to_owned(), |it| format!("{} / {}", it.library, it.profile))
    };
    let agreement = evidence.standard + evidence.random;
    let figures = [
        agreement.scenarios.to_string(),
        agreement.to_string(),
        limit(evidence.pause_limit),
        limit(evidence.takeover_time),
    ];
    let first = [(TextStyle::Bold, evidence.product.clone()), (style, result.to_owned())];
    first.into_iter().chain(figures.map(|text| (TextStyle::Plain, text))).collect()
}
