//! The product filter above a page's tables.

use crate::report::Report;
use maud::{Markup, html};
use std::collections::BTreeSet;

/// The choice of a product: the locks of others are hidden, here and in the other tables. None if there is no choice.
pub(super) fn products(report: &Report) -> Markup {
    let known = report.protocols.iter().flat_map(|protocol| &protocol.runs_on);
    let known: BTreeSet<&String> = known.collect();
    html! {
        @if known.len() > 1 {
            label { "Filter by server type: " select class="products" {
                option value="" { "all" }
                @for product in known { option value=(product) { (product) } }
            } }
        }
    }
}
