//! The matrix of violations by scenario and lock, grouped by kind of fault.

use super::pair_link;
use super::products::products;
use crate::report::{CellAssessment, Report, ReportCell, ReportScenario, ReportVerdict};
use crate::tables::is_idle;
use locklab_contract::contract::Guarantee;
use locklab_sim::fault::{FaultGroup, FaultSpec, Tier};
use maud::{Markup, html};
use std::collections::BTreeMap;

/// The heading of scenarios without a fault.
const NO_FAULT: &str = "No faults";

/// The heading of scenarios with faults of a kind that is not known here.
const OTHER_FAULTS: &str = "Other faults";

/// The heading of a scenario: that of its first fault.
fn heading(scenario: &ReportScenario) -> &'static str {
    heading_of(scenario.faults.first().map(|fault| &*fault.kind))
}

fn heading_of(kind: Option<&str>) -> &'static str {
    match kind {
        None => NO_FAULT,
        Some(kind) => FaultSpec::named(kind).map_or(OTHER_FAULTS, |kind| kind.group.heading()),
    }
}

/// All headings, in their order.
fn headings() -> impl Iterator<Item = &'static str> {
    std::iter::once(NO_FAULT).chain(FaultGroup::ALL.map(FaultGroup::heading)).chain([OTHER_FAULTS])
}

/// The section.
pub(super) fn section(report: &Report) -> Markup {
    let mut cells: BTreeMap<(&str, &str), Vec<&ReportCell>> = BTreeMap::new();
    for cell in report.sampled() {
        cells.entry((&cell.scenario, &cell.protocol)).or_default().push(cell);
    }
    html! {
        section id="where" {
            h2 { "Violations by scenario" }
            p class="dim" {
                "Each scenario and lock, grouped by kind of fault. "
                span class="letter" { "A cell lists the violated guarantees, by name or by the letters in the legend." }
            }
            div class="tools" {
                (products(report))
                label { "Fault likelihood " select id="tier" {
                    option value="" { "all" }
                    @for tier in Tier::ALL { option value=(tier.name()) { (tier.words()) } }
                } }
                label { "Show " select id="only" {
                    option value="" { "all guarantees" }
                    @for guarantee in Guarantee::ALL {
                        option value=(guarantee.letter()) { (guarantee.name()) }
                    }
                } }
                label { span class="dim" { "Find " } input type="search" id="find" placeholder="scenario"; }
            }
            ul class="legend" {
                @for guarantee in Guarantee::ALL {
                    li class="letter" { b { (guarantee.letter()) } " " (guarantee.name()) }
                }
                li { b { "\u{b7}" } " no violation" }
                li { b { "\u{2013}" } " not exercised" }
                li { b { "?" } " unknown" }
                li { b { "\u{2715}" } " unexpected violation" }
            }
            div class="scroll tall" tabindex="0" role="region" aria-label="Scenarios and locks" {
                table class="matrix where" {
                    thead {
                        tr {
                            td {}
                            @for protocol in &report.protocols {
                                th scope="col" data-on=(protocol.runs_on.join(" ")) {
                                    span { (protocol.name) }
                                }
                            }
                        }
                    }
                    @for wanted in headings() {
                        @let below: Vec<_> =
                            report.scenarios.iter().filter(|one| heading(one) == wanted).collect();
                        @if !below.is_empty() {
                            tbody {
                                tr class="group" {
                                    th colspan=(report.protocols.len() + 1) scope="rowgroup" { span { (wanted) } }
                                }
                                @for scenario in below {
                                    tr data-name=(scenario.name) data-tier=(scenario.tier.map_or("", Tier::name)) {
                                        th scope="row" title=(scenario.about) { (scenario.name) }
                                        @for protocol in &report.protocols {
                                            td { (place(cells.get(&(&*scenario.name, &*protocol.name)),
                                                &protocol.name, &scenario.name)) }
                                        }
                                    }
                                }
                            }
                        }
                    }
                }
            }
        }
    }
}

/// The field of one protocol in one scenario.
fn place(cells: Option<&Vec<&ReportCell>>, protocol: &str, scenario: &str) -> Markup {
    let Some(cells) = cells else { return html! {} };
    let mut said = String::new();
    let mut class = "held";
    for cell in cells {
        let mark = match (cell.verdict, cell.standing) {
            (ReportVerdict::Broken, CellAssessment::Regression) => {
                class = "alarm";
                "\u{2715}"
            }
            (ReportVerdict::Broken, _) => "",
            (ReportVerdict::Unknown, _) => "?",
            (ReportVerdict::Held | ReportVerdict::NotExercised, _) => continue,
        };
        if class == "held" {
            class = if cell.verdict == ReportVerdict::Broken { "broken" } else { "unknown" };
        }
        said.push(Guarantee::named(&cell.guarantee).map_or('*', Guarantee::letter));
        said.push_str(mark);
    }
    if said.is_empty() {
        (class, said) =
            if is_idle(cells) { ("none", "\u{2013}".into()) } else { (class, "\u{b7}".into()) };
    }
    html! { a class={ "cell " (class) } href=(pair_link(protocol, scenario)) { (said) } }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_kind_of_fault_has_its_heading_and_an_unknown_one_has_that_of_no_kind() {
        let of_kinds: Vec<&str> = FaultGroup::ALL.into_iter().map(FaultGroup::heading).collect();
        for kind in FaultSpec::NAMES {
            assert!(of_kinds.contains(&heading_of(Some(kind))), "{kind}");
        }
        assert_eq!(heading_of(Some("clock-freeze")), "Clocks");
        assert_eq!(heading_of(Some("no-such-kind")), OTHER_FAULTS);
        assert_eq!(heading_of(None), NO_FAULT);
        assert_eq!(headings().count(), of_kinds.len() + 2);
    }
}
