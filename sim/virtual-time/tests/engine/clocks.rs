//! Virtual clocks and their faults.

use crate::support::{guest, lab_with, seconds};
use locklab_contract::text::SignedDuration;
use locklab_virtual_time::{Event, Packet};
use std::time::Duration;

#[test]
fn sleeps_take_virtual_time() {
    let (mut lab, node, _) = lab_with(&guest("behavior sleeper"));
    assert_eq!(lab.timed(200.0), ["10.0 wall 10 monotonic 10", "100.0 wall 100 monotonic 100"]);
    assert!(lab.world.clock_reads(node) >= 6);
}

#[test]
fn a_jump_moves_only_wall_clock_deadlines() {
    let (mut lab, node, _) = lab_with(&guest("behavior sleeper"));
    let jump = |back, seconds| SignedDuration { back, by: Duration::from_secs(seconds) };
    lab.text(5.0);
    lab.world.change_clocks(node, |clocks, now| clocks.jump(now, jump(true, 30)));
    assert_eq!(lab.timed(20.0), ["10.0 wall -20 monotonic 10"]);
    lab.world.change_clocks(node, |clocks, now| clocks.jump(now, jump(false, 90)));
    assert_eq!(lab.timed(200.0), ["40.0 wall 100 monotonic 40"]);
}

#[test]
fn a_fast_clock_shortens_sleeps_on_its_node_only() {
    let (mut lab, fast, _) = lab_with(&guest("behavior sleeper"));
    lab.start("n2", &guest("behavior sleeper"));
    lab.text(2.0);
    lab.world.change_clocks(fast, |clocks, now| clocks.set_rate(now, 200));
    assert_eq!(lab.timed(20.0), ["6.0 wall 10 monotonic 10", "10.0 wall 10 monotonic 10"]);
}

#[test]
fn clocks_keep_running_during_a_pause() {
    let (mut lab, node, _) = lab_with(&guest("behavior sleeper"));
    lab.text(5.0);
    lab.world.pause(node);
    assert_eq!(lab.text(30.0), "");
    lab.world.resume(node);
    assert_eq!(lab.timed(40.0), ["30.0 wall 30 monotonic 30"]);
}

#[test]
fn a_pause_can_fall_between_any_two_reads_of_the_wall_clock() {
    for (reads, elapsed) in [(1, "7 7 0\n"), (2, "0 7 7\n"), (3, "0 0 7\n")] {
        let (mut lab, node, _) = lab_with(&guest("behavior read_thrice"));
        lab.world.watch_wall_clock(node, reads);
        let event = lab.world.run_until(seconds(1.0), &mut |_: Packet| None).unwrap();
        assert_eq!(event, Some(Event::ClockRead { node }));
        assert_eq!(lab.world.wall_clock_reads(node), reads);
        lab.world.pause(node);
        lab.text(7.0);
        lab.world.resume(node);
        assert_eq!(lab.text(8.0), elapsed);
    }
}

#[test]
fn a_loop_that_watches_the_clock_ends() {
    assert_eq!(lab_with(&guest("behavior watch_clock")).0.timed(2.0), ["1.0 done"]);
}
