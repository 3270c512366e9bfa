//! The emulated calls behave like those of the running kernel.

use crate::support::{compile, guest, lab_with};
use locklab_virtual_time::{Event, ExitStatus};

fn matches_the_kernel(program: &str, case: &str) {
    let real = std::process::Command::new(compile(program, &[])).arg(case).output().unwrap();
    assert!(real.status.success(), "{real:?}");
    let (mut lab, _, process) = lab_with(&guest(&format!("{program} {case}")));
    assert_eq!(lab.text(10.0), String::from_utf8(real.stdout).unwrap());
    assert_eq!(lab.events, [Event::Exited { process, status: ExitStatus::Code(0) }]);
}

macro_rules! cases {
    ($program:literal: $($case:ident),*) => {
        $(#[test]
        fn $case() {
            matches_the_kernel($program, stringify!($case));
        })*
    };
}

cases!(
    "conformance":
    orderly_close,
    request_and_reply,
    reset,
    connecting,
    back_pressure,
    datagrams,
    interfaces,
    epoll,
    signals,
    signal_threads
);

#[test]
fn processes() {
    need_shell!();
    matches_the_kernel("conformance", "processes");
}

cases!("files": file_times, socket_files, clock_reads, process_files, capabilities, syncs);

cases!("sockets": loopback_addresses, port_conflicts, options, message_pairs);

cases!("passing": passed_to_a_process, passed_with_bytes, passed_with_messages, passed_and_dropped);
