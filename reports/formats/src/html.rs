//! Self-contained HTML pages for reports and single runs.
//!
//! A page embeds its styles, scripts and data, and its content security policy blocks everything
//! else. Reports may be untrusted, so the policy allows only Locklab's script, by hash, and that
//! script creates DOM nodes without parsing markup. Verdicts, matrices and replay commands are
//! static text. Scripts add cell details, charts and timelines.
//!
//! Charts and timelines are rendered in the browser: 1,300 pre-rendered SVG charts would exceed
//! five megabytes, and zooming a timeline requires a new layout. A charting library would be larger
//! than all of this code.

mod bar;
mod choice;
mod costs;
mod data;
mod explorer;
mod lease;
mod lease_note;
mod limits;
mod load;
mod lock_summary;
mod models;
mod outcomes;
mod overview;
mod places;
mod products;
mod search;
mod summary_point;
mod sweep;
mod test_report;
mod texts;

pub use choice::recommendation;
pub(crate) use data::runs as run_data;
pub use explorer::explorer;
pub use lease::leases;
pub use load::load;
pub(crate) use lock_summary::lock_summary;
pub use search::search;
pub use test_report::test_report;

use crate::report::{Report, ReportFailure};
use base64::prelude::{BASE64_STANDARD, Engine};
use locklab_text::terminal::many;
use locklab_text::visible::{one_line, visible_record};
use maud::{DOCTYPE, Markup, PreEscaped, html};
use std::borrow::Cow;

const STYLE: &str = concat!(
    include_str!("html/style.css"),
    include_str!("html/matrix.css"),
    include_str!("html/limits.css"),
    include_str!("html/player.css"),
    include_str!("html/explorer.css")
);
const DOM: &str = include_str!("html/dom.js");
const DIAGRAM: &str = include_str!("html/diagram.js");
const PLAYER: &str = include_str!("html/player.js");
const CHARTS: &str = include_str!("html/charts.js");
const REPORT: &str = include_str!("html/report.js");
const RUN: &str = include_str!("html/run.js");

/// Where a page may send requests.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum ConnectPolicy {
    /// Nowhere: the page is self-contained.
    Nowhere,
    /// To the program that served it.
    ItsProgram,
}

/// Returns a content security policy that loads nothing, runs only this script, and parses no markup.
fn policy(script: &str, connect: ConnectPolicy) -> String {
    let hash = |text: &str| BASE64_STANDARD.encode(hmac_sha256::Hash::hash(text.as_bytes()));
    let (style, script) = (hash(STYLE), hash(script));
    let connect = match connect {
        ConnectPolicy::Nowhere => "",
        ConnectPolicy::ItsProgram => "connect-src 'self'; ",
    };
    format!(
        "default-src 'none'; {connect}style-src 'sha256-{style}'; script-src 'sha256-{script}'; \
         require-trusted-types-for 'script'; trusted-types 'none'; img-src data:; \
         base-uri 'none'; form-action 'none'"
    )
}

/// Returns the fragment that opens a detail view. Each part is encoded like `encodeURIComponent`.
fn address(parts: &[&str]) -> String {
    let encoded = |byte: u8| match byte {
        _ if byte.is_ascii_alphanumeric() || b"-_.!~*'()".contains(&byte) => {
            char::from(byte).to_string()
        }
        _ => format!("%{byte:02X}"),
    };
    let parts = parts.iter().map(|part| part.bytes().map(encoded).collect::<String>());
    format!("#{}", parts.collect::<Vec<String>>().join("/"))
}

/// Returns the link to one lock's results in one scenario.
fn pair_link(protocol: &str, scenario: &str) -> String {
    address(&["pair", protocol, scenario])
}

/// Renders a report.
pub fn report(report: &Report) -> String {
    let report = &*visible_record(report);
    let runs = report.runs();
    let title = format!("Locklab: {}, {}", many(report.protocols.len(), "lock"), many(runs, "run"));
    let scripts = [DOM, DIAGRAM, PLAYER, CHARTS, REPORT].concat();
    let mut with_witnesses = Cow::Borrowed(report);
    for witness in report.searches.iter().flat_map(|searches| &searches.witnesses) {
        witness.clone().add_to(with_witnesses.to_mut());
    }
    let body = overview::body(report);
    page(&title, body, &data::report(&with_witnesses), &scripts)
}

/// Renders one run, with its timeline and story. `which` identifies the run, as in "seed 3". If
/// `beside` is given, its two titled runs are shown side by side; the first is the run itself.
pub fn run(
    failure: &ReportFailure,
    which: &str,
    about: &[&str],
    beside: Option<[(&str, &ReportFailure); 2]>,
) -> String {
    let failure = &*visible_record(failure);
    let ReportFailure { protocol, scenario, .. } = failure;
    let title = format!("{protocol} in {}, {which}", crate::scenario_title(scenario));
    let body = html! {
        main id="content" class="run" {
            h1 { (title) }
            @for line in about.iter().take(1).filter(|line| !line.is_empty()) {
                p { (prose(&one_line(line))) }
            }
            div id="diagram" {
                noscript { "The timeline requires JavaScript. The story below has the same information." }
            }
            @if let Some([(own, _), _]) = beside {
                p {
                    "Both timelines show the same scenario and seed. The result and the story below \
                     are for the timeline \u{201c}" (own.split(':').next().unwrap_or(own)) "\u{201d}."
                }
            }
            @if failure.breaks.is_empty() {
                p class="banner good" { "No guarantee was violated in this run." }
            } @else {
                div class="banner bad" {
                    "Violated in this run:"
                    ul {
                        @for broke in &failure.breaks {
                            li { b { (broke.guarantee) } ": " (broke.reason) }
                        }
                    }
                }
            }
            (command(&failure.replay))
            @for line in about.iter().skip(1).filter(|line| !line.is_empty()) {
                p class="dim" { (prose(&one_line(line))) }
            }
            h2 { "Full story of the run" }
            ol class="story" id="story" { (story(failure)) }
        }
    };
    let data = match beside {
        Some(both) => {
            data::runs(&both.map(|(title, told)| (title, visible_record(told).into_owned())))
        }
        None => data::runs(&[("", failure.clone())]),
    };
    page(&title, body, &data.to_string(), &[DOM, DIAGRAM, PLAYER, RUN].concat())
}

/// Renders text, with spans between backticks as code.
pub(crate) fn prose(text: &str) -> Markup {
    html! {
        @for (at, part) in text.split('`').enumerate() {
            @if at % 2 == 1 { code { (part) } } @else { (part) }
        }
    }
}

/// A command with a button that copies it.
fn command(text: &str) -> Markup {
    html! {
        p class="command" {
            code { (text) }
            button type="button" data-copy=(text) { "Copy" }
        }
    }
}

/// The lines of a story.
fn story(failure: &ReportFailure) -> Markup {
    html! {
        @for line in &failure.story {
            li class=(line.mark) {
                time { (moment(line.at)) }
                span class="node" { (line.node.as_deref().unwrap_or("")) }
                span class="text" { (line.text) }
            }
        }
    }
}

/// Formats a time as in a story.
fn moment(nanos: u64) -> String {
    locklab_contract::time::Time(nanos).to_string()
}

fn page(title: &str, body: Markup, data: &str, scripts: &str) -> String {
    page_with(ConnectPolicy::Nowhere, title, body, data, scripts)
}

fn page_with(
    connect: ConnectPolicy,
    title: &str,
    body: Markup,
    data: &str,
    scripts: &str,
) -> String {
    // A `<` could end the script element or start a comment.
    let data = data.replace('<', "\\u003c");
    let page = html! {
        (DOCTYPE)
        html lang="en" {
            head {
                meta charset="utf-8";
                meta name="viewport" content="width=device-width, initial-scale=1";
                meta http-equiv="Content-Security-Policy" content=(policy(scripts, connect));
                meta name="color-scheme" content="light dark";
                link rel="icon" href="data:,";
                title { (title) }
                style { (PreEscaped(STYLE)) }
            }
            body {
                a class="skip" href="#content" { "Skip to content" }
                (body)
                script type="application/json" id="data" { (PreEscaped(data)) }
                script { (PreEscaped(scripts)) }
            }
        }
    };
    page.into_string()
}
