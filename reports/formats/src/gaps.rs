//! Shows the [gaps](Gap) of a result in each format, and derives the exit code from them.

use crate::escaped::escaped;
use crate::exit::Exit;
use locklab_scenarios::gap::Gap;
use locklab_text::terminal::{Terminal, TextStyle};
use locklab_text::visible::visible;
use maud::{Markup, html};
use quick_junit::{NonSuccessKind, TestCase, TestCaseStatus, TestSuite};
use serde::Serialize;

/// The number of gaps that a page lists. JSON and JUnit have all of them.
const MAX_LISTED: usize = 10;

/// A result as it is stored, with all its gaps.
#[derive(Serialize)]
pub(crate) struct WithGaps<'a, T> {
    #[serde(flatten)]
    pub(crate) result: &'a T,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(crate) gaps: Vec<Gap>,
}

impl Exit {
    /// Returns this code, unless it is a pass and the result has a gap.
    #[must_use]
    pub fn unless(self, gaps: &[Gap]) -> Self {
        if gaps.is_empty() { self } else { self.max(Self::Undecided) }
    }
}

fn sentence(gap: &Gap) -> String {
    format!("{}.", visible(&gap.to_string()))
}

fn listed(gaps: &[Gap]) -> impl Iterator<Item = String> {
    let more = gaps.len().saturating_sub(MAX_LISTED);
    let more = (more > 0).then(|| format!("{more} more are in the JSON and JUnit reports."));
    gaps.iter().take(MAX_LISTED).map(sentence).chain(more)
}

/// Renders one paragraph for each gap.
pub fn text(gaps: &[Gap], terminal: &Terminal) -> String {
    let line = |text| terminal.wrap(&format!("INCOMPLETE: {text}"), 4);
    listed(gaps).map(|text| terminal.paint(TextStyle::Bad, &line(text)) + "\n").collect()
}

pub(crate) fn markdown(gaps: &[Gap]) -> String {
    listed(gaps).map(|text| format!("**Incomplete:** {}\n\n", escaped(&text))).collect()
}

pub(crate) fn html(gaps: &[Gap]) -> Markup {
    html! {
        @for text in listed(gaps) {
            p class="banner bad" role="alert" { "Incomplete: " (crate::html::prose(&text)) }
        }
    }
}

/// Returns a suite with one error for each gap, if there is one.
pub(crate) fn junit(gaps: &[Gap]) -> Option<TestSuite> {
    let mut suite = TestSuite::new("incomplete");
    suite.add_test_cases((1..).zip(gaps).map(|(number, gap): (u32, _)| {
        let mut status = TestCaseStatus::non_success(NonSuccessKind::Error);
        status.set_type("incomplete").set_message(sentence(gap));
        TestCase::new(format!("gap {number}"), status)
    }));
    (!gaps.is_empty()).then_some(suite)
}
