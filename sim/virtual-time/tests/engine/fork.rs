//! Snapshots and their forks.

use crate::support::{Lab, guest, lab_with, seeded};
use locklab_virtual_time::{Error, NodeId};

#[test]
fn forks_have_their_own_threads_files_and_shared_memory() {
    let (mut lab, _, process) = lab_with(&guest("behavior counter"));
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
fn only_one_fork_runs_at_a_time() {
    let mut snapshot = Lab::new(seeded(1)).world.snapshot().unwrap();
    let first = snapshot.fork(seeded(1)).unwrap();
    assert!(matches!(snapshot.fork(seeded(2)), Err(Error::Fork { .. })));
    assert!(matches!(first.snapshot(), Err(Error::Fork { .. })));
    assert!(snapshot.fork(seeded(2)).is_ok());
}
