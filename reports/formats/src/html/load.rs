//! The load page: one chart of latency by request rate for each lock.
//!
//! Both axes are logarithmic, so the line is nearly flat until the lock saturates. The page needs
//! no script, and each chart has a table with the same data.

mod map;
mod over_time;

use crate::load::{LoadReport, ReportCurve, ReportPoint, share, time};
use locklab_text::terminal::many;
use locklab_text::visible::visible_record;
use maud::{Markup, html};
use std::fmt::Write as _;

/// The size of a chart.
const SIZE: (f64, f64) = (720.0, 260.0);

/// The room for the words at its left, and at its foot.
const ROOM: (f64, f64) = (64.0, 28.0);

/// The least distance between the words of an axis.
const LEAST_APART: f64 = 36.0;

/// Renders a load report, with a paragraph on the assumed service times.
pub fn load(load: &LoadReport, assumptions: &str) -> String {
    let load = &*visible_record(load);
    let body = html! {
        main id="content" {
            h1 { "Throughput and acquire latency" }
            p {
                "Scenario " b { (load.scenario) } ", " (many(load.seeds, "run")) " per request rate. Latency is measured from "
                "the scheduled arrival of a request, even if its client was still busy. The lower \
                 line is the "
                "median and the upper line is the 99th percentile, on a logarithmic scale."
                @if load.rates.is_empty() { " A dot marks the highest rate that a lock sustains." }
            }
            @if !assumptions.is_empty() { p { (super::prose(assumptions)) } }
            (crate::gaps::html(&load.gaps))
            @if load.curves.len() > 1 { (map::map(&load.curves)) }
            @for curve in &load.curves { (one(curve)) }
        }
    };
    super::page("Locklab: locks under load", body, "{}", "")
}

fn one(curve: &ReportCurve) -> Markup {
    html! {
        h2 { (curve.title()) }
        @if let Some(knee) = curve.knee { p { "Sustains " b { (knee) } " locks per second." } }
        @if curve.points.len() > 1 { (against_load(curve)) }
        details {
            summary { "Data" }
            table {
                thead { tr {
                    @for head in ["Offered per second", "Served per second", "p50", "p99", "p99.9", "Release p50", "Release p99", "Release p99.9", "Busy"] {
                        th scope="col" { (head) }
                    }
                } }
                tbody {
                    @for point in &curve.points { tr {
                        td { (point.offered) }
                        td { (point.served_milli / 1000) }
                        td { (time(point.p50)) }
                        td { (time(point.p99)) }
                        td { (time(point.p999)) }
                        td { (time(point.release_p50)) }
                        td { (time(point.release_p99)) }
                        td { (time(point.release_p999)) }
                        td { (share(point.busy_permille)) }
                    } }
                }
            }
        }
        @for point in curve.points.iter().filter(|point| !point.seconds.is_empty()) { (over_time::section(point)) }
    }
}

/// A logarithmic axis from one place on a chart to another.
struct Axis {
    least: f64,
    most: f64,
    from: f64,
    to: f64,
}

impl Axis {
    fn over(values: impl Iterator<Item = u64> + Clone, from: f64, to: f64) -> Self {
        let least = values.clone().min().unwrap_or(1).max(1) as f64;
        let most = values.max().unwrap_or(1) as f64;
        Self { least, most: most.max(least * 2.0), from, to }
    }

    fn at(&self, value: u64) -> f64 {
        let share = (value.max(1) as f64 / self.least).ln() / (self.most / self.least).ln();
        ((self.from + share * (self.to - self.from)) * 10.0).round() / 10.0
    }
}

/// Those words of an axis that have room beside the last one before them.
fn apart(words: impl Iterator<Item = (f64, u32)>) -> Vec<(f64, u32)> {
    let mut shown: Vec<(f64, u32)> = Vec::new();
    for (at, word) in words {
        if shown.last().is_none_or(|(last, _)| at - last >= LEAST_APART) {
            shown.push((at, word));
        }
    }
    shown
}

/// A number along the foot of a chart, with its place, and the median and the 99th percentile there.
struct Sample {
    number: u32,
    x: f64,
    times: Option<(u64, u64)>,
    /// The locks that were granted in a second, in thousandths.
    served_milli: u64,
    /// The utilisation of the busiest server, in thousandths.
    busy_permille: u64,
}

/// The ends of the horizontal axis.
const LEFT_EDGE: f64 = ROOM.0;
const RIGHT_EDGE: f64 = SIZE.0 - 40.0;

fn against_load(curve: &ReportCurve) -> Markup {
    let x = Axis::over(
        curve.points.iter().map(|point| u64::from(point.offered)),
        LEFT_EDGE,
        RIGHT_EDGE,
    );
    let sample = |point: &ReportPoint| Sample {
        number: point.offered,
        x: x.at(point.offered.into()),
        times: point.p50.zip(point.p99),
        served_milli: point.served_milli,
        busy_permille: point.busy_permille,
    };
    let samples: Vec<Sample> = curve.points.iter().map(sample).collect();
    chart(&format!("Latency of {} by request rate", curve.title()), &samples, curve.knee)
}

/// Draws latencies, with a dot at one of them.
fn chart(label: &str, samples: &[Sample], marked: Option<u32>) -> Markup {
    let ((wide, high), (left, foot)) = (SIZE, ROOM);
    let times = samples.iter().filter_map(|sample| sample.times).flat_map(<[u64; 2]>::from);
    let y = Axis::over(times, high - foot - 20.0, 12.0);
    let line = |of: fn((u64, u64)) -> u64| {
        let mut path = String::new();
        for (x, times) in samples.iter().filter_map(|sample| Some((sample.x, sample.times?))) {
            let pen = if path.is_empty() { 'M' } else { 'L' };
            let _ = write!(path, "{pen}{x} {}", y.at(of(times)));
        }
        path
    };
    let dot = samples.iter().find(|sample| Some(sample.number) == marked);
    let dot = dot.and_then(|sample| Some((sample.x, y.at(sample.times?.1))));
    let [least, most] = [y.least, y.most].map(|nanos| nanos as u64);
    let has_room = |nanos: &u64| (y.at(most) + 14.0..y.at(least) - 14.0).contains(&y.at(*nanos));
    let ends = (0..19).map(|power| 10_u64.pow(power)).filter(has_room).chain([least, most]);
    html! {
        figure class="chart" {
            svg viewBox=(format!("0 0 {wide} {high}")) role="img" aria-label=(label) {
                line class="axis" x1=(left) x2=(wide) y1=(high - foot) y2=(high - foot) {}
                @for (at, number) in apart(samples.iter().map(|sample| (sample.x, sample.number))) {
                    text class="axis-text" text-anchor="middle" x=(at) y=(high - 10.0) { (number) }
                }
                @for nanos in ends {
                    text class="axis-text" x="0" y=(y.at(nanos) + 4.0) { (time(Some(nanos))) }
                }
                path fill="none" stroke="var(--accent)" stroke-width="2" d=(line(|times| times.0)) {}
                path class="whisker" d=(line(|times| times.1)) {}
                @if let Some((x, y)) = dot { circle class="mark" cx=(x) cy=(y) r="5" {} }
            }
            figcaption { (label) }
        }
        (throughput(samples))
    }
}

/// Draws throughput and utilisation, each from nothing up, along the axis of the chart above.
fn throughput(samples: &[Sample]) -> Markup {
    let most = samples.iter().map(|sample| sample.served_milli).max().unwrap_or_default().max(1);
    let line = |permille: &dyn Fn(&Sample) -> u64| {
        let points =
            samples.iter().map(|one| format!("{},{}", one.x, 112 - permille(one).min(1_000) / 10));
        points.collect::<Vec<String>>().join(" ")
    };
    let label = "On the same axis: grants per second (solid, left) and utilization of the busiest server \
         (dashed, right)";
    html! {
        figure class="chart" {
            svg viewBox=(format!("0 0 {} 120", SIZE.0)) role="img" aria-label=(label) {
                line class="axis" x1=(ROOM.0) x2=(SIZE.0) y1="112" y2="112" {}
                text class="axis-text" x="0" y="16" { (most / 1_000) "/s" }
                text class="axis-text" x="0" y="116" { "0" }
                text class="axis-text" text-anchor="end" x=(SIZE.0) y="16" { "100 %" }
                polyline fill="none" stroke="var(--accent)" stroke-width="2" points=(line(&|one| one.served_milli * 1_000 / most)) {}
                polyline fill="none" stroke="currentColor" stroke-dasharray="4" points=(line(&|one| one.busy_permille)) {}
            }
            figcaption { (label) }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::load::SCHEMA;

    #[test]
    fn a_curve_goes_from_corner_to_corner_and_its_knee_has_a_mark() {
        let point = |offered, millis: u64| ReportPoint {
            offered,
            served_milli: 1,
            served_permille: 1,
            p50: Some(millis * 1_000_000),
            p99: Some(millis * 1_000_000),
            p999: None,
            release_p99: None,
            busy_permille: 1,
            ..ReportPoint::default()
        };
        let curve = ReportCurve {
            protocol: "ttl".to_owned(),
            clients_in: None,
            groups: None,
            knee: Some(100),
            points: vec![point(10, 1), point(100, 10), point(1_000, 100)],
        };
        let load = super::load(
            &LoadReport {
                schema: SCHEMA.to_owned(),
                version: "0.1.0".to_owned(),
                scenario: "<b>".to_owned(),
                hash: Default::default(),
                rates: Vec::new(),
                first_seed: 1,
                seeds: 1,
                missing: None,
                gaps: Vec::new(),
                curves: vec![curve],
            },
            "",
        );
        assert!(load.contains(r#"d="M64 212L372 112L680 12""#), "{load}");
        assert!(load.contains(r#"<circle class="mark" cx="372" cy="112""#), "{load}");
        assert!(load.contains("<b>&lt;b&gt;</b>"), "{load}");
    }
}
