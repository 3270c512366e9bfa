//! What a power loss keeps, and stalled disks.

use crate::support::{shell, two_nodes};
use std::collections::BTreeSet;

/// What the files contain, over many seeds, when the power fails `wait` seconds after `script`.
fn survivors(script: &str, wait: f64) -> BTreeSet<String> {
    let survivor = |seed| {
        let (mut lab, [node, _]) = two_nodes(seed);
        lab.sh(node, "echo old > f");
        lab.world.sync_disk(node);
        assert_eq!(lab.sh(node, script), "");
        lab.text(2.0 + wait);
        lab.world.power_off(node);
        lab.sh(node, "for f in *; do [ -d $f ] || echo -n $f= $(cat $f) ''; done").trim().to_owned()
    };
    (0..12).map(survivor).collect()
}

#[test]
fn a_power_loss_keeps_what_was_synced_and_a_prefix_of_the_rest() {
    let cases: [(&str, &[&str]); 6] = [
        ("echo a >> f; sync f; echo b >> f; echo c >> f", &["f= old a", "f= old a b"]),
        ("printf N | dd of=f conv=notrunc status=none", &["f= old"]),
        ("printf N | dd of=f conv=notrunc oflag=dsync status=none", &["f= Nld"]),
        ("echo a >> f; echo b > g; sync g", &["f= old g= b"]),
        ("echo new > g; sync g; mv g f", &["f= old g= new"]),
        ("echo new > g; mv g f; sync .", &["f="]),
    ];
    for (script, expected) in cases {
        assert_eq!(Vec::from_iter(survivors(script, 0.0)), expected, "{script}");
    }
}

#[test]
fn old_writes_reach_the_disk_without_a_sync() {
    assert_eq!(Vec::from_iter(survivors("echo a >> f", 31.0)), ["f= old a"]);
}

#[test]
fn a_crash_keeps_unsynced_writes() {
    let (mut lab, [node, _]) = two_nodes(1);
    lab.world.sync_disk(node);
    lab.sh(node, "echo a > f");
    lab.world.crash(node);
    assert_eq!(lab.sh(node, "cat f"), "a\n");
}

#[test]
fn a_stalled_disk_delays_only_the_syncs_of_its_node() {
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
