//! Tests that a diagram shows what happened.

use super::*;
use locklab_scenarios::catalogue;
use locklab_scenarios::registry::Registry;
use locklab_scenarios::story::{self, LineKind, StoryDetail};
use locklab_sim::Recording;
use locklab_sim::outcome::TraceEvent;

/// A run of a lock in a scenario: its story, its diagram, and the part of it around the break.
fn drawn(protocol: &str, scenario: &str) -> (Vec<StoryLine>, Diagram, Diagram) {
    let scenario = catalogue::find(scenario).expect("it is in the catalogue");
    let lock = Registry::builtin().build(protocol, &scenario).expect("it is built in");
    let outcome = lock.run(&scenario, 1, Recording::Everything);
    let story = story::tell(&outcome, StoryDetail::Brief);
    let whole = Diagram::of(&outcome, &story);
    let narrowed = whole.narrowed(&story);
    (story, whole, narrowed)
}

#[test]
fn around_the_break_two_believe_to_hold_and_the_servers_say_one() {
    let (story, _, part) = drawn("ttl", "gc-pause-past-lease");
    let broke = story.iter().find(|line| line.mark == LineKind::Break).expect("it breaks").at.0;
    let at_break = |bars: &[Bar]| -> Vec<String> {
        let standing = bars.iter().filter(|bar| bar.from <= broke && broke <= bar.to);
        standing.map(|bar| part.lanes[bar.lane].clone()).collect()
    };
    let mut believe = at_break(&part.beliefs);
    believe.sort();
    assert_eq!(believe, ["c1", "c2"]);
    assert_eq!(at_break(&part.accounts), ["c1"], "by the servers' account there is one");
    let pause = part.bands.iter().find(|band| band.kind == "pause").expect("somebody pauses");
    assert_eq!(pause.lanes.iter().map(|lane| &*part.lanes[*lane]).collect::<Vec<_>>(), ["c2"]);
    assert!(pause.from < broke && broke < pause.to);
    let granted = part.tokens.iter().filter(|shown| shown.what == "granted");
    let granted: Vec<(&str, Option<u64>)> =
        granted.map(|shown| (shown.owner.as_str(), shown.token)).collect();
    assert_eq!(granted[..2], [("c2", Some(1)), ("c1", Some(2))]);
}

#[test]
fn a_part_has_the_break_and_little_else() {
    let (story, whole, part) = drawn("ttl", "gc-pause-past-lease");
    let (first, behind) = part.lines;
    assert!(story[first..behind].iter().any(|line| line.mark == LineKind::Break));
    assert!(part.from < part.to && part.to < whole.to);
    assert!(!part.messages.is_empty() && part.messages.len() * 10 < whole.messages.len());
    assert!(part.messages.iter().all(|arrow| {
        arrow.sent <= part.to && arrow.arrived.unwrap_or(arrow.sent) >= part.from
    }));
    let lanes = part.lanes.len();
    assert_eq!(lanes + part.lanes_left_out, whole.lanes.len());
    assert!(part.messages.iter().all(|arrow| arrow.from < lanes && arrow.to < lanes));
}

#[test]
fn messages_that_do_not_get_through_are_there() {
    let (_, whole, _) = drawn("ttl", "cut-both-ways");
    let cut = whole.messages.iter().filter(|arrow| arrow.fate == ArrowFate::Cut);
    assert!(cut.clone().count() > 0);
    assert!(cut.clone().all(|arrow| arrow.arrived.is_none()));
    let handed = whole.messages.iter().filter(|arrow| arrow.fate == ArrowFate::Delivered);
    assert!(handed.clone().all(|arrow| arrow.arrived.is_some_and(|at| at >= arrow.sent)));
    assert!(whole.bands.iter().any(|band| band.kind == "fault" && !band.lanes.is_empty()));
}

/// A pause and a crash are drawn where they happen, however they are worded.
#[test]
fn what_nodes_report_themselves_is_no_band_of_its_own() {
    for (protocol, scenario, kind) in
        [("ttl", "gc-pause-past-lease", "pause"), ("ttl", "holder-crash", "crash")]
    {
        let scenario = catalogue::find(scenario).expect("it is in the catalogue");
        let lock = Registry::builtin().build(protocol, &scenario).expect("it is built in");
        let mut outcome = lock.run(&scenario, 1, Recording::Everything);
        for traced in &mut outcome.trace {
            if let TraceEvent::FaultBegins { what, .. } = &mut traced.what {
                "in other words".clone_into(what);
            }
        }
        let drawn = Diagram::of(&outcome, &story::tell(&outcome, StoryDetail::Brief));
        let kinds: Vec<&str> = drawn.bands.iter().map(|band| band.kind.as_str()).collect();
        assert_eq!(kinds, [kind], "{scenario:?}");
    }
}

/// The lanes show who leads, and for how long nobody does.
#[test]
fn a_fail_over_is_drawn() {
    let (story, whole, part) = drawn("ttl-replicated", "failover");
    let took = story.iter().find(|line| line.text.starts_with("becomes leader")).expect("one does");
    for diagram in [&whole, &part] {
        let led = diagram.leaders.iter().take(2);
        let led: Vec<(&str, u64, u64)> =
            led.map(|bar| (diagram.lanes[bar.lane].as_str(), bar.from, bar.to)).collect();
        let [(first, _, end), (second, from, _)] = led[..] else { panic!("two lead: {led:?}") };
        assert_eq!((first, second, from), ("s1", "s2", took.at.0));
        assert!(end < from, "nobody led for a while");
    }
    let (_, alone, _) = drawn("ttl", "server-crash");
    assert_eq!(alone.leaders, []);
}

/// A lease that a server ends is drawn from there to who had it.
#[test]
fn the_end_of_a_lease_is_drawn() {
    let (story, _, part) = drawn("ttl", "gc-pause-past-lease");
    let told =
        story.iter().find(|line| line.text.starts_with("expires c2's lease")).expect("it ends");
    let [ending] = &part.endings[..] else { panic!("one ends: {:?}", part.endings) };
    assert_eq!((ending.at, &*part.lanes[ending.lane]), (told.at.0, "s1"));
    assert_eq!(part.lanes[ending.owner], "c2");
    assert!(part.accounts.iter().any(|bar| (bar.lane, bar.to) == (ending.owner, ending.at)));
}
