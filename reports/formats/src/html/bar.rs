//! A bar that shows an amount. It needs no script, and has a text equivalent.

use maud::{Markup, html};

/// Bars are drawn on so many units, whatever the width of the page.
const WIDE: u64 = 1000;

/// How far a bar of an amount goes, if it goes all the way for the most.
pub(super) fn share(amount: u64, most: u64) -> u64 {
    let units = u128::from(amount) * u128::from(WIDE) / u128::from(most.max(1));
    u64::try_from(units).unwrap_or(WIDE).min(WIDE)
}

pub(super) fn bar(held: Option<u64>, promised: Option<u64>, label: &str) -> Markup {
    html! {
        svg class="amount" viewBox=(format!("0 0 {WIDE} 20")) preserveAspectRatio="none" role="img" aria-label=(label) {
            rect class="beyond" x="0" y="8" width=(WIDE) height="4" {}
            @if let Some(held) = held { rect class="held" x="0" y="3" width=(held) height="14" {} }
            @if let Some(promised) = promised {
                rect class="promised" x=(promised.min(WIDE - 8)) y="0" width="8" height="20" {}
            }
        }
    }
}
