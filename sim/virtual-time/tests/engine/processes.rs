//! Commands: their input, output, files and ends.

use crate::support::{Lab, lab_with, seconds, seeded, shell};
use locklab_virtual_time::{Command, Event, ExitStatus, Packet};
use std::os::unix::fs::PermissionsExt;

#[test]
fn a_command_reads_stdin_and_reports_its_exit() {
    need_shell!();
    let (mut lab, _, process) = lab_with(&shell("cat; echo failed > /dev/stderr; exit 3"));
    lab.world.write_stdin(process, b"hello\n");
    assert_eq!(lab.text(1.0), "hello\n");
    lab.world.close_stdin(process);
    let next = lab.world.run_until(seconds(2.0), &mut |_: Packet| None).unwrap();
    assert_eq!(next, Some(Event::Stderr { process, bytes: b"failed\n".into() }));
    lab.text(2.0);
    assert_eq!(lab.events, [Event::Exited { process, status: ExitStatus::Code(3) }]);
}

#[test]
fn a_pause_in_response_to_output_comes_before_the_next_instruction() {
    need_shell!();
    let (mut lab, node, _) = lab_with(&shell("echo ready; : > continued"));
    let continued = lab.world.host_path("/virtual/continued");
    let event = lab.world.run_until(seconds(1.0), &mut |_: Packet| None).unwrap();
    assert!(matches!(event, Some(Event::Stdout { .. })));
    lab.world.pause(node);
    lab.text(5.0);
    assert!(!continued.exists());
    lab.world.resume(node);
    lab.text(6.0);
    assert!(continued.exists());
}

#[test]
fn a_signal_runs_its_handler_or_kills() {
    need_shell!();
    let (mut lab, _, process) =
        lab_with(&shell("trap 'echo caught' HUP; while :; do sleep 10; done"));
    lab.text(1.0);
    lab.world.signal(process, 1);
    assert_eq!(lab.timed(15.0), ["10.0 caught"]);
    lab.world.signal(process, 15);
    lab.text(16.0);
    assert_eq!(lab.events, [Event::Exited { process, status: ExitStatus::Signal(15) }]);
}

#[test]
fn kill_ends_descendants_and_spares_other_commands() {
    need_shell!();
    let (mut lab, node, victim) = lab_with(&shell("(sleep 5; echo child) & sleep 5; echo parent"));
    let other = lab.world.spawn(node, &shell("sleep 5; echo other")).unwrap();
    lab.text(1.0);
    lab.world.kill(victim);
    assert_eq!(lab.text(10.0), "other\n");
    assert_eq!(lab.events, [Event::Exited { process: other, status: ExitStatus::Code(0) }]);
}

#[test]
fn a_crash_keeps_files_and_releases_their_locks() {
    need_shell!();
    let command = shell("exec 9>> data; flock 9; echo life >> data; wc -l < data; sleep 100");
    let (mut lab, first, _) = lab_with(&command);
    assert_eq!(lab.text(1.0), "1\n");
    lab.start("n2", &command);
    assert_eq!(lab.text(2.0), "");
    lab.world.crash(first);
    assert_eq!(lab.timed(3.0), ["2.0 2"]);
}

#[test]
fn scripts_run_in_the_private_directory() {
    need_shell!();
    let mut lab = Lab::new(seeded(1));
    let script = lab.world.host_path("/virtual/tmp/script");
    std::fs::write(&script, "#!/usr/bin/env sh\necho $0 $1 $NAME $(pwd) $(realpath script)\n")
        .unwrap();
    std::fs::set_permissions(script, PermissionsExt::from_mode(0o755)).unwrap();
    let command = Command {
        directory: Some("/virtual/tmp".into()),
        env: [("NAME".to_owned(), "value".to_owned())].into(),
        ..Command::new("./script", ["word"])
    };
    lab.start("n1", &command);
    assert_eq!(lab.text(1.0), "./script word value /virtual/tmp /virtual/tmp/script\n");

    let files = lab.world.files_read();
    assert!(files.contains(&"/usr/bin/env".into()), "{files:?}");
    assert!(files.iter().any(|file| file.ends_with("libc.so.6")), "{files:?}");
}
