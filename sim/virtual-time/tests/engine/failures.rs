//! A guest that misbehaves is named, and never hangs the host.

use crate::support::{Lab, compile, guest, lab_with, seeded};
use locklab_virtual_time::{Command, Config, Error, Event, ExitStatus};
use std::os::unix::fs::PermissionsExt;
use std::time::Duration;

fn error_of(case: &str) -> Error {
    let spin_timeout = Duration::from_millis(200);
    let mut lab = Lab::new(Config { spin_timeout, output_limit: 1000, ..seeded(1) });
    lab.start("culprit", &guest(&format!("behavior {case}")));
    let error = lab.try_run(1.0).unwrap_err();
    assert!(error.to_string().contains("behavior` on culprit"), "{error}");
    assert!(matches!(lab.try_run(2.0), Err(Error::AlreadyFailed)));
    error
}

#[test]
fn a_spin_loop_ends_the_run() {
    assert!(matches!(error_of("spin"), Error::Spin { .. }));
}

#[test]
fn threads_that_wait_for_each_other_with_pause_take_turns_deterministically() {
    let [first, again] = [(); 2].map(|()| {
        let (mut lab, ..) = lab_with(&guest("behavior alternate"));
        (lab.text(1.0), lab.world.trace_hash())
    });
    assert_eq!(first.0, "0 1 2 3 4 5 ");
    assert_eq!(first, again);
}

#[test]
fn a_pause_loop_that_counts_is_not_interrupted() {
    assert_eq!(lab_with(&guest("behavior count_pauses")).0.text(1.0), "alone\n");
}

#[test]
fn a_pause_loop_that_nobody_ends_ends_the_run() {
    assert!(matches!(error_of("pause_forever"), Error::Spin { .. }));
}

#[test]
fn passing_a_real_file_is_refused() {
    let error = lab_with(&guest("passing passed_file /etc/passwd")).0.try_run(1.0).unwrap_err();
    assert!(error.to_string().contains("`sendmsg` with the descriptor of a file"), "{error}");
}

#[test]
fn a_loop_that_waits_for_a_time_needs_few_readings_and_is_barely_late() {
    let text = lab_with(&guest("behavior poll_clock")).0.text(1.0);
    let (reads, micros) = text.split_once(' ').unwrap();
    assert!(reads.parse::<u32>().unwrap() < 3_000, "{text}");
    assert!((10_000..15_100).contains(&micros.parse::<u32>().unwrap()), "{text}");
}

/// Preemption must not keep such a loop from yielding.
#[test]
fn a_loop_of_calls_lets_time_pass_in_few_steps() {
    let mut lab = Lab::new(Config { preempt_percent: 30, ..seeded(1) });
    lab.start("culprit", &guest("behavior busy"));
    lab.try_run(60.0).unwrap();
    assert!((10_000..100_000).contains(&lab.world.steps()), "{}", lab.world.steps());
}

#[test]
fn a_limit_on_steps_ends_a_busy_loop_but_not_a_long_run() {
    need_shell!();
    let run = |command| {
        let mut lab = Lab::new(Config { preempt_percent: 30, ..seeded(1) });
        lab.world.limit_steps_per_second(500);
        lab.start("culprit", &command);
        lab.try_run(400.0).map(|_| lab.world.steps())
    };
    assert!(run(guest("behavior busy")).unwrap_err().to_string().contains("busy loop"));
    assert!(run(crate::support::shell("while sleep 1; do :; done")).unwrap() > 1000);
}

#[test]
fn the_limit_of_a_node_ends_only_its_own_busy_loop_and_not_its_start() {
    need_shell!();
    let run = |script: &str, is_limited: bool| {
        let mut lab = Lab::new(Config { preempt_percent: 30, ..seeded(1) });
        let (idle, _) = lab.start("idle", &crate::support::shell("sleep 9"));
        let (busy, _) = lab.start("culprit", &crate::support::shell(script));
        lab.world.limit_node_steps_per_second(if is_limited { busy } else { idle }, 200);
        lab.try_run(5.0).map(|_| lab.world.steps())
    };
    let burst = "for i in $(seq 100); do /bin/true; done";
    let late = format!("sleep 2; {burst}");
    assert!(run(&late, true).unwrap_err().to_string().contains("the threads of culprit had over"));
    assert!(run(&late, false).unwrap() > 200);
    assert!(run(burst, true).unwrap() > 200);
}

#[test]
fn a_flood_ends_the_run() {
    assert!(matches!(error_of("flood"), Error::Flood { limit: 1000, .. }));
}

#[test]
fn an_unsupported_call_is_named() {
    let error = error_of("unsupported");
    assert!(
        matches!(&error, Error::UnsupportedCall { call, .. } if call.contains("msgctl")),
        "{error}"
    );
}

#[test]
fn a_probe_for_an_optional_call_fails_and_the_run_continues() {
    let text = lab_with(&guest("behavior optional")).0.text(1.0);
    assert_eq!(text.matches("Function not implemented").count(), 2, "{text}");
}

#[test]
fn corrupt_shared_memory_is_detected() {
    assert!(matches!(error_of("corrupt"), Error::Protocol { .. }));
}

#[test]
fn a_segmentation_fault_is_an_exit() {
    let (mut lab, _, process) = lab_with(&guest("behavior segfault"));
    lab.text(1.0);
    assert_eq!(lab.events, [Event::Exited { process, status: ExitStatus::Signal(11) }]);
}

#[test]
fn a_program_that_cannot_start_is_explained() {
    let mut lab = Lab::new(seeded(1));
    let node = lab.world.add_node("n1");
    let error = lab.world.spawn(node, &Command::new("no-such-program", ["x"])).unwrap_err();
    assert!(error.to_string().contains("`no-such-program` on n1: it is not in PATH"), "{error}");

    let script = lab.world.host_path("/virtual/script");
    std::fs::write(&script, "#!/no/such/interpreter\n").unwrap();
    std::fs::set_permissions(script, PermissionsExt::from_mode(0o755)).unwrap();
    lab.world.spawn(node, &Command::new("/virtual/script", ["x"])).unwrap();
    let error = lab.try_run(1.0).unwrap_err();
    assert!(error.to_string().contains("cannot load /no/such/interpreter"), "{error}");
}

#[test]
fn the_probe_explains_a_restricted_machine() {
    const AS_HOST: &str = "LOCKLAB_TEST_AS_RESTRICTED_HOST";
    if std::env::var_os(AS_HOST).is_some() {
        let random = locklab_virtual_time::addresses_are_random();
        return println!("{:?}, random: {random}", locklab_virtual_time::probe());
    }
    assert!(!locklab_virtual_time::addresses_are_random());
    for (call, advice) in
        [(libc::SYS_personality, "Ok(()), random: true"), (libc::SYS_prctl, "PR_SET_TSC")]
    {
        let output = std::process::Command::new(compile("behavior", &[]))
            .args(["forbid", &call.to_string()])
            .arg(std::env::current_exe().unwrap())
            .args(["the_probe_explains", "--nocapture"])
            .env(AS_HOST, "1")
            .output();
        let printed = String::from_utf8(output.unwrap().stdout).unwrap();
        assert!(printed.contains(advice), "{printed}");
    }
}
