//! A heat map of latency, with one row per lock and location and one column per request rate.

use super::Axis;
use crate::load::{ReportCurve, time};
use maud::{Markup, html};
use std::collections::BTreeSet;

/// The size of a field.
const FIELD: (usize, usize) = (64, 26);

/// The room for the titles of the curves.
const LEFT: usize = 200;

pub(super) fn map(curves: &[ReportCurve]) -> Markup {
    let points = || curves.iter().flat_map(|curve| &curve.points);
    // What was tried of one curve alone, on the way to its knee, compares nothing.
    let is_shared = |offered: &u32| points().filter(|point| point.offered == *offered).count() > 1;
    let loads: BTreeSet<u32> = points().map(|point| point.offered).filter(is_shared).collect();
    let shade = Axis::over(points().filter_map(|point| point.p99), 4.0, 45.0);
    let (wide, high) = FIELD;
    let columns = || (LEFT..).step_by(wide).zip(&loads);
    let size =
        format!("0 0 {} {}", (LEFT + wide * loads.len()).max(720), high * (curves.len() + 1));
    let label = "p99 latency by requests per second; darker is slower";
    html! {
        figure class="chart" {
            svg viewBox=(size) role="img" aria-label=(label) {
                @for (x, offered) in columns() {
                    text class="axis-text" text-anchor="middle" x=(x + wide / 2) y="17" { (offered) }
                }
                @for (y, curve) in (high..).step_by(high).zip(curves) {
                    text class="axis-text" x="0" y=(y + 17) { (curve.title()) }
                    @for (x, offered) in columns() {
                        @if let Some(p99) = curve.points.iter().find(|one| one.offered == *offered).and_then(|one| one.p99) {
                            rect x=(x) y=(y) width=(wide - 2) height=(high - 2)
                                fill="var(--accent)" fill-opacity=(format!("{}%", shade.at(p99))) {}
                            text fill="currentColor" font-size="11" text-anchor="middle" x=(x + wide / 2) y=(y + 17) {
                                (time(Some(p99)))
                            }
                        }
                    }
                }
            }
            figcaption { (label) }
        }
    }
}
