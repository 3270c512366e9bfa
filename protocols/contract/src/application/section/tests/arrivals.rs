//! Tests of open-loop arrivals: random, periodic and scheduled.

use super::*;
use crate::application::{Arrivals, Purpose};
use crate::contract::Reading;

/// Returns a started client of an open workload, whose clock reads 100.
fn open(workload: Workload) -> Harness {
    let mut harness = Harness(Application::new(OWNER.client, Arc::new(workload), false));
    assert_eq!(harness.step(Input::Started(OWNER.incarnation)), "reads Monotonic");
    assert_eq!(harness.step(at(100)), "draws below 2147483648");
    harness
}

fn at(reading: u64) -> AppInput {
    Input::Clock(Clock::Monotonic, Reading(reading))
}

const ARRIVAL: AppInput = Input::Fired(AppTimer::Arrival);

/// Sections arrive every 40 ns, the first after half of that. The second arrives while the client
/// is busy and waits; the client is then paused, and is late for the third and the fourth.
#[test]
fn sections_arrive_while_the_client_is_busy_or_paused() {
    let arrivals = Arrivals::Fixed(Duration::from_nanos(40));
    let mut harness = open(Workload { arrivals, ..Workload::default() });
    assert_eq!(harness.step(Input::Drawn(1 << 30)), "Arrival is armed for 120");
    assert_eq!(harness.step(ARRIVAL), "reads Monotonic");
    let begins = "begins, asks for 1, ACQUIRE [1]";
    let first = format!("a section arrived 0ns ago, Arrival is armed for 160, {begins}");
    assert_eq!(harness.step(at(120)), first);
    harness.step(ARRIVAL);
    assert_eq!(harness.step(at(160)), "a section arrived 0ns ago, Arrival is armed for 200");
    assert_eq!(harness.step(ARRIVAL), "reads Monotonic");
    assert_eq!(harness.step(at(243)), "a section arrived 43ns ago, Arrival is armed for 240");
    harness.step(ARRIVAL);
    assert_eq!(harness.step(at(243)), "a section arrived 3ns ago, Arrival is armed for 280");
    harness.granted(1, 5);
    assert_eq!(harness.lost(1), format!("Repeat is stopped, Worked is stopped, {begins}"));
    // A section that arrives during the backoff queues behind the current one.
    assert_eq!(harness.refused(1), "Begin is armed");
    harness.step(ARRIVAL);
    assert_eq!(harness.step(at(280)), "a section arrived 0ns ago, Arrival is armed for 320");
}

/// When a session ends, the lock is lost, and the pending reentrant acquire fails shortly
/// afterwards. That failure must not be taken as the response to the next section, which has
/// arrived meanwhile.
#[test]
fn a_response_to_the_previous_section_does_not_count_for_the_next() {
    let arrivals = Arrivals::Fixed(Duration::from_nanos(40));
    let mut harness = open(Workload { arrivals, depth: 2, ..Workload::default() });
    harness.step(Input::Drawn(1 << 30));
    for due in [120, 160] {
        harness.step(ARRIVAL);
        harness.step(at(due));
    }
    assert_eq!(harness.granted(1, 5), "asks for 1, ACQUIRE [1]");
    assert_eq!(harness.lost(1), "Repeat is stopped, Worked is stopped");
    assert_eq!(harness.refused(1), "begins, asks for 1, ACQUIRE [1]");
}

#[test]
fn a_timer_that_fires_too_soon_is_armed_again() {
    let arrivals = Arrivals::Poisson(Duration::from_secs(1));
    let mut harness = open(Workload { arrivals, ..Workload::default() });
    assert_eq!(harness.step(Input::Drawn(0)), "Arrival is armed for 1000000099");
    harness.step(ARRIVAL);
    assert_eq!(harness.step(at(500)), "Arrival is armed for 1000000099");
}

#[test]
fn arrivals_stop_at_the_configured_number() {
    let arrivals = Arrivals::Fixed(Duration::from_nanos(40));
    let mut harness = open(Workload { arrivals, ..one_section() });
    harness.step(Input::Drawn(0));
    harness.step(ARRIVAL);
    assert_eq!(harness.step(at(100)), "a section arrived 0ns ago, begins, asks for 1, ACQUIRE [1]");
}

/// Returns a client with scheduled jobs, whose wall clock reads 95.
fn scheduled(locks: u32) -> Harness {
    let arrivals = Arrivals::Scheduled(Duration::from_nanos(10));
    let workload = Workload { arrivals, locks, ..Workload::default() };
    let mut harness = Harness(Application::new(OWNER.client, Arc::new(workload), false));
    assert_eq!(harness.step(Input::Started(OWNER.incarnation)), "reads Wall");
    assert_eq!(harness.step(at(95)), "Arrival is armed for 100");
    assert_eq!(harness.step(ARRIVAL), "reads Wall");
    harness
}

/// The second job is due while the first runs. The client is then paused over three more, and runs
/// only one of them.
#[test]
fn a_job_is_due_by_the_wall_clock() {
    let mut harness = scheduled(1);
    let due =
        |next: u64, moment: u64| format!("Arrival is armed for {next}, 1 is due for {moment}");
    assert_eq!(harness.step(at(100)), format!("{}, asks for 1, ACQUIRE [1]", due(110, 10)));
    assert_eq!(harness.granted(1, 5), "runs 1 for 10, #1 read 1 with 5, Repeat is armed");
    harness.step(ARRIVAL);
    assert_eq!(harness.step(at(110)), due(120, 11));
    harness.lost(1);
    harness.step(ARRIVAL);
    assert_eq!(harness.step(at(151)), format!("{}, asks for 1, ACQUIRE [1]", due(160, 12)));
}

#[test]
fn a_refused_client_skips_the_job() {
    let mut harness = scheduled(1);
    harness.step(at(100));
    let skipped = harness.refused(1);
    assert_eq!(skipped, "gives 1 up, Repeat is stopped, Worked is stopped");
    assert_eq!(harness.granted(1, 5), "frees 1, RELEASE 1", "too late");
    assert_eq!(harness.released(1), "");
    harness.step(ARRIVAL);
    assert!(harness.step(at(110)).ends_with("1 is due for 11, asks for 1, ACQUIRE [1]"));
}

#[test]
fn a_backward_clock_jump_repeats_no_job() {
    let mut harness = scheduled(1);
    harness.step(at(100));
    harness.refused(1);
    harness.step(ARRIVAL);
    assert_eq!(harness.step(at(55)), "Arrival is armed for 110");
}

#[test]
fn several_jobs_take_turns() {
    let mut harness = scheduled(3);
    assert!(harness.step(at(100)).ends_with("ACQUIRE [2]"), "10 leaves a rest of 1");
    harness.refused(2);
    harness.step(ARRIVAL);
    assert!(harness.step(at(110)).ends_with("ACQUIRE [3]"));
}

/// The customer is charged between the check and the write, so a pause there delays the charge.
#[test]
fn a_payment_is_taken_after_the_check() {
    let mut harness =
        Harness::new(Workload { purpose: Some(Purpose::Payment), ..one_section() }, false);
    harness.step(BEGIN);
    assert_eq!(harness.granted(1, 5), "#1 read 1 with 5, Repeat is armed");
    harness.told(1, StorageReply::Value(Version(8)));
    assert_eq!(harness.step(WORKED), "checks 1, runs 1 for 8, Write is armed");
}
