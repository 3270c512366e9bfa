//! Commands whose start is shared by the forks of a snapshot.

use crate::support::{Lab, guest, seeded, shell, two_nodes};
use locklab_virtual_time::{Command, NodeId, Snapshot};
use std::time::Duration;

const NODE: NodeId = NodeId(0);

fn snapshot() -> Snapshot {
    two_nodes(1).0.world.snapshot().unwrap()
}

/// A script in a directory that no node can change for the others, as the cache requires.
fn script(text: &str) -> Command {
    Command { directory: Some("/usr".into()), ..shell(text) }
}

/// Runs `before` in a new fork, and then a cached script at second 5.
fn run(snapshot: &mut Snapshot, before: impl Fn(&mut Lab), text: &str) -> (String, u64) {
    let mut lab = Lab::from(snapshot.fork(seeded(1)).unwrap());
    before(&mut lab);
    lab.text(5.0);
    lab.world.spawn_cached(NODE, &script(text)).unwrap();
    (lab.text(10.0), lab.world.trace_hash())
}

#[test]
fn a_second_fork_does_not_repeat_the_start() {
    need_shell!();
    // The cache takes the real machine's files to be constant, so this one shows a real start.
    let file = tempfile::NamedTempFile::new().unwrap();
    let text = format!("cat {}; sleep 1; cat {0}", file.path().display());
    let mut snapshot = snapshot();
    let outputs = ["a", "b"].map(|content| {
        std::fs::write(&file, content).unwrap();
        run(&mut snapshot, |_| {}, &text).0
    });
    assert_eq!(outputs, ["aa", "ab"]);
}

#[test]
fn calls_that_always_fail_do_not_end_the_shared_part() {
    need_shell!();
    let file = tempfile::NamedTempFile::new().unwrap();
    // libc looks for a name service, and a JVM for a place to publish its counters.
    let calls = "{ whoami; mkdir /tmp/hsperfdata_me; } 2>&1 | tail -n 0";
    let text = format!("{calls}; cat {}", file.path().display());
    let mut snapshot = snapshot();
    let outputs = ["a", "b"].map(|content| {
        std::fs::write(&file, content).unwrap();
        run(&mut snapshot, |_| {}, &text).0
    });
    assert_eq!(outputs, ["a", "a"]);
}

#[test]
fn a_run_is_the_same_whether_or_not_its_start_is_cached() {
    need_shell!();
    let text = "echo $$; od -N8 /dev/urandom | { sleep 1; cat; } | tee /virtual/out; date +%N";
    let alone = run(&mut snapshot(), |_| {}, text);
    assert_eq!(alone.0.lines().count(), 4, "{}", alone.0);
    let mut snapshot = snapshot();
    run(&mut snapshot, |lab| _ = lab.sh(NODE, "ls / | wc"), text);
    assert_eq!(run(&mut snapshot, |_| {}, text), alone);
}

#[test]
fn a_cached_start_sees_the_files_of_its_own_run() {
    need_shell!();
    let cases = [
        ("cat /virtual/f", "echo new > /virtual/f"),
        ("[ -e /virtual/f ] && echo new", "touch /virtual/f"),
        ("cat $TMPDIR/f", "echo new > $TMPDIR/f"),
        ("ls $TMPDIR", "touch $TMPDIR/new"),
        ("cat /dev/shm/f", "echo new > /dev/shm/f"),
    ];
    for (text, change) in cases {
        let mut snapshot = snapshot();
        assert_ne!(run(&mut snapshot, |_| {}, text).0, "new\n");
        let older = change.replace("new", "old");
        run(&mut snapshot, |lab| _ = lab.sh(NODE, &older), text);
        assert_eq!(run(&mut snapshot, |lab| _ = lab.sh(NODE, change), text).0, "new\n", "{text}");
    }
}

#[test]
fn a_cached_start_creates_its_directory_in_every_run() {
    need_shell!();
    let (mut snapshot, parent) = (snapshot(), tempfile::tempdir().unwrap());
    let text = format!("mkdir {}/new && sleep 1 && ls {0}", parent.path().display());
    assert_eq!([(); 2].map(|()| run(&mut snapshot, |_| {}, &text).0), ["new\n"; 2]);
}

#[test]
fn a_cached_start_sees_the_clock_of_its_own_run() {
    need_shell!();
    let mut snapshot = snapshot();
    let dates = [0, 3600].map(|seconds| {
        let jump = |lab: &mut Lab| lab.world.advance_clocks(Duration::from_secs(seconds));
        run(&mut snapshot, jump, "date +%s").0
    });
    assert_eq!(dates, ["1800000005\n", "1800003605\n"]);
}

#[test]
fn each_cached_start_has_its_own_id_and_random_numbers() {
    need_shell!();
    let mut snapshot = snapshot();
    let mut lab = Lab::from(snapshot.fork(seeded(1)).unwrap());
    let command = script("echo $$ $(od -An -tx8 -N8 /dev/urandom)");
    for node in [NODE, NODE, NODE, NodeId(1)] {
        lab.world.spawn_cached(node, &command).unwrap();
    }
    let text = lab.text(5.0);
    assert_eq!(std::collections::BTreeSet::from_iter(text.split_whitespace()).len(), 8, "{text}");
}

#[test]
fn a_cached_start_reaches_the_servers_of_its_own_run() {
    let client =
        Command { directory: Some("/usr".into()), ..guest("network client 7000 send read") };
    let mut snapshot = snapshot();
    for (has_server, expected) in [(false, "Connection refused"), (true, "read: ping")] {
        let mut lab = Lab::from(snapshot.fork(seeded(1)).unwrap());
        if has_server {
            lab.world.spawn(NodeId(1), &guest("network echo 7000")).unwrap();
        }
        lab.text(1.0);
        lab.world.spawn_cached(NODE, &client).unwrap();
        let text = lab.text(2.0);
        assert!(text.contains(expected), "{text}");
    }
}
