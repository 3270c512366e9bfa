//! Snapshots and their forks.

use crate::support::{Lab, guest, lab_with, seeded, shell};
use locklab_sim::rng::SimRng;
use locklab_virtual_time::{Error, NodeId};
use nix::sys::statfs::{TMPFS_MAGIC, statfs};
use std::os::unix::fs::MetadataExt;

#[test]
fn forks_have_their_own_threads_files_and_shared_memory() {
    for arguments in ["", " /dev/shm/count", " /dev/shm/count closed"] {
        assert_forks_count_alone(&format!("behavior counter{arguments}"));
    }
}

fn assert_forks_count_alone(command: &str) {
    let (mut lab, _, process) = lab_with(&guest(command));
    lab.text(2.5);
    let mut snapshot = lab.world.snapshot().unwrap();
    let [first, other, again] = [1, 2, 1].map(|seed| {
        let mut fork = Lab::from(snapshot.fork(seeded(seed)).unwrap());
        fork.text(6.5);
        fork.world.write_stdin(process, b"?");
        (fork.text(6.6), fork.world.trace_hash())
    });
    assert!(first.0.starts_with("7 7 ") && other.0.starts_with("7 7 "), "{first:?} {other:?}");
    assert_ne!(first.0, other.0);
    assert_eq!(first, again);
}

/// A fork draws new scheduling delays, so it matches the unforked run only to the millisecond. Its
/// hash must not depend on the forks before it, or a finding would not replay alone.
#[test]
fn a_fork_at_any_time_continues_the_run_and_replays_alone() {
    let mut rng = SimRng::new(1, &"fork");
    for seed in 0..8 {
        let steps = [(); 3].map(|()| format!("sleep={} send read", rng.below(3))).join(" ");
        let fork_at = 1.0005 + rng.below(4000) as f64 / 1000.0;
        let begin = || {
            let mut lab = Lab::new(seeded(seed));
            lab.start("server", &guest("network echo 7000"));
            lab.text(1.0);
            lab.start("client", &guest(&format!("network client 7000 {steps}")));
            lab.text(fork_at);
            lab
        };
        let finish = |mut lab: Lab| {
            let output = lab.try_run(10.0).unwrap().into_iter();
            let output: Vec<_> = output.map(|(at, line)| (at.0 / 1_000_000, line)).collect();
            (output, lab.world.trace_hash())
        };
        let last_fork = |seeds: &[u64]| {
            let mut snapshot = begin().world.snapshot().unwrap();
            let runs = seeds.iter().map(|it| finish(snapshot.fork(seeded(*it)).unwrap().into()));
            runs.collect::<Vec<_>>().pop().unwrap()
        };
        let alone = last_fork(&[seed]);
        assert_eq!(alone.0, finish(begin()).0, "{steps}, forked at {fork_at} s");
        assert_eq!(alone, last_fork(&[seed + 1, seed]), "{steps}, forked at {fork_at} s");
    }
}

#[test]
fn each_fork_receives_the_descriptors_that_are_on_their_way() {
    let whole = lab_with(&guest("passing passed_slowly")).0.text(5.0);
    assert!(whole.contains("1 descriptors") && whole.ends_with(": 0\n"), "{whole}");
    let (mut lab, ..) = lab_with(&guest("passing passed_slowly"));
    let start = lab.text(1.0);
    let mut snapshot = lab.world.snapshot().unwrap();
    for seed in 0..2 {
        let rest = Lab::from(snapshot.fork(seeded(seed)).unwrap()).text(5.0);
        assert_eq!(start.clone() + &rest, whole);
    }
}

#[test]
fn a_fork_keeps_connections_and_can_restart_a_server() {
    let (mut lab, server, _) = lab_with(&guest("network echo 7000"));
    lab.text(1.0);
    lab.start("client", &guest("network client 7000 sleep=2 send read read"));
    lab.text(2.0);
    let mut snapshot = lab.world.snapshot().unwrap();
    for seed in 0..2 {
        let mut fork = Lab::from(snapshot.fork(seeded(seed)).unwrap());
        assert_eq!(fork.timed(4.0), ["3.0 read: ping"]);
        fork.world.crash(server);
        fork.world.spawn(server, &guest("network echo 7000")).unwrap();
        assert_eq!(fork.timed(5.0), ["4.0 read: end of stream"]);
        fork.world.spawn(NodeId(1), &guest("network client 7000 send read")).unwrap();
        assert!(fork.text(6.0).contains("read: ping"));
    }
}

#[test]
fn a_fork_does_not_see_what_earlier_forks_did_to_its_files() {
    need_shell!();
    const CREATE: &str = "mkdir -p same d/e; for f in same/a d/a d/b d/c d/e/a d/e/b m n; do \
        echo $f > $f; done; ln -s /virtual/m link; head -c 100000 /dev/zero > z; echo end >> z";
    const LIST: &str = "find . -type f -printf '%p %m %n ' -exec cksum {} ';'; ls -f d; cat link";
    let (mut lab, node, _) = lab_with(&shell(CREATE));
    lab.text(1.0);
    let mut snapshot = lab.world.snapshot().unwrap();
    let mut list_and_then = |change: &str| {
        let mut fork = Lab::from(snapshot.fork(seeded(1)).unwrap());
        fork.world.spawn(node, &shell(&format!("{LIST}; {change}"))).unwrap();
        let inode = fork.world.host_path("/virtual/same/a").metadata().unwrap().ino();
        (fork.text(5.0), inode)
    };
    let changes = [
        "echo D/A > d/a",
        "mv d/b d/c",
        "chmod 600 d/e/a",
        "rm -r d/e; touch d/new",
        "ln -f m n",
        "echo x >> link",
        "printf x | dd of=z conv=notrunc status=none",
        "true",
    ];
    let (first, inode) = list_and_then("true");
    assert!(first.contains("./d/e/b 644 1 ") && first.contains(" 100004 ./z"), "{first}");
    let is_in_memory = statfs(&std::env::temp_dir()).unwrap().filesystem_type() == TMPFS_MAGIC;
    for next in changes {
        let (listed, same) = list_and_then(next);
        assert_eq!(listed, first, "before `{next}`");
        assert!(same == inode || is_in_memory, "an unchanged file was copied again");
    }
}

#[test]
fn a_fork_copies_a_deleted_file_that_is_open_for_writing() {
    need_shell!();
    let (mut lab, ..) =
        lab_with(&shell("exec 3>> f; echo a >&3; rm f; sleep 2; echo b >&3; cat /dev/fd/3"));
    lab.text(1.0);
    let mut snapshot = lab.world.snapshot().unwrap();
    for _ in 0..2 {
        assert_eq!(Lab::from(snapshot.fork(seeded(1)).unwrap()).text(3.0), "a\nb\n");
    }
}

#[test]
fn a_fork_can_leave_out_a_node() {
    let (mut lab, server, _) = lab_with(&guest("network echo 7000"));
    let client = lab.world.add_node("client");
    lab.text(1.0);
    let mut snapshot = lab.world.snapshot().unwrap();
    for (crashed, expected) in [(&[server][..], "Connection refused"), (&[], "read: ping")] {
        let mut fork = Lab::from(snapshot.fork_without(seeded(1), crashed).unwrap());
        fork.world.spawn(client, &guest("network client 7000 send read")).unwrap();
        let text = fork.text(2.0);
        assert!(text.contains(expected), "{text}");
    }
}

#[test]
fn only_one_fork_runs_at_a_time() {
    let mut snapshot = Lab::new(seeded(1)).world.snapshot().unwrap();
    let first = snapshot.fork(seeded(1)).unwrap();
    assert!(matches!(snapshot.fork(seeded(2)), Err(Error::Fork { .. })));
    assert!(matches!(first.snapshot(), Err(Error::Fork { .. })));
    assert!(snapshot.fork(seeded(2)).is_ok());
}
