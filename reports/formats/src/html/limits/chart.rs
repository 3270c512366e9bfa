//! The chart of pause tolerance against takeover time, with one labelled point per lock.
//!
//! Both axes are logarithmic. Values that are far beyond the rest, or infinite, are drawn in a band
//! at the end of their axis. The chart is laid out twice, for wide and for narrow screens, so that
//! its text keeps a readable size.

use crate::advice::wording::cells;
use locklab_limits::advice::{LockLimits, Safety};
use locklab_limits::wording::duration;
use maud::{Markup, html};

/// Candidate tick marks, in milliseconds.
const TICKS: [u64; 16] = [
    1, 10, 100, 300, 1_000, 3_000, 5_000, 10_000, 20_000, 40_000, 60_000, 120_000, 300_000,
    600_000, 3_600_000, 86_400_000,
];

/// A value is drawn in the band if it is this many times the median.
const OUTLIER: u64 = 4;

const LEFT: f64 = 52.0;
const TOP: f64 = 24.0;
const BOTTOM: f64 = 42.0;

/// Points that are closer than this share a block of labels.
const SAME_SPOT: f64 = 7.0;

#[derive(Clone, Copy)]
struct Layout {
    class: &'static str,
    width: f64,
    height: f64,
    /// The width of the band on the right, and the height of the one at the top.
    band: (f64, f64),
    /// The average width of a character, and the height of a line.
    font: (f64, f64),
}

const LAYOUTS: [Layout; 2] = [
    Layout { class: "roomy", width: 760.0, height: 540.0, band: (130.0, 84.0), font: (7.3, 15.0) },
    Layout { class: "narrow", width: 364.0, height: 600.0, band: (52.0, 104.0), font: (6.5, 13.5) },
];

/// A logarithmic axis, followed by a band for larger values.
struct Axis {
    min: f64,
    max: f64,
    /// The largest value that is drawn to scale.
    cutoff: u64,
    /// The positions of `min`, of `max`, and of the far edge of the band.
    pixels: [f64; 3],
}

impl Axis {
    fn new(values: impl Iterator<Item = u64>, pixels: [f64; 3]) -> Self {
        let mut values: Vec<u64> = values.filter(|value| *value < u64::MAX).collect();
        values.sort_unstable();
        let median = values.get(values.len() / 2).copied().unwrap_or(10_000);
        values.retain(|value| *value <= median.saturating_mul(OUTLIER));
        let [low, high] =
            [values.first(), values.last()].map(|one| *one.unwrap_or(&median).max(&1));
        Self { min: low as f64 / 1.6, max: high as f64 * 1.3, cutoff: high, pixels }
    }

    fn position(&self, value: u64) -> f64 {
        let [_, end, edge] = self.pixels;
        match value {
            u64::MAX => end + (edge - end) * 0.72,
            _ if value > self.cutoff => end + (edge - end) * 0.3,
            _ => self.scaled(value),
        }
    }

    fn scaled(&self, value: u64) -> f64 {
        let share = (value.max(1) as f64 / self.min).ln() / (self.max / self.min).ln();
        self.pixels[0] + (self.pixels[1] - self.pixels[0]) * share
    }

    fn ticks(&self) -> impl Iterator<Item = (f64, String)> {
        let visible =
            TICKS.into_iter().filter(|tick| (self.min..self.max).contains(&(*tick as f64)));
        visible.map(|tick| (self.scaled(tick), duration(tick)))
    }
}

#[derive(Clone, Copy)]
struct Rect {
    x: f64,
    y: f64,
    width: f64,
    height: f64,
}

impl Rect {
    fn around((x, y): (f64, f64), radius: f64) -> Self {
        Self { x: x - radius, y: y - radius, width: radius * 2.0, height: radius * 2.0 }
    }

    fn overlap(&self, other: &Self) -> f64 {
        let width = (self.x + self.width).min(other.x + other.width) - self.x.max(other.x);
        let height = (self.y + self.height).min(other.y + other.height) - self.y.max(other.y);
        width.max(0.0) * height.max(0.0)
    }

    fn nearest_to(&self, (x, y): (f64, f64)) -> (f64, f64) {
        (x.clamp(self.x, self.x + self.width), y.clamp(self.y, self.y + self.height))
    }
}

/// The locks at one position.
struct Spot<'a> {
    at: (f64, f64),
    locks: Vec<&'a LockLimits>,
}

/// Renders the chart with its caption.
pub(super) fn figure(locks: &[LockLimits]) -> Markup {
    let locks: Vec<_> = locks.iter().filter(|lock| lock.tolerated_pause_ms().is_some()).collect();
    html! {
        @if !locks.is_empty() {
            figure class="limit-chart" {
                @for layout in LAYOUTS { (svg(&locks, layout)) }
                figcaption {
                    span class="key fenced" { "Safe at any timing with fencing" }
                    span class="key" { "No fencing token, or one that some fault makes unsafe" }
                }
            }
        }
    }
}

fn is_safe_with_fencing(lock: &LockLimits) -> bool {
    matches!(lock.with_fencing, Some(Safety::Safe { .. }))
}

fn svg(locks: &[&LockLimits], layout: Layout) -> Markup {
    let Layout { class, width, height, band, .. } = layout;
    let takeover = |lock: &&LockLimits| lock.takeover_ms.unwrap_or(u64::MAX);
    let pause = |lock: &&LockLimits| lock.tolerated_pause_ms().unwrap_or_default();
    let floor = height - BOTTOM;
    let x = Axis::new(locks.iter().map(takeover), [LEFT, width - band.0, width]);
    let y = Axis::new(locks.iter().map(pause), [floor, TOP + band.1, TOP]);
    let mut spots: Vec<Spot<'_>> = Vec::new();
    for lock in locks {
        let at = (x.position(takeover(lock)), y.position(pause(lock)));
        match spots.iter_mut().find(|spot| distance(spot.at, at) < SAME_SPOT) {
            Some(spot) => spot.locks.push(lock),
            None => spots.push(Spot { at, locks: vec![lock] }),
        }
    }
    let plot = Rect { x: LEFT + 2.0, y: TOP, width: width - LEFT - 2.0, height: floor - TOP };
    let labels = place_labels(&spots, plot, layout);
    let title = "Longest tolerated pause versus takeover time. The table below has the same data.";
    html! {
        svg class=(class) viewBox=(format!("0 0 {width} {height}")) role="img" aria-label=(title) {
            rect class="band" x=(LEFT) y=(TOP) width=(width - LEFT) height=(band.1) {}
            rect class="band" x=(x.pixels[1]) y=(y.pixels[1]) width=(band.0) height=(floor - y.pixels[1]) {}
            @for (at, text) in y.ticks() {
                path class="grid" d=(format!("M{LEFT} {at:.1}H{}", x.pixels[1])) {}
                text class="tick end" x=(LEFT - 6.0) y=(px(at + 4.0)) { (text) }
            }
            @for (at, text) in x.ticks() {
                path class="grid" d=(format!("M{at:.1} {}V{floor}", y.pixels[1])) {}
                text class="tick middle" x=(px(at)) y=(floor + 16.0) { (text) }
            }
            text class="tick end" x=(LEFT - 6.0) y=(px(y.position(u64::MAX) + 4.0)) { "no limit" }
            text class="tick end" x=(LEFT - 6.0) y=(px(y.position(u64::MAX - 1) + 4.0)) { "longer" }
            @if band.0 > 100.0 {
                text class="tick middle" x=(px(x.position(u64::MAX - 1))) y=(floor + 16.0) { "longer" }
                text class="tick middle" x=(px(x.position(u64::MAX))) y=(floor + 16.0) { "never" }
            } @else {
                text class="tick middle" x=(width - band.0 / 2.0) y=(floor + 16.0) { "longer" }
            }
            text class="title" x="0" y="13" { "\u{2191} Longest pause tolerated" }
            text class="title end" x=(width) y=(height - 5.0) { "Takeover from a dead holder \u{2192}" }
            @for (spot, label) in spots.iter().zip(&labels) { (spot_with_label(spot, *label, layout)) }
        }
    }
}

fn spot_with_label(spot: &Spot<'_>, label: Rect, layout: Layout) -> Markup {
    let (x, y) = spot.at;
    let end = label.nearest_to(spot.at);
    let is_left = label.x + label.width / 2.0 < x;
    let text_x = if is_left { label.x + label.width - 4.0 } else { label.x + 4.0 };
    let is_fenced = spot.locks.iter().any(|lock| is_safe_with_fencing(lock));
    html! {
        @if distance(spot.at, end) > 9.0 {
            path class="leader" d=(format!("M{x:.1} {y:.1}L{:.1} {:.1}", end.0, end.1)) {}
        }
        @if spot.locks.len() > 1 {
            @let edge = if is_left { label.x + label.width } else { label.x };
            path class="leader" d=(format!("M{edge:.1} {:.1}v{:.1}", label.y + 2.0, label.height - 4.0)) {}
        }
        circle class={ "point" @if is_fenced { " fenced" } } cx=(px(x)) cy=(px(y)) r="4.5" {}
        @for (line, lock) in spot.locks.iter().enumerate() {
            @let [_, (_, pause), (_, takeover), ..] = cells(lock);
            @let baseline = label.y + layout.font.1 * (line as f64 + 0.76);
            text class={ "label" @if is_left { " end" } @if is_safe_with_fencing(lock) { " fenced" } }
                x=(px(text_x)) y=(px(baseline)) {
                (lock.lock)
                title { "Longest pause: " (pause) ". Takeover: " (takeover) "." }
            }
        }
    }
}

/// Gives each spot the nearest place for its labels that covers no point, label or leader line.
/// Each pass moves one label at a time, so later passes undo the poor choices of the first.
fn place_labels(spots: &[Spot<'_>], plot: Rect, layout: Layout) -> Vec<Rect> {
    let mut labels: Vec<Option<Rect>> = vec![None; spots.len()];
    let mut order: Vec<usize> = (0..spots.len()).collect();
    order.sort_by_key(|index| std::cmp::Reverse(spots[*index].locks.len()));
    for &index in order.iter().cycle().take(spots.len() * 3) {
        labels[index] = None;
        // A label that is close to another point would seem to belong to it.
        let clearance = |(other, spot): (usize, &Spot<'_>)| {
            Rect::around(spot.at, if other == index { 6.0 } else { 11.0 })
        };
        let mut taken: Vec<Rect> = spots.iter().enumerate().map(clearance).collect();
        let mut lines = Vec::new();
        for (spot, label) in spots.iter().zip(&labels) {
            taken.extend(label);
            lines.extend(label.iter().flat_map(|label| leader(spot.at, label)));
        }
        let spot = &spots[index];
        let cost = |label: &Rect| {
            let covered =
                |area: &Rect, by: &[Rect]| by.iter().map(|one| area.overlap(one)).sum::<f64>();
            let outside = label.width * label.height - label.overlap(&plot);
            let crossed: f64 = leader(spot.at, label).map(|dot| covered(&dot, &taken)).sum();
            let off_centre = (label.y + label.height / 2.0 - spot.at.1).abs();
            (covered(label, &taken) + outside * 2.0) * 3.0
                + (covered(label, &lines) + crossed) * 4.0
                + distance(spot.at, label.nearest_to(spot.at))
                + off_centre * 0.1
        };
        let costs = candidates(spot, layout).map(|label| (cost(&label), label));
        labels[index] = costs.min_by(|a, b| a.0.total_cmp(&b.0)).map(|(_, label)| label);
    }
    labels.into_iter().flatten().collect()
}

/// Returns the places to try for a spot's labels, to its right and left.
fn candidates(spot: &Spot<'_>, layout: Layout) -> impl Iterator<Item = Rect> {
    let longest = spot.locks.iter().map(|lock| lock.lock.chars().count()).max().unwrap_or(0);
    let width = longest as f64 * layout.font.0 + 6.0;
    let height = spot.locks.len() as f64 * layout.font.1;
    let (x, y) = spot.at;
    let sides = [8.0, 20.0, 42.0].into_iter().flat_map(move |gap| [x + gap, x - gap - width]);
    sides.flat_map(move |x| {
        (-14..=14).map(move |step| Rect {
            x,
            y: y - height / 2.0 + f64::from(step) * 6.0,
            width,
            height,
        })
    })
}

/// Approximates the visible part of a leader line by a row of dots.
fn leader(from: (f64, f64), label: &Rect) -> impl Iterator<Item = Rect> + use<> {
    let to = label.nearest_to(from);
    let length = distance(from, to);
    let steps = (2..).map(|step| f64::from(step) * 5.0).take_while(move |step| *step < length);
    steps.map(move |step| {
        let share = step / length;
        Rect::around((from.0 + (to.0 - from.0) * share, from.1 + (to.1 - from.1) * share), 1.5)
    })
}

fn distance(a: (f64, f64), b: (f64, f64)) -> f64 {
    ((a.0 - b.0).powi(2) + (a.1 - b.1).powi(2)).sqrt()
}

fn px(value: f64) -> String {
    format!("{value:.1}")
}
