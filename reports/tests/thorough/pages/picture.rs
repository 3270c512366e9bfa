//! The picture of a run, for pages that are read where no script draws one: who believed to hold the lock, who
//! stood still, what the storage was told, and the moments at which something broke.

use super::source_docs::source;
use super::{BOOK, Page};
use locklab::Registry;
use locklab_formats::diagram::{Bar, Diagram};
use locklab_formats::report::ReportFailure;
use locklab_scenarios::recorded_run::RepeatableRun;
use locklab_scenarios::scenario::Scenario;
use locklab_scenarios::story::{ALL_TIME, excerpt};
use std::fmt::Write;

const WIDTH: u64 = 860;
/// The width of the names of nodes.
const LEFT: u64 = 70;
/// The place of the first lane, and the distance from one to the next.
const TOP: u64 = 44;
const LANE: u64 = 34;

const STYLE: &str = "\
text { font: 13px system-ui, sans-serif; fill: #24292f }
.lane { stroke: #d0d7de } .holds { fill: #2b6fd6 } .owns { fill: #4fd0b4 } .still { fill: #afb8c1 }
.twice { fill: #cf222e; fill-opacity: .13 } .break { stroke: #cf222e; stroke-dasharray: 4 3 }
.said { fill: #cf222e } .written { fill: #2da44e } .late { fill: #cf222e }
@media (prefers-color-scheme: dark) {
  text { fill: #e6edf3 } .lane { stroke: #484f58 } .holds { fill: #6aa5ff } .owns { fill: #1d8a74 } .still { fill: #59636e }
  .said { fill: #ff7b72 }
}";

/// The horizontal place of moments.
struct Axis {
    end: u64,
}

impl Axis {
    fn at(&self, moment: u64) -> u64 {
        LEFT + moment.min(self.end) * (WIDTH - LEFT - 12) / self.end
    }

    fn bar(&self, class: &str, (top, height): (u64, u64), (from, to): (u64, u64)) -> String {
        let (x, width) = (self.at(from), (self.at(to) - self.at(from)).max(2));
        format!(
            "<rect class=\"{class}\" x=\"{x}\" y=\"{top}\" width=\"{width}\" height=\"{height}\"/>\n"
        )
    }
}

fn middle(lane: usize) -> u64 {
    TOP + LANE * lane as u64 + LANE / 2
}

/// The times in which two clients believed to hold the lock.
fn held_twice(beliefs: &[Bar]) -> Vec<(u64, u64)> {
    let mut found: Vec<(u64, u64)> = Vec::new();
    for (place, one) in beliefs.iter().enumerate() {
        let others = beliefs[..place].iter().filter(|other| other.lane != one.lane);
        let both = others.map(|other| (one.from.max(other.from), one.to.min(other.to)));
        found.extend(both.filter(|(from, to)| from < to));
    }
    found
}

/// The first `end` nanoseconds of a run; `breaks` are the moments at which something broke, with words.
fn picture(diagram: &Diagram, breaks: &[(u64, &str)], end: u64) -> String {
    let axis = Axis { end };
    let bottom = TOP + LANE * diagram.lanes.len() as u64;
    let height = bottom + 30;
    let mut svg = format!(
        "<svg xmlns=\"http://www.w3.org/2000/svg\" viewBox=\"0 0 {WIDTH} {height}\" width=\"{WIDTH}\" height=\"{height}\">\n\
         <style>\n{STYLE}\n</style>\n"
    );
    for twice in held_twice(&diagram.beliefs) {
        svg += &axis.bar("twice", (TOP, bottom - TOP), twice);
    }
    for (lane, name) in diagram.lanes.iter().enumerate() {
        let y = middle(lane);
        let _ = writeln!(svg, "<path class=\"lane\" d=\"M{LEFT} {y}H{}\"/>", WIDTH - 12);
        let _ = writeln!(svg, "<text x=\"4\" y=\"{}\">{name}</text>", y + 4);
    }
    for bar in diagram.beliefs.iter().filter(|bar| bar.from < end) {
        svg += &axis.bar("holds", (middle(bar.lane) - 8, 16), (bar.from, bar.to));
    }
    // A single server's account is what it says itself.
    let server = diagram.lanes.iter().position(|name| name == "s1").expect("it has a server");
    for bar in diagram.accounts.iter().filter(|bar| bar.from < end) {
        svg += &axis.bar("owns", (middle(server) - 8, 16), (bar.from, bar.to));
        if axis.at(bar.to) - axis.at(bar.from) > 100 {
            let (x, y, owner) =
                (axis.at(bar.from) + 8, middle(server) + 4, &diagram.lanes[bar.lane]);
            let _ = writeln!(svg, "<text x=\"{x}\" y=\"{y}\">the lease of {owner}</text>");
        }
    }
    for (band, lane) in
        diagram.bands.iter().flat_map(|band| band.lanes.iter().map(move |lane| (band, *lane)))
    {
        svg += &axis.bar("still", (middle(lane) - 8, 16), (band.from, band.to));
        let (x, y) = (axis.at(band.from) + 8, middle(lane) + 4);
        let _ = writeln!(svg, "<text x=\"{x}\" y=\"{y}\">{}</text>", band.text);
    }
    for token in diagram.tokens.iter().filter(|token| token.what == "written" && token.at <= end) {
        let is_break = breaks.iter().any(|(at, _)| *at == token.at);
        let (class, x, y) =
            (if is_break { "late" } else { "written" }, axis.at(token.at), middle(token.lane));
        let _ = writeln!(svg, "<circle class=\"{class}\" cx=\"{x}\" cy=\"{y}\" r=\"4\"/>");
    }
    for (at, words) in breaks {
        let x = axis.at(*at);
        let _ = writeln!(svg, "<path class=\"break\" d=\"M{x} {}V{bottom}\"/>", TOP - 10);
        let _ = writeln!(
            svg,
            "<text class=\"said\" text-anchor=\"end\" x=\"{}\" y=\"{}\">{words}</text>",
            x + 60,
            TOP - 16
        );
    }
    for second in (0..=end / 1_000_000_000).step_by(2) {
        let x = axis.at(second * 1_000_000_000);
        let _ = writeln!(
            svg,
            "<text text-anchor=\"middle\" x=\"{x}\" y=\"{}\">{second} s</text>",
            bottom + 20
        );
    }
    svg + "</svg>\n"
}

#[test]
fn the_picture_of_a_pause_is_that_of_its_run() {
    let file = "scenarios/catalogue/gc-pause-past-lease-unfenced.toml";
    let scenario = Scenario::from_toml(file, &source(file)).expect("it is a scenario");
    let lock = Registry::builtin().build("ttl", &scenario).expect("it is built in");
    let run = RepeatableRun::new(|record| lock.run(&scenario, 1, record));
    let story = excerpt(&run, ALL_TIME);
    let told = ReportFailure::of(&run, &story, "ttl", &scenario.name, String::new());
    let breaks = told.breaks.iter().filter_map(|broken| match broken.guarantee.as_str() {
        "mutual-exclusion" => Some((broken.at, "two holders")),
        "no-lost-update" => Some((broken.at, "an update is lost")),
        _ => None,
    });
    let breaks: Vec<(u64, &str)> = breaks.collect();
    assert_eq!(breaks.len(), 2, "{:?}", told.breaks);
    let svg = picture(&Diagram::of(&run, &story), &breaks, 17_500_000_000);
    Page::read(&format!("{BOOK}/pause.svg")).hold_against(&svg);
}
