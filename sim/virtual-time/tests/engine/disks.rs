//! What a power loss keeps, and stalled disks.

use crate::support::{Lab, guest, seeded, shell, two_nodes};
use std::collections::BTreeSet;

const SHOW: &str = "for f in *; do [ -d $f ] || echo -n $f= $(cat $f) ''; done";

/// What the files contain, over many seeds, when the power fails `wait` seconds after `script`.
fn survivors(script: &str, wait: f64) -> BTreeSet<String> {
    let survivor = |seed| {
        let (mut lab, [node, _]) = two_nodes(seed);
        lab.sh(node, "echo old > f");
        lab.world.sync_disk(node);
        assert_eq!(lab.sh(node, script), "");
        lab.text(2.0 + wait);
        lab.world.power_off(node);
        lab.sh(node, SHOW).trim().to_owned()
    };
    (0..12).map(survivor).collect()
}

/// Scripts, and what the files can contain after a power loss.
const CASES: [(&str, &[&str]); 12] = [
    ("echo a >> f; sync f; echo b >> f; echo c >> f", &["f= old a", "f= old a b"]),
    ("echo a >> f; sync --data f; echo b >> f", &["f= old a"]),
    ("printf N | dd of=f conv=notrunc status=none", &["f= old"]),
    ("printf N | dd of=f conv=notrunc oflag=dsync status=none", &["f= Nld"]),
    ("printf N | dd of=g oflag=sync status=none", &["f= old g= N"]),
    ("echo a >> f; echo b > g; sync g", &["f= old g= b"]),
    ("echo new > g; sync g; mv g f", &["f= old g= new"]),
    ("echo new > g; sync g; mv g f; sync .", &["f= new"]),
    ("echo new > g; mv g f; sync .", &["f="]),
    ("mv f g; sync /dev/null 2>&-", &["f= old"]),
    ("rm f", &["f= old"]),
    ("echo a >> f; mv f g; sync --file-system .", &["g= old a"]),
];

#[test]
fn a_power_loss_keeps_what_was_synced_and_a_prefix_of_the_rest() {
    need_shell!();
    for (script, expected) in CASES {
        assert_eq!(Vec::from_iter(survivors(script, 0.0)), expected, "{script}");
    }
}

/// What a real ext4 keeps of `script`, or `None` if none can be mounted. A copy of its device is
/// what a power loss would leave. The options turn off the writes that no program can rely on.
fn real_survivor(script: &str) -> Option<String> {
    let directory = tempfile::tempdir().unwrap();
    let script = format!(
        "PATH=$PATH:/usr/sbin:/sbin; mkdir m; truncate -s 16M disk; mkfs.ext4 -q -b 4096 disk &&
        mount -o loop,commit=600,noauto_da_alloc disk m || exit
        (cd m; echo old > f; sync --file-system .; {script})
        cp disk copy; umount m; mount -o loop copy m && cd m && {SHOW}"
    );
    let mut command = std::process::Command::new("unshare");
    let output = command.args(["--mount", "sh", "-c", &script]).current_dir(&directory).output();
    let output = output.ok().filter(|it| it.status.success())?;
    Some(String::from_utf8(output.stdout).unwrap().trim().to_owned())
}

#[test]
#[ignore = "needs root; .ci/steps/virtual-time-engine.sh runs it"]
fn a_real_file_system_keeps_the_same() {
    real_survivor(":").expect("this test needs root, `unshare`, `mkfs.ext4` and a loop device");
    for (script, expected) in CASES {
        // A `sync` by any other process would save everything.
        let real = (0..3).map(|_| real_survivor(script).unwrap()).find(|it| it == expected[0]);
        assert!(real.is_some(), "{script}: {:?}", real_survivor(script));
    }
}

#[test]
fn old_writes_reach_the_disk_without_a_sync() {
    need_shell!();
    assert_eq!(Vec::from_iter(survivors("echo a >> f", 31.0)), ["f= old a"]);
}

/// What the two pages of a file contain, over many seeds, when the power fails `wait` seconds after
/// a program has begun the `steps` of `mapped_writes`. Its first second is before a snapshot.
fn mapped_survivors(steps: &str, wait: f64) -> Vec<String> {
    let (mut lab, [node, _]) = two_nodes(1);
    lab.sh(node, "printf o > f; truncate -s 8192 f");
    lab.world.spawn(node, &guest(&format!("files mapped_writes {steps}"))).unwrap();
    lab.text(2.0);
    let mut snapshot = lab.world.snapshot().unwrap();
    let survivor = |seed| {
        let mut fork = Lab::from(snapshot.fork(seeded(seed)).unwrap());
        fork.world.sync_disk(node);
        assert_eq!(fork.text(21.0 + wait), "");
        fork.world.power_off(node);
        fork.sh(node, "tr -d '\\0' < f")
    };
    Vec::from_iter((0..10).map(survivor).collect::<BTreeSet<_>>())
}

#[test]
fn writes_through_a_mapping_are_durable_only_after_a_sync_or_with_age() {
    need_shell!();
    let cases: [(&str, f64, &[&str]); 9] = [
        ("Sa", 1.0, &["o"]),
        ("SaAU", 1.0, &["o"]),
        ("Sax", 1.0, &["a", "o"]),
        ("Sa0b", 1.0, &["a"]),
        ("Sax1", 1.0, &["ox"]),
        ("SaxFb", 1.0, &["ax"]),
        ("SxD", 1.0, &["d"]),
        ("Sa", 36.0, &["a"]),
        ("SaSx", 36.0, &["a"]),
    ];
    for (steps, wait, expected) in cases {
        assert_eq!(mapped_survivors(steps, wait), expected, "{steps}");
    }
}

#[test]
fn a_mapping_that_is_made_during_a_run_loses_its_writes_too() {
    need_shell!();
    let program = guest("files").program;
    let script = format!("truncate -s 8192 f; {} mapped_writes a0b", program.display());
    let (mut lab, [node, _]) = two_nodes(1);
    lab.world.sync_disk(node);
    assert_eq!(lab.sh(node, &format!("{script}; head -c 1 f")), "b");
    lab.world.power_off(node);
    assert_eq!(lab.sh(node, "head -c 1 f; wc -c < f"), "a8192\n");
}

#[test]
fn shared_memory_is_not_on_the_device_of_the_disk() {
    need_shell!();
    let (mut lab, [node, _]) = two_nodes(1);
    let devices = "touch f; stat --format %d f /dev/shm | uniq | wc -l";
    assert_eq!(lab.sh(node, devices), "2\n");
    lab.sh(node, "touch /dev/shm/f");
    assert_eq!(lab.sh(node, devices), "2\n");
    assert_eq!(lab.sh(node, "find /dev/shm -type f -delete; ls /dev/shm"), "");
}

#[test]
fn shared_memory_survives_a_crash_but_not_a_power_loss() {
    need_shell!();
    let (mut lab, [node, _]) = two_nodes(1);
    lab.world.sync_disk(node);
    lab.sh(node, "echo a > /dev/shm/f; sync");
    lab.world.crash(node);
    assert_eq!(lab.sh(node, "ls /dev/shm"), "f\n");
    lab.world.power_off(node);
    assert_eq!(lab.sh(node, "ls /dev/shm; echo b >> /dev/shm/f; cat /dev/shm/f"), "b\n");
}

#[test]
fn a_crash_keeps_unsynced_writes() {
    need_shell!();
    let (mut lab, [node, _]) = two_nodes(1);
    lab.world.sync_disk(node);
    lab.sh(node, "echo a > f");
    lab.world.crash(node);
    assert_eq!(lab.sh(node, "cat f"), "a\n");
}

#[test]
fn a_stalled_disk_delays_only_the_syncs_of_its_node() {
    need_shell!();
    let (mut lab, [stalled, other]) = two_nodes(1);
    lab.world.stall_disk(stalled, true);
    for (node, script) in [
        (stalled, "echo x > f; echo written; sync f; echo synced"),
        (stalled, "echo x | dd of=g oflag=sync status=none; echo synced"),
        (other, "sleep 1; sync f; echo other"),
    ] {
        lab.world.spawn(node, &shell(script)).unwrap();
    }
    assert_eq!(lab.timed(5.0), ["0.0 written", "1.0 other"]);
    lab.world.stall_disk(stalled, false);
    assert_eq!(lab.timed(6.0), ["5.0 synced", "5.0 synced"]);
    assert_eq!(lab.world.stalled_calls(stalled), 2);
}
