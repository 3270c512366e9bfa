//! Per-second chart and table for one request rate.

use super::{LEFT_EDGE, RIGHT_EDGE, Sample, chart};
use crate::load::ReportPoint;
use maud::{Markup, html};

pub(super) fn section(point: &ReportPoint) -> Markup {
    let seconds = || (1_u32..).zip(&point.seconds);
    let width = (RIGHT_EDGE - LEFT_EDGE) / point.seconds.len() as f64;
    let samples = seconds().map(|(number, second)| Sample {
        number,
        x: (LEFT_EDGE + width * f64::from(number)).round(),
        times: second.acquire.map(|[p50, p99, _]| (p50, p99)),
        served_milli: second.served_milli,
        busy_permille: second.busy_permille,
    });
    html! {
        h3 { "Over time, at " (point.offered) " locks per second" }
        (chart("Latency of the grants in each second", &samples.collect::<Vec<_>>(), None))
        details {
            summary { "Data" }
            table {
                thead { tr {
                    @for head in ["Second", "Granted", "p50", "p99", "p99.9", "Release p99", "Busy"] {
                        th scope="col" { (head) }
                    }
                } }
                tbody {
                    @for (number, second) in seconds() { tr {
                        td { (number) }
                        @for cell in second.cells() { td { (cell) } }
                    } }
                }
            }
        }
    }
}
